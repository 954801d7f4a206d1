//go:build integration && trials

package everyday_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialObservationIsCheap requires that the observation of ten servers costs an idle master at most 0.2 % of a core.
func TestTrialObservationIsCheap(t *testing.T) {
	const limit = 0.2
	servers := serversWithoutData()
	s := newTwentySite(t, firstServers(), servers)
	for _, server := range servers {
		s.add(server, "default")
	}
	observed := s.idleLoad()
	for _, server := range s.added {
		s.run(s.master, "cssc service add "+server.unit+" --data disposable --yes")
	}
	if cost := observed - s.idleLoad(); cost > limit {
		t.Errorf("the observation of %d servers costs %.3f %% of a core, want at most %v %%", len(s.added), cost, limit)
	}
}

// idleLoad returns the percentage of a core that the master's checker and agent use in a minute.
func (s *twentySite) idleLoad() (sum float64) {
	s.t.Helper()
	const length = time.Minute
	units := []string{"cssc-check.service", harness.AgentUnit}
	read := func() (times []time.Duration) {
		for _, unit := range units {
			used, _ := s.master.UnitProcessor(unit) // a checker without orders does not run
			times = append(times, used)
		}

		return times
	}
	lab.Pause(s.t.Context(), savedAge)
	before := read()
	lab.Pause(s.t.Context(), length)
	for i, after := range read() {
		load := 100 * max(after-before[i], 0).Seconds() / length.Seconds()
		s.t.Logf("%s uses %.3f %% of a core", units[i], load)
		sum += load
	}

	return sum
}
