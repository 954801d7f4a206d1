// Package install decides which agreed configuration a node must install, and which steps towards a role wait for that.
//
// A node that has missed a change must not become master with its old file, because it would start services and addresses that the
// operator has removed. Nor may an outdated copy of the cluster state replace a newer file.
package install

import (
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
)

// Node is what a node knows about its configuration. Texts are identified by their digests.
type Node struct {
	Name levels.NodeID
	// HasFiles is false for an agent that cannot replace its configuration.
	HasFiles bool
	// Generation is the number of the agreed configuration that the node has installed last, or 0 if it has none of this cluster.
	Generation uint64
	// Installed is the text of that configuration.
	Installed string
	// Loaded is the active text. It differs from Installed after an edit by hand.
	Loaded string
	// Installing is the text that is being installed now, or "".
	Installing string
	// IsAlone means that the active configuration lists no other node.
	IsAlone bool
	// IsRemoved means that the cluster state lists the node as removed.
	IsRemoved bool
	// TakesOverByProbe means that two_node = "available" is in effect.
	TakesOverByProbe bool
	// HasMastersState means that a master is known, and that the node's copy of the cluster state is current.
	HasMastersState bool
}

// IsBehind reports whether the node has yet to install the configuration.
func (n Node) IsBehind(c *agreed.Configuration) bool {
	isInstalled := c.Generation == n.Generation && c.Digest == n.Installed
	canInstall := n.HasFiles && c.Generation != 0

	return canInstall && !isInstalled && !n.isAddedByHand(c)
}

// isAddedByHand reports whether the node is new, and the agreed text does not list it yet. Installing that text would undo the addition.
func (n Node) isAddedByHand(c *agreed.Configuration) bool {
	isNew := n.Generation == 0 && !n.IsAlone && !n.IsRemoved

	return isNew && len(c.Addresses[n.Name]) == 0 && c.Digest != n.Loaded
}

// IsAheadOf reports whether the node runs a later generation, which the agreed one must not replace. With two_node = "available", a node
// that has missed a change can take over, so the master's state need not be the newest.
func (n Node) IsAheadOf(c *agreed.Configuration) bool {
	return n.Generation > c.Generation && n.TakesOverByProbe && n.Installed == n.Loaded
}

// Target returns the configuration to install, or nil. committed is from the node's copy of the cluster state, and fetched has come
// directly from another node. Either can be nil.
func (n Node) Target(committed, fetched *agreed.Configuration) (target *agreed.Configuration) {
	if committed != nil && n.IsBehind(committed) && !n.IsAheadOf(committed) {
		// The generation falls only if an operator has founded the cluster again. Unless a master confirms that, the copy is outdated.
		if committed.Generation > n.Generation || n.HasMastersState {
			target = committed
		}
	}
	isNewer := fetched != nil && fetched.Generation > n.Generation
	if isNewer && (target == nil || fetched.Generation > target.Generation) {
		return fetched
	}

	return target
}

// MustLoad reports whether the node must load the stored configuration before it serves as master. That configuration need not be
// committed yet, because the node's own mastership will commit it.
func (n Node) MustLoad(stored *agreed.Configuration) bool {
	installsAnother := n.Installing != "" && n.Installing != stored.Digest

	return n.IsBehind(stored) && (stored.Digest != n.Loaded || installsAnother)
}
