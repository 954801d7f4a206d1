package takeover

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/internal/decide/clientnet"
	"github.com/cssc-ha/cssc/internal/decide/reach"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// OnlyCopy is what a master knows when it asks whether only a node with outdated data could still serve.
type OnlyCopy struct {
	Master levels.NodeID
	IsUp   bool
	Faults []levels.Fault
	Checks []levels.CheckView
	Nodes  []levels.NodeView
	Peers  []recovery.Peer
	// WitnessHasCandidate is as in [Claimant].
	WitnessHasCandidate bool
}

// WayOut is a takeover that loses data, so that only an operator may choose it. The zero value means that none should be suggested.
type WayOut struct {
	Successor levels.NodeID
	// Locks are the nodes that must be locked first, in this order.
	Locks []levels.NodeID
}

// WayOut suggests a loss of data only if the master is broken, and no node that has the data might serve instead.
func (c *OnlyCopy) WayOut() WayOut {
	if !c.isBroken() {
		return WayOut{}
	}
	// The witness does not say which candidate reaches it. If no reachable node explains its report, an unreachable one is running.
	isCandidate := func(n levels.NodeView) bool { return n.Alive && n.Eligible && n.Qualified && !n.Self }
	countsUnreachable := !c.IsUp || c.WitnessHasCandidate && !slices.ContainsFunc(c.Nodes, isCandidate)
	way := WayOut{Locks: []levels.NodeID{c.Master}}
	for i := range c.Nodes {
		switch node := &c.Nodes[i]; {
		case node.Node == c.Master, !node.Eligible, !node.Alive && !countsUnreachable:
		case len(node.OutOfSync) > 0:
			way.Successor = cmp.Or(way.Successor, node.Node)
		case !node.Qualified:
		case !c.hasFailedAsMaster(node.Node):
			return WayOut{}
		case node.State == levels.StateUp: // any other node cannot be locked, and suggests the next step once it is master
			way.Locks = slices.Insert(way.Locks, 0, node.Node)
		}
	}
	if way.Successor == "" {
		return WayOut{}
	}

	return way
}

// isBroken reports whether a unit or an interface of the master has failed. A failed ping is too uncertain a reason to give up data.
func (c *OnlyCopy) isBroken() bool {
	return reach.IsCutOff(c.Checks, clientnet.Carrier, clientnet.Neighbors) || slices.ContainsFunc(c.Faults, func(f levels.Fault) bool {
		blocksInit := !c.IsUp && (f.Kind == levels.FaultComponent || f.Kind == levels.FaultInit)

		return f.Kind == levels.FaultUnit || f.Kind == levels.FaultMissing || blocksInit
	})
}

func (c *OnlyCopy) hasFailedAsMaster(node levels.NodeID) bool {
	return slices.ContainsFunc(c.Peers, func(other recovery.Peer) bool {
		return other.Node == node && (other.Standing.Lacked != 0 || other.Standing.Handicap.AffectsClients())
	})
}
