package machine

import (
	"cmp"
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/levels"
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

	NextTag          levels.Tag            `json:"next_tag"`
	FirstTag         levels.Tag            `json:"first_tag"`
	NextRun          levels.RunNumber      `json:"next_run"`
	NextRegistration levels.RegistrationID `json:"next_registration"`
	NextOperation    levels.OperationID    `json:"next_operation"`
	NextTask         levels.TaskID         `json:"next_work"`

	Registrations     []levels.Registration `json:"registrations"`
	CancelSubscribers []levels.ClientID     `json:"subscribed"`
	Members           []TargetMembers       `json:"members"`
	Outcomes          []levels.MemberView   `json:"outcomes"`
	// ActiveTargets are the lasting targets whose level was reached. Started omits the empty ones,
	// which were not started.
	ActiveTargets []levels.Target `json:"up"`
	Started       []levels.Target `json:"started"`
	Lost          []levels.Target `json:"lost"`
	Run           *RunState       `json:"run,omitempty"`
	Sync          *SyncState      `json:"sync,omitempty"`
	// ReloadUntil is when a daemon-reload in progress ends at the latest; 0 = none.
	ReloadUntil levels.Instant         `json:"reload_until,omitempty"`
	Operation   *OperationState        `json:"operation,omitempty"`
	Operations  []levels.OperationView `json:"operations"`
	// Ended are the members of active targets that have ended after their start or that a sync could not start, sorted
	// by target.
	Ended []levels.MemberView `json:"ended,omitempty"`
	// Unwell are the unhealthy components, in the order of their reports.
	Unwell []UnwellComponent `json:"unwell,omitempty"`
	// Missing is that of the last MembersObserved.
	Missing []levels.Member `json:"missing,omitempty"`
	// NodeHealth and Checks are the last ChecksObserved.
	NodeHealth levels.NodeHealth  `json:"node_health,omitzero"`
	Checks     []levels.CheckView `json:"checks,omitempty"`
	// NewServices is the last NewServicesObserved.
	NewServices []string `json:"new_services,omitempty"`
	// IsPaused is the last PauseObserved.
	IsPaused bool `json:"paused,omitempty"`
	// Recovery is saved even if it is empty, because release 0.7 recovers nothing without it.
	Recovery RecoveryState `json:"recovery"`
	// Failures is the record of what has failed lately.
	Failures []failure `json:"failures,omitempty"`
	// MasterCalls are the open calls that belong to no run. ReadyMaster is the master that those for MasterChange concern.
	MasterCalls []MasterCall `json:"master_calls,omitempty"`
	ReadyMaster ReadyMaster  `json:"ready_master,omitzero"`
	// Followers are the registrations for Reconnect and NodeChange, sorted by ID.
	Followers []follower `json:"followers,omitempty"`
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
	IsAwaited      bool `json:"awaited,omitempty"`
	HasStartedUnit bool `json:"started_unit,omitempty"`
	// WasStopped marks a callback whose unit was stopped on purpose during the level.
	WasStopped bool `json:"was_stopped,omitempty"`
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

// memberKey identifies a unit of a target.
type memberKey struct {
	target levels.Target
	unit   string
}

// Save returns a copy of the state, which later steps do not change.
func (m *Machine) Save() Snapshot {
	snapshot := m.state
	snapshot.Registrations = slices.Clone(m.state.Registrations)
	snapshot.CancelSubscribers = slices.Clone(m.state.CancelSubscribers)
	snapshot.Operations = slices.Clone(m.state.Operations)
	snapshot.Ended = slices.Clone(m.state.Ended)
	snapshot.Unwell = slices.Clone(m.state.Unwell)
	snapshot.Missing = slices.Clone(m.state.Missing)
	snapshot.Checks = slices.Clone(m.state.Checks)
	snapshot.RetainedUnits = slices.Clone(m.state.RetainedUnits)
	snapshot.MasterCalls = slices.Clone(m.state.MasterCalls)
	snapshot.Followers = cloneFollowers(m.state.Followers)
	snapshot.NodeWatch = m.state.NodeWatch.clone()
	snapshot.StoppedUnits = slices.Clone(m.state.StoppedUnits)
	snapshot.FormerMembers = slices.Clone(m.state.FormerMembers)
	snapshot.Callbacks = m.state.Callbacks.clone()
	snapshot.Members, snapshot.Outcomes = nil, nil
	for _, target := range slices.SortedFunc(maps.Keys(m.members), compareTargets) {
		snapshot.Members = append(snapshot.Members, TargetMembers{target, slices.Clone(m.members[target])})
	}
	for _, key := range slices.SortedFunc(maps.Keys(m.outcomes), compareKeys) {
		snapshot.Outcomes = append(snapshot.Outcomes, m.outcomes[key])
	}
	snapshot.ActiveTargets = slices.SortedFunc(maps.Keys(m.activeTargets), compareTargets)
	snapshot.Started = slices.SortedFunc(maps.Keys(m.startedTargets), compareTargets)
	snapshot.Lost = slices.SortedFunc(maps.Keys(m.lostTargets), compareTargets)
	snapshot.Failed = clone(m.state.Failed)
	snapshot.Release = clone(m.state.Release)
	snapshot.Leave = clone(m.state.Leave)
	snapshot.Failures = slices.Clone(m.state.Failures)
	snapshot.Recovery = m.state.Recovery.clone()
	snapshot.Operation = clone(m.state.Operation)
	if snapshot.Operation != nil {
		snapshot.Operation.SuccessorWait = clone(snapshot.Operation.SuccessorWait)
	}
	snapshot.Run = cloneRun(m.state.Run)
	snapshot.Sync = m.state.Sync.clone()

	return snapshot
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

// compareTargets orders by group, then the plain target before the levels in ascending order.
func compareTargets(a, b levels.Target) int {
	return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(levelOrder(a), levelOrder(b)))
}

// levelOrder returns the position of a target within its group.
func levelOrder(t levels.Target) int {
	if t.Plain {
		return -1
	}

	return t.Level.Rank()
}

func compareKeys(a, b memberKey) int {
	return cmp.Or(compareTargets(a.target, b.target), cmp.Compare(a.unit, b.unit))
}
