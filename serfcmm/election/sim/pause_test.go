package sim_test

import (
	"runtime"
	"testing"

	"github.com/cssc-ha/cssc/serfcmm/election/sim"
)

// Goal: no history with pauses violates an invariant, and their rare states are reached. Method: a tenth as many seeds as TestHistories.
func TestHistoriesWithPauses(t *testing.T) {
	t.Parallel()
	report := sim.Batch{First: sim.FirstPauseSeed + *first, Count: max(*count/10, 600), Workers: runtime.GOMAXPROCS(0), MaxFailures: 10}.Run()
	for _, failure := range report.Failures {
		t.Errorf("seed %d: %v\nfor a smaller plan and a transcript, run: go run ./integration/cmd/sim -seed %[1]d", failure.Seed, failure.Violation)
	}
	for state := sim.RarePaused; state <= sim.RarePausedVoters; state++ {
		if report.Rare[state] == 0 && len(report.Failures) == 0 {
			t.Errorf("never reached: %v", state)
		}
	}
}
