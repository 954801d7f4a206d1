package levels

import "time"

// Info describes the node to an invoked component, as of the start of the run.
type Info struct {
	Node    NodeID    `json:"node"`
	Cluster string    `json:"cluster"`
	State   NodeState `json:"state"`
	Role    Role      `json:"role"`
	Term    Term      `json:"term"`
	Master  NodeID    `json:"master"`
	Vice    NodeID    `json:"vice"`
}

// Registration is a component's request for a callback at one level of one sequence.
type Registration struct {
	// ID is assigned by the machine.
	ID        RegistrationID `json:"id"`
	Component string         `json:"component"`
	Position  Position       `json:"position"`
	// Client is the connection that registered and that receives the callback.
	Client ClientID `json:"client"`
	// Unit is the systemd unit in which the client runs; empty if unknown.
	Unit string `json:"unit,omitempty"`
	// Cookie belongs to the client, which receives it with every invocation.
	Cookie uint64 `json:"cookie,omitempty"`
	// Timeout and OnFailure override the settings of the sequence, if they are not zero. Settings
	// of the component and of the level take precedence.
	Timeout   time.Duration `json:"timeout,omitempty"`
	OnFailure Policy        `json:"on_failure,omitempty"`
	// CatchUp asks for the call even if the node has passed the level on its way to its present role.
	CatchUp bool `json:"catch_up,omitempty"`
	// NoCatchUp refuses even the calls that make a master, which a late program gets by default.
	NoCatchUp bool `json:"no_catch_up,omitempty"`
	// MakesMaster is set by the machine in a callback for init whose component also has one for promote or demote.
	MakesMaster bool `json:"makes_master,omitempty"`
	// IsPrimary asks, with a level of promote, for all calls of a primary: at that level of init or promote when the node becomes master,
	// and at the mirror level of demote when it ceases to be. The machine makes three registrations of it.
	IsPrimary bool `json:"primary,omitempty"`
	// IsRenewal replaces that primary of the same client, whose units it keeps, so that it is promoted again. It is only set in a request.
	IsRenewal bool `json:"renewal,omitempty"`
	// PartOf is set in the two for init and demote. It is the ID of the third, which is the only one that the client knows.
	PartOf RegistrationID `json:"part_of,omitempty"`
	// Caller is the unit of the client, if that has named another one as Unit.
	Caller string `json:"caller,omitempty"`
	// EndsWithUnit means that the client is a program, or has named Unit. So a kill leaves it no work to finish.
	EndsWithUnit bool `json:"ends_with_unit,omitempty"`
	// ServesInUnit means that the client has said that what it promotes runs in Unit. Nothing that the node can observe shows that.
	ServesInUnit bool `json:"serves_in_unit,omitempty"`
	// PID is the process of the client, or 0 if that is unknown. It tells a program that has reconnected from one that has restarted.
	PID uint32 `json:"pid,omitempty"`
	// Since is when the machine has added it.
	Since Instant `json:"since,omitempty"`
}

// UnitStart describes the last start of a program's unit.
type UnitStart struct {
	At        Instant `json:"at,omitempty"`
	IsOneshot bool    `json:"oneshot,omitempty"`
}

// Outcome is the result of one participant of a level. The zero value is waiting.
type Outcome uint8

// The outcomes.
const (
	OutcomeWaiting Outcome = iota // not invoked or started yet
	OutcomeRunning                // invoked, starting or stopping
	OutcomeDone                   // succeeded
	OutcomeAlready                // a member that already was active, or inactive
	OutcomeSkipped                // a member whose systemd condition was not met, or a callback whose service was stopped
	OutcomeFailed                 // Reason says why
	OutcomePassed                 // failed, and the run continued without it
)

func outcomeNames() []string {
	return []string{"waiting", "running", "done", "already", "skipped", "failed", "passed"}
}

// String returns the name that D-Bus and logs use.
func (o Outcome) String() string { return enumText(o, outcomeNames()) }

// ParseOutcome is the inverse of String.
func ParseOutcome(text string) (Outcome, error) {
	if text == OutcomeWaiting.String() {
		return OutcomeWaiting, nil
	}

	return parseEnum[Outcome]("outcome", text, outcomeNames())
}

// MarshalText implements encoding.TextMarshaler.
func (o Outcome) MarshalText() ([]byte, error) { return []byte(o.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (o *Outcome) UnmarshalText(text []byte) error { return unmarshalEnum(o, text, ParseOutcome) }

// Reasons of participants that passed without a failure. Saved records contain them.
const (
	ReasonCanceled      = "canceled"
	ReasonLeftToSystemd = "left to systemd"
)

// Member is the result of one systemd unit in a task.
type Member struct {
	Unit    string  `json:"unit"`
	Outcome Outcome `json:"outcome"`
	// Reason is a text for operators, such as "exit status 1" or "start timed out".
	Reason string `json:"reason,omitempty"`
	// ScriptTime is the run time of an ended service of the type simple or exec that has exited with status 0, see
	// Machine.IsFinishedScript. It is 0 for any other unit.
	ScriptTime time.Duration `json:"script_time,omitempty"`
	// StatesType means that such a service names its type, as a daemon does.
	StatesType bool `json:"states_type,omitempty"`
	// IsRequested means that systemd is stopping or starting an ended unit on request, and not because of Restart=.
	// In the result of a start, it means that such a request has canceled the job.
	IsRequested bool `json:"requested,omitempty"`
	// StartedAt is set for an ended unit whose last start has not succeeded.
	StartedAt Instant `json:"started_at,omitempty"`
	// HasExitedAtOnce means that an ended unit was active for only a moment, as one with Type=simple is that rejects its files.
	HasExitedAtOnce bool `json:"exited_at_once,omitempty"`
	// IsInLoop means that it has exited again after each restart by systemd.
	IsInLoop bool `json:"in_loop,omitempty"`
	// WasKilled means that SIGKILL or SIGTERM has ended the main process of an active unit.
	WasKilled bool `json:"killed,omitempty"`
	// IsEndUnseen means that it counts as stopped only because no agent has seen its end.
	IsEndUnseen bool `json:"end_unseen,omitempty"`
	// IsUnmet means that systemd has skipped a start because of a condition.
	IsUnmet bool `json:"unmet,omitempty"`
	// IsStopping means that an ended unit is still on its way down.
	IsStopping bool `json:"stopping,omitempty"`
	// IsRestarting means that its job will leave it running: a restart, or the start into which systemd turns that after the stop.
	// In the result of a stop, it means that the stop has replaced such a job.
	IsRestarting bool `json:"restarting,omitempty"`
	// IsStuck means that a stop has failed because the unit has survived systemd's SIGKILL.
	IsStuck bool `json:"stuck,omitempty"`
	// WasStoppedAlong means that a unit which this stopped one requires has started again since.
	WasStoppedAlong bool `json:"stopped_along,omitempty"`
	// IsNeedAway means that such a unit is stopping or has stopped. LostNeed names one that has failed, or a device that is gone.
	IsNeedAway bool   `json:"need_away,omitempty"`
	LostNeed   string `json:"lost_need,omitempty"`
	// StoppedNeed is the one of StartUnits.Spared for which a start has failed. IsNeedAway and Packages then describe that unit.
	StoppedNeed string `json:"stopped_need,omitempty"`
	// Packages is set for a unit that is stopped or stopping.
	Packages PackageActivity `json:"packages,omitempty"`
	// WasInUpgrade means that it has stopped during a run, while its package was changing.
	WasInUpgrade bool `json:"was_in_upgrade,omitempty"`
}

// FailureReason returns the reason of a result that is no success. It is never empty.
func (m *Member) FailureReason() string {
	switch {
	case m.Reason != "":
		return m.Reason
	case m.Outcome == OutcomeFailed:
		return "no reason given"
	default:
		return "unexpected result: " + m.Outcome.String()
	}
}

// PackageActivity says what the package manager of a node does.
type PackageActivity string

// The activities.
const (
	PackagesIdle     PackageActivity = ""
	PackagesLocked   PackageActivity = "locked"   // it downloads, asks a question, or changes packages that do not concern the unit
	PackagesChanging PackageActivity = "changing" // it changes a package that owns the unit or its program
	// PackagesUnconfigured means that it has ended without configuring such a package.
	PackagesUnconfigured PackageActivity = "unconfigured"
	// PackagesUnchanged means that rpm is idle, and has replaced neither file since the unit's start. A stop was then not its work.
	PackagesUnchanged PackageActivity = "unchanged"
)

// Kind is the kind of a participant.
type Kind uint8

// The kinds.
const (
	KindUnknown  Kind = iota
	KindCallback      // registered on the bus
	KindMember        // wanted by the level's target
)

func kindNames() []string { return []string{"unknown", "callback", "member"} }

// String returns the name that D-Bus and logs use.
func (k Kind) String() string { return enumText(k, kindNames()) }

// ParseKind is the inverse of String, except for "unknown".
func ParseKind(text string) (Kind, error) { return parseEnum[Kind]("kind", text, kindNames()) }

// MarshalText implements encoding.TextMarshaler.
func (k Kind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler. It also accepts "unknown".
func (k *Kind) UnmarshalText(text []byte) error { return unmarshalEnum(k, text, ParseKind) }

// Participant is a callback or a member of a level, with its result.
type Participant struct {
	Kind Kind `json:"kind"`
	// Name is the component of a callback, or the unit of a member.
	Name     string   `json:"name"`
	Position Position `json:"position"`
	// Target is the target of a member.
	Target Target `json:"target,omitzero"`
	// Stop marks a member that the level stops.
	Stop    bool    `json:"stop,omitempty"`
	Outcome Outcome `json:"outcome"`
	Reason  string  `json:"reason,omitempty"`
	// Started and Ended are zero until they happen; Deadline is zero without a time limit.
	Started  Instant `json:"started,omitempty"`
	Ended    Instant `json:"ended,omitempty"`
	Deadline Instant `json:"deadline,omitempty"`
}

// Broke reports whether the participant failed, even if the run continued without it. One that was
// canceled or left to systemd did not fail.
func (p Participant) Broke() bool {
	return p.Outcome == OutcomeFailed || p.Outcome == OutcomePassed && p.Reason != ReasonCanceled && p.Reason != ReasonLeftToSystemd
}

// HasFollower reports whether the calls of the registration follow the changes of the cluster one by one.
func (r *Registration) HasFollower() bool {
	return r.Position.Sequence == Reconnect || r.Position.Sequence == NodeChange
}

// Succeeded reports whether the outcome of a member is a success.
func (o Outcome) Succeeded() bool {
	return o == OutcomeDone || o == OutcomeAlready || o == OutcomeSkipped
}
