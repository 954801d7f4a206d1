package election

import "time"

//sumtype:decl

// Event is a message, a request or an observation. The owner passes it to [Machine.Step].
type Event interface{ event() }

type (
	// Received is a message from another node. The owner has authenticated the sender and checked it
	// against the node table. Invalid messages are dropped and counted.
	Received struct{ Message Message }
	// Ticked only advances the time. The owner sends it at Result.Wake.
	Ticked struct{}
	// ReadinessChanged reports the state of this node. Yielding means that it is about to release its role
	// and is not a candidate; a vice keeps its role until it is not qualified. Leaving means that it is about
	// to leave the cluster and waits for View.MayLeave.
	ReadinessChanged struct {
		Readiness         Readiness
		Yielding, Leaving bool
		// CannotSave reports that the disk has failed a test. CannotStop reports that a stop of the master's services has failed, and
		// that clients wait for this node.
		CannotSave, CannotStop bool
		// VerdictDelay postpones the power-off of a silent node, so that this node's checks can show whether its own network has failed.
		VerdictDelay time.Duration
		// Port lets a silent node keep its power for up to DoubtDelay after a new carrier of this one.
		Port PortState
	}
	// ProgressChanged reports the progress of this node's init. A master sends it to all nodes at once.
	ProgressChanged struct{ Progress Progress }
	// ServingChanged reports whether services of this node's mastership may still run, from its election
	// until the end of its demote. Until they have stopped, a former master neither votes nor is a
	// candidate.
	ServingChanged struct{ Serving bool }
	// ViceStopped reports that no services of this node as vice run any more, after its election as master.
	ViceStopped struct{}
	// DemoteStarted reports that the demote of a ceasing master has begun, so that it cannot stay master.
	DemoteStarted struct{}
	// ReleaseRequested releases the mastership. To is the successor, or empty. The services must have stopped.
	// With IsUnplanned, no demote has run: the master names no successor, and the next one takes over as after a loss.
	// LetsGo leaves the role for a few leases to the nodes that [Machine.MayClaim] it.
	ReleaseRequested struct {
		To          NodeID
		IsUnplanned bool
		LetsGo      bool
	}
	// RestartRequested asks the voters for one long promise, so that the agent can restart. With Continues, the agent only needs
	// the promise, and does not stop.
	RestartRequested struct{ Continues bool }
	// LeaveRequested removes this node from the election: it neither votes nor is a candidate.
	LeaveRequested struct{}
	// JoinRequested reverts LeaveRequested.
	JoinRequested struct{}
	// Configured replaces the configuration.
	Configured struct{ Config Config }
	// PersistFailed reports that Result.Persist could not be saved.
	PersistFailed struct{}

	// Persisted reports that Result.Persist is saved and synced.
	Persisted struct{}

	// Proposed replaces the value of the register if that is still the write of Base, see [Machine.Read]. Unless it is
	// rejected, the write takes effect when ValueCommitted reports it, on any node, or never.
	Proposed struct {
		Base Stamp
		Data string
	}

	// ValueFetched answers FetchValue with the cluster and the [Machine.Value] of another node.
	ValueFetched struct {
		Cluster ClusterID
		Value   Value
		// PauseLeft is what [Machine.PauseLeft] of that node has returned.
		PauseLeft time.Duration
	}

	// CaretakerNeeded reports whether a read or a write of the register waits on this node. If there is no master,
	// this node then asks the voters for a term without the role.
	CaretakerNeeded struct{ Needed bool }
	// ResetRequested is an operator's statement that all silent nodes are off, so that a node without a
	// record may found the cluster. Leap and Time are those of FencingConfirmed.
	ResetRequested struct {
		Leap Term
		Time time.Time
	}
	// FencingConfirmed is an operator's statement that the nodes are off. They must stay off until they can reach a member.
	// After ErrPending, repeat it. Time is the wall clock, from which the next term follows. If it is zero or
	// implausible, the term rises by Leap, a random number.
	FencingConfirmed struct {
		Nodes []NodeID
		Leap  Term
		Time  time.Time
		// AcceptsDataLoss lets this node win one election although it may not be in sync. Nodes may then be empty.
		AcceptsDataLoss bool
		// IsLastResort stands for all nodes that do not answer and for an accepted loss, and makes this node the only voter whatever
		// the others could elect. The owner must start the role no earlier than a lease after the election.
		IsLastResort bool
	}
	// ForgetRequested makes this node a new voter with the given random identities.
	ForgetRequested struct {
		Voter   VoterID
		Cluster ClusterID
	}
	// RemovalRequested is an operator's statement to the master that the nodes are no longer members.
	RemovalRequested struct{ Nodes []NodeID }
	// AttemptEnded reports the end of a [Machine.Attempt]. IsConfirmed means that a device has confirmed, during that attempt, that the
	// node is off.
	AttemptEnded struct {
		Attempt     Attempt
		IsConfirmed bool
	}
	// AddressProbed reports the end of a [Machine.AddressProbe]. HasAddress means that this node has one of the addresses itself, and
	// IsTwin that the answer has come from the hardware address which the other node is known to have. IsQuiet means that the
	// interfaces of the addresses have received no packet since the last probe. HasDoubt means that a probe without an answer would
	// have been doubtful. Leap and Time are those of FencingConfirmed.
	AddressProbed struct {
		ID         uint64
		Finding    Finding
		HasAddress bool
		IsTwin     bool
		IsQuiet    bool
		HasDoubt   bool
		Leap       Term
		Time       time.Time
	}
	// FenceDevicesChecked reports whether this node could power off the other one of two voters. It only serves the status.
	FenceDevicesChecked struct{ IsFailing bool }
	// SuspectsChanged reports the voters whose retirement this master awaits before it starts. See [Machine.Retirement].
	SuspectsChanged struct{ Suspects []Suspect }
	// SuspectStopped reports a suspect's answer to a question of this master: nothing of the role runs there.
	SuspectStopped struct{ Suspect Suspect }
	// PauseWaived ends the pause of this node without a write. The other nodes learn of it from its renewals or its resignation.
	PauseWaived struct{}
	// Rejected reports that a listed node runs and does not admit this one. The other fields describe that node, if it has told them.
	Rejected struct {
		By      NodeID
		Cluster ClusterID
		Record  RecordNumber
		Votes   []VoteShare
		// IsUnlisted reports that it has said that its table lacks this node.
		IsUnlisted bool
		// IsUnknown reports that it has said that its cluster neither lists nor has removed a node with the address of this one.
		IsUnknown bool
		// HasOtherKeys reports that it has told Cluster and Record without authentication. HasNoRecord reports that it has said that it has none.
		HasOtherKeys, HasNoRecord bool
	}
	// NodesLeft reports the nodes that have left gracefully, according to gossip.
	NodesLeft struct{ Nodes []NodeID }
)

func (Received) event()            {}
func (Ticked) event()              {}
func (ReadinessChanged) event()    {}
func (ProgressChanged) event()     {}
func (ServingChanged) event()      {}
func (ViceStopped) event()         {}
func (DemoteStarted) event()       {}
func (ReleaseRequested) event()    {}
func (RestartRequested) event()    {}
func (LeaveRequested) event()      {}
func (JoinRequested) event()       {}
func (Configured) event()          {}
func (PersistFailed) event()       {}
func (ResetRequested) event()      {}
func (FencingConfirmed) event()    {}
func (ForgetRequested) event()     {}
func (RemovalRequested) event()    {}
func (NodesLeft) event()           {}
func (Persisted) event()           {}
func (Proposed) event()            {}
func (ValueFetched) event()        {}
func (CaretakerNeeded) event()     {}
func (AddressProbed) event()       {}
func (AttemptEnded) event()        {}
func (FenceDevicesChecked) event() {}
func (SuspectsChanged) event()     {}
func (SuspectStopped) event()      {}
func (PauseWaived) event()         {}
func (Rejected) event()            {}
