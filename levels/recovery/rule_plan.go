package recovery

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// maxMoveWait bounds how long a restart waits for a move that is not due yet.
const maxMoveWait = time.Second

// The rules for the states in which the recovery does not consult its table.
const (
	rulePause       levels.Rule = "pause"
	ruleLocked      levels.Rule = "locked"
	ruleOperation   levels.Rule = "operation"
	ruleMoveFirst   levels.Rule = "move first"
	ruleBackoff     levels.Rule = "back-off"
	ruleFailedStart levels.Rule = "failed start"
)

// Plan is the next step of the recovery.
type Plan struct {
	// Move is nil unless one is due.
	Move *Move
	// Restarts are the faults whose units are due for a restart in place.
	Restarts []*Fault
	// Wake is when the plan may change without an event, or 0.
	Wake levels.Instant
}

// Plan returns the move or the restarts that are due.
func (n *Facts) Plan() (plan Plan) {
	if n.suspension() != "" {
		return plan
	}
	faults := n.faultsToHandle()
	next := n.planMove(faults)
	if n.requestOpenUntil != 0 && n.isIdle && !next.LetsGo { // a restart would get in the way of the move that it has asked for
		return Plan{Wake: n.requestOpenUntil}
	}
	mayMove := next.Cause != nil || n.isIdle && !n.hasRun // a failback waits for a node at rest
	if next.To != "" && mayMove {
		if next.at <= n.now {
			return Plan{Move: &next}
		}
		plan.Wake = next.at
	}
	if n.isImminent(&next) || !n.isIdle {
		return plan
	}
	for _, f := range slices.Concat(faults, n.idle) {
		if at := n.restartDue(f).at; at <= n.now {
			plan.Restarts = append(plan.Restarts, f)
		} else if at != never {
			plan.Wake = plan.Wake.Earlier(at)
		}
	}

	return plan
}

// suspension returns the rule by which the recovery does nothing at all, or "".
func (n *Facts) suspension() levels.Rule {
	return due{}.unless(n.isLocked, ruleLocked).unless(n.isPaused, rulePause).unless(n.letsGo, ruleOperation).rule
}

// faultsToHandle returns all faults if the node is idle. During a run or an operation, it returns only those that end a start as master.
func (n *Facts) faultsToHandle() []*Fault {
	if n.isIdle {
		return n.faults
	}

	return n.retreatFaults()
}

// retreatFaults returns the faults for which a master ends its start: it is blocked, or clients do not reach it.
func (n *Facts) retreatFaults() []*Fault {
	return lists.Filter(n.faults, func(f *Fault) bool { return n.mayRetreat && (f.isBlocking || f.handicap.IsUnreachable()) })
}

// HasCauseToRetreat reports whether there is such a fault.
func (n *Facts) HasCauseToRetreat() bool { return len(n.retreatFaults()) > 0 }

// isImminent reports whether a move for a fault is so near that a restart in place would only delay it.
func (n *Facts) isImminent(move *Move) bool {
	return move.Cause != nil && move.at > move.retryAt && move.at <= n.now.Add(maxMoveWait)
}

// IsMoveDue reports whether a move that the recovery has asked for is still due. The node may be empty.
func (n *Facts) IsMoveDue(to levels.NodeID) bool {
	next := n.planMove(n.faults)

	return next.at <= n.now && (to == "" || to == next.To)
}

// EndsPromote decides about a promote to master in which a unit or callback that is no listed service has failed. The node gives the role
// up unless that would interrupt clients, or let the next master undo a stop.
func (n *Facts) EndsPromote() (_ levels.Decision, ends bool) {
	cause := &Fault{Kind: levels.FaultPromote, Name: levels.RoleMaster.String()}

	return decide(n.now, levels.RecoveryMove, cause, due{rule: ruleFailedStart}, ""), !n.servesClients && !n.keepsStop && !n.hasKeptStopped
}

// Hung returns the faults whose units would ignore SIGTERM.
func (n *Facts) Hung() []*Fault { return lists.Filter(n.faults, (*Fault).IsHung) }
