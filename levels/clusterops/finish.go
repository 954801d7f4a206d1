package clusterops

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// resume compares a saved plan with the current boot, once. In the same boot the operation
// continues. In another one it has ended, successfully if the reboot was its last step.
func (m *Machine) resume() {
	if m.planChecked || !m.clusterKnown {
		return
	}
	m.planChecked = true
	if m.plan.Incarnation != m.incarnation {
		m.plan.Started = m.now
		m.plan.Incarnation = m.incarnation
		m.finishAfterReboot()

		return
	}
	m.masterWaitUntil = m.now.Add(m.config.Limits.PreconditionTimeout)
	m.plan.Started = min(m.plan.Started, m.now)
	for i := range m.plan.Items {
		item := &m.plan.Items[i]
		item.Since = m.now
		switch {
		case item.isFinal():
		case m.plan.demotion().DemoteOnly && !item.DemoteOnly && !m.cluster.node(item.Node).State.HasLeft():
			item.State = StateWaiting // a shutdown in two parts looks the same in both, so the node may have missed the request
		case item.Ordered && stopping(m.cluster.node(item.Node)):
			item.State = StateAccepted
		default:
			item.State = StateWaiting // a repeated StartItem does not begin a second operation
		}
	}
	m.log("%v continues after the restart of the agent: %s", m.plan.Kind, m.planStep())
}

// finishAfterReboot decides the result after the coordinator has rebooted.
func (m *Machine) finishAfterReboot() {
	at := slices.IndexFunc(m.plan.Items, func(i PlanItem) bool { return i.Node == m.config.Self && i.endsNode() })
	switch last := &m.plan.Items[max(at, 0)]; {
	case at < 0 || !last.Ordered || last.Action == ItemReboot && last.isFinal():
		m.finish(levels.ResultFailed, fmt.Sprintf("the coordinator %s was rebooted before the end", m.config.Self))
	case m.plan.Kind == levels.OperationClusterShutdown:
		m.set(last, StateDone, "")
		m.finish(levels.ResultDone, "")
	default:
		m.set(last, StateAccepted, "")
	}
}

// finish ends the cluster-wide operation and reports its result.
func (m *Machine) finish(result levels.OperationResult, why string) {
	if result == levels.ResultDone {
		why = m.leftOut()
	} else {
		why += m.resultSummary()
	}
	view := m.planView()
	view.Step = "ended"
	view.Result = result
	view.Error = why
	view.Ended = m.now
	m.plan = nil
	m.dirty = true
	m.ended = append(m.ended, view)
	if extra := len(m.ended) - maxFinishedOperations; extra > 0 {
		m.ended = slices.Delete(m.ended, 0, extra)
	}
	m.emit(ReportFinished{Operation: view})
}

// leftOut names the nodes that the operation has not reached or finished, with what is known of each. It is empty if there are none.
func (m *Machine) leftOut() string {
	var texts []string
	add := func(node levels.NodeID, reason string) {
		if reason != reasonLeft || m.plan.Mode != levels.ModeNoboot {
			texts = append(texts, fmt.Sprintf("%s (%s)", node, reason))
		}
	}
	for _, item := range m.plan.Items {
		if item.endsNode() && (item.State == StateFailed || item.State == StateSkipped) {
			add(item.Node, item.Reason)
		}
	}
	for _, node := range m.plan.Absent {
		add(node, map[bool]string{true: reasonLeft, false: reasonAway}[m.cluster.node(node).hasLeft()])
	}
	if len(texts) == 0 {
		return ""
	}

	return "without " + strings.Join(texts, ", ")
}

// resultSummary lists the nodes that are done, in progress and not begun.
func (m *Machine) resultSummary() string {
	var text strings.Builder
	add := func(label string, is func(PlanItem) bool) {
		nodes := lists.FilterMap(m.plan.Items, func(i PlanItem) (levels.NodeID, bool) { return i.Node, is(i) })
		if len(nodes) > 0 {
			text.WriteString("; " + label + ": " + join(lists.AppendNew(nil, nodes...)))
		}
	}
	has := func(i PlanItem, action ItemAction, state ItemState) bool {
		return slices.ContainsFunc(m.plan.Items, func(o PlanItem) bool { return o.Node == i.Node && o.Action == action && o.State == state })
	}
	add("done", func(i PlanItem) bool { return i.State == StateDone && i.endsNode() && !has(i, ItemAwait, StateFailed) })
	add("in progress", func(i PlanItem) bool { return i.State == StateOrdered || i.State == StateAccepted })
	add("not begun", func(i PlanItem) bool {
		return i.State == StateWaiting && i.endsNode() && !has(i, ItemLock, StateAccepted) && !has(i, ItemLock, StateDone)
	})
	add("still locked", func(i PlanItem) bool {
		return i.Action == ItemUnlock && i.State != StateDone && has(i, ItemLock, StateDone)
	})

	return text.String()
}

// planText describes the operation in progress for a rejected request.
func (m *Machine) planText() string {
	return fmt.Sprintf("%v by %s on %s, for %v, at %s", m.plan.Kind, m.plan.By, m.config.Self,
		m.now.Sub(m.plan.Started).Round(time.Second), m.planStep())
}

// planStep returns a text such as "n3: shutting-down, 2 of 5 done".
func (m *Machine) planStep() string {
	from, to := m.plan.group()
	var texts []string
	for _, item := range m.plan.Items[from:to] {
		if !item.isFinal() {
			texts = append(texts, fmt.Sprintf("%s: %s", item.Node, m.itemText(&item)))
		}
	}
	all := lists.Count(m.plan.Items, func(i PlanItem) bool { return i.endsNode() })
	done := lists.Count(m.plan.Items, func(i PlanItem) bool { return i.endsNode() && i.isFinal() })

	texts = append(texts, fmt.Sprintf("%d of %d done", done, all))
	if m.plan.CanceledBy != "" {
		texts = append(texts, "canceled after this node")
	}
	if leftOut := m.leftOut(); leftOut != "" { // the command may lose its node before the end
		texts = append(texts, leftOut)
	}
	step := strings.Join(texts, ", ")
	if m.mayWaitLong() {
		step += " (" + advice.GiveUpRolling + ")"
	}

	return step
}

func (m *Machine) itemText(item *PlanItem) string {
	node := m.cluster.node(item.Node)
	switch {
	case node.Alive && node.Held != "" && item.Ordered:
		return fmt.Sprintf(advice.HeldOn, fmt.Sprintf("its %v is %s", item.Action, node.Held), item.Node)
	case item.Action == ItemAwait && item.Reason == "":
		return "waiting until it serves"
	case item.Action == ItemAwait:
		return "waiting until it serves, " + item.Reason
	case item.State == StateWaiting && item.Reason != "":
		return "waiting, " + item.Reason
	case item.State == StateWaiting:
		return "waiting"
	case item.DemoteOnly:
		return "stopping the services of the master"
	case !node.Alive && item.Action == ItemReboot:
		return fmt.Sprintf("away, waiting up to %v for its boot", m.config.Limits.RebootTimeout)
	case !node.Alive && item.Action != ItemShutdown:
		return fmt.Sprintf("away during its %v", item.Action)
	case !node.Alive:
		return "away"
	case item.Action == ItemRun:
		return "running " + m.plan.Unit
	case item.Action == ItemSwitchover, item.Action == ItemLock, item.Action == ItemUnlock:
		return item.Action.String() + atStep(node)
	case item.ClientsOnly:
		return "stopping the clients of the master"
	case node.State == levels.StateUp:
		return "asked to stop"
	case item.Action == ItemReboot:
		return node.State.String() + atStep(node)
	default:
		return node.State.String()
	}
}

func (m *Machine) planView() levels.OperationView {
	p := m.plan

	return levels.OperationView{
		ID: p.ID, Kind: p.Kind, Node: m.config.Self, Mode: p.Mode, By: p.By, Reason: p.Reason, Step: m.planStep(), Started: p.Started,
		Unit: p.Unit, Failures: p.failures(),
	}
}

// failures returns the failures of the nodes' shutdowns.
func (p *Plan) failures() string {
	return strings.Join(lists.FilterMap(p.Items, func(item PlanItem) (string, bool) {
		return levels.FailuresOn(item.Node, item.Failures), item.Failures != ""
	}), "; ")
}

// wake returns the earliest time at which a limit of the plan ends, or 0.
func (m *Machine) wake() levels.Instant {
	if m.plan == nil || !m.clusterKnown {
		return 0
	}
	var earliest levels.Instant
	consider := func(at levels.Instant, counts bool) {
		if counts && (earliest == 0 || at < earliest) {
			earliest = at
		}
	}
	limits := m.config.Limits
	consider(m.masterWaitUntil, m.now < m.masterWaitUntil)
	from, to := m.plan.group()
	for _, item := range m.plan.Items[from:to] {
		consider(item.RetryAt, item.State == StateWaiting && item.RetryAt > m.now)
		consider(item.Since.Add(limits.PreconditionTimeout), item.State == StateWaiting && item.Action != ItemAwait)
		if item.isFinal() || item.Action == ItemAwait || item.Action == ItemRun {
			continue
		}
		consider(item.Since.Add(limits.ShutdownTimeout), item.Ordered && item.LeftAt == 0)
		consider(item.LeftAt.Add(limits.RebootTimeout), item.LeftAt != 0)
		consider(item.LostAt.Add(limits.NodeTimeout), item.LostAt != 0 && m.now < item.LostAt.Add(limits.NodeTimeout))
	}

	return earliest
}
