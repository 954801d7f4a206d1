package units

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestTimerStampsOnlyAdvance(t *testing.T) {
	t.Parallel()
	stamps, day := RoleFiles{Root: t.TempDir()}, time.Date(2020, 1, 2, 0, 0, 0, 0, time.UTC)
	if err := os.MkdirAll(filepath.Join(stamps.Root, "/var/lib/systemd"), 0o755); err != nil {
		t.Fatal(err)
	}
	advance := func(at time.Time) time.Time {
		if err := stamps.AdvanceRuns(map[string]time.Time{"a.timer": at}); err != nil {
			t.Fatal(err)
		}

		return stamps.LastRuns([]string{"a.timer", "b.timer"})["a.timer"]
	}
	if got := advance(day); !got.Equal(day) {
		t.Errorf("a new stamp: got %v, want %v", got, day)
	}
	if got := advance(day.Add(-time.Hour)); !got.Equal(day) {
		t.Errorf("an earlier run: got %v, want %v", got, day)
	}
	if got := advance(time.Now().Add(time.Hour)); !got.After(day) || got.After(time.Now()) {
		t.Errorf("a run in the future: got %v, want the present", got)
	}
}
