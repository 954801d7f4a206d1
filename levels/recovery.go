package levels

import (
	"slices"
)

// The requesters of a switchover that RequestSwitchover has caused.
const (
	ByFailedMember = "failed member" // for any fault
	ByFailback     = "failback"
)

// ByAgentStop is the requester of the switchover that precedes a stop of the agent. Unlike an operator, it chooses no master, so
// the role may return.
const ByAgentStop = "systemd"

// Standing is what a master must know about another node, beside its faults, before it moves the role there.
type Standing struct {
	// Doubts counts the checks and units that are no faults but are not known to work.
	Doubts uint8 `json:"doubts,omitempty"`
	// GaveUp means that a service of the master has failed on the node a short time ago.
	GaveUp bool `json:"gave_up,omitempty"`
	// Yielded means that an operator has moved the master role away from the node.
	Yielded bool `json:"yielded,omitempty"`
	// Unsteady means that the node has reached its limit of moves, or that promote has failed on it within the same window.
	Unsteady bool `json:"unsteady,omitempty"`
	// Unproven means that a check on which clients would depend has no verdict.
	Unproven bool `json:"unproven,omitempty"`
	// Handicap ranks the faults, and Doubted the doubts. Lacked ranks what the node could not bring to work when it was last master.
	Handicap Handicap `json:"handicap,omitempty"`
	Doubted  Handicap `json:"doubted,omitempty"`
	Lacked   Handicap `json:"lacked,omitempty"`
	// Failed is a Bloom filter of the faults with which the node last gave up the master role.
	Failed uint32 `json:"failed,omitempty"`
	// Answered has a bit for each check of a port that a machine outside the cluster answers.
	Answered uint8 `json:"answered,omitempty"`
}

// IsWorseThan reports whether the node has become less fit than it was.
func (s Standing) IsWorseThan(before Standing) bool {
	return s.Handicap.Plus(s.Doubted).Plus(s.Lacked) > before.Handicap.Plus(before.Doubted).Plus(before.Lacked) || s.GaveUp && !before.GaveUp
}

// RecoveryView describes the recovery of this node.
type RecoveryView struct {
	Standing Standing
	// DampedUntil is set while only the limit of moves keeps the role from DampedTarget.
	DampedUntil  Instant
	DampedTarget NodeID
	// SharedWith is set while the role stays because SharedFault has followed it from that node.
	SharedFault Fault
	SharedWith  NodeID
	// SparedUnit is a unit of this master that answers with errors, and is not restarted because its fault is shared.
	SparedUnit string
	// LetsGo is set while this node gives up the master role for a peer that MayClaim it.
	LetsGo bool
}

// RecoveryAction is something that a node does about a fault. Later versions may add actions.
type RecoveryAction string

// The actions of the recovery.
const (
	RecoveryRestart  RecoveryAction = "restart"  // restart Unit in place
	RecoveryMove     RecoveryAction = "move"     // hand the master role over to To, which is fitter
	RecoveryFailback RecoveryAction = "failback" // hand the master role back to To, which is preferred
	RecoveryPromote  RecoveryAction = "promote"  // take a role again after a failed promote
	RecoveryWait     RecoveryAction = "wait"     // neither move nor restart; only a Decision has it
)

// RecoveryItem is an action that a node has planned.
type RecoveryItem struct {
	Action RecoveryAction `json:"action"`
	Unit   string         `json:"unit,omitempty"`
	To     NodeID         `json:"to,omitempty"`
	// At is the earliest time of the action, or 0 if it is due or in progress. Attempt counts from 1.
	At      Instant `json:"at,omitempty"`
	Attempt int     `json:"attempt,omitempty"`
	// Damped means that the move waits because the node has reached its limit of moves.
	Damped bool `json:"damped,omitempty"`
	// InUpgrade means that the start waits until the package manager has finished.
	InUpgrade bool `json:"in_upgrade,omitempty"`
	// Unconfigured means that it has ended without configuring the unit's package, and must be run again.
	Unconfigured bool `json:"unconfigured,omitempty"`
}

// Rule names a rule of cssc-recovery(7). Later versions may add and remove rules.
type Rule string

// The rules that a status tells from the others.
const (
	// RuleRestarting means that a restart in place is in progress.
	RuleRestarting Rule = "restarting"
	// RuleNextTurn keeps the role from a node that has failed as master, until no client is served.
	RuleNextTurn Rule = "next turn"
)

// Decision is a step that the recovery plans, withholds or has taken, with the rule that has decided so.
type Decision struct {
	RecoveryItem

	// Fault is the cause, without its text. It is zero for a failback, and if the decision concerns all faults.
	Fault Fault `json:"fault,omitzero"`
	// IsWithheld means that no passing of time leads to the step. To is then the node that the rule speaks of, if any.
	IsWithheld bool `json:"withheld,omitempty"`
	// TakenAt is set for a decision of the past. It is when the recovery has moved the role or restarted a unit.
	TakenAt Instant `json:"taken_at,omitempty"`
	Rule    Rule    `json:"rule"`
	// Why states the rule. Advice has the command that ends the wait, if there is one. Only a Status has them.
	Why    string `json:"why"`
	Advice string `json:"advice,omitempty"`
}

// IsInProgress reports whether the decision is a restart that has begun.
func (d *Decision) IsInProgress() bool {
	return d.Action == RecoveryRestart && d.Rule == RuleRestarting
}

// isSame ignores the times, which some rules move with each step.
func (d *Decision) isSame(other *Decision) bool {
	return d.Action == other.Action && d.Fault == other.Fault && d.Rule == other.Rule && d.To == other.To && d.IsWithheld == other.IsWithheld
}

// ChangedDecisions returns the decisions that are new since an earlier list. A step that was planned there is not new when it is taken.
func ChangedDecisions(before, now []Decision) (changed []Decision) {
	for _, d := range now {
		isKnown := func(old Decision) bool { return old.isSame(&d) && (old.TakenAt == 0 || old.TakenAt == d.TakenAt) }
		if !slices.ContainsFunc(before, isKnown) && !slices.ContainsFunc(changed, func(other Decision) bool { return other.isSame(&d) }) {
			changed = append(changed, d)
		}
	}

	return changed
}
