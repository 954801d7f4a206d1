package machine

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// SuccessorWait is the wait of an operation until another node has taken over the released role. It
// has two limits: until a node gets the role, and until that node is ready.
type SuccessorWait struct {
	// Role is master or vice.
	Role levels.Role `json:"role"`
	// Term is that of the released mastership. Only a master of a later term is a successor.
	Term  levels.Term    `json:"term"`
	Until levels.Instant `json:"until"`
	// Successor has had the role since SuccessorTerm and is not ready yet. It is empty if no node
	// has had the role.
	Successor     levels.NodeID `json:"seen"`
	SuccessorTerm levels.Term   `json:"seen_term"`
	// VacantUntil bounds the wait for another node after Successor has lost the role, or while no node can take over.
	VacantUntil levels.Instant `json:"gone_until"`
	// FirstVacancy is when that happened first. Successors that keep failing do not extend the wait.
	FirstVacancy levels.Instant `json:"first_vacancy,omitempty"`
}

const (
	// minTakeoverLimit is the minimum time for which the machine waits for a new master. With a long
	// lease it waits longer, see Config.TakeoverLimit.
	minTakeoverLimit = 30 * time.Second
	// viceNamingLimit bounds the wait for a new vice. The master chooses one with its next
	// renewals, if any node can be vice.
	viceNamingLimit = 10 * time.Second
	// viceReadyLimit bounds the wait until the new vice is ready.
	viceReadyLimit = time.Minute
	// noCandidateLimit bounds the wait of a reboot while no node can take over. It outlasts the first two back-offs of a failed promote.
	noCandidateLimit = 5 * time.Second
)

// WorstCaseDuration returns the time that the sequence takes if one participant of every level uses
// its whole time limit. Time limits of components count only at the levels that require them.
func (c *Config) WorstCaseDuration(sequence levels.Sequence) time.Duration {
	var total time.Duration
	settings := c.Sequences[sequence]
	for level := range settings.LevelRange.All() {
		limit := cmp.Or(settings.Levels[level].Timeout, settings.Timeout)
		for _, component := range c.Components {
			if slices.Contains(component.Required, levels.Position{Sequence: sequence, Level: level}) {
				limit = max(limit, component.Timeout)
			}
		}
		total += limit
	}

	return total
}

// takeoverLimit bounds the wait for a new master.
func (m *Machine) takeoverLimit() time.Duration {
	return max(m.state.Config.TakeoverLimit, minTakeoverLimit)
}

// readyLimit bounds the wait until the successor is ready.
func (m *Machine) readyLimit(role levels.Role) time.Duration {
	limit := m.state.Config.WorstCaseDuration(levels.Promote) + secondAttemptLimit
	if role == levels.RoleVice {
		limit = min(limit, viceReadyLimit)
	}

	return limit
}

// namingLimit bounds the wait until another node has the role.
func (m *Machine) namingLimit(role levels.Role) time.Duration {
	if role == levels.RoleVice {
		return max(viceNamingLimit, m.state.Config.TakeoverLimit/3)
	}

	return m.takeoverLimit()
}

// roleToAwait returns the role that another node must take over before the operation continues, or
// unknown if it does not wait. A node that keeps voting does not wait, because all other nodes shut
// down as well.
func (m *Machine) roleToAwait(op *OperationState) levels.Role {
	switch {
	case op.Kind == levels.OperationSwitchover:
		return levels.RoleMaster
	case op.skipsSuccessor() || op.Shut || op.KeepVoting:
		return levels.RoleUnknown
	case op.RoleToRelease == levels.RoleMaster || m.state.DesiredRole == levels.RoleMaster:
		return levels.RoleMaster
	case op.Forced:
		return levels.RoleUnknown
	default:
		return op.RoleToRelease
	}
}

// skipsSuccessor reports whether an operation other than a switchover waits for no new master. logind gives the time for that, so that
// the callbacks of shut can still use the services. Without logind the master's units run until those callbacks have ended.
func (op *OperationState) skipsSuccessor() bool {
	isByLogind := op.BySystem && op.By != "signal" && !op.CallbacksOnly && op.Mode != levels.ModeNoboot

	return !op.HadTakeoverTarget || op.Forced && (op.IsUrgent || !isByLogind)
}

// beginSuccessorWait starts the wait. It is called when the role has been released.
func (m *Machine) beginSuccessorWait(op *OperationState, role levels.Role) {
	if !role.Leads() {
		return
	}
	term := op.Term
	if m.state.ElectionRole.Role == levels.RoleMaster { // elected again during the operation
		term = m.state.ElectionRole.Term
	}
	op.SuccessorWait = &SuccessorWait{Role: role, Term: term, Until: m.now.Add(m.namingLimit(role))}
}

// onlyAwaitsSuccessor reports whether a switchover has nothing left to do on this node. The node
// may then take its new role.
func (op *OperationState) onlyAwaitsSuccessor() bool {
	return op != nil && op.SuccessorWait != nil && op.Kind == levels.OperationSwitchover
}

// updateSuccessorWait ends the wait if the successor is ready or a limit has passed. It reports
// whether the wait has ended.
func (m *Machine) updateSuccessorWait() bool {
	op := m.state.Operation
	switch {
	case op == nil || op.SuccessorWait == nil:
		return false
	case op.skipsSuccessor() && op.Kind != levels.OperationSwitchover:
		op.SuccessorWait = nil

		return true
	case op.Kind == levels.OperationSwitchover && m.failOnWrongSuccessor(op):
		return true
	}
	m.trackSuccessor(op.SuccessorWait)
	if op.Kind == levels.OperationShutdown && m.isHeldMaster(op.SuccessorWait.Successor) {
		op.SuccessorWait.Until = min(op.SuccessorWait.Until, m.now.Add(m.takeoverLimit())) // the wait blocks all other operations
	}
	if m.delaysOwnReturn(op) {
		op.SuccessorWait.VacantUntil = op.SuccessorWait.VacantUntil.Earlier(m.now.Add(noCandidateLimit))
	}
	switch {
	case m.successorReady(op.SuccessorWait) && op.Kind == levels.OperationSwitchover:
		m.finishOperation(levels.ResultDone, "")
	case m.successorReady(op.SuccessorWait):
		op.SuccessorWait = nil
	case m.now >= op.SuccessorWait.deadline() && op.Kind == levels.OperationSwitchover:
		m.finishOperation(levels.ResultFailed, m.successorTimeoutReason(op))
	case m.now >= op.SuccessorWait.deadline():
		m.emit(ReportNoSuccessor{Operation: m.operationView(op), Reason: m.successorTimeoutReason(op)})
		op.SuccessorWait = nil
	default:
		return false
	}

	return true
}

// delaysOwnReturn reports whether a reboot waits for a master although no other node can become one. The service then returns only with
// this node. A node that stays off keeps waiting, because a successor may still need its vote.
func (m *Machine) delaysOwnReturn(op *OperationState) bool {
	successor, _ := m.successor(op.SuccessorWait)
	isVacant := op.SuccessorWait.Role == levels.RoleMaster && successor == ""
	isCandidate := func(peer recovery.PeerState) bool {
		return peer.CanTakeOver || peer.IsLastResort || peer.IsInitializing
	}

	return op.Mode.Returns() && isVacant && m.memory.HasPeers && !slices.ContainsFunc(m.memory.Peers, isCandidate)
}

// isHeldMaster reports whether the promote of the node is held, or stalled above a unit that has failed.
func (m *Machine) isHeldMaster(node levels.NodeID) bool {
	master := m.state.RoleHolders.Master

	return master.Node == node && (master.ProblemKind == levels.ProblemHeld || master.ProblemKind == levels.ProblemMemberFailed)
}

// successor returns the node that has the role now, and its term. The node is empty if there is
// none.
func (m *Machine) successor(w *SuccessorWait) (levels.NodeID, levels.Term) {
	switch {
	case !m.state.MasterKnown:
		return "", 0
	case w.Role == levels.RoleMaster && m.state.ElectionRole.Term > w.Term:
		return m.state.Master, m.state.ElectionRole.Term
	case w.Role == levels.RoleVice && m.state.Vice != m.state.Config.Node:
		return m.state.Vice, m.state.ElectionRole.Term
	default:
		return "", 0
	}
}

// trackSuccessor records a change of the successor. Each new successor gets the full time limit.
func (m *Machine) trackSuccessor(w *SuccessorWait) {
	node, term := m.successor(w)
	switch {
	case node == "" && w.Successor != "" && w.VacantUntil == 0:
		w.FirstVacancy = cmp.Or(w.FirstVacancy, m.now)
		w.VacantUntil = w.FirstVacancy.Add(m.namingLimit(w.Role))
	case node == "":
	case node != w.Successor || term != w.SuccessorTerm:
		w.Successor = node
		w.SuccessorTerm = term
		w.Until = m.now.Add(m.readyLimit(w.Role))
		w.VacantUntil = 0
	default:
		w.VacantUntil = 0
	}
}

// deadline returns the earlier one of the two limits.
func (w *SuccessorWait) deadline() levels.Instant { return w.Until.Earlier(w.VacantUntil) }

// successorReady reports whether the successor has finished promote.
func (m *Machine) successorReady(w *SuccessorWait) bool {
	node, term := m.successor(w)
	switch {
	case node == "":
		return false
	case w.Role == levels.RoleMaster:
		return m.state.MasterProgress.Master == node && m.state.MasterProgress.Term == term && m.state.MasterProgress.Ready
	default:
		vice := m.state.RoleHolders.Vice

		return vice.Node == node && vice.Role == levels.RoleVice && vice.State == levels.StateUp &&
			vice.RunningLevel.Sequence == levels.SequenceUnknown
	}
}

// failOnWrongSuccessor ends a switchover as failed if a node other than the requested one has
// become master.
func (m *Machine) failOnWrongSuccessor(op *OperationState) bool {
	w := op.SuccessorWait
	node, term := m.successor(w)
	if node == "" || node == op.To {
		return false
	}
	reason := fmt.Sprintf("%s became master instead of %s", node, op.To)
	switch {
	case node == m.state.Config.Node && w.Successor == "":
		reason = fmt.Sprintf("%s did not take over, and this node is master again", op.To)
	case w.Successor == op.To && node == m.state.Config.Node:
		reason = w.lostRoleText() + ", and this node is master again"
	case w.Successor == op.To:
		reason = fmt.Sprintf("%s, and %s became master instead", w.lostRoleText(), node)
	}
	m.finishOperation(levels.ResultFailed, fmt.Sprintf(advice.OtherSuccessor, reason, term, op.To))

	return true
}

func (w *SuccessorWait) lostRoleText() string {
	return fmt.Sprintf("%s took over in term %d but lost the role before it was ready", w.Successor, w.SuccessorTerm)
}

// successorTimeoutReason says why the wait has ended without a successor.
func (m *Machine) successorTimeoutReason(op *OperationState) string {
	w := op.SuccessorWait
	node, term := m.successor(w)
	switch {
	case node != "" && w.Role == levels.RoleVice:
		return fmt.Sprintf(advice.ViceNotReady, node, m.readyLimit(w.Role), m.successorProgress(node), node)
	case op.Kind == levels.OperationShutdown && m.isHeldMaster(node):
		return fmt.Sprintf(advice.MasterNotReady, node, term, m.takeoverLimit(), m.successorProgress(node), node)
	case node != "":
		return fmt.Sprintf(advice.MasterNotReady, node, term, m.readyLimit(w.Role), m.successorProgress(node), node)
	case w.Role == levels.RoleVice:
		return fmt.Sprintf("no other node became vice within %v", m.namingLimit(w.Role))
	case w.Successor != "":
		return w.lostRoleText() + advice.NoMasterSince
	case w.VacantUntil != 0:
		return "no other node can take over"
	default:
		return fmt.Sprintf(advice.NoMasterInTime, m.takeoverLimit())
	}
}

// successorWaitText describes the wait as the step of the operation.
func (m *Machine) successorWaitText(op *OperationState) string {
	node, _ := m.successor(op.SuccessorWait)
	switch {
	case node == "" && op.Kind == levels.OperationSwitchover:
		return fmt.Sprintf("waiting for %s to take over", op.To)
	case node == "" && op.SuccessorWait.Role == levels.RoleVice:
		return "waiting for another node to become vice"
	case node == "":
		return "waiting for another node to take over"
	default:
		return fmt.Sprintf("waiting for %s to finish promote", node) + m.successorProgress(node)
	}
}

// successorProgress returns the level and the problem that the successor publishes by gossip.
func (m *Machine) successorProgress(node levels.NodeID) string {
	for _, holder := range []RoleHolder{m.state.RoleHolders.Master, m.state.RoleHolders.Vice} {
		if holder.Node != node {
			continue
		}
		text := ""
		if holder.RunningLevel.Sequence == levels.Promote {
			text = fmt.Sprintf(", now at level %v", holder.RunningLevel.Level)
		}
		if holder.Problem != "" {
			text += ", " + holder.Problem
		}

		return text
	}

	return ""
}
