package election

import (
	"errors"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
)

var (
	// ErrNotMaster rejects a request that only the master can carry out.
	ErrNotMaster = errors.New("this node is not the master")
	// ErrServing rejects a request while services of the mastership still run. They must be demoted first.
	ErrServing = errors.New("services of the mastership still run")
	// ErrUnknownNode rejects a node that is not in the node table.
	ErrUnknownNode = errors.New("no such node")
	// ErrNotNeeded rejects a request that the state of the cluster does not require, such as fencing a node
	// that is alive.
	ErrNotNeeded = errors.New("not needed")
	// ErrSilent rejects an operator's statement that does not name every silent node.
	ErrSilent = errors.New("other nodes are unreachable as well")
	// ErrDataLoss rejects a takeover by a node that may lack acknowledged writes, see FencingConfirmed.AcceptsDataLoss.
	ErrDataLoss = errors.New("acknowledged writes may be lost")
	// ErrConflict rejects a proposal whose base is not the current value.
	ErrConflict = errors.New("another change came first")
	// ErrPending rejects a read or a proposal while a change is in progress. Try again after a later step.
	ErrPending = errors.New("a quorum has not saved the last change yet")
	// ErrUnsaved rejects a read or a proposal while this node cannot save its state.
	ErrUnsaved = errors.New("the state file cannot be written")
	// ErrTooLarge rejects a proposal of more than MaxValue bytes.
	ErrTooLarge = errors.New("the cluster state is too large")
)

// OldNodesError rejects the first read or proposal while a node has not stated that it can store the value.
type OldNodesError struct{ Nodes []NodeID }

// Error names the nodes.
func (e *OldNodesError) Error() string {
	return "not known to be upgraded: " + joinNodes(e.Nodes, ", ")
}

// SuccessorError rejects a read or a proposal while a silent successor may take over, which would lose the change.
type SuccessorError struct {
	Node NodeID
	// Left is the rest of its right.
	Left time.Duration
}

// Error says how to end the wait.
func (e *SuccessorError) Error() string {
	return fmt.Sprintf(advice.SilentSuccessor, e.Node, e.Left)
}
