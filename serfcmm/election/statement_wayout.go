package election

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
)

// Advice has no rules of its own about what is accepted. It gives the statements to a copy of the machine, from the mildest one to the last
// resort, and names the first that the copy accepts.

// dryRun returns a copy that only judges statements, and in which the given nodes are silent.
func (m *Machine) dryRun(off ...NodeID) *Machine {
	dry := *m
	dry.isDryRun = true
	if len(off) == 0 {
		return &dry
	}
	dry.peers = map[NodeID]*peer{}
	for id, p := range m.peers {
		dry.peers[id] = new(*p)
		if slices.Contains(off, id) {
			dry.peers[id].lastMessageAt = 0
		}
		if slices.Contains(off, p.master) {
			dry.peers[id].hearsMasterUntil = 0
		}
	}
	if slices.Contains(off, m.masterID) {
		dry.masterID = ""
	}

	return &dry
}

// WayOut names the statement that brings a master or a quorum back, with its condition. It is empty if there is none.
// If only a link to the master is missing, it says that instead.
func (m *Machine) WayOut() string {
	if m.isDryRun {
		return ""
	}
	if text := m.hearsayText(); text != "" {
		return text
	}
	dry := m.dryRun(m.deafVoters()...)
	gone, conditions := dry.missingNodes()
	switch {
	case m.isMaster() && len(gone) > 0: // the text may be shown on another node
		return wordWayOut(conditions, " on "+string(m.config.Self), advice.Failover(joinNodes(gone, ","), false))
	case m.isMaster(), len(gone) == 0 && dry.hasVotes():
		return ""
	case m.isUnsaved() && !dry.hasVotes() && m.Twin() == "":
		dry.isFailing = false
		conditions = append(conditions, "/var/lib/cssc is writable again")
	}
	if command, acceptsLoss := dry.mildestStatement(gone); acceptsLoss {
		return wordWayOut(append(conditions, advice.AcceptsLoss), "", command)
	} else if command != "" {
		return wordWayOut(conditions, "", command)
	}
	hasBestData := m.lacksValue() && m.marking.finding.WasLastInSync
	if other := m.otherFounder(); other != "" && !hasBestData { // a statement there may cost less
		if m.lacksValue() && m.peers[other].stamp != (Stamp{}) { // even the last resort would
			return fmt.Sprintf(advice.AskThere, other)
		}

		return fmt.Sprintf(advice.AskThere, other) + asClause(m.lastResortText())
	}

	return m.lastResortText()
}

// StatementWithout returns the command that this node would accept after the power-off of another one.
func (m *Machine) StatementWithout(off NodeID) string {
	if command, _ := m.dryRun(off).mildestStatement([]NodeID{off}); command != "" {
		return command
	}

	return advice.Status
}

// mildestStatement returns the first ordinary command that a dry run accepts, or "". A node that would first fetch a newer state cannot
// foresee the result, so it names none if the other node can, or if no silent node is the obstacle.
func (m *Machine) mildestStatement(gone []NodeID) (command string, acceptsLoss bool) {
	knowsBetter := func(node Node) bool {
		return m.isPresent(node.ID) && m.knowsMore(node) && (m.couldFound(node) || len(gone) == 0)
	}
	switch {
	case slices.ContainsFunc(m.config.Nodes, knowsBetter):
	case len(gone) > 0 && m.failOver(FencingConfirmed{Nodes: gone}) == nil:
		return advice.Failover(joinNodes(gone, ","), false), false
	case len(gone) == 0 && m.resetVoter(leap{}) == nil:
		return advice.ResetVoter, false
	case !m.IsInSync() && m.presentMember() != "": // that node loses less
	case m.failOver(FencingConfirmed{Nodes: gone, AcceptsDataLoss: true}) == nil:
		return advice.Failover(joinNodes(gone, ","), true), true
	}

	return "", false
}

// lastResortText is for a node on which no ordinary statement helps.
func (m *Machine) lastResortText() string {
	if m.dryRun().lastResort(leap{}) != nil {
		return ""
	}
	conditions := slices.Concat([]string{advice.NothingElse}, offCondition(m.unansweringNodes()), []string{advice.AcceptsLoss})

	return wordWayOut(conditions, "", advice.FailoverLast)
}

// otherFounder returns another node that answers and could be master, or "".
func (m *Machine) otherFounder() (found NodeID) {
	m.eachNode(m.couldFound, func(id NodeID) {
		if found == "" || !m.peers[found].hasRecord && m.peers[id].hasRecord || id == m.presentMember() && !m.IsInSync() {
			found = id
		}
	})

	return found
}

// missingNodes returns the nodes that a statement must name, and what the operator must be sure of.
func (m *Machine) missingNodes() (gone []NodeID, conditions []string) {
	var off []NodeID
	hasVotes := m.hasVotes()
	paused := m.clauses().Pause.Master
	for _, node := range m.config.Nodes {
		switch isPauser := m.isPausedAgainst(m.me()) && node.ID == paused.Node; {
		case hasVotes && !isPauser, !m.votesOrEligible(node) && node.ID != m.state.OutdatedBy:
			continue
		case !m.isPresent(node.ID):
			off = append(off, node.ID)
		case m.IsReplaced(node.ID):
			conditions = append(conditions, fmt.Sprintf(advice.WasReplaced, node.ID))
		case m.resignationOf(node.ID) == ResignsUnsaved:
			conditions = append(conditions, string(node.ID)+" stays connected")
		default:
			continue
		}
		gone = append(gone, node.ID)
	}

	return gone, append(offCondition(off), conditions...)
}

// hasProbed reports whether this node has been without a master for so long that each node which hears it has answered.
func (m *Machine) hasProbed() bool {
	return !m.knowsMaster() && m.now.Sub(m.freeSince) > 2*m.probeEvery()
}

// unansweringNodes is SilentNodes, with those that send and do not answer.
func (m *Machine) unansweringNodes() (nodes []NodeID) {
	m.eachNode(func(node Node) bool { return m.votesOrEligible(node) && !m.hasReported(node.ID) },
		func(id NodeID) { nodes = append(nodes, id) })

	return nodes
}

// deafVoters returns the nodes that do not answer this one, if their own messages make an election look possible that is not.
func (m *Machine) deafVoters() []NodeID {
	answers := func(id NodeID) bool { return m.canVote(id) && m.hasReported(id) }
	if !m.hasProbed() || m.isUnsaved() || !m.hasVotes() || m.isElectorate(answers) {
		return nil
	}

	return m.unansweringNodes()
}

func offCondition(off []NodeID) []string {
	switch len(off) {
	case 0:
		return nil
	case 1:
		return []string{fmt.Sprintf(advice.IsOff, off[0])}
	}

	return []string{fmt.Sprintf(advice.AreOff, joinNodes(off, ", "))}
}

func wordWayOut(conditions []string, where, command string) string {
	if len(conditions) == 0 {
		return "run" + where + ": " + command
	}

	return fmt.Sprintf(advice.WayOut, strings.Join(conditions, " and "), where, command)
}

// wayOutText is WayOut as the end of a sentence.
func (m *Machine) wayOutText() string {
	needsStatement := !m.knowsMaster() || m.isMaster() && m.IsPaused()
	isFencing := m.isAttempting() && !m.powerOff.attempt.OnlyIfOff && m.powerOff.failedAttempts == 0 // it needs no operator yet
	if !needsStatement || isFencing {
		return ""
	}

	return asClause(m.WayOut())
}

// resetText is wayOutText for a node that knows of no record. reset words the command with its condition.
func (m *Machine) resetText(reset string) string {
	if m.dryRun().resetVoter(leap{}) == nil {
		return reset
	}
	if founder := m.presentFounder(); founder != "" && founder != m.config.Self {
		return asClause(fmt.Sprintf(advice.AskThere, founder))
	}

	return asClause(m.lastResortText())
}

func asClause(text string) string {
	if text == "" {
		return ""
	}

	return "; " + text
}
