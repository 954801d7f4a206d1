package sim_test

import (
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election/sim"
)

// slowTakeover returns a plan with the default timing in which every save takes about the given time, and the master loses power.
func slowTakeover(seed uint64, nodes int, save time.Duration) sim.Plan {
	const lease = 2 * time.Second
	all := uint8(1<<nodes - 1)
	crashAt := 20*time.Second + time.Duration(seed)*37*time.Millisecond

	return sim.Plan{
		Seed: seed, Nodes: nodes, Voters: all, Eligible: all, Listed: all, HasValue: true,
		Saves: slices.Repeat([]time.Duration{save}, nodes), Lease: lease, Drift: 10, Renew: lease / 8,
		ClockErrors: make([]int64, nodes), Boot: make([]time.Duration, nodes), Heal: time.Minute,
		Network: sim.NetworkConditions{MinDelay: 100 * time.Microsecond, MaxDelay: time.Millisecond},
		Faults: []sim.Fault{
			{Kind: sim.KindWrite, At: crashAt - time.Duration(seed%8)*save/2, For: time.Second, Node: sim.NodeMaster, Count: 1, Record: true},
			{Kind: sim.KindCrash, At: crashAt, For: time.Minute, Node: sim.NodeMaster},
			{Kind: sim.KindWrite, At: crashAt + 3*lease + 6*save, For: 20 * time.Second, Node: sim.NodeMaster, Count: 1, Record: true},
		},
	}
}

// Goal: with the default lease and slow disks on every node, a takeover succeeds and lasts. Method: the master loses power during or
// after a write. A second write needs the next master, and no third one may be elected.
func TestTakeoverWithSlowDisks(t *testing.T) {
	t.Parallel()
	var r sim.Runner
	for _, save := range []time.Duration{500 * time.Millisecond, time.Second, 1150 * time.Millisecond} {
		for _, nodes := range []int{3, 4, 5} {
			for seed := range uint64(16) {
				got := r.Run(slowTakeover(seed, nodes, save))
				if got.Violation != nil || got.Masters != 2 || len(got.Calls) != 2 || got.Calls[1].End == 0 || got.Calls[1].End > 55*time.Second {
					t.Errorf("%d nodes, %v per save, seed %d: got %+v, want 2 masters and the second write", nodes, save, seed, got)
				}
			}
		}
	}
}
