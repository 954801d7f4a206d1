package applying

import (
	"slices"

	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/levels"
)

// lockedOut returns the removed nodes that must lose the keys. A witness never had them, and an earlier change has decided on the
// nodes that only have a vote left.
func (r *run) lockedOut() []levels.NodeID {
	if r.asked.KeepKeys || r.next.Security.Keyring == "" {
		return nil
	}

	return slices.DeleteFunc(slices.Concat(r.running, r.removed), func(node levels.NodeID) bool {
		return node == r.now.Witness.Name || slices.Contains(r.state.Removed, node)
	})
}

// rotationSteps announces the rotation of the keys that follows the change.
func (r *run) rotationSteps() []levels.ConfigStep {
	nodes := r.lockedOut()
	if len(nodes) == 0 {
		return nil
	}
	text := "rotate the keys, to lock out " + problems.Names(nodes)
	switch awaited := slices.Concat(r.away, r.added); {
	case r.next.ClusterOfOne():
		text += ", when another node has joined"
	case len(awaited) > 0:
		text += ", after an answer from " + problems.Names(awaited)
	}

	return []levels.ConfigStep{{Kind: levels.ConfigStepRotateKeys, Nodes: nodes, Text: text}}
}
