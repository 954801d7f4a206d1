package clusterview

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// TestTruncate checks texts around the maximum size of a gossip state.
func TestTruncate(t *testing.T) {
	for text, want := range map[string]string{
		"":                           "",
		"short":                      "short",
		strings.Repeat("a", 10):      strings.Repeat("a", 10),
		strings.Repeat("a", 11):      strings.Repeat("a", 7) + "...",
		"aaaaaa" + "é" + "aaaa":      "aaaaaa...",
		"bad \xff bytes":             "bad ? b...",
		strings.Repeat("é", 5):       strings.Repeat("é", 5),
		strings.Repeat("é", 5) + "a": strings.Repeat("é", 3) + "...",
	} {
		if got := truncate(text, 10); got != want || len(got) > 10 {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

// TestObstaclesAreCurrent checks that the master prefers messages to gossip, and that other nodes take an initializing node for up.
func TestObstaclesAreCurrent(t *testing.T) {
	fit := levels.NodeView{Node: "n2", State: levels.StateUp, Eligible: true, Qualified: true, Alive: true, InStep: true}
	with := func(change func(*levels.NodeView)) *levels.NodeView {
		node := fit
		change(&node)

		return &node
	}
	peer := func(role election.Role, readiness election.Readiness, alive bool) *election.View {
		return &election.View{Role: role, Peers: []election.PeerView{{Node: "n1"}, {Node: "n2", Readiness: readiness, Alive: alive}}}
	}
	up, idle := election.Readiness{Qualified: true, Up: true}, election.Readiness{}
	early := with(func(n *levels.NodeView) { n.State = levels.StateInitializing })
	locked := with(func(n *levels.NodeView) { n.Qualified = false })
	barred := with(func(n *levels.NodeView) { n.Barred, n.Trouble = true, "promote failed, no role until 14:03:22: x" })
	for name, c := range map[string]struct {
		node *levels.NodeView
		seen *election.View
		want string // a part of the only obstacle; empty: none
	}{
		"fit":                                  {&fit, peer(election.RoleMaster, up, true), ""},
		"its card is late":                     {early, peer(election.RoleMaster, up, true), ""},
		"its card says nothing yet":            {with(func(n *levels.NodeView) { n.State = levels.StateDown }), peer(election.RoleMaster, up, true), ""},
		"it is initializing":                   {early, peer(election.RoleMaster, election.Readiness{Qualified: true}, true), "wait until it is up"},
		"its unlock is not in its card":        {locked, peer(election.RoleMaster, up, true), ""},
		"its lock is not in its card":          {&fit, peer(election.RoleMaster, idle, true), "cssc unlock n2"},
		"locked":                               {locked, peer(election.RoleMaster, idle, true), "it is locked"},
		"barred":                               {barred, peer(election.RoleMaster, idle, true), "no role until 14:03:22"},
		"barred no more":                       {barred, peer(election.RoleMaster, up, true), ""},
		"its direct word is old":               {early, peer(election.RoleMaster, up, false), "wait until it is up"},
		"the vice does not hear it directly":   {early, peer(election.RoleVice, idle, false), ""},
		"the vice believes a card of its lock": {locked, peer(election.RoleVice, up, true), "it is locked"},
		"not in the view":                      {early, &election.View{Role: election.RoleMaster}, "wait until it is up"},
	} {
		obstacles := takeover.Cluster{}.Obstacles(*c.node, takeover.Evidence{Election: c.seen})
		got := levels.ProblemTexts(obstacles.For(takeover.Forced).Problems())
		if c.want == "" && len(got) > 0 || c.want != "" && (len(got) != 1 || !strings.Contains(got[0], c.want)) {
			t.Errorf("%s: obstacles %q, want %q", name, got, c.want)
		}
	}
}

func TestReasonInGossipIsComplete(t *testing.T) {
	for cause, want := range map[string]string{"exit status 1": "nginx: exit status 1", "one of its commands exited with an error": "nginx failed"} {
		view := &levels.View{Barred: &levels.PromoteBackoff{Reason: "a long text", Step: levels.Fault{Name: "nginx.service", Text: cause}}}
		got := DescribeLocal(view, func(*levels.PromoteBackoff) string { return "until 14:03:22" }, nil).Text
		if want = "promote failed, no role until 14:03:22: " + want; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
