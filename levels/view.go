package levels

import (
	"cmp"
	"fmt"
	"slices"
)

// View is a copy of the state that is visible outside of the machine. Its lists are sorted, so
// equal machines have equal views.
type View struct {
	Node      NodeID    `json:"node"`
	Cluster   string    `json:"cluster"`
	State     NodeState `json:"state"`
	Role      Role      `json:"role"`
	Term      Term      `json:"term"`
	Master    NodeID    `json:"master"`
	Vice      NodeID    `json:"vice"`
	Qualified bool      `json:"qualified"`
	// Ready means that init is complete on this node, MasterReady that the master has started its services. See also
	// Status.IsServing.
	Ready       bool `json:"ready"`
	MasterReady bool `json:"master_ready"`
	// Reached is the highest level that the last init has reached. It is valid if ReachedAny is
	// set.
	Reached    Level `json:"reached"`
	ReachedAny bool  `json:"reached_any"`
	// Run is nil if no run is in progress and none has failed.
	Run           *RunView        `json:"run,omitempty"`
	Registrations []Registration  `json:"registrations"`
	Members       []MemberView    `json:"members"`
	Operations    []OperationView `json:"operations"`
	// Pending lists the open invocations.
	Pending []InvocationView `json:"pending"`
	// MissedCallbacks are the registered callbacks that have missed their level, or cannot be reached.
	MissedCallbacks []MissedCallback `json:"missed_callbacks,omitempty"`
	// StrayPrimaries has a demote callback of each component that may still be primary, although the mastership has ended.
	StrayPrimaries []Registration `json:"-"`
	// Syncing means that missing units of completed levels are being started.
	Syncing bool `json:"syncing,omitempty"`
	// Barred is set while this node takes no role because promote has failed on it. The status
	// shows it as a problem.
	Barred *PromoteBackoff `json:"-"`
	// FailedPromote is set from a failed promote until one succeeds, an operator retries it, or flap_window has passed.
	FailedPromote *PromoteBackoff `json:"-"`
	// LostTargets are lasting targets that went down although the agent did not stop them.
	LostTargets []Target `json:"lost_targets,omitempty"`
	// EndedMembers are the Members that have ended after their start, and the unhealthy components.
	EndedMembers []MemberView `json:"-"`
	// MissingMembers are the configured services that should run now and that systemd cannot start.
	MissingMembers []MemberView `json:"-"`
	// Checks are the checks of this node, Faults the reasons why it is not fit for service.
	Checks   []CheckView  `json:"checks,omitempty"`
	Faults   []Fault      `json:"faults,omitempty"`
	Recovery RecoveryView `json:"-"`
	// NodeHealth is that of the last ChecksObserved.
	NodeHealth NodeHealth `json:"-"`
	// PrimaryRestarts are those on this node.
	PrimaryRestarts PrimaryRestarts `json:"-"`
}

// Phase says what a run is doing. The zero value is unknown.
type Phase uint8

// The phases.
const (
	PhaseUnknown    Phase = iota
	PhaseWaiting          // for the gate or a required component, which Reason names
	PhaseRunning          // participants of the level are working
	PhaseStopping         // units are being stopped
	PhaseHeld             // a participant failed, which Reason names
	PhaseCancelling       // waiting for the end of open tasks
	PhaseFinished         // the run failed and waits for an operator
)

func phaseNames() []string {
	return []string{"unknown", "waiting", "running", "stopping", "held", "cancelling", "finished"}
}

// String returns the name that D-Bus and logs use.
func (p Phase) String() string { return enumText(p, phaseNames()) }

// ParsePhase is the inverse of String, except for "unknown".
func ParsePhase(text string) (Phase, error) { return parseEnum[Phase]("phase", text, phaseNames()) }

// MarshalText implements encoding.TextMarshaler.
func (p Phase) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler. It also accepts "unknown".
func (p *Phase) UnmarshalText(text []byte) error { return unmarshalEnum(p, text, ParsePhase) }

// RunView describes the run in progress, or one that has failed and waits for an operator.
type RunView struct {
	Run      RunNumber `json:"run"`
	Sequence Sequence  `json:"sequence"`
	Level    Level     `json:"level"`
	Top      Level     `json:"top"`
	Phase    Phase     `json:"phase"`
	Reason   string    `json:"reason,omitempty"`
	Cause    string    `json:"cause"`
	Term     Term      `json:"term"`
	Started  Instant   `json:"started"`
	// Participants are those of the current level.
	Participants []Participant `json:"participants"`
	// Step has the name and the reason of the first of them that has failed.
	Step Fault `json:"-"`
	// RetriesStop means that a unit has failed to stop in a demote, and that the policy retry keeps the run from ending.
	RetriesStop bool `json:"-"`
	// StopsClients marks the first part of a standby's shutdown, in which it keeps its role and its replicas.
	StopsClients bool `json:"-"`
}

// MemberView describes a unit that a target wants.
type MemberView struct {
	Unit    string  `json:"unit"`
	Target  Target  `json:"target"`
	Outcome Outcome `json:"outcome"` // of its last task; waiting before the first
	Reason  string  `json:"reason,omitempty"`
	// Ended means that the unit has ended after its start and that systemd does not start it again.
	// The outcome is failed, or done if it was stopped on request.
	Ended bool `json:"ended,omitempty"`
	// IsStopping means that it is still on its way down.
	IsStopping bool `json:"-"`
	// Component is set for an unhealthy component. Unit is then the unit of its client, if that is known.
	Component string `json:"-"`
	// IsUnready means that the component has not reported a failure, but is absent or has yet to catch up.
	IsUnready bool `json:"-"`
	// Optional means that the failure of the member does not make the node unfit for service.
	Optional bool `json:"-"`
	// OfMaster means that a target of the master wants the unit, whichever Target has started it.
	OfMaster bool `json:"-"`
	// IsNew means that it was added as a service, and has never run on any node.
	IsNew bool `json:"-"`
	// Unstarted means that a run has continued without the unit. With Ended its start has failed, and otherwise it waits for a lower level.
	Unstarted bool `json:"-"`
	// IsStuck means that it has survived SIGKILL.
	IsStuck bool `json:"-"`
	// IsEndUnseen is that of Member.
	IsEndUnseen bool `json:"-"`
	// IsInUpgrade means that it has stopped for a package manager, and is started when that has finished.
	IsInUpgrade bool `json:"-"`
	// IsUnconfigured means that the package manager has ended without configuring its package.
	IsUnconfigured bool `json:"-"`
}

// MissedCallback describes a callback that was not called at its level.
type MissedCallback struct {
	Component string   `json:"component"`
	Position  Position `json:"position"`
	Unit      string   `json:"unit,omitempty"`
	// Reason says why, and names the cure if there is one.
	Reason string `json:"reason"`
	// IsUnreachable means that later runs will miss it too, because its unit does not run at that level.
	IsUnreachable bool `json:"unreachable,omitempty"`
}

// InvocationView describes an open invocation, with the data that the client received.
type InvocationView struct {
	Tag          Tag          `json:"tag"`
	Registration Registration `json:"registration"`
	Position     Position     `json:"position"`
	Noboot       bool         `json:"noboot"`
	Failover     bool         `json:"failover,omitempty"`
	Initial      bool         `json:"initial,omitempty"`
	CatchUp      bool         `json:"catch_up,omitempty"`
	IsOwed       bool         `json:"owed,omitempty"`
	Peer         PeerChange   `json:"peer,omitzero"`
	Info         Info         `json:"info"`
	Started      Instant      `json:"started"`
	Deadline     Instant      `json:"deadline"`
}

// OperationResult is the result of an operation. The zero value is running.
type OperationResult uint8

// The results.
const (
	ResultRunning OperationResult = iota
	ResultDone
	ResultFailed
	ResultCanceled
)

func resultNames() []string { return []string{"running", "done", "failed", "canceled"} }

// String returns the name that D-Bus and logs use.
func (r OperationResult) String() string { return enumText(r, resultNames()) }

// ParseOperationResult is the inverse of String.
func ParseOperationResult(text string) (OperationResult, error) {
	if text == ResultRunning.String() {
		return ResultRunning, nil
	}

	return parseEnum[OperationResult]("result", text, resultNames())
}

// MarshalText implements encoding.TextMarshaler.
func (r OperationResult) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (r *OperationResult) UnmarshalText(text []byte) error {
	return unmarshalEnum(r, text, ParseOperationResult)
}

// OperationView describes an operation in progress or a finished one.
type OperationView struct {
	ID      OperationID     `json:"id"`
	Kind    OperationKind   `json:"kind"`
	Node    NodeID          `json:"node"`
	Mode    Mode            `json:"mode,omitempty"`
	To      NodeID          `json:"to,omitempty"`
	By      string          `json:"by"`
	Reason  string          `json:"reason,omitempty"`
	Step    string          `json:"step"` // such as "demote level 3"; "ended" after the end
	Result  OperationResult `json:"result"`
	Error   string          `json:"error,omitempty"`
	Started Instant         `json:"started"`
	Ended   Instant         `json:"ended,omitempty"`
	// Waiting means that the step waits for another node or a component, and not for a run.
	Waiting bool `json:"waiting,omitempty"`
	// Unit is that of OperationRequested.
	Unit string `json:"unit,omitempty"`
	// Failures names the participants of shut without which a shutdown has continued. An operation on all nodes also names their nodes.
	// In a failover it names the callback that has undone it.
	Failures string `json:"failures,omitempty"`
}

// IsWaiting returns Waiting.
func (o *OperationView) IsWaiting() bool { return o.Waiting }

// NodeView describes a node of the cluster as this node sees it: its configuration, and its last
// known state.
type NodeView struct {
	Node      NodeID    `json:"node"`
	State     NodeState `json:"state"`
	Role      Role      `json:"role"`
	Term      Term      `json:"term"`
	Eligible  bool      `json:"eligible"`
	Qualified bool      `json:"qualified"`
	Self      bool      `json:"self"`
	// Address is empty for a single node without configuration files.
	Address string `json:"address,omitempty"`
	// ResolvedIP is the last known IP address of the host name in Address. It is empty if Address has no name.
	ResolvedIP string `json:"resolved_ip,omitempty"`
	// Networks is empty for a node with one address.
	Networks []NetworkView `json:"networks,omitempty"`
	// Vote means that the node is a voter. A voter that is not eligible is a voting-only node, or the witness.
	Vote bool `json:"vote"`
	// Witness means that it is a cssc-witness and no node: it has no agent, and accepts no request.
	Witness bool `json:"witness,omitempty"`
	// SecondVote means that it has two votes, as the master of an even number of voters has.
	SecondVote bool `json:"second_vote,omitempty"`
	// VotePending means that it is configured as a voter but has no vote yet, Unlisted that it has a vote but is not configured.
	VotePending bool `json:"vote_pending,omitempty"`
	Unlisted    bool `json:"unlisted,omitempty"`
	// OtherCluster means that it belongs to another cluster, so no node of this one answers it.
	OtherCluster bool `json:"other_cluster,omitempty"`
	// Alive means that this node or the master has had a message from it within a lease, or that it is this node. State is the
	// last known one if it is not alive.
	Alive bool `json:"alive"`
	// Suspect means that it is not alive, and that gossip has not confirmed that.
	Suspect bool `json:"suspect,omitempty"`
	// Heard is the time of the last message from the node, or of the master's last report of one; 0 = no message, or this node.
	Heard Instant `json:"heard,omitempty"`
	// Reached is the highest init level reached. It is valid if ReachedAny is set.
	Reached    Level `json:"reached"`
	ReachedAny bool  `json:"reached_any"`
	// Version is that of the agent; empty if unknown.
	Version string `json:"version,omitempty"`
	// ConfigHash identifies the configuration; empty if unknown. InStep means that it equals that
	// of this node or is unknown. Otherwise Differs names the settings, if they are known.
	ConfigHash string   `json:"config_hash,omitempty"`
	InStep     bool     `json:"in_step"`
	Differs    []string `json:"differs,omitempty"`
	// Trouble is a problem that the node reports about itself, as a short text. Barred means that
	// the node takes no role for now, because promote has failed on it.
	Trouble string `json:"-"`
	Barred  bool   `json:"-"`
	// TroubleKind is the kind of Trouble.
	TroubleKind ProblemKind `json:"-"`
	// Why says what keeps the node from a role, or else which problem it has.
	Why string `json:"why,omitempty"`
	// Problem is the problem that Why describes. It is zero if Why describes none, as for a witness.
	Problem Problem `json:"problem,omitzero"`
	// Faults are the reasons why the node is not fit for service.
	Faults []Fault `json:"faults,omitempty"`
	// Handicap ranks the faults.
	Handicap Handicap `json:"handicap,omitempty"`
	// Unproven means that a check on which clients would depend has no verdict there, as in its start period.
	Unproven bool `json:"unproven,omitempty"`
	// OutOfSync are the components whose in-sync set lacks this eligible node. It is not promoted to master.
	OutOfSync []string `json:"out_of_sync,omitempty"`
	// PortClosed means that the node answers datagrams, while TCP connections to it fail.
	PortClosed bool `json:"port_closed,omitempty"`
	// StateLags means that its cluster state stays behind the master's, so that the voters would refuse it.
	StateLags bool `json:"state_lags,omitempty"`
}

// ClockView is a reading of a node's clocks at the time of the response. CalendarUSec counts
// microseconds since 1970, Lease counts nanoseconds of the lease clock.
type ClockView struct {
	CalendarUSec int64 `json:"calendar_usec"`
	Lease        int64 `json:"lease"`
	// Boot is the present on the clock of the instants in the status.
	Boot Instant `json:"boot,omitempty"`
}

// FailureText says how the member has failed.
func (v *MemberView) FailureText() string {
	switch {
	case v.Unstarted:
		return fmt.Sprintf("%s did not start: %s", v.Unit, v.Reason)
	case v.IsUnready:
		return fmt.Sprintf("component %s is not ready: %s", v.Component, v.Reason)
	case v.Component == "":
		return fmt.Sprintf("%s failed after its start: %s", v.Unit, v.Reason)
	case v.Unit == "":
		return fmt.Sprintf("component %s reported a failure: %s", v.Component, v.Reason)
	default:
		return fmt.Sprintf("component %s of %s reported a failure: %s", v.Component, v.Unit, v.Reason)
	}
}

// Name returns the component of the member, or else its unit.
func (v *MemberView) Name() string { return cmp.Or(v.Component, v.Unit) }

// PromotedLevel returns the highest level that the promote of this master has reached. ok is false if there is no such run
// or level.
func (v *View) PromotedLevel() (level Level, ok bool) {
	switch run := v.Run; {
	case v.Role != RoleMaster || run == nil || run.Sequence != Promote || run.Level == 0,
		run.Phase == PhaseCancelling || run.Phase == PhaseFinished:
		return 0, false
	case run.Level == Last:
		return run.Top, true
	default:
		return run.Level - 1, true
	}
}

// ShutdownFailures returns OperationView.Failures of the shutdown by which the node has left, or "" if it has not left.
func (v *View) ShutdownFailures() string {
	for _, operation := range slices.Backward(v.Operations) {
		if v.State.HasLeft() && operation.Kind == OperationShutdown && operation.Node == v.Node {
			return operation.Failures
		}
	}

	return ""
}

// FailuresOn adds the name of a node to its OperationView.Failures.
func FailuresOn(node NodeID, failures string) string { return "on " + string(node) + ", " + failures }
