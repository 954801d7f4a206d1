package clusterops

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// The reasons for which a node is left out.
const (
	reasonLeft = "had already left"
	reasonAway = "is unreachable, and may still run"
)

// advance continues the cluster-wide operation as far as possible now.
func (m *Machine) advance() {
	for range maxIterations {
		if m.plan == nil || !m.clusterKnown || !m.planChecked {
			return
		}
		from, to := m.plan.group()
		if m.failOnNodeError() {
			return
		}
		if from == to {
			m.finish(levels.ResultDone, "")

			return
		}
		group := m.plan.Items[from:to]
		if m.plan.CanceledBy != "" && m.plan.mayStopAt(from) {
			m.finish(levels.ResultCanceled, "canceled by "+m.plan.CanceledBy)

			return
		}
		if why := m.coordinationLost(group); why != "" {
			m.finish(levels.ResultFailed, why)

			return
		}
		for i := range group {
			m.advanceItem(&group[i])
		}
		if m.failOnNodeError() || slices.ContainsFunc(group, func(i PlanItem) bool { return !i.isFinal() }) {
			return
		}
	}
	panic("clusterops: the plan does not reach a stable state")
}

// failOnNodeError ends the operation if an item has failed and the operation may not continue.
func (m *Machine) failOnNodeError() bool {
	failed := slices.IndexFunc(m.plan.Items, func(i PlanItem) bool { return i.State == StateFailed })
	if failed < 0 || m.continuesOnFailure() {
		return false
	}
	item := &m.plan.Items[failed]
	subject := string(item.Node)
	if item.Action == ItemSwitchover {
		subject = "the switchover of " + subject
	} else if item.DemoteOnly {
		subject = "the master " + subject
	}
	m.finish(levels.ResultFailed, subject+" "+item.Reason+m.plan.nextSteps(item))

	return true
}

// continuesOnFailure reports whether the operation continues after the failure of a node.
func (m *Machine) continuesOnFailure() bool {
	return m.plan.Force && m.plan.Kind == levels.OperationClusterShutdown
}

// coordinationLost explains why this node cannot coordinate any longer. It is empty if it can.
func (m *Machine) coordinationLost(group []PlanItem) string {
	self := m.cluster.node(m.config.Self)
	own := group[0].Node == m.config.Self
	demotion := m.plan.demotion()
	hasHandedOver := own && group[0].Action != ItemShutdown && group[0].Action != ItemSwitchover
	switch {
	case m.continuesOnFailure(), own && group[0].Ordered && !group[0].DemoteOnly:
		return "" // the last group ends the mastership as planned
	case self.State == levels.StateShuttingDown && !demotion.Ordered, self.State.HasLeft():
		return fmt.Sprintf("the coordinator %s is %v because of another request", m.config.Self, self.State)
	case demotion.State == StateDone && self.State != levels.StateShuttingDown:
		return fmt.Sprintf("the shutdown of the coordinator %s was aborted", m.config.Self)
	case m.cluster.IsMaster && hasHandedOver && group[0].Action != ItemAwait && !m.plan.FollowsCheck:
		return fmt.Sprintf(advice.MasterAgain, m.config.Self)
	case m.cluster.IsMaster, hasHandedOver:
		return ""
	case m.cluster.Master != "" && m.cluster.Master != m.config.Self:
		return fmt.Sprintf("the mastership moved from the coordinator %s to %s", m.config.Self, m.cluster.Master)
	case m.now < m.masterWaitUntil:
		return ""
	default:
		return fmt.Sprintf("the coordinator %s has lost the mastership", m.config.Self)
	}
}

func (m *Machine) set(item *PlanItem, state ItemState, reason string) {
	item.State = state
	item.Reason = reason
	item.Since = m.now
	m.dirty = true
}

// advanceItem updates one item and starts it if its preconditions hold.
func (m *Machine) advanceItem(item *PlanItem) {
	if item.isFinal() {
		return
	}
	node := m.cluster.node(item.Node)
	item.Since = cmp.Or(item.Since, m.now)
	if item.Action == ItemAwait {
		m.queryReturn(item)

		return
	}
	m.trackNode(item, node)
	if done, state, why := m.itemOutcome(item, node); done {
		m.set(item, state, why)

		return
	}
	if item.Ordered { // also after a lost reply, since the operation may have begun
		if why := m.timeoutReason(item, node); why != "" {
			m.set(item, StateFailed, why)
		}
	}
	if item.State != StateWaiting {
		return
	}
	why := m.unmetPrecondition(item, node)
	switch {
	case why == "" && m.now >= item.RetryAt:
		m.startItem(item, node)
	case why != "" && m.now >= item.Since.Add(m.config.Limits.PreconditionTimeout):
		m.set(item, StateFailed, fmt.Sprintf("did not begin within %v: %s", m.config.Limits.PreconditionTimeout, why))
	case why != item.Reason:
		item.Reason = why
	}
}

// trackNode records since when the node is lost or down, and whether it was seen stopping.
func (m *Machine) trackNode(item *PlanItem, node Node) {
	if node.Alive || node.hasLeft() {
		item.LostAt = 0
	} else if item.LostAt == 0 {
		item.LostAt = m.now
	}
	item.Stopping = item.Stopping || item.State == StateAccepted && stopping(node)
	if item.LeftAt == 0 && item.Ordered && (!node.Alive || item.rebooted(node)) {
		item.LeftAt = m.now
	}
	if item.Ordered && item.Failures == "" && item.Action == ItemShutdown && item.endsNode() {
		item.Failures = node.Failures
	}
}

// stopping reports whether a shutdown of the node is in progress.
func stopping(node Node) bool {
	return node.State == levels.StateShuttingDown || node.State == levels.StateLeaving
}

// rebooted reports whether the node has rebooted since the item started. Without a reply to the
// StartItem this is unknown, since gossip may have been late when it was sent.
func (p *PlanItem) rebooted(node Node) bool {
	return p.State != StateOrdered && node.Alive && p.Incarnation != "" && node.Incarnation != "" &&
		node.Incarnation != p.Incarnation && node.Incarnation != p.OperationBefore
}

// itemOutcome reports whether the item is final, and its final state.
func (m *Machine) itemOutcome(item *PlanItem, node Node) (done bool, state ItemState, why string) {
	switch item.Action {
	case ItemShutdown:
		switch {
		case item.DemoteOnly:
			done = item.Ordered && (m.cluster.AwaitsStandbys && !m.cluster.HasLeftovers || node.State.HasLeft())
		case item.Node == m.config.Self:
			done = item.EndedWell || item.Ordered && node.State.HasLeft()
		case node.hasLeft() && !item.Ordered:
			return true, StateSkipped, reasonLeft
		case !node.Alive && !node.hasLeft() && !item.Ordered && m.now >= item.LostAt.Add(m.config.Limits.NodeTimeout):
			return true, StateSkipped, reasonAway
		default:
			done = item.EndedWell || node.hasLeft() || item.Ordered && item.rebooted(node) ||
				item.Ordered && item.KeepVoting && item.Incarnation == node.Incarnation && node.State.HasLeft()
		}
	case ItemReboot:
		done = item.Ordered && item.rebooted(node) && node.State == levels.StateUp
	case ItemSwitchover:
		done = item.Ordered && m.cluster.Master != "" && m.cluster.Master != m.config.Self &&
			(item.EndedWell || item.State == StateWaiting && node.Operation != levels.OperationSwitchover)
	case ItemLock, ItemUnlock: // without a reply, or after a restart of the agent, only the node's state tells
		done = item.EndedWell ||
			item.Ordered && item.State == StateWaiting && node.Qualified == (item.Action == ItemUnlock) && !node.isChangingLock()
	case ItemRun, ItemAwait:
		done = item.EndedWell
	}

	return done, StateDone, ""
}

// timeoutReason explains why a started item has failed. It is empty while it may still succeed.
func (m *Machine) timeoutReason(item *PlanItem, node Node) string {
	limits := m.config.Limits
	switch {
	case item.EndError != "":
		return item.EndError
	case item.Action == ItemRun: // the unit has its own time limit
		return ""
	case item.DemoteOnly && m.cluster.AwaitsStandbys && len(m.cluster.StillRunning) > 0:
		return "cannot stop " + strings.Join(m.cluster.StillRunning, ", ")
	case item.Action == ItemShutdown && item.LostAt != 0 && m.now >= item.LostAt.Add(limits.NodeTimeout):
		return "was lost before it had left gracefully"
	case item.Stopping && node.Alive && node.State == levels.StateUp && !item.rebooted(node):
		return advice.UpWithoutShutdown
	case item.LeftAt == 0 && m.now >= item.Since.Add(limits.ShutdownTimeout):
		return fmt.Sprintf("did not stop within %v; it is %v%s", limits.ShutdownTimeout, node.State, atStep(node))
	case item.LeftAt != 0 && m.now >= item.LeftAt.Add(limits.RebootTimeout):
		return fmt.Sprintf("did not return within %v; it is %s%s", limits.RebootTimeout, presence(node), atStep(node))
	default:
		return ""
	}
}

func atStep(node Node) string {
	if node.Step == "" || !node.Alive {
		return ""
	}

	return " (" + node.Step + ")"
}

func presence(node Node) string {
	if !node.Alive {
		return "away"
	}

	return node.State.String()
}

// unmetPrecondition returns the precondition for which the item must wait, or "".
func (m *Machine) unmetPrecondition(item *PlanItem, node Node) string {
	switch {
	case item.Action == ItemRun:
		return "" // the node waits for the end of its lock
	case item.Action != ItemShutdown:
		return m.rollingPrecondition(item, node)
	case !node.Alive && item.Node != m.config.Self:
		return "it is unreachable"
	default:
		return ""
	}
}

// startItem sends the StartItem of an item.
func (m *Machine) startItem(item *PlanItem, node Node) {
	r := machine.OperationRequested{
		Kind: levels.OperationShutdown, Mode: m.plan.Mode, KeepVoting: item.KeepVoting,
		By: m.plan.By, Reason: levels.ClusterReason(m.plan.Kind, m.plan.Reason),
	}
	switch item.Action {
	case ItemShutdown:
		r.Force = m.plan.Force
		r.AwaitsStandbys = item.DemoteOnly
		r.AwaitsMaster = item.ClientsOnly
	case ItemReboot:
		r.Mode = cmp.Or(r.Mode, levels.ModeReboot)
	case ItemSwitchover:
		// Without a target, the vice takes over, or another node if the vice reports an obstacle.
		r.Kind = levels.OperationSwitchover
		r.Mode = levels.ModeNone
		r.Force = m.plan.Force
	case ItemLock:
		r.Kind = levels.OperationDisqualify
		r.Mode = levels.ModeNone
		r.Force = m.plan.Force || m.plan.FollowsCheck
		r.Unit = m.plan.Unit
	case ItemUnlock:
		r.Kind = levels.OperationQualify
		r.Mode = levels.ModeNone
	case ItemRun, ItemAwait:
	}
	if !item.Ordered {
		item.Incarnation = node.Incarnation
		item.OperationBefore = node.Incarnation
	}
	item.Ordered = true
	item.RequestID = m.nextItemRequest
	item.Number = 0
	item.EndError = ""
	item.EndedWell = false
	item.Attempts++
	m.nextItemRequest++
	m.set(item, StateOrdered, "")
	if key := fmt.Sprint(m.config.Self, "-", m.plan.ID, "-", m.plan.Incarnation); item.Action == ItemRun {
		m.emit(RunUnit{ID: item.RequestID, Node: item.Node, Unit: m.plan.Unit, Key: key, HasBegun: item.HasBegun})
	} else {
		m.emit(StartItem{ID: item.RequestID, Node: item.Node, Request: r})
	}
}

func (m *Machine) item(id ItemRequestID) *PlanItem {
	if m.plan == nil || id == 0 {
		return nil
	}

	return lists.FindPointer(m.plan.Items, func(item *PlanItem) bool { return item.RequestID == id })
}

// handleItemReply applies the reply to a StartItem. Without a reply it is sent again, which does not
// begin a second operation.
func (m *Machine) handleItemReply(ev ItemReplied) {
	item := m.item(ev.ID)
	if item == nil || item.State != StateOrdered {
		return
	}
	switch {
	case ev.Answer == ItemAccepted:
		item.Number = ev.Number
		item.Incarnation = cmp.Or(ev.Incarnation, item.Incarnation)
		item.HasBegun = true
		m.set(item, StateAccepted, "")
		m.handleOwnItemEnd(m.lastOwnEnded) // an operation that fails at once ends before its reply
	case ev.Answer == ItemUnanswered && item.Attempts < maxAttempts:
		since := item.Since
		m.set(item, StateWaiting, "no reply: "+ev.Error)
		item.Since = since
		item.RetryAt = m.now.Add(m.config.Limits.RetryInterval)
	case ev.Answer == ItemUnanswered:
		m.set(item, StateFailed, fmt.Sprintf("did not reply to %d requests: %s", maxAttempts, ev.Error))
	default:
		m.set(item, StateFailed, "refused: "+ev.Error)
	}
}

func (m *Machine) handleItemEnd(ev ItemEnded) {
	item := m.item(ev.ID)
	if item == nil {
		return
	}
	item.Failures = cmp.Or(ev.Failures, item.Failures) // gossip may have ended the item with a shortened text
	if !item.isFinal() {
		m.finishItem(item, ev.Result, ev.Error)
	}
}

func (m *Machine) finishItem(item *PlanItem, result levels.OperationResult, reason string) {
	switch {
	case result == levels.ResultDone:
		item.EndedWell = true
	case item.Action == ItemRun:
		item.EndError = "is not rebooted, because " + reason
	default:
		item.EndError = strings.TrimSuffix(fmt.Sprintf("%v: %s", result, reason), ": ")
	}
}

// handleOwnItemEnd applies the end of an operation on this node to the item that started it.
func (m *Machine) handleOwnItemEnd(ev OperationEnded) {
	if m.plan == nil || ev.Number == 0 {
		return
	}
	for i := range m.plan.Items {
		item := &m.plan.Items[i]
		if item.Node == m.config.Self && item.State == StateAccepted && item.Number == ev.Number {
			m.finishItem(item, ev.Result, ev.Error)
		}
	}
}
