package written

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestChildThatALookMeetsIsNoWorker(t *testing.T) {
	t.Parallel()
	start := time.Unix(1_800_000_000, 0)
	g := guests{lookedAt: start.Add(-Interval)} // before the unit has started
	for _, look := range []struct {
		what          string
		at            time.Duration
		pids          []int
		hasLostWorker bool
	}{
		{"the first look meets a session", 0, []int{1, 2, 9}, false},
		{"another one follows it", Interval, []int{1, 2, 3}, false},
		{"a reload replaces a process of the first look", 2 * Interval, []int{1, 4}, true},
		{"a session begins", 3 * Interval, []int{1, 4, 6}, false},
		{"it ends", 4 * Interval, []int{1, 4}, false},
		{"the next reload, an hour later", time.Hour, []int{1, 5}, true},
	} {
		if got := g.followProcesses(look.pids, start.Add(look.at)); got != look.hasLostWorker {
			t.Errorf("%s: got %t for the end of a worker", look.what, got)
		}
		g.lookedAt = start.Add(look.at)
	}
}

func TestChildBeforeTheFirstLookCountsAfterARecentStart(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	if err := os.WriteFile(filepath.Join(parent, "stat"), []byte("1 (smtpd) S 0 1 1 0 -1 0 500 80 0"), 0o600); err != nil {
		t.Fatal(err)
	}
	for age, counts := range map[time.Duration]bool{0: true, time.Hour: false} {
		var g guests
		g.addParent(parent)
		g.look(nil, time.Now().Add(-age))
		if g.isDue != counts {
			t.Errorf("%v after the start: got %t for a search of the users' files", age, g.isDue)
		}
	}
}
