//go:build integration && trials

package fencing_test

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// patience is how long the operator waits before reading the status, and again after each reading.
const patience = 3 * time.Second

// advised matches the commands that an operator copies from a message, with the node that it names for them.
var advised = regexp.MustCompile(`(?:on (n\d): )?(cssc (?:failover(?: --fenced n\d(?:,n\d)*| --accept-data-loss| --last-resort)+|` +
	`resume|start|sync|merge|voter reset|unlock(?: n\d)?|lock --force n\d|sequence retry (?:promote|init)|switchover(?: --to n\d)?))`)

var (
	nodeName = regexp.MustCompile(`n\d`)
	hasPower = regexp.MustCompile(`the fence device of (n\d) reports that it has power`)
)

// awaitWithOperator waits for a state, and meanwhile runs the commands that "cssc status" and "cssc explain" name.
func (s *site) awaitWithOperator(what string, check func() error) {
	s.T.Helper()
	readAt := time.Now().Add(patience)
	lab.Eventually(s.T, harness.SettleLimit, what, func() error {
		err := check()
		if err != nil && time.Now().After(readAt) {
			s.operate()
			readAt = time.Now().Add(patience)
		}

		return err
	})
}

// operate reads the nodes in random order, and follows the advice of the first one that accepts a command.
func (s *site) operate() {
	for _, i := range s.Random.Perm(s.size) {
		if m := s.machines[i]; !m.isRemoved {
			if text, _ := m.run("cssc status; cssc explain"); s.giveUp(m, text) || s.follow(m, text, map[string]bool{}) || s.startMissing(m, text) {
				return
			}
		}
	}
}

// giveUp switches a node off if its status advises that for a broken disk, and another node has all data.
func (s *site) giveUp(m *machine, text string) bool {
	if !strings.Contains(text, "the disk cannot be repaired, switch this node off") || !m.isDiskFull || !s.has((*machine).isBest) {
		return false
	}
	s.silence("the operator cuts the power of %s", m.Name)
	m.cutPower()
	s.commands++

	return true
}

// startMissing switches the other node of a pair on for one that has lost its vote. A voter reset would be true only if it stayed off.
func (s *site) startMissing(reader *machine, text string) bool {
	off := s.where(func(m *machine) bool { return !m.Running() && m.declaredBy == nil && !m.isRemoved })
	if s.size != 2 || !reader.isWiped || len(off) == 0 || !strings.Contains(text, "start the missing nodes") {
		return false
	}
	s.fault("the operator switches %s on", off[0].Name)
	off[0].switchOn()
	s.commands++

	return true
}

// switchOffAsTold follows the refusal of a statement about a broken node that still has power.
func (s *site) switchOffAsTold(by *machine, refusal string) bool {
	match := hasPower.FindStringSubmatch(strings.Join(strings.Fields(refusal), " "))
	if match == nil || s.named(match[1]).isSound() || !by.isBest() {
		return false
	}
	s.named(match[1]).declareOff(by)

	return true
}

// follow runs the commands of a text whose conditions hold, and those that a refusal names. It reports whether one was accepted.
func (s *site) follow(reader *machine, text string, tried map[string]bool) (isAccepted bool) {
	for _, match := range advised.FindAllStringSubmatch(strings.Join(strings.Fields(text), " "), -1) {
		m, line := reader, match[2]
		if match[1] != "" {
			m = s.named(match[1])
		}
		if best := s.where((*machine).isBest); strings.Contains(line, "--accept-data-loss") && len(best) > 0 && !slices.Contains(best, m) {
			m = best[0] // as docs/replication.md says
		}
		if tried[m.Name+line] || !m.Running() || !s.makeTrue(m, line) {
			continue
		}
		tried[m.Name+line] = true
		verb := strings.Fields(line)[1]
		if !slices.Contains([]string{"start", "sync", "unlock", "sequence"}, verb) {
			line += " --yes"
		}
		s.fault("the operator on %s: %s", m.Name, line)
		output, err := m.run(line)
		if err != nil && s.switchOffAsTold(m, output) {
			output, err = m.run(line)
		}
		if err != nil {
			s.refusals++
			s.note("refused: %.600v", err)
		} else {
			s.commands++
		}
		isAccepted = err == nil || s.follow(m, output, tried) || isAccepted
		if isAccepted && (verb == "failover" || verb == "resume") {
			break // the rest of the text is out of date
		}
	}

	return isAccepted
}

// makeTrue reports whether all that the operator would state with the command is true. For that, the operator may cut the power of a
// broken node.
func (s *site) makeTrue(m *machine, line string) bool {
	switch {
	case strings.HasPrefix(line, "cssc voter reset") && m.isWiped && s.size > 2:
		return false // the advice there holds only if another node never returns, or if most nodes are wiped
	case strings.HasPrefix(line, "cssc voter reset"):
		return m.isBest() && !s.isCut && !s.has(func(other *machine) bool { return !other.Running() || other.isAgentStopped })
	case strings.HasSuffix(line, "--last-resort"): // nothing else helps if no other node has all data
		return m.isBest() && !s.isCut &&
			!s.has(func(other *machine) bool {
				return other != m && (!other.Running() || other.isAgentStopped || other.isBest())
			})
	case strings.HasPrefix(line, "cssc lock"):
		return !s.named(nodeName.FindString(line)).isSound()
	case !strings.HasPrefix(line, "cssc failover"):
		return true
	}
	needsBest := strings.Contains(line, "--accept-data-loss")
	var gone []*machine
	for _, name := range nodeName.FindAllString(line, -1) {
		switch other := s.named(name); {
		case other.isWiped && other.Running() && !s.isCut && !other.isAgentStopped: // its earlier installation is gone
		case other == m, other.Running() && (other.isSound() && !s.isCut || !m.isBest()):
			return false
		default:
			gone = append(gone, other)
		}
	}
	if needsBest && !m.isBest() {
		return false
	}
	for _, other := range gone {
		other.declareOff(m)
	}

	return !needsBest || m.isBest()
}

// isBest reports whether the node could serve with every acknowledged write. Only such a node gets --accept-data-loss, so no command
// excuses a loss.
func (m *machine) isBest() bool { return m.isSound() && m.checkData() == nil }

// declareOff keeps the node off until bringBack.
func (m *machine) declareOff(by *machine) {
	if m.Running() {
		m.site.silence("the operator cuts the power of %s", m.Name)
	}
	m.whileOff(func() { m.declaredBy = by })
}

// bringBack switches the node on. The operator has promised that a declared node does not run while it is disconnected from the node of
// that statement. The result reports whether this promise has ended, because the node has heard a master.
func (m *machine) bringBack() bool {
	s, by := m.site, m.declaredBy
	if by == nil {
		m.switchOn()

		return true
	}
	s.healLinks()
	if by.isAgentStopped {
		by.repair()
	}
	isFree := by.bringBack()
	lab.Eventually(s.T, harness.SettleLimit, "the agent of "+by.Name, func() error {
		by.switchOn()
		_, err := by.View(s.T.Context())

		return err
	})
	s.note("%s returns after the statement on %s", m.Name, by.Name)
	m.whileOff(func() { m.declaredBy = nil })
	m.switchOn()

	return lab.Await(s.T.Context(), 2*siteLease, func() error {
		view, err := m.View(s.T.Context())
		if err == nil && (view.Master == "" || view.Master == m.Name) {
			err = errors.New("it has heard no master")
		}

		return err
	}) == nil && isFree
}
