package takeover

import (
	"reflect"
	"testing"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/recovery"
)

func TestLossOfDataIsTheLastWayOut(t *testing.T) {
	t.Parallel()
	after := func(change func(*OnlyCopy)) WayOut {
		c := OnlyCopy{
			Master: "n1", IsUp: true, Checks: []levels.CheckView{{Kind: "port", State: levels.CheckFailing}},
			Peers: []recovery.Peer{{Node: "n3", Standing: levels.Standing{Lacked: 1}}},
			Nodes: []levels.NodeView{
				{Node: "n2", Alive: true, Eligible: true, Qualified: true, OutOfSync: []string{"db"}},
				{Node: "n3", Eligible: true, Qualified: true, State: levels.StateUp},
			},
		}
		change(&c)

		return c.WayOut()
	}
	toSecond := WayOut{"n2", []levels.NodeID{"n1"}}
	for name, c := range map[string]struct {
		change func(*OnlyCopy)
		want   WayOut
	}{
		"dead port":           {func(*OnlyCopy) {}, toSecond},
		"failed unit":         {func(c *OnlyCopy) { c.Checks, c.Faults = nil, []levels.Fault{{Kind: levels.FaultUnit}} }, toSecond},
		"failed ping":         {func(c *OnlyCopy) { c.Checks[0].Kind = "ping" }, WayOut{}},
		"minor check":         {func(c *OnlyCopy) { c.Checks[0].Weight = levels.CheckMinor }, WayOut{}},
		"dead successor":      {func(c *OnlyCopy) { c.Nodes[0].Alive = false }, WayOut{}},
		"seen by the witness": {func(c *OnlyCopy) { c.Nodes, c.Nodes[0].Alive, c.WitnessHasCandidate = c.Nodes[:1], false, true }, toSecond},
		"healthy copy":        {func(c *OnlyCopy) { c.Nodes[1].Alive, c.Peers = true, nil }, WayOut{}},
		"broken copy":         {func(c *OnlyCopy) { c.Nodes[1].Alive = true }, WayOut{"n2", []levels.NodeID{"n3", "n1"}}},
	} {
		if got := after(c.change); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
