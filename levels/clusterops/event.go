package clusterops

import "github.com/cssc-ha/cssc/levels"

//sumtype:decl

// Event is an observation, a request or a reply. The owner passes it to [Machine.Step].
type Event interface{ event() }

// RequestID identifies a request for an operation on this node. The owner never reuses one.
type RequestID uint64

// PeerRequestID identifies a permit request of another node. The owner never reuses one.
type PeerRequestID uint64

// Events that concern the state of the cluster and the configuration.
type (
	// ClusterObserved replaces the snapshot of the cluster. An equal snapshot changes nothing.
	ClusterObserved struct{ Cluster Cluster }
	// Configured replaces the configuration.
	Configured struct{ Config Config }
	// Ticked only advances the time. The owner sends it at Result.Wake.
	Ticked struct{}
)

// Events that concern operations on this node.
type (
	// OperationRequested asks whether an operation may begin on this node. BeginOperation or
	// RejectOperation answers it with the same RequestID, possibly after some seconds.
	OperationRequested struct {
		RequestID RequestID
		Request   levels.OperationRequested
		// Coordinator is the node that runs the cluster-wide operation to which the request belongs.
		// It is empty for every other request.
		Coordinator levels.NodeID
	}
	// OperationBegun follows BeginOperation if levels has accepted the operation.
	OperationBegun struct {
		RequestID RequestID
		Number    levels.OperationID
	}
	// OperationRejected follows BeginOperation if levels has rejected the operation.
	OperationRejected struct{ RequestID RequestID }
	// OperationEnded reports the result of any operation on this node.
	OperationEnded struct {
		Number levels.OperationID
		Result levels.OperationResult
		Error  string
	}
)

// Events that concern permits.
type (
	// PermitRequested is another node's request for a permit. ReplyPermit answers it, possibly after
	// the idle check of a new master.
	PermitRequested struct {
		PeerRequestID PeerRequestID
		From          levels.NodeID
		Kind          levels.OperationKind
		By            string
	}
	// PermitReplied is the result of a RequestPermit.
	PermitReplied struct {
		RequestID RequestID
		From      levels.NodeID
		Answer    PermitReply
	}
	// PermitReleased reports the end of an operation of another node. Permit is zero if the
	// operation had none.
	PermitReleased struct {
		From   levels.NodeID
		Permit PermitID
		Number levels.OperationID
	}
	// IdleReplied is the result of a QueryIdle. Idle is false if the node did not answer.
	IdleReplied struct {
		From   levels.NodeID
		Query  uint64
		Idle   bool
		Number levels.OperationID
	}
)

// Events that concern cluster-wide operations, which the master runs. Any node can run a forced shutdown.
type (
	// ClusterOperationRequested asks for a cluster-wide operation under the given number. Result.Err
	// rejects it. With DryRun, Result.Plan describes it and nothing begins.
	ClusterOperationRequested struct {
		Request levels.OperationRequested
		Number  levels.OperationID
		// Survey belongs to a rolling reboot, and can be nil.
		Survey *Survey
	}
	// ReturnReplied is the result of a QueryReturn. Why is empty if the node serves. HasFailed tells a failure from a wait.
	ReturnReplied struct {
		ID        ItemRequestID
		Why       string
		HasFailed bool
	}
	// ItemReplied is the result of a StartItem.
	ItemReplied struct {
		ID     ItemRequestID
		Answer ItemReply
		// Number identifies the accepted operation on its node, in the boot Incarnation. Incarnation is
		// empty if the reply did not include it.
		Number      levels.OperationID
		Incarnation string
		// Error is the reason why the operation was not accepted.
		Error string
	}
	// ItemEnded reports the result of an item's operation as soon as its node sends it. ClusterObserved
	// shows the same some seconds later.
	ItemEnded struct {
		ID     ItemRequestID
		Result levels.OperationResult
		Error  string
	}
)

// ItemRequestID identifies a StartItem.
type ItemRequestID uint64

// ItemReply is the result of a StartItem. The zero value is ItemAccepted.
type ItemReply uint8

// Results of a StartItem.
const (
	// ItemAccepted means that the operation is in progress, even if it was before the request.
	ItemAccepted ItemReply = iota
	// ItemRejected means that the operation did not begin.
	ItemRejected
	// ItemUnanswered means that no reply came. The operation may have begun.
	ItemUnanswered
)

// PermitID identifies a permit by the master's term and a serial number. The zero value means no
// permit.
type PermitID struct {
	Term   levels.Term `json:"term"`
	Serial uint64      `json:"serial"`
}

// PermitReply is the master's answer to a permit request.
type PermitReply struct {
	Outcome PermitStatus
	// Permit is set if the permit was granted.
	Permit PermitID
	// Text describes the operation in progress if the permit was denied.
	Text string
}

// PermitStatus is the outcome of a permit request. The zero value is PermitUnreachable.
type PermitStatus uint8

// Outcomes of a permit request.
const (
	PermitUnreachable PermitStatus = iota
	PermitGranted
	PermitDenied    // another operation is in progress
	PermitNotMaster // the node is not the master or has too many requests; try again
)

func outcomeNames() []string { return []string{"unreachable", "granted", "in-progress", "not-master"} }

// String returns the name.
func (o PermitStatus) String() string {
	if int(o) >= len(outcomeNames()) {
		return outcomeNames()[0]
	}

	return outcomeNames()[o]
}

// MarshalText returns the name.
func (o PermitStatus) MarshalText() ([]byte, error) { return []byte(o.String()), nil }

// UnmarshalText parses a name. An unknown one becomes PermitUnreachable, so that the node tries
// again.
func (o *PermitStatus) UnmarshalText(text []byte) error {
	_ = parseEnum(o, text, outcomeNames())

	return nil
}

func (ClusterObserved) event()           {}
func (Configured) event()                {}
func (Ticked) event()                    {}
func (OperationRequested) event()        {}
func (OperationBegun) event()            {}
func (OperationRejected) event()         {}
func (OperationEnded) event()            {}
func (PermitRequested) event()           {}
func (PermitReplied) event()             {}
func (PermitReleased) event()            {}
func (IdleReplied) event()               {}
func (ClusterOperationRequested) event() {}
func (ItemReplied) event()               {}
func (ItemEnded) event()                 {}
func (ReturnReplied) event()             {}
