package replica_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

func TestUpgradedServerRestartsAfterAPause(t *testing.T) {
	t.Parallel()
	for master, start := range map[string]replica.Kind{"n1": replica.StartPrimary, "n2": replica.StartStandby} {
		s := newSite(master, "n1", "n2")
		s.count(start)
		s.view.IsPaused, s.sample.IsOutdated = true, true
		s.step(s.view)
		if stops, kills := s.pass(time.Minute, sound()); stops+kills != 0 {
			t.Errorf("master %s: %d stops and %d kills in a pause", master, stops, kills)
		}
		s.view.IsPaused, s.sample.IsOutdated = false, false // the next server has the new program
		s.step(s.view)
		if stops, kills := s.pass(time.Minute, sound()); stops != 1 || kills != 0 || s.count(start) != 1 {
			t.Errorf("master %s: %d stops and %d kills, want one restart", master, stops, kills)
		}
		s.requireProblem(t, "")
	}
}
