package clusterview

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/liveness"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// viewOf returns the view of one of the nodes n1, n2, …, which have the memberships. Each node lists itself first.
func viewOf(self int, members []levels.Membership) View {
	c, seen := &config.Config{}, &election.View{Phase: election.PhaseFollowing, Cluster: election.ClusterID(members[self].Cluster)}
	var states []levels.GossipState
	for offset := range members {
		i := (self + offset) % len(members)
		state := levels.GossipState{
			Node: levels.NodeID(fmt.Sprintf("n%d", i+1)), State: levels.StateUp, Role: levels.RoleSpare, Qualified: true,
			Membership: members[i], Alive: !members[i].HasOtherKey,
		}
		if members[i].IsMaster {
			state.Role = levels.RoleMaster
		}
		if members[i].IsMaster && members[i].Cluster == members[self].Cluster {
			seen.Master = election.NodeID(state.Node)
		}
		c.Nodes, states = append(c.Nodes, config.Node{Name: state.Node, Eligible: members[i].IsEligible}), append(states, state)
	}

	return New(Input{
		Config: c, Self: &levels.View{Node: states[0].Node}, Election: seen, GossipStates: states,
		Verdict: func(levels.NodeID) liveness.Verdict { return liveness.Unknown },
	})
}

func TestClusterToKeepComesFirst(t *testing.T) {
	t.Parallel()
	node := func(cluster uint32) levels.Membership { return levels.Membership{Cluster: cluster, IsEligible: true} }
	serving := func(cluster uint32) levels.Membership {
		return levels.Membership{Cluster: cluster, IsEligible: true, HasServices: true}
	}
	for name, c := range map[string]struct {
		members []levels.Membership
		want    string
	}{
		"one cluster and a new node": {[]levels.Membership{node(1), node(1), {}}, "[]"},
		"equals":                     {[]levels.Membership{node(9), node(5), node(7)}, "[[n1] [n2] [n3]]"},
		"more nodes":                 {[]levels.Membership{serving(1), serving(2), node(2)}, "[[n2 n3] [n1]]"},
		"services before size":       {[]levels.Membership{node(1), node(1), serving(2)}, "[[n3] [n1 n2]]"},
		"a replaced one never wins":  {[]levels.Membership{{Cluster: 1, IsEligible: true, IsReplaced: true}, node(2)}, "[[n2] [n1]]"},
		"witnesses never win":        {[]levels.Membership{{Cluster: 1, HasServices: true}, {Cluster: 1}, node(2)}, "[[n3] [n1 n2]]"},
	} {
		var got [][]levels.NodeID
		for _, cluster := range viewOf(0, c.members).Clusters {
			got = append(got, cluster.Nodes)
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

// TestClusterToKeepIsAgreedAndStable moves the nodes of the other clusters to the first one, in any order and each by way of no
// cluster. At every step, all nodes must put that cluster first.
func TestClusterToKeepIsAgreedAndStable(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		members := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) levels.Membership {
			return levels.Membership{
				Cluster: rapid.Uint32Range(1, 4).Draw(t, "cluster"), IsEligible: rapid.Bool().Draw(t, "eligible"), HasServices: rapid.Bool().Draw(t, "services"),
			}
		}), 2, 7).Draw(t, "nodes")
		first := viewOf(0, members).Clusters
		if first == nil {
			return
		}
		anchor := first[0].Nodes[0]
		kept := members[anchor[1]-'1'].Cluster
		for _, i := range rapid.Permutation([]int{0, 1, 2, 3, 4, 5, 6}[:len(members)]).Draw(t, "order") {
			if members[i].Cluster == kept {
				continue
			}
			for _, members[i].Cluster = range []uint32{0, kept} {
				for self := range members {
					if got := viewOf(self, members).Clusters; got != nil && !slices.Contains(got[0].Nodes, anchor) {
						t.Fatalf("n%d: got %v, want the cluster of %s first", self+1, got, anchor)
					}
				}
			}
		}
	})
}

func TestOtherMastersAreShownAsMasters(t *testing.T) {
	t.Parallel()
	view := viewOf(0, []levels.Membership{
		{Cluster: 1, IsEligible: true, IsMaster: true},
		{Cluster: 2, IsEligible: true, IsMaster: true},
		{Cluster: 2, IsEligible: true},
		{Cluster: 3, IsEligible: true, IsMaster: true, HasOtherKey: true},
		{Cluster: 1, IsEligible: true},
	})
	var got []string
	for _, node := range view.Nodes[1:] {
		got = append(got, fmt.Sprintf("%s %t %s", node.Role, node.OtherCluster, node.Why))
	}
	want := []string{
		"master true master of another cluster", "spare true belongs to another cluster",
		"master true master of another cluster, with a different key", "spare false ",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
