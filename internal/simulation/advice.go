package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/doctor/checks"
	wording "github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// maxAdvice is the number of commands that the operator tries.
const maxAdvice = 16

// commandPattern finds the commands in a text that change something, each with the words that say where to run it.
var commandPattern = regexp.MustCompile(`(?:(on n\d|there|with the best copy of the data): )?` +
	`cssc (failover|resume|start|sync|service start \w+|unlock|sequence retry|sequence skip|voter reset|voter forget|switchover|` +
	`lock --force|fence on|join|merge)` +
	`( --group \w+)?((?: --fenced n\d(?:,n\d)*| --accept-data-loss| --last-resort| promote| --to n\d| n\d)*)`)

// disposablePattern finds the command that ends the hold of a service with local files.
var disposablePattern = regexp.MustCompile(`cssc service add (\w+) --data disposable`)

// restartPattern finds the command that restarts a service.
var restartPattern = regexp.MustCompile(`cssc service restart (\w+)`)

var nodePattern = regexp.MustCompile(`\bn\d\b`)

// advice is a command that cssc has named.
type advice struct {
	machine *machine
	step    history.Step
	// switchOff is the machine that the text says to switch off first, or nil.
	switchOff *machine
	// source is the text, if that names the command for this machine and for now, and not as a later step.
	source string
}

func (a advice) String() string { return a.machine.name + "# " + a.step.String() }

// inGroup gives the command to the group that it selects. The operator always resumes the whole cluster.
func (a advice) inGroup(hasFlag bool) advice {
	switch m := a.machine; {
	case a.step.Kind == "service-start":
		a.machine = m.in(m.world.worldOf(a.step)).runnerOf(a.step.Option("unit"))
	case hasFlag && a.step.Kind != "resume":
		a.machine = m.views[1]
		a.step.Words = append(a.step.Words, "only")
	default:
		a.machine = m.cluster()
	}

	return a
}

// runnerOf returns a node that should run the service, if possible one on which it does not work. cssc acts on all of them.
func (m *machine) runnerOf(service string) *machine {
	wants := func(one *machine) bool {
		status := one.freshStatus(context.Background())

		return status != nil &&
			slices.ContainsFunc(status.Services, func(s levels.ServiceView) bool { return s.Unit == unitOf(service) && s.Wanted })
	}
	lacks := func(one *machine) bool { return wants(one) && !one.system.systemd.unit(unitOf(service)).works() }
	if lacks(m) {
		return m
	}

	return cmp.Or(m.world.find(lacks), m.world.find(wants), m)
}

// adviceIn returns the commands in a text that the operator has read on a machine. A failover belongs on a healthy node, and one that
// accepts a loss on that with the best copy of the data, as docs/replication.md says.
func (s *session) adviceIn(text string, m *machine) (list []advice) {
	marked := s.world.machine(nodePattern.FindString(text))
	if marked != nil && slices.ContainsFunc(history.Services(), marked.hasLatentFault) {
		text = strings.ReplaceAll(text, wording.ClearFailedStart, "") // that is for after the repair
	}
	text = wording.InGroup(m.world.group, text) // as cssc does
	toStep := strings.NewReplacer("--fenced ", "fenced=", "--to ", "to=", "fence on n", "fence on node=n", " n", " on=n", "--", "",
		"voter ", "voter-", "service start ", "service-start unit=")
	candidates := slices.DeleteFunc(slices.Clone(s.candidates), func(one *machine) bool { return s.hasLocked(one.name) })
	for _, match := range commandPattern.FindAllStringSubmatch(text, -1) {
		fields := strings.Fields(toStep.Replace(match[2] + match[4]))
		next := advice{
			machine: cmp.Or(s.world.machine(strings.TrimPrefix(match[1], "on ")), m.in(s.world)),
			step:    history.Step{Kind: fields[0], Words: fields[1:]},
		}
		if !strings.Contains(strings.ReplaceAll(text, "&& ", "then "), "then "+match[0]) {
			next.source = text
		}
		if strings.Contains(text, "switch it off, then "+match[0]) {
			next.switchOff = s.world.machine(next.step.Option("fenced"))
		}
		switch {
		case match[1] == "there":
			next.machine = cmp.Or(s.world.machine(nodePattern.FindString(text)), next.machine)
		case (next.step.Has("accept-data-loss") || strings.HasPrefix(match[1], "with")) && !slices.Contains(candidates, next.machine):
			next.machine = append(slices.Clone(candidates), next.machine)[0]
			next.source = ""
		}
		if next.step.Kind == "unlock" && len(fields) == 1 {
			next.step.Words = []string{"on=" + next.machine.name}
		}
		if s.mayFollow(next, candidates) {
			list = append(list, next.inGroup(match[3] != ""))
		}
	}
	if strings.Contains(text, wording.GiveUpRolling) {
		list = append(list, advice{machine: m.cluster(), step: history.Step{Kind: "rolling-reboot", Words: []string{"cancel", "force"}}})
	}
	if strings.Contains(text, "remove the vote with: "+wording.ApplyFile) { // while that node runs, the refusal asks for its shutdown
		list = append(list, advice{machine: m.cluster(), step: history.Step{Kind: "apply"}, switchOff: marked})
	}
	if match := disposablePattern.FindStringSubmatch(text); match != nil {
		list = append(list, advice{machine: m.cluster(), step: history.Step{Kind: "apply", Words: []string{"data=" + match[1]}}})
	}

	return list
}

// mayFollow leaves a skip to the demote that cannot succeed. Any other hold must end by a retry.
func (s *session) mayFollow(a advice, candidates []*machine) bool {
	if a.step.Has("skip") {
		return s.world.hasUnit((*unit).blocksDemote)
	}

	return a.step.Kind != "failover" || len(a.step.Words) > 0 && s.mayChoose(a.machine, candidates)
}

// readStatus returns the commands that "cssc status", "cssc explain" and "cssc doctor" name on a listed machine. The first one that helps
// ends the session, so the time decides which of the three the operator reads first.
func (s *session) readStatus(m *machine) (list []advice) {
	status := m.freshStatus(context.Background())
	if status == nil || !s.world.judge.reference().Lists(m.name) && !s.isSentTo(m) {
		return nil
	}
	for _, problem := range diagnose.Attention(status) {
		s.world.log("    %s status: %s", m.name, problem.Text)
		where := cmp.Or(s.world.machine(string(problem.Node)), m)
		list = slices.Concat(list, s.adviceIn(problem.Text, m), s.adviceIn(strings.Join(problem.Commands, "\n"), where))
	}
	var explained []advice
	explainer := diagnose.Explainer{Now: levels.Instant(m.system.uptime()), Duration: time.Duration.String}
	for _, node := range status.Nodes {
		for _, reason := range explainer.Node(status, node) {
			if reason.Bad {
				explained = append(explained, s.adviceIn(reason.Text+"\n"+strings.Join(reason.Do, "\n"), m)...)
			}
		}
	}

	all := [][]advice{list, explained, s.readDoctor(m, status)}
	first := int(s.world.judge.lastFault/time.Second) % len(all)

	return slices.Concat(append(slices.Concat(all[first:], all[:first]), s.readDecisions(m, status))...)
}

// readDecisions returns the commands that the status shows beside the waits which only an operator ends: for the end of a stop, and for a
// check that has never passed.
func (s *session) readDecisions(m *machine, status *levels.Status) (list []advice) {
	for _, d := range status.Decisions {
		if d.Rule == "interrupted" && d.Action == levels.RecoveryMove {
			list = append(list, s.adviceIn(d.Advice, m)...)
		}
		match := restartPattern.FindStringSubmatch(d.Advice)
		if match != nil && d.Rule == "weak check" && !m.system.systemd.unit(unitOf(match[1])).works() { // else the check is wrong
			list = append(list, advice{machine: m, step: history.Step{Kind: "service-restart", Words: []string{"unit=" + match[1]}}})
		}
	}

	return list
}

// isSentTo reports whether the status of a candidate sends the operator to a machine that the newest configuration lacks.
func (s *session) isSentTo(m *machine) bool {
	return !s.world.judge.reference().Lists(m.name) && slices.ContainsFunc(s.candidates, func(one *machine) bool {
		status := one.freshStatus(context.Background())

		return status != nil && strings.Contains(status.Why, fmt.Sprintf(wording.AskThere, m.name))
	})
}

// readDoctor runs the checks that need only the status. What they advise for a future loss is not for now.
func (s *session) readDoctor(m *machine, status *levels.Status) (list []advice) {
	var facts checks.Facts
	facts.Agent.Value = checks.Agent{Status: *status, Attention: diagnose.Local(status)}
	facts.Config.Why = "it is simulated"
	for _, result := range checks.Examine(facts) {
		if result.Verdict != checks.Pass && !strings.Contains(result.Text, " is lost: ") {
			list = append(list, s.adviceIn(result.Text+"\n"+strings.Join(result.Do, "\n"), m)...)
		}
	}

	return list
}

// readAll returns the commands that any machine names.
func (s *session) readAll() (list []advice) {
	for _, m := range slices.Concat(s.candidates, s.world.machines) {
		list = append(list, s.readStatus(m)...)
	}

	return append(list, s.readClusterStatus()...)
}

// readClusterStatus returns the commands that the default group names, if the session is for another group.
func (s *session) readClusterStatus() (list []advice) {
	if s.world.group == "" {
		return nil
	}
	cluster := &session{operator: &s.world.cluster().operator, candidates: lists.Map(s.candidates, (*machine).cluster), tried: s.tried}
	for _, m := range slices.Concat(cluster.candidates, cluster.world.machines) {
		list = append(list, cluster.readStatus(m)...)
	}

	return slices.DeleteFunc(list, func(a advice) bool { return isOfOneGroup(a.step) })
}

// session is the operator's attempt to bring a service back.
type session struct {
	*operator

	isDone     func() bool
	candidates []*machine
	// tried are the commands so far, each with its result. done has the term in which each accepted one was given.
	tried []string
	done  map[string]election.Term
	// isWayOutNamed reports a command that does more than to start something again.
	isWayOutNamed bool
}

// tryCommands repeats an accepted command only under another master, and a refused one only after another's success.
func (s *session) tryCommands() {
	j := &s.world.judge
	var fromRefusals []advice
	var refused []string
	for range maxAdvice {
		list := slices.Concat(fromRefusals, s.readAll())
		// These are only for when nothing else helps.
		isLast := func(a advice) bool { return a.step.Has("last-resort") || a.step.Has("skip") || a.step.Kind == "apply" }
		list = append(slices.DeleteFunc(slices.Clone(list), isLast), lists.Filter(list, isLast)...)
		i := slices.IndexFunc(list, func(a advice) bool {
			term, isDone := s.done[a.String()]

			return !s.undoesLock(a) && a.machine.agent() != nil && !slices.Contains(refused, a.String()) &&
				(!isDone || a.step.Kind == "failover" && term != a.machine.savedRecord().Term)
		})
		if i < 0 || s.isDone() {
			break
		}
		if off := list[i].switchOff; off != nil && off.system != nil {
			j.noteFault()
			off.powerOff()
			fromRefusals = append(fromRefusals, list[i]) // the status that has named the next step is gone with its node
			s.world.await(j.calmTime(), s.isDone)

			continue
		}
		next := list[i]
		lastStep := j.lastStep
		term := list[i].machine.savedRecord().Term
		s.isWayOutNamed = s.isWayOutNamed || !slices.Contains([]string{"sync", "start", "service-start", "unlock", "sequence"}, next.step.Kind)
		if err := s.follow(next); err != nil {
			if hadNoEffect(err) {
				j.lastStep = lastStep
			}
			s.tried = append(s.tried, next.String()+": refused")
			refused = append(refused, next.String())
			s.adviceNotes = append(s.adviceNotes, "refused:"+next.step.Kind)
			fromRefusals = append(fromRefusals, s.adviceIn(err.Error(), next.machine)...)

			continue
		}
		s.tried = append(s.tried, next.String()+": done")
		fromRefusals = nil
		refused = nil
		s.noteDone(next, term)
		if s.world.await(j.calmTime(), s.isDone) {
			break
		}
	}
}

func (s *session) noteDone(a advice, term election.Term) {
	if a.step.Kind == "service-start" { // that may have been the cause of a hold
		maps.DeleteFunc(s.done, func(command string, _ election.Term) bool { return strings.Contains(command, "retry") })
	}
	s.done[a.String()] = term
}

// follow gives the command. The lock of a master is in force while its command still waits for a successor.
func (s *session) follow(a advice) error {
	err := s.run(a.machine, a.step)
	if isRefusal(err) && s.isNamedSteadily(a) {
		if err = s.run(a.machine, a.step); isRefusal(err) && s.isNamedSteadily(a) {
			s.world.judge.fail(InvariantAdvice, "refused:named", a.machine, "refuses %v: %v; the advice was: %q", a.step, err, a.source)
		}
	}
	if err != nil && strings.Contains(err.Error(), "has taken effect") { // a person reads the status after the election
		s.world.pass(time.Second)
	}
	if a.step.Kind == "lock" && errors.Is(err, context.DeadlineExceeded) {
		return nil
	}

	return err
}

// isRefusal leaves out the wait for another operation, during which a cluster is not steady.
func isRefusal(err error) bool {
	return hadNoEffect(err) && !errors.Is(err, levels.ErrOperationInProgress) || errors.Is(err, levels.ErrNotHeld)
}

// isNamedSteadily lets the cluster come to rest, and reports whether the command is still named, with nothing under way and no fault that
// keeps a running node from knowing what another one would accept.
func (s *session) isNamedSteadily(a advice) bool {
	w := s.world
	term := a.machine.savedRecord().Term
	isUnsteady := func(m *machine) bool {
		return m.system != nil && (!m.worksWith(a.machine.in(w)) || m.has(faultPortClosed) || m.isErratic() || m.system.isStopping)
	}
	if a.source == "" || w.find(isUnsteady) != nil || w.await(w.judge.calmTime(), s.isDone) {
		return false
	}
	isSame := func(other advice) bool { return other.source != "" && other.String() == a.String() }

	return term == a.machine.savedRecord().Term && !s.isBusy() && !w.hasUnit((*unit).takesItsTime) && slices.ContainsFunc(s.readAll(), isSame)
}

// undoesLock reports an unlock of a node that the operator has just locked, as one of several steps that a status has named.
func (s *session) undoesLock(a advice) bool {
	return a.step.Kind == "unlock" && s.hasLocked(a.step.Option("on"))
}

func (s *session) hasLocked(node string) bool {
	return strings.Contains(strings.Join(s.tried, "\n"), "force on="+node+": done")
}

// mayChoose reports whether the operator would type a failover on the machine.
func (s *session) mayChoose(m *machine, unlocked []*machine) bool {
	return slices.Contains(unlocked, m) || len(unlocked) == 0 && len(s.candidates) > 0 && !s.hasLocked(m.name) || s.isSentTo(m)
}
