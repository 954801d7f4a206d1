package clusterops

import (
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

//sumtype:decl

// Action is what the owner of the machine must carry out, in the order of the list.
type Action interface{ action() }

type (
	// BeginOperation passes an operation to the state machine of levels. Why is set if the operation begins without a permit.
	BeginOperation struct {
		RequestID RequestID
		Why       string
	}
	// RejectOperation answers an OperationRequested. Err wraps a sentinel error of levels.
	RejectOperation struct {
		RequestID RequestID
		Err       error
	}
	// AcquirePermit asks the owner to write the permit into the agreed state, and then to begin or reject the operation.
	AcquirePermit struct {
		RequestID RequestID
		Request   machine.OperationRequested
	}

	// StartItem begins an operation on a node, which may be this one. ItemReplied answers it.
	StartItem struct {
		ID      ItemRequestID
		Node    levels.NodeID
		Request machine.OperationRequested
	}
	// RunUnit starts a oneshot service on a node, once for each Key. ItemReplied and then ItemEnded answer it. With HasBegun it only follows
	// the unit, because a run that has failed leaves no trace of its key.
	RunUnit struct {
		ID        ItemRequestID
		Node      levels.NodeID
		Unit, Key string
		HasBegun  bool
	}
	// QueryReturn asks whether a node serves again, with the Checks of the Survey. ReturnReplied must follow.
	QueryReturn struct {
		ID     ItemRequestID
		Node   levels.NodeID
		Checks []string
	}
	// PersistPlan saves the cluster-wide operation before the next action is carried out. Plan is
	// nil if there is none.
	PersistPlan struct{ Plan *Plan }
	// ReportStarted reports the start of a cluster-wide operation.
	ReportStarted struct{ Operation levels.OperationView }
	// ReportFinished reports the result of a cluster-wide operation.
	ReportFinished struct{ Operation levels.OperationView }
	// Log writes a line to the journal.
	Log struct{ Text string }
)

func (BeginOperation) action()  {}
func (RejectOperation) action() {}
func (AcquirePermit) action()   {}
func (StartItem) action()       {}
func (RunUnit) action()         {}
func (QueryReturn) action()     {}
func (PersistPlan) action()     {}
func (ReportStarted) action()   {}
func (ReportFinished) action()  {}
func (Log) action()             {}
