package machine

import (
	"time"

	"github.com/cssc-ha/cssc/levels"
)

//sumtype:decl

// Action is something that the caller must do, in the given order, after it has saved the events
// that led to it.
//
// Each action with a Task gets exactly one TaskFinished with the same number, which may come much
// later. The machine ignores results that it no longer waits for.
type Action interface{ action() }

// Actions on clients.
type (
	// Invoke sends the Callback signal. The client responds with CallbackDone.
	Invoke struct {
		Tag          levels.Tag
		Registration levels.Registration
		Position     levels.Position
		// Noboot tells the component that no reboot follows this shutdown.
		Noboot bool
		// Failover tells a call for Promote, MasterChange or Reconnect that the former master was lost.
		Failover bool
		// Initial marks a call for Reconnect or NodeChange that describes the state at the registration, and no change.
		Initial bool
		// CatchUp marks a call for a level that the node had passed when the component registered, or a promote of a process that
		// has restarted during this change of role.
		CatchUp bool
		// IsOwed marks a call for demote that a kill has cut short, and that goes to the next process of the program.
		IsOwed bool
		// Peer is the subject of a call for NodeChange.
		Peer levels.PeerChange
		Info levels.Info
		// Resume marks an invocation that was already sent, with the same tag, before the agent
		// restarted.
		Resume bool
	}
	// NotifyCanceled sends SequenceCanceled to the clients that have subscribed to it.
	NotifyCanceled struct {
		Clients   []levels.ClientID
		Sequence  levels.Sequence
		LastLevel levels.Level
	}
)

// Actions on units. TaskFinished reports the result of each.
type (
	// StartUnits starts a target, or only the members in Units if there are any, and waits until
	// each unit has started or failed. MemberSettled reports the units as they finish.
	//
	// With Resume, the caller first checks whether the units were started at or after Since. If so,
	// it waits for them and does not start them again.
	StartUnits struct {
		Task   levels.TaskID
		Target levels.Target
		Units  []string
		Since  levels.Instant
		Resume bool
		// Those of Spared that somebody has stopped must stay so. A unit that would start one of them fails instead.
		Spared []string
		// Withheld has the units to skip, each with the reason. The machine leaves it to its caller.
		Withheld map[string]string `json:",omitempty"`
	}
	// StopUnits stops the members of Target, waits until they are inactive, and then stops the
	// target. If Units is not empty, it stops only those units. A unit that a target in Keep wants
	// as well stays active.
	StopUnits struct {
		Task   levels.TaskID
		Target levels.Target
		Units  []string
		Keep   []levels.Target
		// NotKept are units that stop although a target in Keep wants them.
		NotKept []string
		// Primaries are those of Units that must leave no process behind, like the services of the master.
		Primaries []string
		// Kill sends SIGKILL without SIGTERM.
		Kill bool
		// Overdue, if set, begins no stop and waits for none. It kills those of the services that have been stopping for so long, and
		// reports the ones that had stopped as OutcomeAlready, and those whose processes it has all killed as OutcomeFailed.
		Overdue time.Duration
	}
)

// Actions on the node.
type (
	// PersistQualified saves the qualified attribute before any later action is performed.
	PersistQualified struct{ Qualified bool }
	// ReleaseRole gives the role back to the election, with To as the preferred successor.
	// RoleReleased is the response.
	ReleaseRole struct{ To levels.NodeID }
	// RequestSwitchover asks the caller to request a switchover from this master, for a fault or a failback. The
	// response to a refusal is SwitchoverRefused; the machine repeats the request later.
	RequestSwitchover struct {
		Reason string
		To     levels.NodeID
		// By is ByFailedMember or ByFailback.
		By string
	}
	// LeaveCluster ends a shutdown: the node leaves the cluster and then reboots, powers off or
	// stays up, as Mode says.
	LeaveCluster struct {
		Mode   levels.Mode
		Reason string
		// KeepVoting is that of OperationRequested.
		KeepVoting bool `json:"Linger"`
		// BySystem means that the operating system had begun its shutdown, so that it ends the node itself.
		BySystem bool `json:",omitempty"`
		// IsUrgent means that an operator has forced the shutdown, so that no inhibitor may delay its end.
		IsUrgent bool `json:",omitempty"`
	}
)

// Notices. They become D-Bus signals, journal messages and history.
type (
	// ReportStateChanged reports a new state or role of the node.
	ReportStateChanged struct {
		State    levels.NodeState
		Role     levels.Role
		OldState levels.NodeState
		OldRole  levels.Role
	}
	// ReportSequenceStarted reports the start of a run.
	ReportSequenceStarted struct {
		Run      levels.RunNumber
		Sequence levels.Sequence
		Term     levels.Term
		Cause    string
	}
	// ReportLevelReached reports that all participants of a level have finished.
	ReportLevelReached struct {
		Run      levels.RunNumber
		Position levels.Position
	}
	// ReportSequenceFinished reports the end of a run.
	ReportSequenceFinished struct{ Record levels.RunRecord }
	// ReportFailed reports the failure of a participant, once. Run is 0 and Policy is unset for a
	// member that has failed after its start, and for a callback whose component is unhealthy.
	ReportFailed struct {
		Run         levels.RunNumber
		Participant levels.Participant
		Policy      levels.Policy
	}
	// ReportRestart reports that the recovery restarts a unit in place. Attempt counts its restarts in a row.
	ReportRestart struct {
		Unit    string
		Attempt int
		Reason  string
	}
	// ReportMissed reports a callback that was not called at its level, and will not catch up.
	ReportMissed struct{ Callback levels.MissedCallback }
	// ReportHeld reports that a run waits for an operator or for the failed component.
	ReportHeld struct {
		Run      levels.RunNumber
		Position levels.Position
		Reason   string
	}
	// ReportWaiting reports that a run waits for the gate or for a required component.
	ReportWaiting struct {
		Run      levels.RunNumber
		Position levels.Position
		Reason   string
	}
	// ReportMasterReady reports that this node is master and has finished init or promote.
	ReportMasterReady struct {
		Node levels.NodeID
		Term levels.Term
	}
	// ReportQualified reports that qualify or disqualify has completed on this node.
	ReportQualified struct {
		Node      levels.NodeID
		Qualified bool
	}
	// ReportOperationStarted reports the start of an operation.
	ReportOperationStarted struct{ Operation levels.OperationView }
	// ReportOperationFinished reports the end of an operation.
	ReportOperationFinished struct{ Operation levels.OperationView }
	// ReportNoSuccessor reports that an operation continues although no other node has taken over
	// the role that it released. Reason says why it stopped waiting.
	ReportNoSuccessor struct {
		Operation levels.OperationView
		Reason    string
	}
	// ReportTargetLost reports that a lasting target went down although the agent did not stop it.
	ReportTargetLost struct{ Target levels.Target }
	// ReportDropped reports an unexpected event that the machine ignored.
	ReportDropped struct{ Reason string }
)

func (Invoke) action() {}

func (NotifyCanceled) action() {}

func (StartUnits) action() {}

func (StopUnits) action() {}

func (PersistQualified) action() {}

func (ReleaseRole) action() {}

func (RequestSwitchover) action() {}

func (LeaveCluster) action() {}

func (ReportStateChanged) action() {}

func (ReportSequenceStarted) action() {}

func (ReportLevelReached) action() {}

func (ReportSequenceFinished) action() {}

func (ReportFailed) action() {}

func (ReportRestart) action() {}

func (ReportMissed) action() {}

func (ReportHeld) action() {}

func (ReportWaiting) action() {}

func (ReportMasterReady) action() {}

func (ReportQualified) action() {}

func (ReportOperationStarted) action() {}

func (ReportOperationFinished) action() {}

func (ReportNoSuccessor) action() {}

func (ReportTargetLost) action() {}

func (ReportDropped) action() {}
