package simulation

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
)

// maxAdvice is the number of commands that the operator tries.
const maxAdvice = 16

// commandPattern finds the commands in a text that change something, each with the words that say where to run it.
var commandPattern = regexp.MustCompile(`(?:(on n\d|there|on one that has not): )?` +
	`cssc (failover|resume|start|sync|unlock|sequence retry|voter reset|voter forget|switchover|lock --force|fence on|join|merge)` +
	`((?: --fenced n\d(?:,n\d)*| --accept-data-loss| --to n\d| n\d)*)`)

var nodePattern = regexp.MustCompile(`\bn\d\b`)

// advice is a command that cssc has named.
type advice struct {
	machine *machine
	step    history.Step
}

func (a advice) String() string { return a.machine.name + "# " + a.step.String() }

// label names the command in the facts.
func (a advice) label() string {
	if a.step.Has("accept-data-loss") {
		return "accept-data-loss"
	}

	return a.step.Kind
}

// adviceIn returns the commands in a text that the operator has read on a machine.
func (o *operator) adviceIn(text string, m *machine) []advice {
	var list []advice
	for _, match := range commandPattern.FindAllStringSubmatch(text, -1) {
		next := advice{machine: cmp.Or(o.place(match[1], text), m)}
		words := strings.NewReplacer("--fenced ", "fenced=", "--to ", "to=", " n", " on=n", "--", "", "voter ", "voter-").Replace(match[2] + match[3])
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

// followAdvice gives the commands that the status of the healthy nodes names, and those that their refusals name, until the
// service is back. While a fault lasts, the status need not name a command.
func (o *operator) followAdvice() {
	w, j := o.world, &o.world.judge
	service := j.helpless()
	candidates := j.candidates(service)
	tried, notes := o.tryAdvice(service, candidates)
	if len(tried) == 0 && w.find(func(m *machine) bool { return m.boots > 0 && (len(m.faults) > 0 || !m.isRunning()) }) != nil {
		return
	}
	before := o.notes
	o.notes = slices.Concat(before, notes)
	for j.judgesService() && !j.isServed(service) && w.now()-j.lastStep <= j.statedTime()+2*time.Second {
		w.pass(time.Second)
	}
	isHealthy := func(m *machine) bool { return j.isHealthy(m, service) }
	if i := slices.IndexFunc(candidates, isHealthy); i >= 0 && !j.isServed(service) && !j.isExcused(service) {
		text := fmt.Sprintf("%s is down although %s is healthy, after all commands that the status names: %v", service, candidates[i].name, tried)
		j.report(Violation{Invariant: InvariantAdvice, Text: text}, candidates[i], service)
	}
	o.notes = slices.DeleteFunc(o.notes, func(note string) bool { return slices.Contains(notes, note) })
}

func (o *operator) tryAdvice(service string, candidates []*machine) (tried, notes []string) {
	j := &o.world.judge
	var fromRefusals []advice
	// refused are the commands to leave alone until another one is accepted.
	var refused []string
	for range maxAdvice {
		list := slices.Concat(fromRefusals, o.readStatuses(candidates))
		i := slices.IndexFunc(list, func(a advice) bool {
			return a.machine.agent() != nil && !slices.Contains(refused, a.String()) && !slices.Contains(tried, a.String()+": done")
		})
		if i < 0 || j.isServed(service) {
			break
		}
		next := list[i]
		notes = append(notes, "named:"+next.label())
		if err := o.run(next.machine, next.step); err != nil {
			tried, notes, refused = append(tried, next.String()+": refused"), append(notes, "refused:"+next.label()), append(refused, next.String())
			fromRefusals = append(fromRefusals, o.adviceIn(err.Error(), next.machine)...)

			continue
		}
		tried, fromRefusals, refused = append(tried, next.String()+": done"), nil, nil
		if o.world.awaitService(j.calmTime()) {
			break
		}
	}

	return tried, notes
}
