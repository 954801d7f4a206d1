package clusterview

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// cluster is a levels.ClusterView while its nodes are collected.
type cluster struct {
	levels.ClusterView

	id          uint32
	hasEligible bool
}

// membership returns what a node says about its cluster now, or the zero value.
func membership(state *levels.GossipState) levels.Membership {
	if !state.Alive && !state.Membership.HasOtherKey {
		return levels.Membership{}
	}

	return state.Membership
}

// clusters returns the clusters of the reachable nodes if there are several, the one to keep first.
func (b *builder) clusters() []levels.ClusterView {
	var all []*cluster
	for i := range b.GossipStates {
		state := &b.GossipStates[i]
		member := membership(state)
		if member.Cluster == 0 {
			continue
		}
		at := slices.IndexFunc(all, func(c *cluster) bool { return c.id == member.Cluster })
		if at < 0 {
			at = len(all)
			all = append(all, &cluster{id: member.Cluster, HasOtherKey: true})
		}
		all[at].add(state.Node, member)
	}
	if len(all) < 2 {
		return nil
	}
	for _, c := range all {
		slices.Sort(c.Nodes)
	}
	slices.SortFunc(all, compareClusters)

	return lists.Map(all, func(c *cluster) levels.ClusterView { return c.ClusterView })
}

func (c *cluster) add(node levels.NodeID, member levels.Membership) {
	c.Nodes = append(c.Nodes, node)
	c.hasEligible = c.hasEligible || member.IsEligible && !member.IsReplaced
	c.HasServices = c.HasServices || member.IsEligible && member.HasServices
	c.HasOtherKey = c.HasOtherKey && member.HasOtherKey
	if member.IsMaster {
		c.Master = node
	}
}

// compareClusters puts first the cluster that can have a master, then the one with services, then the larger one, and then the
// one with the first name. All nodes get the same order, because it depends only on what each node says about itself. A node that
// moves to the first cluster can only raise that one and lower its former one, so the first cluster stays first.
func compareClusters(a, b *cluster) int {
	trueFirst := func(x, y bool) int {
		return cmp.Compare(slices.Index([]bool{true, false}, x), slices.Index([]bool{true, false}, y))
	}

	return cmp.Or(trueFirst(a.hasEligible, b.hasEligible), trueFirst(a.HasServices, b.HasServices),
		cmp.Compare(len(b.Nodes), len(a.Nodes)), cmp.Compare(a.Nodes[0], b.Nodes[0]))
}

// describeCluster marks a node of another cluster, and shows the role that it has there.
func (b *builder) describeCluster(node *levels.NodeView, state *levels.GossipState) {
	member := membership(state)
	own := uint32(b.Election.Cluster)
	node.OtherCluster = own != 0 && member.Cluster != 0 && member.Cluster != own
	if !node.OtherCluster {
		return
	}
	text := "belongs to another cluster"
	if b.Verdict != nil && state.Alive { // decisions must not count on the role
		node.Role = state.Role
	}
	if b.Verdict != nil && (member.IsMaster || node.Role == levels.RoleMaster) {
		node.Role = levels.RoleMaster
		text = "master of another cluster"
	}
	if member.HasOtherKey {
		text += ", with a different key"
	}
	setProblem(node, levels.ProblemOtherCluster, text)
}
