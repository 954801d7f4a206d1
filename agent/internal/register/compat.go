package register

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// A cluster has no state until its last node of version 0.1 or 0.2 is upgraded.

// ErrOldNodes means that the cluster has no agreed state yet, because nodes of an earlier release remain.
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

// OldVersionError is OldNodesError for a node and the others that run its version, as far as gossip tells.
func (r *Register) OldVersionError(node levels.NodeID) error {
	var all []levels.NodeView
	if status := r.Status(); status != nil {
		all = status.Nodes
	}
	at := slices.IndexFunc(all, func(view levels.NodeView) bool { return view.Node == node })
	if at < 0 || all[at].Version == "" {
		return OldNodesError(string(node))
	}
	same := lists.FilterMap(all, func(n levels.NodeView) (levels.NodeID, bool) { return n.Node, !n.Self && n.Version == all[at].Version })

	return OldNodesError(problems.Names(same))
}

// OldNodes returns the nodes that an error of OldNodesError names, or nil for another error.
func OldNodes(err error) []levels.NodeID {
	if upgrade, ok := errors.AsType[*upgradeError](err); ok {
		return lists.Convert[levels.NodeID](strings.Split(upgrade.nodes, ", "))
	}

	return nil
}
