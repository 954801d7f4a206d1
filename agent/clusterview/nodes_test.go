package clusterview

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// TestNodeViewsMergeElectionAndGossip checks that each node is described by its newest source. n1 sees eleven others, each
// in another state.
func TestNodeViewsMergeElectionAndGossip(t *testing.T) {
	c := &config.Config{Mastership: config.Mastership{RenewEvery: 60}, Hash: "own", Fingerprint: strings.Repeat("AA", 24)}
	for _, name := range []levels.NodeID{"n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8", "n9", "n10", "n11", "n12"} {
		c.Nodes = append(c.Nodes, config.Node{Name: name, Address: string(name) + ":7946", Eligible: name != "n4", Vote: name != "n7"})
	}
	view := New(Input{
		Now: 950, LeaseNow: 1000, LeftAt: map[levels.NodeID]election.Instant{"n9": 750, "n10": 800, "n11": 700, "n12": 700},
		ReportedAt: func(node election.NodeID) election.Instant {
			return map[election.NodeID]election.Instant{"n6": 600, "n7": 600}[node]
		},
		Config: c,
		Self:   &levels.View{Node: "n1", State: levels.StateUp, Role: levels.RoleSpare, Qualified: true, Term: 5, Reached: 3, ReachedAny: true},
		Election: &election.View{
			Term: 6, Master: "n2", Vice: "n3", Why: "held: too many changes",
			Peers: []election.PeerView{
				{Node: "n2", LastMessageAt: 900, Alive: true, Hash: "own"},
				{Node: "n6", LastMessageAt: 100},
				{Node: "n7", LastMessageAt: 0},
				{Node: "n9", LastMessageAt: 800, Alive: true, Hash: "own", Readiness: election.Readiness{Up: true}},
				{Node: "n10", LastMessageAt: 900, Alive: true, Hash: "own", Readiness: election.Readiness{Up: true, Qualified: true}},
				{Node: "n11", LastMessageAt: 900, Alive: true, Hash: "own", Readiness: election.Readiness{Qualified: true}},
				{Node: "n12", LastMessageAt: 900, Alive: true, Hash: "own"},
			},
		},
		GossipStates: []levels.GossipState{
			{Node: "n2", State: levels.StateUp, Role: levels.RoleSpare, Term: 5, Qualified: true, ConfigHash: "own", Version: "1.0"},
			{Node: "n3", State: levels.StateUp, Role: levels.RoleMaster, Term: 5, Qualified: true, Alive: true, ConfigHash: "own", Reached: levels.Last, InitStarted: true},
			{Node: "n4", State: levels.StateUp, Role: levels.RoleNone, Qualified: true, Alive: true, ConfigHash: "own"},
			{Node: "n5", State: levels.StateUp, Role: levels.RoleMaster, Term: 4, Qualified: true, Alive: true, ConfigHash: "other", Fingerprint: strings.Repeat("AA", 6) + "AB" + strings.Repeat("AA", 17)},
			{Node: "n6", State: levels.StateUp, Role: levels.RoleSpare, Qualified: true, ConfigHash: "own"},
			{Node: "n8", State: levels.StateUp, Alive: true, ConfigHash: "other"},
			{Node: "n9", State: levels.StateUp, Role: levels.RoleSpare, Qualified: true, Left: true, ConfigHash: "own"},
			{Node: "n10", State: levels.StateDown, Role: levels.RoleSpare, Left: true, ConfigHash: "own"},
			{Node: "n11", State: levels.StateUp, Role: levels.RoleSpare, Left: true, ConfigHash: "own"},
			{Node: "n12", State: levels.StateDown, Role: levels.RoleSpare, Left: true, ConfigHash: "own"},
		},
	})
	nodes := view.Nodes
	var got []string
	for _, n := range nodes {
		got = append(got, fmt.Sprintf("%s %s %s term=%d alive=%v in-step=%v heard=%d why=%q", n.Node, n.State, n.Role, n.Term, n.Alive, n.InStep, n.Heard, n.Why))
	}
	want := []string{
		`n1 up spare term=5 alive=true in-step=true heard=0 why="held: too many changes"`,
		`n2 up master term=6 alive=true in-step=true heard=850 why=""`,
		`n3 up vice term=6 alive=true in-step=true heard=0 why=""`,
		`n4 up none term=0 alive=true in-step=true heard=0 why="not eligible: votes only"`,
		`n5 up spare term=4 alive=true in-step=false heard=0 why="configuration differs: mastership.lease"`,
		`n6 up unknown term=0 alive=false in-step=true heard=550 why="silent"`,
		`n7 down unknown term=0 alive=false in-step=true heard=0 why="not seen since the agent started"`,
		`n8 up unknown term=0 alive=true in-step=false heard=0 why="configuration differs: the version of cssc"`,
		`n9 leaving unknown term=0 alive=false in-step=true heard=750 why="has left the cluster"`,
		`n10 initializing spare term=0 alive=true in-step=true heard=850 why=""`,
		`n11 initializing spare term=0 alive=true in-step=true heard=850 why=""`,
		`n12 down unknown term=0 alive=false in-step=true heard=850 why="has left the cluster"`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if view.Voters != 11 || view.VotersHeard != 8 {
		t.Errorf("%d of %d voters are heard, want 8 of 11", view.VotersHeard, view.Voters)
	}
}

// Goal: a node that has left the cluster does not call the others down or locked.
// Method: the election is away, and the gossip states are empty, as after a leave; a message of the master has just come.
func TestNodesAreUnknownToANodeThatHasLeft(t *testing.T) {
	c := &config.Config{Hash: "own", Nodes: []config.Node{{Name: "n1", Eligible: true}, {Name: "n2", Eligible: true}}}
	master := New(Input{
		Config: c, LeaseNow: 1000, Self: &levels.View{Node: "n1"}, GossipStates: []levels.GossipState{{Node: "n1"}, {Node: "n2"}},
		Election: &election.View{Phase: election.PhaseAway, Peers: []election.PeerView{{Node: "n2", LastMessageAt: 900, Alive: true}}},
	}).Nodes[1]
	if master.State.HasLeft() || !master.Qualified || master.Why != "unknown, because this node has left the cluster" {
		t.Errorf("the master is %+v", master)
	}
}

// TestThisNodeIsExplained: this node names what it must do itself. If its configuration is not the master's, the nodes
// that agree with the master have nothing to explain.
func TestThisNodeIsExplained(t *testing.T) {
	c := &config.Config{Hash: "own", Fingerprint: strings.Repeat("AA", 24), Nodes: []config.Node{
		{Name: "n1", Eligible: true, Vote: true}, {Name: "n2", Eligible: true, Vote: true}, {Name: "n3", Eligible: true, Vote: true},
	}}
	for name, test := range map[string]struct {
		self   levels.View
		hash   string
		n1, n3 string
	}{
		"left":    {levels.View{State: levels.StateDown}, "own", "not in the cluster; to rejoin: cssc start", ""},
		"joining": {levels.View{State: levels.StateJoining}, "own", "waits for a master", ""},
		"locked":  {levels.View{State: levels.StateUp}, "own", "locked; to unlock: cssc unlock n1", ""},
		"up":      {levels.View{State: levels.StateUp, Qualified: true}, "own", "", ""},
		"drift":   {levels.View{State: levels.StateUp, Qualified: true}, "other", "its configuration differs from the master's: the version of cssc", ""},
	} {
		test.self.Node = "n1"
		states := []levels.GossipState{
			{Node: "n2", State: levels.StateUp, Qualified: true, Alive: true, ConfigHash: test.hash},
			{Node: "n3", State: levels.StateUp, Qualified: true, Alive: true, ConfigHash: test.hash},
		}
		nodes := New(Input{Config: c, Self: &test.self, Election: &election.View{Master: "n2", Term: 1}, GossipStates: states}).Nodes
		if nodes[0].Why != test.n1 || nodes[2].Why != test.n3 {
			t.Errorf("%s: n1 %q, n3 %q; want %q, %q", name, nodes[0].Why, nodes[2].Why, test.n1, test.n3)
		}
	}
}
