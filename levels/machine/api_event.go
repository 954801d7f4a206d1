package machine

import (
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/recovery"
)

//sumtype:decl

// Event is an input of Machine.Step. The result of a request is in Result.Err and Result.ID;
// observations never fail. Every event is plain data and may be logged.
type Event interface{ event() }

// Events from the owner of the election. Each carries the complete current state, so a repeated
// event changes nothing.
type (
	// RoleChanged reports the role that the election assigns to this node.
	//
	// Without a quorum or a master, Role is unknown or Master is empty. The node then keeps its
	// role, unless Lost is set. A node that is joining starts init as soon as a master is known.
	RoleChanged struct {
		Role         levels.Role
		Term         levels.Term
		Master, Vice levels.NodeID
		// Lost means that the lease expired, in contrast to a planned release.
		Lost bool
		// Unplanned means that the master was elected because the former one was lost.
		Unplanned bool `json:",omitempty"`
		// Declined means that the node lacks a prerequisite of the role. It demotes if necessary, and releases the role.
		Declined bool `json:",omitempty"`
		// Forgotten means that the node has forgotten its cluster, so that the next term may be any. No other field is set.
		Forgotten bool `json:",omitempty"`
	}
	// MasterProgress reports how far init or promote is on the master. It controls the gate of the other
	// nodes, and their calls for Reconnect.
	MasterProgress struct {
		Master levels.NodeID
		Term   levels.Term
		// Started is false until the master has reached init level 0.
		Started bool
		// Reached is the highest init level that the master has reached. It is valid if Started is
		// set. During promote it is the highest level of that run, or Last if there is none.
		Reached levels.Level
		// Complete means that init has finished, whatever Reached says. Ready means that promote
		// has finished as well, so the master's services can be used.
		Complete, Ready bool
		Restarts        levels.PrimaryRestarts `json:",omitzero"`
	}
	// RoleHoldersObserved reports the gossip state of the master and the vice. A zero value stands
	// for an unknown node and for this node. Gossip lags by a second or two, so the machine uses it
	// only for reasons and to end the wait for a new vice.
	RoleHoldersObserved struct{ Master, Vice RoleHolder }
)

// RoleHolder is the gossip state of the master or the vice.
type RoleHolder struct {
	Node  levels.NodeID    `json:"node"`
	State levels.NodeState `json:"state"`
	Role  levels.Role      `json:"role"`
	// RunningLevel is the level that the node is running; its Sequence is SequenceUnknown if there
	// is none. During init, a node publishes it only while the run is held.
	RunningLevel levels.Position `json:"doing,omitzero"`
	// Problem is a short text such as "held: naming failed".
	Problem string `json:"trouble,omitempty"`
	// ProblemKind is the kind of Problem.
	ProblemKind levels.ProblemKind `json:"trouble_kind,omitempty"`
}

// Events from clients on the bus.
type (
	// Registered requests a callback. Result.ID is the RegistrationID.
	Registered struct{ Registration levels.Registration }
	// Unregistered removes one registration.
	Unregistered struct {
		ID     levels.RegistrationID
		Client levels.ClientID
	}
	// CallbackDone is a client's response to an invocation.
	CallbackDone struct {
		Tag    levels.Tag
		Client levels.ClientID
		OK     bool
		// Message is the client's reason if OK is false.
		Message string
	}
	// ComponentHealth reports that a component of the client is unhealthy, or healthy again if OK is set. The client must
	// have registered the component.
	ComponentHealth struct {
		Client    levels.ClientID
		Component string
		OK        bool
		// Reason is the client's reason if OK is false.
		Reason string
	}
	// CancellationSubscribed requests SequenceCanceled signals for a client.
	CancellationSubscribed struct{ Client levels.ClientID }
	// ClientVanished reports that a client's connection has closed. Its registrations end with it.
	ClientVanished struct {
		Client levels.ClientID
		// WasUnwatched means that it closed while no agent ran.
		WasUnwatched bool `json:",omitempty"`
	}
	// BusLost reports that the connection to the bus is lost, and all clients with it. Open
	// invocations wait, within their time limits, for their components to register again.
	BusLost struct{}
)

// Events from systemd.
type (
	// MembersObserved replaces the members of all targets: the units that each target wants. A
	// target that is missing in Members is empty.
	MembersObserved struct {
		Members map[levels.Target][]string
		// Missing are the members that the configuration lists as services and that systemd cannot start, each with a Reason.
		Missing []levels.Member `json:",omitempty"`
		// Released are units that no role needs to stop once they have left its targets: they have stopped, or are another group's.
		Released []string `json:",omitempty"`
	}
	// MemberSettled reports the result of one unit before its task has finished.
	MemberSettled struct {
		Task   levels.TaskID `json:"Work"`
		Member levels.Member
	}
	// TaskFinished ends a StartUnits or StopUnits. It names every unit that took part. Err is set
	// if systemd could not be asked; Members may then be incomplete.
	TaskFinished struct {
		Task    levels.TaskID `json:"Work"`
		Members []levels.Member
		Err     string
	}
	// MembersEnded lists those of Machine.ObservedUnits that systemd neither runs nor will start
	// again, except for units that have finished their task. The outcome is failed, or done if the
	// unit was stopped on request. A unit in a restart loop has failed too, and one that systemd is
	// restarting has the outcome waiting. It replaces the previous list. If it was read during a
	// sync, it says nothing about Synced, which are the Machine.SyncedUnits of that time.
	// Running are those of Machine.SkippedUnits that are active.
	MembersEnded struct {
		Members    []levels.Member
		DuringSync bool     `json:",omitempty"`
		Synced     []string `json:",omitempty"`
		Running    []string `json:",omitempty"`
	}
	// TargetLost reports that a lasting target went down although the agent did not stop it.
	TargetLost struct{ Target levels.Target }
	// ReloadObserved reports that a daemon-reload of systemd has begun, if Active is set, or ended.
	ReloadObserved struct{ Active bool }
)

// ChecksObserved replaces the states of all checks. The owner sends it when one of them has changed.
type ChecksObserved struct {
	Checks []levels.CheckView
	// NodeHealth is zero without groups. The machine shares its slices, so nobody may change them.
	NodeHealth levels.NodeHealth `json:",omitzero"`
}

// Events from operators and from the operating system.
type (
	// OperationRequested requests an operation on this node. Result.ID is the OperationID.
	OperationRequested struct {
		Kind   levels.OperationKind
		Mode   levels.Mode   // shutdown only
		To     levels.NodeID // switchover only
		Force  bool
		Reason string
		// By names the requester for logs and history: "uid 0", "logind", "signal", ByFailedMember or ByFailback. A
		// request by logind or a signal is forced. By logind and with ModeNoboot, the operating system has canceled
		// its shutdown: a node that is leaving becomes down.
		By string
		// CallbacksOnly makes a shutdown leave all units alone, because systemd is already stopping
		// them. It implies Force.
		CallbacksOnly bool
		// KeepVoting makes the node stay a voter after a shutdown until the master no longer needs
		// its vote. The owner implements it.
		KeepVoting bool `json:"Linger"`
		// AwaitsStandbys makes a shutdown wait after its demote, before it releases the role. Another request for a shutdown
		// continues it, and AbortRequested for shut ends it.
		AwaitsStandbys bool `json:",omitempty"`
		// AwaitsMaster makes the shutdown of a standby stop only the clients of the master, and then wait in the same way.
		// With OnlyWaits it stops nothing before the wait.
		AwaitsMaster bool `json:",omitempty"`
		OnlyWaits    bool `json:",omitempty"`
		// Unit is the oneshot service that a rolling reboot runs on each node. It also marks the lock for that.
		Unit string `json:",omitempty"`
		// Cancels ends the rolling reboot in progress before its next node, or with Force at once, instead of beginning one.
		Cancels bool `json:",omitempty"`
		// IsOfAll makes a start include the nodes that a shutdown of all has left down. The owner implements it.
		IsOfAll bool `json:",omitempty"`
		// DryRun only checks the request: Result.Err says why it would be rejected, Result.Plan
		// what it would do.
		DryRun bool
		// ClusterSummary describes the other nodes at the time of the request; nil = unknown.
		ClusterSummary *ClusterSummary `json:"Briefing"`
	}
	// RetryRequested repeats the failed participants of a held run, or a run that has failed.
	RetryRequested struct{ Sequence levels.Sequence }
	// SkipRequested continues a held run without its failed participants.
	SkipRequested struct{ Sequence levels.Sequence }
	// AbortRequested ends a held run as failed.
	AbortRequested struct{ Sequence levels.Sequence }
	// SyncRequested starts the missing units of levels that have already been reached. Result.Err
	// is ErrBusy while a run is in progress. During a sync, the request causes another one after
	// it.
	SyncRequested struct {
		// NewOnly leaves out the members that have ended after their start.
		NewOnly bool `json:",omitempty"`
		// Unit, unless empty, is the only member to start. Such a request also gets ErrBusy during a sync.
		Unit string `json:",omitempty"`
		// EvenIfSkipped tries Unit again if its condition was not met.
		EvenIfSkipped bool `json:",omitempty"`
	}
)

// Events from the owner of the machine.
type (
	// Configured replaces the configuration. A run in progress keeps its level ranges.
	Configured struct{ Config Config }
	// RoleReleased is the response to ReleaseRole. Err says why the role was not released.
	RoleReleased struct {
		Err string
		// Blocked means that the node keeps the lease because units of the role still run. The owner repeats the
		// response until they have stopped, the lease is lost, or the node promotes again.
		Blocked bool `json:",omitempty"`
	}
	// PeersObserved replaces the other eligible nodes, in the order of the node table. A healthy standby needs none.
	PeersObserved struct{ Peers []recovery.Peer }
	// NodesObserved reports which other nodes are in the cluster. The owner sends it while Machine.WatchesNodes is true.
	NodesObserved struct {
		// Nodes are those that have changed. With IsComplete, they are all other nodes of the node table.
		Nodes      []NodeObservation `json:",omitempty"`
		IsComplete bool              `json:",omitempty"`
		// LossDelay is how long a node must be silent to count as lost.
		LossDelay time.Duration
	}
	// SwitchoverRefused is the response to a RequestSwitchover that has started no operation.
	SwitchoverRefused struct{}
	// Ticked reports that time has passed. The caller sends it when Result.Wake is due.
	Ticked struct{}
	// Resumed must follow Restore. The machine issues every action without a result again; Invoke
	// and StartUnits are then marked with Resume.
	Resumed struct{}
)

func (RoleChanged) event() {}

func (MasterProgress) event() {}

func (RoleHoldersObserved) event() {}

func (Registered) event() {}

func (Unregistered) event() {}

func (CallbackDone) event() {}

func (ComponentHealth) event() {}

func (CancellationSubscribed) event() {}

func (ClientVanished) event() {}

func (BusLost) event() {}

func (MembersObserved) event() {}

func (MemberSettled) event() {}

func (TaskFinished) event() {}

func (MembersEnded) event() {}

func (TargetLost) event() {}

func (ReloadObserved) event() {}

func (ChecksObserved) event() {}

func (OperationRequested) event() {}

func (RetryRequested) event() {}

func (SkipRequested) event() {}

func (AbortRequested) event() {}

func (SyncRequested) event() {}

func (Configured) event() {}

func (RoleReleased) event() {}

func (PeersObserved) event() {}

func (NodesObserved) event() {}

func (SwitchoverRefused) event() {}

func (Ticked) event() {}

func (Resumed) event() {}

// PauseObserved reports whether the cluster is paused. In a pause the machine reports faults without acting on them, and refuses to
// move a role.
type PauseObserved struct{ IsPaused bool }

func (PauseObserved) event() {}

// ClientUnitsObserved reports the state of Units, which are the Machine.ClientUnits at the time of the reading. Unlike MembersEnded it
// also counts during a run. The owner sends none while it or the guard may be ending the units of a mastership.
type ClientUnitsObserved struct {
	Units []string
	// Ended are those that are not active, as in MembersEnded.
	Ended []levels.Member `json:",omitempty"`
	// Starts lacks the units that systemd has not described.
	Starts map[string]levels.UnitStart `json:",omitempty"`
	// EndedByGuard are the primaries that still ran when the guard last ended a mastership.
	EndedByGuard []string `json:",omitempty"`
	// WasGuardFirst means that the agent was stalled then, and so has ended none of the others itself.
	WasGuardFirst bool `json:",omitempty"`
}

func (ClientUnitsObserved) event() {}
