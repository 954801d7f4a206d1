package agreed

import "github.com/cssc-ha/cssc/levels"

// Operation is an operation that affects the cluster. The zero value means none.
type Operation struct {
	Kind  levels.OperationKind `json:"kind"`
	Owner levels.NodeID        `json:"owner"`
	By    string               `json:"by,omitempty"`
}
