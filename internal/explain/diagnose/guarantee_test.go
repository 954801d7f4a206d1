package diagnose

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestGuaranteeOf(t *testing.T) {
	t.Parallel()
	type status = levels.Status
	probe := func(state levels.ProbeState) *levels.Succession {
		return &levels.Succession{ByProbe: true, Probe: state}
	}
	// Each letter of nodes is a node: v votes and is eligible, w only votes, and e is only eligible. The first one is this node.
	for _, c := range []struct {
		nodes  string
		status status
		kind   levels.GuaranteeKind
		words  string
	}{
		{"v", status{}, levels.GuaranteeSingle, "no other node"},
		{"vww", status{}, levels.GuaranteeSingle, "no other node"},
		{"vv", status{}, levels.GuaranteeHold, "needs an operator"},
		{"vve", status{}, levels.GuaranteeHold, "needs an operator"},
		{"evv", status{}, "", ""},
		{"vv", status{Succession: &levels.Succession{}}, levels.GuaranteeFence, "power-off"},
		{"vv", status{Succession: probe(levels.ProbeWorks)}, levels.GuaranteeAvailable, "two masters only while"},
		{"vv", status{Succession: probe(levels.ProbeUntested)}, levels.GuaranteeHold, "until a probe has found"},
		{"vv", status{Succession: probe(levels.ProbeBlind)}, levels.GuaranteeHold, "prove nothing"},
		{"vv", status{Succession: probe(levels.ProbeWorks), Pause: &levels.PauseView{}}, levels.GuaranteePaused, "pause"},
		{"vvw", status{}, levels.GuaranteeMajority, "majority"},
		{"evvv", status{}, levels.GuaranteeMajority, "majority"},
		{"vvw", status{Holder: &levels.HolderView{Node: "a", HasFenceDevice: true}}, levels.GuaranteeRequireStopped, "has stopped"},
		{"vvw", status{Holder: &levels.HolderView{Node: "a"}}, levels.GuaranteeHold, "must confirm"},
		{"vv", status{Holder: &levels.HolderView{Node: "a", HasFenceDevice: true}}, levels.GuaranteeHold, "must confirm"},
		{"vvw", status{Clusters: make([]levels.ClusterView, 2)}, levels.GuaranteeNone, "none"},
		{"vvw", status{Election: ElectionAway}, "", ""},
	} {
		c.status.Node = "a"
		for i, letter := range c.nodes {
			node := levels.NodeView{Node: levels.NodeID("abcd"[i : i+1]), Vote: letter != 'e', Eligible: letter != 'w'}
			c.status.Nodes = append(c.status.Nodes, node)
		}
		got := GuaranteeOf(&c.status)
		if got.Kind != c.kind || !strings.Contains(got.Text, c.words) || len("guarantee: "+got.Text) > 80 {
			t.Errorf("%s: got %+v, want the kind %q with %q in one line", c.nodes, got, c.kind, c.words)
		}
	}
}
