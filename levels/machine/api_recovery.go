package machine

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// FailureAction says what a node does about a unit or component that fails after its start. The zero value only reports it.
type FailureAction uint8

// The actions.
const (
	FailureReport     FailureAction = iota
	FailureRestart                  // restart the unit in place
	FailureSwitchover               // hand the master role over to a fitter node, or else restart the unit
)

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
	Sequences []levels.Sequence `json:",omitempty"`
	// Untimed are the sequences whose Timeout is only the default. It limits their callbacks, and leaves the time of their units to systemd.
	Untimed []levels.Sequence `json:",omitempty"`
	// HasShutdownTimeout means that shutdown.timeout is set, so that it limits those units too.
	HasShutdownTimeout bool `json:",omitempty"`
	// ShutdownTimeout is its value, also if that is the default.
	ShutdownTimeout time.Duration `json:",omitempty"`
	// KeepsStops is only saved. Without it, release 0.7 would resume by starting the units that an operator has stopped.
	KeepsStops savedAsTrue
	// Listed are the units of the [[service]] entries.
	Listed map[levels.Target][]string `json:",omitempty"`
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

// RecoveryState is the state of the recovery, beside the failures in Snapshot.
type RecoveryState struct {
	// Peers is the last PeersObserved, if HasPeers is set.
	Peers    []PeerState `json:"peers,omitempty"`
	HasPeers bool        `json:"has_peers,omitempty"`
	// MasterSince is when this node became a ready master, and ElectedAt when its promote began.
	MasterSince levels.Instant `json:"master_since,omitempty"`
	ElectedAt   levels.Instant `json:"elected_at,omitempty"`
	// FormerMaster is the last master other than this node.
	FormerMaster levels.NodeID `json:"former_master,omitempty"`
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
	Node levels.NodeID `json:"node"`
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
	Faults   []levels.Fault  `json:"faults,omitempty"`
	Standing levels.Standing `json:"standing,omitzero"`
}

// PeerState adds what the machine has seen of a peer.
type PeerState struct {
	Peer

	// ImprovedAt is when it last lost a fault or a doubt, and WorsenedAt when it last gained one.
	ImprovedAt levels.Instant `json:"improved_at,omitempty"`
	WorsenedAt levels.Instant `json:"worsened_at,omitempty"`
	// SteadySince is when it became a target for a failback, or 0.
	SteadySince levels.Instant `json:"steady_since,omitempty"`
	// AbleSince is since when it can take over, and ClaimSince since when it may claim the role, or 0.
	AbleSince  levels.Instant `json:"able_since,omitempty"`
	ClaimSince levels.Instant `json:"claim_since,omitempty"`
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
	At levels.Instant `json:"at"`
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
	StartAt levels.Instant `json:"start_at,omitempty"`
	// StopReason is set from the beginning of an attempt until the unit has started. systemd shows a stop like that by an operator.
	StopReason string `json:"stop_reason,omitempty"`
	// StoppingSince is set until the stop for a restart has ended. HasFailed means that the last start has failed.
	StoppingSince levels.Instant `json:"stopping_since,omitempty"`
	HasFailed     bool           `json:"has_failed,omitempty"`
	// IsUnstarted means that a run has continued without the unit, and IsInterrupted that a stop has ended or prevented its start.
	IsUnstarted   bool `json:"unstarted,omitempty"`
	IsInterrupted bool `json:"interrupted,omitempty"`
	// IsStuck means that it has survived SIGKILL. A start or a handover would wait for it in vain.
	IsStuck bool `json:"stuck,omitempty"`
}
