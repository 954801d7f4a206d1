package clusterops

import (
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

//sumtype:decl

// Event is an observation, a request or a reply. The owner passes it to [Machine.Step].
type Event interface{ event() }

// RequestID identifies a request for an operation on this node. The owner never reuses one.
type RequestID uint64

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
	// OperationRequested asks whether an operation may begin on this node. BeginOperation,
	// RejectOperation or AcquirePermit answers it with the same RequestID.
	OperationRequested struct {
		RequestID RequestID
		Request   machine.OperationRequested
		// Coordinator is the node that runs the cluster-wide operation to which the request belongs.
		// It is empty for every other request.
		Coordinator levels.NodeID
	}
	// OperationEnded reports the result of any operation on this node.
	OperationEnded struct {
		Number levels.OperationID
		Result levels.OperationResult
		Error  string
	}
)

// Events that concern cluster-wide operations, which the master runs. Any node can run a forced shutdown.
type (
	// ClusterOperationRequested asks for a cluster-wide operation under the given number. Result.Err
	// rejects it. With DryRun, Result.Plan describes it and nothing begins.
	ClusterOperationRequested struct {
		Request machine.OperationRequested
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
		// Failures is levels.OperationView.Failures.
		Failures string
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

func (ClusterObserved) event()           {}
func (Configured) event()                {}
func (Ticked) event()                    {}
func (OperationRequested) event()        {}
func (OperationEnded) event()            {}
func (ClusterOperationRequested) event() {}
func (ItemReplied) event()               {}
func (ItemEnded) event()                 {}
func (ReturnReplied) event()             {}
