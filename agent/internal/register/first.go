package register

import (
	"errors"
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// ErrOldNodes means that a node may be unable to store the cluster state. Before the first write, that includes a voter that the master
// has not heard yet.
var ErrOldNodes = errors.New("the upgrade of the cluster is not complete")

// upgradeError is ErrOldNodes with the names.
type upgradeError struct{ nodes string }

// OldNodesError returns ErrOldNodes with the names of the nodes.
func OldNodesError(nodes string) error { return &upgradeError{nodes} }

// Error names the nodes.
func (e *upgradeError) Error() string {
	return fmt.Sprintf("%v: upgrade and start %s first", ErrOldNodes, e.nodes)
}

// Unwrap returns ErrOldNodes.
func (*upgradeError) Unwrap() error { return ErrOldNodes }

// OldNodes returns the nodes that an error of OldNodesError names, or nil for another error.
func OldNodes(err error) []levels.NodeID {
	if upgrade, ok := errors.AsType[*upgradeError](err); ok {
		return lists.Convert[levels.NodeID](strings.Split(upgrade.nodes, ", "))
	}

	return nil
}
