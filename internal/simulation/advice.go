package simulation

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// maxAdvice is the number of commands that the operator tries.
const maxAdvice = 16

// commandPattern finds the commands in a text that change something, each with the words that say where to run it.
var commandPattern = regexp.MustCompile(`(?:(on n\d|there|on one that has not|with the best copy of the data): )?` +
	`cssc (failover|resume|start|sync|service start \w+|unlock|sequence retry|voter reset|voter forget|switchover|lock --force|` +
	`fence on|join|merge)` +
	`((?: --fenced n\d(?:,n\d)*| --accept-data-loss| --to n\d| n\d)*)`)

var nodePattern = regexp.MustCompile(`\bn\d\b`)

// advice is a command that cssc has named.
type advice struct {
	machine *machine
	step    history.Step
}

func (a advice) String() string { return a.machine.name + "# " + a.step.String() }

// adviceIn returns the commands in a text that the operator has read on a machine.
func (o *operator) adviceIn(text string, m *machine) []advice {
	var list []advice
	for _, match := range commandPattern.FindAllStringSubmatch(text, -1) {
		next := advice{machine: cmp.Or(o.place(match[1], text), m)}
		toStep := strings.NewReplacer("--fenced ", "fenced=", "--to ", "to=", " n", " on=n", "--", "", "voter ", "voter-",
			"service start ", "service-start unit=")
		words := toStep.Replace(match[2] + match[3])
		if strings.HasPrefix(words, "fence on") {
			words = strings.Replace(words, "on=", "node=", 1)
		}
		fields := strings.Fields(words)
		next.step = history.Step{Kind: fields[0], Words: fields[1:]}
		if next.step.Kind == "unlock" && next.step.Option("on") == "" {
			next.step.Words = []string{"on=" + next.machine.name}
		}
		if next.step.Kind != "failover" || len(fields) > 1 {
			list = append(list, next)
		}
	}

	return list
}

// place returns the machine that the words before a command mean, or nil.
func (o *operator) place(words, text string) *machine {
	switch words {
	case "there":
		return o.world.machine(nodePattern.FindString(text))
	case "with the best copy of the data":
		return o.world.find(func(m *machine) bool { return slices.Contains(o.world.judge.candidates(database), m) })
	case "on one that has not":
		return o.world.find(func(m *machine) bool { return m.agent() != nil && !o.world.judge.node(m).isWiped })
	default:
		return o.world.machine(strings.TrimPrefix(words, "on "))
	}
}

// readStatuses returns the commands that the healthy nodes name, and then those of the others. A failover belongs on a healthy node.
func (o *operator) readStatuses(candidates []*machine) []advice {
	var list []advice
	for _, m := range candidates {
		list = append(list, o.readStatus(m)...)
	}
	for _, m := range o.world.machines {
		if !slices.Contains(candidates, m) && o.world.judge.reference().Lists(m.name) {
			list = append(list, o.readStatus(m)...)
		}
	}

	return slices.DeleteFunc(list, func(a advice) bool { return a.step.Kind == "failover" && !slices.Contains(candidates, a.machine) })
}

// readStatus returns the commands that "cssc status" and "cssc explain" name on a machine.
func (o *operator) readStatus(m *machine) []advice {
	status := m.freshStatus(context.Background())
	if status == nil {
		return nil
	}
	var list []advice
	for _, problem := range diagnose.Attention(status) {
		o.world.log("    %s status: %s", m.name, problem.Text)
		where := m
		if named := o.world.machine(string(problem.Node)); named != nil {
			where = named
		}
		list = slices.Concat(list, o.adviceIn(problem.Text, m), o.adviceIn(strings.Join(problem.Commands, "\n"), where))
	}
	explainer := diagnose.Explainer{Now: levels.Instant(m.system.uptime()), Duration: time.Duration.String}
	for _, node := range status.Nodes {
		for _, reason := range explainer.Node(status, node) {
			if reason.Bad {
				list = append(list, o.adviceIn(reason.Text+"\n"+strings.Join(reason.Do, "\n"), m)...)
			}
		}
	}

	return list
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

// giveUpDisks switches off the nodes with a dead disk if a text that the operator has read on a machine says so.
func (s *session) giveUpDisks(text string, reader *machine) {
	for _, m := range s.world.machines {
		if m == reader && !m.hasGoodDisk() && strings.Contains(text, "switch this node off") ||
			m.isRunning() && m.has(faultDiskReadOnly) && strings.Contains(text, "switch that node off") {
			s.world.judge.noteFault()
			m.powerOff()
			s.world.await(s.world.judge.calmTime(), s.isDone)
		}
	}
}

// readDiskProblems applies giveUpDisks to the statuses of the master and of the healthy nodes.
func (s *session) readDiskProblems() {
	for _, m := range s.world.machines {
		if !m.hasLease() && !slices.Contains(s.candidates, m) {
			continue
		}
		if status := m.freshStatus(context.Background()); status != nil {
			s.giveUpDisks(strings.Join(slices.Concat(status.Problems, levels.ProblemTexts(diagnose.Attention(status))), "\n"), m)
		}
	}
}

// tryCommands reports whether a command was accepted. It repeats an accepted command only under another master, and a refused one only
// after another's success.
func (s *session) tryCommands() (isAccepted bool) {
	j := &s.world.judge
	var fromRefusals []advice
	var refused []string
	for range maxAdvice {
		list := slices.Concat(fromRefusals, s.readStatuses(s.candidates))
		i := slices.IndexFunc(list, func(a advice) bool {
			term, isDone := s.done[a.String()]

			return !s.undoesLock(a) && a.machine.agent() != nil && !slices.Contains(refused, a.String()) &&
				(!isDone || a.step.Kind == "failover" && term != a.machine.savedRecord().Term)
		})
		if i < 0 || s.isDone() {
			break
		}
		next, lastStep, term := list[i], j.lastStep, list[i].machine.savedRecord().Term
		s.isWayOutNamed = s.isWayOutNamed || !slices.Contains([]string{"sync", "start", "service-start", "unlock"}, next.step.Kind)
		if err := s.run(next.machine, next.step); err != nil {
			if hadNoEffect(err) {
				j.lastStep = lastStep
			}
			s.tried, refused = append(s.tried, next.String()+": refused"), append(refused, next.String())
			s.adviceNotes = append(s.adviceNotes, "refused:"+next.step.Kind+":"+reasonOf(err))
			fromRefusals = append(fromRefusals, s.onBestCopy(s.adviceIn(err.Error(), next.machine))...)
			s.giveUpDisks(err.Error(), next.machine)

			continue
		}
		s.tried, fromRefusals, refused, isAccepted = append(s.tried, next.String()+": done"), nil, nil, true
		s.done[next.String()] = term
		if s.world.await(j.calmTime(), s.isDone) {
			break
		}
	}

	return isAccepted
}

// undoesLock reports an unlock of a node that the operator has just locked, as one of several steps that a status has named.
func (s *session) undoesLock(a advice) bool {
	return a.step.Kind == "unlock" && strings.Contains(strings.Join(s.tried, "\n"), "force on="+a.step.Option("on")+": done")
}

// onBestCopy moves each acceptance of a loss to a node with the best copy of the data, as docs/replication.md says.
func (s *session) onBestCopy(list []advice) []advice {
	for i, a := range list {
		if a.step.Has("accept-data-loss") && len(s.candidates) > 0 && !slices.Contains(s.candidates, a.machine) {
			list[i].machine = s.candidates[0]
		}
	}

	return list
}

// refusalPattern finds the reason in the text of a refusal.
var refusalPattern = regexp.MustCompile(`^(?:.*(?:refused|not needed): )?([^:;,]*)`)

// reasonOf returns the first words of the reason of an error, without names and numbers.
func reasonOf(err error) string {
	const length = 5
	words := strings.Fields(refusalPattern.FindStringSubmatch(err.Error())[1])
	words = slices.DeleteFunc(words, func(word string) bool { return strings.ContainsAny(word, "0123456789") })

	return strings.Join(words[:min(len(words), length)], "-")
}
