package history

import (
	"strings"
	"testing"
	"time"
)

// TestResourceOnTwoNodes checks the one exception for mounts at its limits, and that the resource's daemon has none.
func TestResourceOnTwoNodes(t *testing.T) {
	t.Parallel()
	const overlap = "100 t n2 - mounted;110 t n1 - unmounted"
	for name, c := range map[string]struct {
		records    string
		violations int
	}{
		"handover":        {"90 t n1 - unmounted;100 t n2 - mounted", 0},
		"reachable":       {overlap, 1},
		"unreachable":     {"50 t n1 - unreachable;" + overlap, 0},
		"other node":      {"50 t n3 - unreachable;" + overlap, 1},
		"just healed":     {"50 t n1 - unreachable;95 t n1 - reachable;" + overlap, 0},
		"long healed":     {"50 t n1 - unreachable;60 t n1 - reachable;" + overlap, 1},
		"one of two ends": {"40 t n1 - unreachable;50 t n1 - unreachable;60 t n1 - reachable;" + overlap, 0},
		"never stopped":   {"50 t n1 - unreachable;100 t n2 - mounted;500 t - - heal", 1},
		"paused":          {"50 t n1 - pause;100 t n2 - mounted;500 t n1 - resume;510 t n1 - unmounted", 0},
		"two daemons":     {"50 t n1 - unreachable;60 a n1 resource start;70 b n2 resource start;80 a n1 resource beat", 1},
		"daemon's lock":   {"60 a n1 resource start;70 b n2 resource start;71 b n2 resource clash", 1},
		"beside service":  {"60 a n1 resource start;70 b n1 lead start;80 a n1 resource beat", 0},
	} {
		records := lines(t, "10 t n1 - mounted\n"+strings.ReplaceAll(c.records, ";", "\n"))
		report := Check(records, Rules{StopGrace: 50 * time.Millisecond, ReconnectGrace: 10 * time.Millisecond})
		if len(report.Violations) != c.violations {
			t.Errorf("%s: got %q, want %d violations", name, report.Violations, c.violations)
		}
	}
}
