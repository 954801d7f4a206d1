package machine

import (
	"slices"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// Snapshot is the complete state of a Machine, returned by Save and read by Restore. Only this
// package should interpret it. Equal machines have equal snapshots.
type Snapshot struct {
	// Config is part of the snapshot, because a replay of events under another configuration would
	// give other results.
	Config Config `json:"config"`

	State  levels.NodeState `json:"state"`
	Role   levels.Role      `json:"role"`
	Term   levels.Term      `json:"term"`
	Master levels.NodeID    `json:"master"`
	Vice   levels.NodeID    `json:"vice"`

	// ElectionRole is the last RoleChanged, if RoleReceived is set. MasterKnown and DesiredRole
	// follow from it.
	RoleReceived bool        `json:"heard"`
	ElectionRole RoleChanged `json:"word"`
	MasterKnown  bool        `json:"known"`
	DesiredRole  levels.Role `json:"wanted"`

	// Qualified is the persistent attribute. QualifiedChanged means that this machine has changed
	// it.
	Qualified        bool           `json:"qualified"`
	QualifiedChanged bool           `json:"persisted"`
	MasterProgress   MasterProgress `json:"gate"`
	// RoleHolders serves reasons and the wait for a new vice.
	RoleHolders RoleHoldersObserved `json:"leaders"`

	Ready      bool         `json:"ready"`
	Reached    levels.Level `json:"reached"`
	ReachedAny bool         `json:"reached_any"`

	// PromoteAgain is set after a canceled promote, a failed demote and a failed release. The node
	// then promotes again if it still has the role.
	PromoteAgain bool `json:"redo"`
	// MustReleaseRole is set after a failed promote, and when the master lets go. The node then demotes and releases the role.
	MustReleaseRole bool `json:"undo"`
	// Failed is a failed run that the machine does not repeat on its own.
	Failed  *FailedRun    `json:"failed,omitempty"`
	Release *RoleRelease  `json:"release,omitempty"`
	Leave   *LeaveCluster `json:"leave,omitempty"`

	NextTag       levels.Tag         `json:"next_tag"`
	FirstTag      levels.Tag         `json:"first_tag"`
	NextRun       levels.RunNumber   `json:"next_run"`
	NextOperation levels.OperationID `json:"next_operation"`
	NextTask      levels.TaskID      `json:"next_work"`

	CancelSubscribers []levels.ClientID `json:"subscribed"`

	registry
	savedTargets
	recovery.Saved

	Run  *RunState  `json:"run,omitempty"`
	Sync *SyncState `json:"sync,omitempty"`
	// ReloadUntil is when a daemon-reload in progress ends at the latest; 0 = none.
	ReloadUntil levels.Instant         `json:"reload_until,omitempty"`
	Operation   *OperationState        `json:"operation,omitempty"`
	Operations  []levels.OperationView `json:"operations"`
	// NodeHealth and Checks are the last ChecksObserved.
	NodeHealth levels.NodeHealth  `json:"node_health,omitzero"`
	Checks     []levels.CheckView `json:"checks,omitempty"`
	// IsPaused is the last PauseObserved.
	IsPaused bool `json:"paused,omitempty"`
	// MasterCalls are the open calls that belong to no run. ReadyMaster is the master that those for MasterChange concern.
	MasterCalls []MasterCall `json:"master_calls,omitempty"`
	ReadyMaster ReadyMaster  `json:"ready_master,omitzero"`
	// Followers are the registrations for Reconnect and NodeChange, sorted by ID.
	Followers []follower `json:"followers,omitempty"`
	// Restarts are those of this node's primaries, SeenRestarts those of another master.
	Restarts     levels.PrimaryRestarts `json:"primary_restarts,omitzero"`
	SeenRestarts seenRestarts           `json:"seen_restarts,omitzero"`
	// NodeWatch is nil until the first registration for NodeChange.
	NodeWatch *nodeWatch `json:"node_watch,omitempty"`
	// StoppedUnits are the units of components that the last shut has stopped. The next start starts them again and waits
	// until RegisterUntil for their registrations.
	StoppedUnits  []UnitStop     `json:"stopped_units,omitempty"`
	RegisterUntil levels.Instant `json:"register_until,omitempty"`
	// RetainedUnits are units that a switchover has left active, see run_retained.go.
	RetainedUnits []string `json:"kept,omitempty"`
	// RetainedTerm is the term in which RetainedUnits were left active.
	RetainedTerm levels.Term `json:"kept_in,omitempty"`
	// FormerMembers are units that have left an active target of a role, see run_formermembers.go.
	FormerMembers []levels.MemberView `json:"former,omitempty"`
	// Callbacks is what outlasts a registration, see callback.go.
	Callbacks callbackState `json:"callbacks,omitzero"`
}

// savedTargets is the form of the targets in a snapshot.
type savedTargets struct {
	Members []TargetMembers `json:"members"`
	// ActiveTargets are the lasting targets whose level was reached. Started omits the empty ones,
	// which were not started.
	ActiveTargets []levels.Target `json:"up"`
	Started       []levels.Target `json:"started"`
	Lost          []levels.Target `json:"lost"`
}

// TargetMembers lists the units that a target wants.
type TargetMembers struct {
	Target levels.Target `json:"target"`
	Units  []string      `json:"units"`
}

// FailedRun describes a failed run.
type FailedRun struct {
	Run      levels.RunNumber `json:"run"`
	Sequence levels.Sequence  `json:"sequence"`
	Reason   string           `json:"reason"`
	Cause    string           `json:"cause"`
	Role     levels.Role      `json:"role"`
	Started  levels.Instant   `json:"started"`
	Index    int              `json:"index"`
}

// RoleRelease is the wait for RoleReleased.
type RoleRelease struct {
	To       levels.NodeID  `json:"to"`
	Deadline levels.Instant `json:"deadline"`
}

// isBlocked reports whether the release waits, without a deadline, for units that do not stop.
func (r *RoleRelease) isBlocked() bool { return r != nil && r.Deadline == 0 }

// RunState is the state of the run in progress.
type RunState struct {
	Number      levels.RunNumber   `json:"number"`
	Sequence    levels.Sequence    `json:"sequence"`
	From        levels.Role        `json:"from"`
	To          levels.Role        `json:"to"`
	OperationID levels.OperationID `json:"op"`
	// RetainedRole is the role whose units stay active during a demote; unknown = that of To.
	RetainedRole levels.Role `json:"keep,omitempty"`
	// LevelRange is that of the sequence, RoleLevelRange that of the role targets, and
	// InitLevelRange that of the init targets. All are as of the start of the run.
	LevelRange     levels.LevelRange `json:"ladder"`
	RoleLevelRange levels.LevelRange `json:"role_ladder"`
	InitLevelRange levels.LevelRange `json:"init_ladder"`
	// LostLease marks a demote after a lost lease. SkipsRoleTargets marks a run of a shutdown, or a
	// demote before an init. Fenced means that units are now killed without SIGTERM.
	LostLease        bool           `json:"lost_lease"`
	SkipsRoleTargets bool           `json:"leaving"`
	Fenced           bool           `json:"fenced"`
	Noboot           bool           `json:"noboot"`
	Failover         bool           `json:"failover,omitempty"`
	Info             levels.Info    `json:"info"`
	Cause            string         `json:"cause"`
	Started          levels.Instant `json:"started"`
	// StopsClients marks a run that concerns only the clients of the master.
	StopsClients bool `json:"stops_clients,omitempty"`

	// The fields from here to Wake belong to the current level.
	Index             int                `json:"index"`
	Entered           levels.Instant     `json:"entered"`
	WaitUntil         levels.Instant     `json:"wait_until"`
	LevelInvoked      bool               `json:"acted"`
	MissingComponents []string           `json:"missing"`
	Phase             levels.Phase       `json:"phase"`
	Reason            string             `json:"reason"`
	PendingStages     []Stage            `json:"todo"`
	Participants      []ParticipantState `json:"parts"`
	Waits             []levels.Wait      `json:"waits,omitempty"`
	Tasks             []Task             `json:"works"`
	Wake              levels.Instant     `json:"wake"`
	// Retries counts the automatic retries of the current level. While the run is held, the next one is due at RetryAt.
	Retries int            `json:"retries,omitempty"`
	RetryAt levels.Instant `json:"retry_at,omitempty"`
	// HasFailedStep means that the recovery has retried a callback or a script of this run.
	HasFailedStep bool `json:"has_failed_step,omitempty"`

	// LastLevel is the level of the last invocation. It is valid if Invoked is set.
	LastLevel levels.Level `json:"last_level"`
	Invoked   bool         `json:"invoked"`
	// CancelOutcome is the outcome that the run will have after its cancellation.
	CancelOutcome string `json:"ending"`
	// EmptyPlainTargets are started when the run has completed.
	EmptyPlainTargets []levels.Target      `json:"plain"`
	Levels            []levels.LevelRecord `json:"levels"`
	UnitStops         []UnitStop           `json:"unit_stops"`
	LateStops         []plannedStop        `json:"late_stops,omitempty"`
}

// Stage is one step of a level. It starts when the previous one has finished.
type Stage struct {
	Kind   StageKind     `json:"do"`
	Target levels.Target `json:"target,omitzero"`
	// RetainedRole is the role whose units stay active.
	RetainedRole levels.Role `json:"keep"`
	Units        []string    `json:"units"`
	// Kill makes StageStopUnits send SIGKILL without SIGTERM.
	Kill bool `json:"kill,omitempty"`
}

// StageKind is the kind of a Stage.
type StageKind uint8

// The kinds of stages.
const (
	StageWait      StageKind = iota // wait for required components and for the gate
	StageInvoke                     // invoke callbacks and start the target of the sequence
	StageStart                      // start a target
	StageStop                       // stop a target
	StageStopUnits                  // stop some members of a target, retained units, or units of components
)

// ParticipantState adds the internal state of a participant.
type ParticipantState struct {
	levels.Participant

	// Registration is the one that was invoked.
	Registration levels.Registration `json:"registration,omitzero"`
	// Tag is that of the open invocation, Task that of the open task; 0 = none.
	Tag  levels.Tag    `json:"tag"`
	Task levels.TaskID `json:"work"`
	// Busy means that the level waits for the participant. A busy callback without a tag waits for
	// its component to register again.
	Busy bool `json:"busy"`
	// StopAttempts counts the steps after a timeout: 1 = stopping, 2 = killed.
	StopAttempts int `json:"ending"`
	// Policy is the effective policy of its failure.
	Policy levels.Policy `json:"policy"`
	// Extended means that its progress has moved the deadline, see run_progress.go.
	Extended bool `json:"extended,omitempty"`
	// IsOverdue means that it has a deadline only because of what systemd shows, see run_timelimit.go.
	IsOverdue bool `json:"overdue,omitempty"`
	// KillTask is the last kill of its overdue stop, and LateKills counts those kills.
	// WasKilled means that the last one has found processes.
	WasKilled bool          `json:"was_killed,omitempty"`
	KillTask  levels.TaskID `json:"kill_task,omitempty"`
	LateKills int           `json:"late_kills,omitempty"`
	// RetryCause is the failure after which the participant was last tried again automatically.
	RetryCause string `json:"retry_cause,omitempty"`
	// IsAwaited marks a callback that is absent or must catch up first. HasStartedUnit means that the level has restarted its unit.
	IsAwaited bool `json:"awaited,omitempty"`
	// IsHurried marks a call that has only hungLimit.
	IsHurried      bool `json:"hurried,omitempty"`
	HasStartedUnit bool `json:"started_unit,omitempty"`
	// WasStopped marks a callback whose unit was stopped on purpose during the level.
	WasStopped bool `json:"was_stopped,omitempty"`
}

func (p ParticipantState) isLasting() bool {
	return p.Kind == levels.KindMember && !p.Target.Momentary()
}

// Task is a start or stop of units whose TaskFinished is outstanding.
type Task struct {
	ID     levels.TaskID   `json:"id"`
	Target levels.Target   `json:"target,omitzero"`
	Units  []string        `json:"units"`
	Keep   []levels.Target `json:"keep"`
	Stop   bool            `json:"stop"`
	Kill   bool            `json:"kill"`
	Since  levels.Instant  `json:"since"`
	// Deadline is when the machine stops waiting for the result, or 0.
	Deadline levels.Instant `json:"deadline"`
}

// UnitStop is the shut level after which a component's unit is stopped.
type UnitStop struct {
	Index int    `json:"index"`
	Unit  string `json:"unit"`
	// Registrations are those of its components for init.
	Registrations []levels.Registration `json:"registrations,omitempty"`
}

// SyncState is a sync in progress.
type SyncState struct {
	// Repeat causes another pass over all targets after Queue.
	Repeat bool `json:"again"`
	// NewOnly leaves out the members that have ended after their start.
	NewOnly bool `json:"new_only,omitempty"`
	// FailedOnly starts only the members that have failed after their start, and of them only Units if that is set.
	FailedOnly bool     `json:"failed_only,omitempty"`
	Units      []string `json:"units,omitempty"`
	// Only, unless empty, is the one member that this sync starts.
	Only  string          `json:"only,omitempty"`
	Queue []levels.Target `json:"queue"`
	Task  Task            `json:"work"`
	// Settled are the units of Task that have left Units, because they run again.
	Settled []string `json:"settled,omitempty"`
	// Beside is a sync of other units that is in progress too.
	Beside *SyncState `json:"beside,omitempty"`
}

// OperationState is the state of the operation in progress.
type OperationState struct {
	levels.OperationView

	// Forced means that failures neither hold nor abort the operation.
	Forced bool `json:"forced"`
	// CallbacksOnly means that systemd is stopping the units.
	CallbacksOnly bool `json:"callbacks_only"`
	// BySystem means that the operating system has begun its shutdown.
	BySystem bool `json:"by_system,omitempty"`
	// KeepVoting is passed on to LeaveCluster.
	KeepVoting bool `json:"linger"`
	// AwaitsStandbys and AwaitsMaster are those of the request, until another request continues the shutdown.
	AwaitsStandbys bool `json:"awaits_standbys,omitempty"`
	AwaitsMaster   bool `json:"awaits_master,omitempty"`
	// OnlyWaits is that of the request. Clients is the first part of the shutdown with AwaitsMaster.
	OnlyWaits bool       `json:"only_waits,omitempty"`
	Clients   clientPart `json:"clients,omitzero"`
	// StartsAgain means that the shutdown was aborted too late, so that a start follows it.
	StartsAgain bool `json:"starts_again,omitempty"`
	// IsUrgent means that an operator has forced the shutdown, and not only the operating system.
	IsUrgent bool `json:"urgent,omitempty"`
	// HasRole means that the operation must release RoleToRelease. Released is set afterwards.
	HasRole       bool        `json:"holds"`
	RoleToRelease levels.Role `json:"gives"`
	// Term is that of the start of the operation.
	Term     levels.Term `json:"term"`
	Released bool        `json:"released"`
	// HadTakeoverTarget means that another node could take over at the start of the operation.
	HadTakeoverTarget bool           `json:"heirs"`
	SuccessorWait     *SuccessorWait `json:"await,omitempty"`
	// Disqualified and Shut mean that the operation has completed these runs.
	Disqualified bool `json:"disqualified"`
	Shut         bool `json:"shut"`
	// PreviousState is the state to which the node returns after a failed shutdown.
	PreviousState levels.NodeState `json:"before"`
}

// Save returns a copy of the state, which later steps do not change.
func (m *Machine) Save() Snapshot {
	snapshot := m.state.clone()
	snapshot.registry = m.callbacks.registry.clone()
	snapshot.Callbacks = m.callbacks.callbackState.clone()
	snapshot.Saved = recovery.Save(m.units, m.memory)
	snapshot.savedTargets = savedTargets{
		ActiveTargets: layout.Sorted(m.targets.Active), Started: layout.Sorted(m.startedTargets), Lost: layout.Sorted(m.lostTargets),
	}
	for _, target := range layout.Sorted(m.targets.Members) {
		snapshot.Members = append(snapshot.Members, TargetMembers{target, slices.Clone(m.targets.Members[target])})
	}

	return snapshot
}

// clone copies everything that a later step may change in place.
func (s Snapshot) clone() Snapshot {
	s.registry = s.registry.clone()
	s.CancelSubscribers = slices.Clone(s.CancelSubscribers)
	s.Operations = slices.Clone(s.Operations)
	s.Checks = slices.Clone(s.Checks)
	s.RetainedUnits = slices.Clone(s.RetainedUnits)
	s.MasterCalls = slices.Clone(s.MasterCalls)
	s.Followers = cloneFollowers(s.Followers)
	s.NodeWatch = s.NodeWatch.clone()
	s.StoppedUnits = slices.Clone(s.StoppedUnits)
	s.FormerMembers = slices.Clone(s.FormerMembers)
	s.Callbacks = s.Callbacks.clone()
	s.Failed = clone(s.Failed)
	s.Release = clone(s.Release)
	s.Leave = clone(s.Leave)
	s.Operation = clone(s.Operation)
	if s.Operation != nil {
		s.Operation.SuccessorWait = clone(s.Operation.SuccessorWait)
	}
	s.Run = cloneRun(s.Run)
	s.Sync = s.Sync.clone()

	return s
}

func clone[T any](value *T) *T {
	if value == nil {
		return nil
	}

	return new(*value)
}

// cloneRun copies everything that a later step may change in place.
func cloneRun(run *RunState) *RunState {
	run = clone(run)
	if run == nil {
		return nil
	}
	run.EmptyPlainTargets = slices.Clone(run.EmptyPlainTargets)
	run.MissingComponents = slices.Clone(run.MissingComponents)
	run.PendingStages = slices.Clone(run.PendingStages)
	run.Participants = slices.Clone(run.Participants)
	run.Waits = slices.Clone(run.Waits)
	run.Tasks = slices.Clone(run.Tasks)
	run.Levels = slices.Clone(run.Levels)
	run.UnitStops = slices.Clone(run.UnitStops)

	return run
}
