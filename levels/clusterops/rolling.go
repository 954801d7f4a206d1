package clusterops

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// Survey is what the nodes have answered before a rolling reboot.
type Survey struct {
	// Checks has, for each node, the checks and units that must work after its reboot. The machine waits for no node that is missing here.
	Checks map[levels.NodeID][]string
	// FollowsCheck means that the vice fails only checks that pass on one node. A switchover would be undone, so the master just leaves.
	FollowsCheck bool
	// Obstacles refuse the operation.
	Obstacles []levels.Problem
}

// draftRolling plans members and spares one by one, then the vice, then the master after a switchover. A unit that fails should have
// moved no role, so with one the masters of the groups come after the other standbys.
func (m *Machine) draftRolling(plan *Plan) {
	nodes, vice := m.others(plan)
	if vice != nil {
		nodes = append(nodes, *vice)
	}
	rank := func(node Node) int { return map[bool]int{true: 1}[node.LeadsGroup && plan.Unit != ""] }
	slices.SortStableFunc(nodes, func(a, b Node) int { return rank(a) - rank(b) })
	for _, node := range append(nodes, m.cluster.node(m.config.Self)) {
		add := func(action ItemAction, isNeeded bool) {
			if isNeeded {
				plan.Items = append(plan.Items, PlanItem{Node: node.Node, Action: action, Group: len(plan.Items), Role: node.Role})
			}
		}
		// The lock outlasts a failure and a reboot, so that a half-upgraded node gets no role. That of an operator stays.
		locks := plan.Unit != "" && node.Eligible && node.Qualified
		_, isSurveyed := plan.Checks[node.Node]
		add(ItemSwitchover, node.Node == m.config.Self && !plan.FollowsCheck)
		add(ItemLock, locks)
		add(ItemRun, plan.Unit != "")
		add(ItemReboot, true)
		add(ItemUnlock, locks)
		add(ItemAwait, isSurveyed)
	}
}

// rollingObstacles returns all unmet preconditions of a rolling reboot.
func (m *Machine) rollingObstacles(isForced, followsCheck bool) []levels.Problem {
	var why []levels.Problem
	quorumLoss := ""
	for i := range m.cluster.Nodes {
		node := &m.cluster.Nodes[i]
		if !node.Alive || node.IsWitness {
			continue
		}
		if node.State != levels.StateUp {
			text := fmt.Sprintf("%s is %v; wait until it is up", node.Node, node.State)
			why = append(why, levels.NewProblem(levels.ProblemWrongState, text).WithNode(node.Node))
		}
		if quorumLoss == "" {
			quorumLoss = m.cluster.quorumLossReason(m.config.Hold, node.Node)
		}
	}
	if quorumLoss != "" {
		why = append(why, levels.NewProblem(levels.ProblemNoQuorum, quorumLoss+"; bring the missing voters back first"))
	}
	if m.cluster.vice() == "" {
		why = append(why, levels.NewProblem(levels.ProblemNoSuccessor,
			"no vice is ready to take over from the master; unlock a node or bring one back"))
	}
	if reason := m.cluster.unfitViceReason(); reason != "" && !isForced && !followsCheck {
		unfit := advice.Problem(levels.NewProblem, advice.ViceUnfit, reason, m.cluster.vice())
		unfit.Forceable = true
		why = append(why, unfit.WithNode(m.cluster.vice()))
	}

	return append(why, m.cluster.syncObstacles(isForced)...)
}

// rollingPrecondition returns the precondition for which an item of a rolling reboot must wait, or "".
func (m *Machine) rollingPrecondition(item *PlanItem, node Node) string {
	isSelf := item.Node == m.config.Self
	isForced := m.plan.Force
	switch {
	case isSelf && m.cluster.IsMaster && item.Action != ItemUnlock && m.cluster.vice() == "",
		item.Action == ItemSwitchover && m.cluster.vice() == "":
		return "no vice is ready to take over"
	case item.Action == ItemSwitchover && !isForced && m.cluster.unfitViceReason() != "":
		return m.cluster.unfitViceReason()
	case item.Action != ItemUnlock && m.cluster.outOfSyncReason(item.Node, isForced) != "":
		return m.cluster.outOfSyncReason(item.Node, isForced)
	case item.Action == ItemSwitchover:
		return ""
	case !node.Alive:
		return "it is unreachable"
	case node.State != levels.StateUp:
		return fmt.Sprintf("it is %v", node.State)
	case node.isChangingLock():
		return fmt.Sprintf("its %v has not ended", node.Operation)
	case item.Action == ItemUnlock:
		return ""
	case node.NeededFor != "" && !isForced:
		return node.NeededFor
	case isSelf && (m.cluster.Master == "" || !m.cluster.Ready):
		return "the new master is not ready"
	case isSelf && m.cluster.Unserved != "" && !isForced:
		return "the new master does not serve: " + m.cluster.Unserved
	default:
		return m.cluster.quorumLossReason(m.config.Hold, item.Node)
	}
}

func (n Node) isChangingLock() bool {
	return n.Operation == levels.OperationDisqualify || n.Operation == levels.OperationQualify
}

// queryReturn asks until the node serves.
func (m *Machine) queryReturn(item *PlanItem) {
	if item.RequestID == 0 && m.now >= item.RetryAt {
		item.RequestID = m.nextItemRequest
		m.nextItemRequest++
		m.emit(QueryReturn{ID: item.RequestID, Node: item.Node, Checks: slices.Clone(m.plan.Checks[item.Node])})
	}
}

// handleReturn gives a failing check less time than one without a verdict, or a copy that catches up. It still gets some, because a check
// without a unit also fails while its service starts. One good answer is not enough, because a unit may crash again and again.
func (m *Machine) handleReturn(ev ReturnReplied) {
	item := m.item(ev.ID)
	limits := m.config.Limits
	if item == nil || item.isFinal() {
		return
	}
	item.RequestID = 0
	item.RetryAt = m.now.Add(limits.RetryInterval)
	item.Reason = ev.Why
	item.ServesSince = map[bool]levels.Instant{true: cmp.Or(item.ServesSince, m.now)}[ev.Why == ""]
	if ev.HasFailed && item.FailingSince == 0 {
		item.FailingSince = m.now
	}
	switch {
	case ev.Why == "":
		if m.now >= item.ServesSince.Add(limits.NodeTimeout) {
			m.set(item, StateDone, "")
		}
	case ev.HasFailed && m.now >= item.FailingSince.Add(limits.PreconditionTimeout), m.now >= item.Since.Add(limits.RebootTimeout):
		m.set(item, StateFailed, "does not serve after its reboot: "+ev.Why)
	}
}

// cancelRolling applies OperationRequested.Cancels.
func (m *Machine) cancelRolling(r machine.OperationRequested) {
	switch {
	case m.plan == nil || m.plan.Kind != levels.OperationRollingReboot:
		m.result.Err = fmt.Errorf("%v: %w: none is in progress", levels.OperationRollingReboot, levels.ErrRefused)
	case r.Force && r.DryRun:
		m.result.Plan = []string{"end it now; a step that has begun continues, and a locked node stays locked: " + m.planText()}
	case r.Force:
		m.result.Number = m.plan.ID
		m.giveUp(r.By)
	case m.plan.isAtLastNode():
		m.result.Err = fmt.Errorf("%v: %w: it has begun its last node, %s; %s",
			levels.OperationRollingReboot, levels.ErrRefused, m.config.Self, advice.GiveUpRolling)
	case r.DryRun:
		m.result.Plan = []string{"finish the present step, and touch no further node: " + m.planText()}
	default:
		m.plan.CanceledBy = r.By
		m.result.Number = m.plan.ID
		m.dirty = true
	}
}

// giveUp ends a rolling reboot inside a node. It sends nothing to that node, so its unit runs on, and its lock stays.
func (m *Machine) giveUp(by string) {
	from, _ := m.plan.group()
	item := &m.plan.Items[from]
	why := fmt.Sprintf("canceled by %s at %s: %s", by, item.Node, m.itemText(item))
	if item.Action == ItemRun && item.Ordered {
		why += ", which is not interrupted, so wait for its end"
	}
	m.finish(levels.ResultCanceled, why+m.plan.nextSteps(item))
}

// mayWaitLong reports whether a rolling reboot waits for something that may need an operator.
func (m *Machine) mayWaitLong() bool {
	from, _ := m.plan.group()
	node := m.cluster.node(m.plan.Items[from].Node)

	return m.plan.Kind == levels.OperationRollingReboot && (m.plan.CanceledBy != "" || !node.Alive || node.Held != "")
}

// isAtLastNode reports whether a cancellation would change nothing.
func (p *Plan) isAtLastNode() bool {
	from, _ := p.group()
	for at := from; at < len(p.Items); at++ {
		if p.mayStopAt(at) && (at == from || p.Items[at].Action != ItemAwait || at < len(p.Items)-1) {
			return false
		}
	}

	return true
}

// mayStopAt reports whether a cancellation before an item leaves every node whole.
func (p *Plan) mayStopAt(at int) bool {
	item := &p.Items[at]
	isFirst := at == 0 || p.Items[at-1].Node != item.Node || p.Items[at-1].Action == ItemSwitchover

	return item.Action == ItemAwait || isFirst && !item.Ordered
}

// nextSteps tells an operator how to go on after the failure of an item.
func (p *Plan) nextSteps(failed *PlanItem) string {
	at := slices.IndexFunc(p.Items, func(i PlanItem) bool { return i.Node == failed.Node && i.Action == ItemLock })
	if at < 0 || p.Items[at].State != StateDone || failed.Action == ItemAwait {
		return ""
	}

	return fmt.Sprintf(advice.UnlockAfterRepair, failed.Node)
}

// outlineRolling describes an item for a dry run.
func (p *Plan) outlineRolling(item *PlanItem) string {
	return map[ItemAction]string{
		ItemSwitchover: "switchover to the vice, whichever node that is by then",
		ItemLock:       "lock, which hands over its roles",
		ItemRun:        "run " + p.Unit + ", and stop here if it fails",
		ItemReboot:     "reboot, and wait until it is up",
		ItemUnlock:     "unlock",
		ItemAwait:      "wait until it serves as before, and its copies are in sync",
	}[item.Action]
}
