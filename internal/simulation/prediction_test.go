package simulation

import (
	"flag"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
)

var powerCuts = flag.Uint64("power-cuts", 30, "number of random histories to which TestPredictions adds a power cut")

// TestPredictions cuts the power of the master after random histories, which seldom leave a cluster alone for long enough by themselves.
func TestPredictions(t *testing.T) {
	known, compared := loadKnown(t), 0
	for seed := *first; seed < *first+*powerCuts; seed++ {
		h := history.Generate(seed)
		h.Steps = append(h.Steps, history.Step{Kind: "settle"},
			history.Step{After: steadyTime, Kind: "power-cut", Node: "master"}, history.Step{After: 2 * time.Minute, Kind: "settle"})
		result := simulate(t, h, nil, plantNone)
		compared += result.Predictions
		i := slices.IndexFunc(result.Violations, func(v Violation) bool { return v.Invariant == InvariantPredicted && causeOf(v, known) < 0 })
		if i >= 0 {
			t.Errorf("seed %d: %s", seed, result.Violations[i].Text)
			saveFailure(t, seed, h, result.Violations[i])
		}
	}
	if t.Logf("%d predictions compared", compared); 3*uint64(compared) < *powerCuts {
		t.Errorf("%d of %d histories have had their prediction compared, want at least a third", compared, *powerCuts)
	}
}

// TestForcedSwitchoverToNodeThatDiffers checks that the refusal of such a node is a precaution that the operator can override.
func TestForcedSwitchoverToNodeThatDiffers(t *testing.T) {
	const edited = "settings nodes=n1,n2,n3\n+1s edit n3 lease=3s\n+20s switchover n1 to=n3"
	for flags, want := range map[string]int{"": 0, " force": 1} {
		if result := simulate(t, parse(t, edited+flags), nil, plantNone); result.MasterChanges != want || len(result.Violations) > 0 {
			t.Errorf("switchover%s: %d changes of master and %v, want %d and no violation", flags, result.MasterChanges, result.Violations, want)
		}
	}
}
