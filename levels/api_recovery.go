package levels

import (
	"slices"
	"time"
)

// FailureAction says what a node does about a unit or component that fails after its start. The zero value only reports it.
type FailureAction uint8

// The actions.
const (
	FailureReport     FailureAction = iota
	FailureRestart                  // restart the unit in place
	FailureSwitchover               // hand the master role over to a fitter node, or else restart the unit
)

// The requesters of a switchover that RequestSwitchover has caused.
const (
	ByFailedMember = "failed member" // for any fault
	ByFailback     = "failback"
)

// ByAgentStop is the requester of the switchover that precedes a stop of the agent. Unlike an operator, it chooses no master, so
// the role may return.
const ByAgentStop = "systemd"

// RecoveryConfig holds the settings of the recovery.
type RecoveryConfig struct {
	// MoveLimit is how often this node may hand over for a fault within MoveWindow; 0 = no limit.
	MoveLimit  int           `json:",omitempty"`
	MoveWindow time.Duration `json:",omitempty"`
	// Failback is how long a preferred node must be fit before it gets the master role back; 0 = never.
	Failback time.Duration `json:",omitempty"`
	// Checks is indexed by the name of the check.
	Checks map[string]CheckTiming `json:",omitempty"`
	// Sequences are those whose OnFailure is only the default, which the recovery may override.
	Sequences []Sequence `json:",omitempty"`
	// Untimed are the sequences whose Timeout is only the default. It limits their callbacks, and leaves the time of their units to systemd.
	Untimed []Sequence `json:",omitempty"`
	// HasShutdownTimeout means that shutdown.timeout is set, so that it limits those units too.
	HasShutdownTimeout bool `json:",omitempty"`
	// ShutdownTimeout is its value, also if that is the default.
	ShutdownTimeout time.Duration `json:",omitempty"`
	// KeepsStops is only saved. Without it, release 0.7 would resume by starting the units that an operator has stopped.
	KeepsStops savedAsTrue
	// Listed are the units of the [[service]] entries.
	Listed map[Target][]string `json:",omitempty"`
	// Stopped are the services that no node may run. They are not in Listed.
	Stopped []string `json:",omitempty"`
}

// CheckTiming says how much later than this node another one may notice the same change.
type CheckTiming struct {
	// FallLag lasts from the verdict "failing" here to the first failed attempt there. RiseLag lies between the verdicts "passing".
	FallLag, RiseLag time.Duration
	// HasStartPeriod means that the configuration says how long the unit needs to start.
	HasStartPeriod bool `json:",omitempty"`
	// PassesOnOne means that the check is not expected to pass on a standby.
	PassesOnOne bool `json:",omitempty"`
}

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
	return s.Handicap.plus(s.Doubted).plus(s.Lacked) > before.Handicap.plus(before.Doubted).plus(before.Lacked) || s.GaveUp && !before.GaveUp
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

// RecoveryState is the state of the recovery, beside the failures in Snapshot.
type RecoveryState struct {
	// Peers is the last PeersObserved, if HasPeers is set.
	Peers    []PeerState `json:"peers,omitempty"`
	HasPeers bool        `json:"has_peers,omitempty"`
	// MasterSince is when this node became a ready master, and ElectedAt when its promote began.
	MasterSince Instant `json:"master_since,omitempty"`
	ElectedAt   Instant `json:"elected_at,omitempty"`
	// FormerMaster is the last master other than this node.
	FormerMaster NodeID        `json:"former_master,omitempty"`
	Yielded      bool          `json:"yielded,omitempty"`
	Restarts     []UnitRestart `json:"restarts,omitempty"`
	Interruption Interruption  `json:"interruption,omitzero"`
	// CarriedStops are the units that somebody had stopped when the node lost or changed its role.
	CarriedStops []string `json:"carried_stops,omitempty"`
	// CarriedUpgrades are those that a package manager had stopped.
	CarriedUpgrades []string `json:"carried_upgrades,omitempty"`
	// FailedStarts are the units of the master whose last start on this node has failed. A change replaces the slice.
	FailedStarts []string `json:"failed_starts,omitempty"`
}

func (r *RecoveryState) clone() RecoveryState {
	c := *r
	c.Peers, c.Restarts, c.Interruption.Units = slices.Clone(r.Peers), slices.Clone(r.Restarts), slices.Clone(r.Interruption.Units)
	c.CarriedStops, c.CarriedUpgrades = slices.Clone(r.CarriedStops), slices.Clone(r.CarriedUpgrades)

	return c
}

// Peer is another eligible node, as gossip shows it.
type Peer struct {
	Node NodeID `json:"node"`
	// CanTakeOver means that the node could be forced to take over. IsPreferred means that it precedes this node in the node table.
	CanTakeOver bool `json:"can_take_over,omitempty"`
	IsPreferred bool `json:"preferred,omitempty"`
	// IsLastResort means that its only obstacle is a configuration that differs.
	IsLastResort bool `json:"last_resort,omitempty"`
	// IsInitializing means that its only obstacle, apart from such a configuration, is an init that has not ended.
	IsInitializing bool `json:"initializing,omitempty"`
	// MayClaim means that it cannot be handed the role, but may take it if this node lets go. IsTwin means that it needs a probe
	// for that, and no vote, so nothing shows whether it runs.
	MayClaim bool `json:"may_claim,omitempty"`
	IsTwin   bool `json:"twin,omitempty"`
	// Faults need no Text.
	Faults   []Fault  `json:"faults,omitempty"`
	Standing Standing `json:"standing,omitzero"`
}

// PeerState adds what the machine has seen of a peer.
type PeerState struct {
	Peer

	// ImprovedAt is when it last lost a fault or a doubt, and WorsenedAt when it last gained one.
	ImprovedAt Instant `json:"improved_at,omitempty"`
	WorsenedAt Instant `json:"worsened_at,omitempty"`
	// SteadySince is when it became a target for a failback, or 0.
	SteadySince Instant `json:"steady_since,omitempty"`
	// AbleSince is since when it can take over, and ClaimSince since when it may claim the role, or 0.
	AbleSince  Instant `json:"able_since,omitempty"`
	ClaimSince Instant `json:"claim_since,omitempty"`
}

// UnitRestart counts the restarts of a unit in a row.
type UnitRestart struct {
	Unit     string `json:"unit"`
	Attempts int    `json:"attempts"`
	// Untried counts those that a stopped dependency has prevented. They delay the next one, but are no failures once the unit runs.
	Untried int `json:"untried,omitempty"`
	// WarmUps counts the attempts for a failing check since it last passed. Other attempts do not show that the unit is slow.
	WarmUps int `json:"warm_ups,omitempty"`
	// At is when the last attempt ended, or when the one in progress began.
	At Instant `json:"at"`
	// Lasted is how long the unit had worked before that attempt, if it keeps failing.
	Lasted time.Duration `json:"lasted,omitempty"`
	// IsStopped means that something else has stopped the unit, or is doing so. IsInUpgrade means that a package manager was changing
	// its package then, and StopsAlong that a unit which it requires was stopping too.
	IsStopped   bool `json:"stopped,omitempty"`
	IsInUpgrade bool `json:"in_upgrade,omitempty"`
	StopsAlong  bool `json:"stops_along,omitempty"`
	// IsUnconfigured means that the package manager has ended since, without configuring that package.
	IsUnconfigured bool `json:"unconfigured,omitempty"`
	// IsEndUnseen means that no agent has seen that stop, so that it may have been a crash.
	IsEndUnseen bool `json:"end_unseen,omitempty"`
	// IsStopping means that it was last seen on its way down.
	IsStopping bool `json:"stopping,omitempty"`
	// StartAt is afterCause if the recovery starts it after such a stop.
	StartAt Instant `json:"start_at,omitempty"`
	// StopReason is set from the beginning of an attempt until the unit has started. systemd shows a stop like that by an operator.
	StopReason string `json:"stop_reason,omitempty"`
	// StoppingSince is set until the stop for a restart has ended. HasFailed means that the last start has failed.
	StoppingSince Instant `json:"stopping_since,omitempty"`
	HasFailed     bool    `json:"has_failed,omitempty"`
	// IsUnstarted means that a run has continued without the unit, and IsInterrupted that a stop has ended or prevented its start.
	IsUnstarted   bool `json:"unstarted,omitempty"`
	IsInterrupted bool `json:"interrupted,omitempty"`
	// IsStuck means that it has survived SIGKILL. A start or a handover would wait for it in vain.
	IsStuck bool `json:"stuck,omitempty"`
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
	return d.Action == RecoveryRestart && d.Rule == ruleRestarting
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
