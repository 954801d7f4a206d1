package machine

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// Describe returns the state as stable text for logs and golden files.
func (m *Machine) Describe() string {
	var text strings.Builder
	view := m.View()
	fmt.Fprintf(&text, "%s: %v, %v, term %d", view.Node, view.State, view.Role, view.Term)
	if view.Master != "" {
		fmt.Fprintf(&text, ", master %s", view.Master)
	}
	if view.Vice != "" {
		fmt.Fprintf(&text, ", vice %s", view.Vice)
	}
	for _, attribute := range []struct {
		set  bool
		text string
	}{
		{!view.Qualified, "disqualified"},
		{view.Ready, "ready"},
		{view.MasterReady, "master ready"},
		{view.State == levels.StateUp && !m.state.MasterKnown, "headless"},
	} {
		if attribute.set {
			text.WriteString(", " + attribute.text)
		}
	}
	if view.ReachedAny {
		fmt.Fprintf(&text, ", init reached %v", view.Reached)
	}
	text.WriteString("\n")
	m.describeRun(&text, view.Run)
	if m.state.Release != nil {
		text.WriteString("  releasing the role\n")
	}
	if backoff := view.Barred; backoff != nil {
		fmt.Fprintf(&text, "  back-off until %v, after failure %d of promote to %v: %s\n",
			time.Duration(backoff.Until), backoff.Failures, backoff.Role, backoff.Reason)
	}
	m.describeGivingUp(&text)
	if until := view.Recovery.DampedUntil; until != 0 {
		fmt.Fprintf(&text, "  no move to %s until %v\n", view.Recovery.DampedTarget, time.Duration(until))
	}
	for _, op := range view.Operations {
		if op.Result == levels.ResultRunning {
			fmt.Fprintf(&text, "  operation %d: %v by %s, at %s\n", op.ID, op.Kind, op.By, op.Step)
		}
	}
	if view.Syncing {
		text.WriteString("  syncing\n")
	}
	if len(view.LostTargets) > 0 {
		fmt.Fprintf(&text, "  lost targets: %v\n", view.LostTargets)
	}
	for _, member := range view.EndedMembers {
		what := "ended"
		if !member.Ended {
			what = "not started"
		}
		fmt.Fprintf(&text, "  %s: %s of %v, %v: %s\n", what, member.Name(), member.Target, member.Outcome, member.Reason)
	}
	for _, stray := range view.StrayPrimaries {
		fmt.Fprintf(&text, "  may still be primary: %s\n", stray.Component)
	}

	return text.String()
}

func (m *Machine) describeRun(text *strings.Builder, run *levels.RunView) {
	if run == nil {
		return
	}
	fmt.Fprintf(text, "  run %d: %v level %v of %v, %v", run.Run, run.Sequence, run.Level, run.Top, run.Phase)
	if run.Reason != "" {
		fmt.Fprintf(text, ": %s", run.Reason)
	}
	fmt.Fprintf(text, " (%s)\n", run.Cause)
	for i, participant := range run.Participants {
		fmt.Fprintf(text, "    %v %s", participant.Kind, participant.Name)
		if participant.Target != (levels.Target{}) {
			fmt.Fprintf(text, " of %v", participant.Target)
		}
		fmt.Fprintf(text, ": %v", participant.Outcome)
		if participant.Reason != "" {
			fmt.Fprintf(text, " (%s)", participant.Reason)
		}
		if tag := m.state.Run.Participants[i].Tag; tag != 0 {
			fmt.Fprintf(text, ", tag %d", tag)
		}
		text.WriteString("\n")
	}
	if m.state.Run != nil {
		for _, task := range slices.SortedFunc(slices.Values(m.state.Run.Tasks), func(a, b Task) int { return cmp.Compare(a.ID, b.ID) }) {
			fmt.Fprintf(text, "    task %d: %s\n", task.ID, task.verb())
		}
	}
}

func (m *Machine) describeGivingUp(text *strings.Builder) {
	f := m.memory.GaveUp(m.node())
	if f == nil {
		return
	}
	member := levels.MemberView{Unit: f.Unit, Reason: f.Fault.Text}
	if f.Fault.Kind == levels.FaultComponent {
		member.Component = f.Fault.Name
	}
	fmt.Fprintf(text, "  gave up the master role: %s\n", member.FailureText())
}
