package units

import (
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestUnitAsksForTimeToStop(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		text        string
		limit, want time.Duration
		kills       bool
	}{
		"default":           {"", 90 * time.Second, 0, true},
		"lowered default":   {"", 45 * time.Second, 0, true},
		"raised default":    {"", 5 * time.Minute, 5 * time.Minute, true},
		"nginx":             {"TimeoutStopSec=5", 5 * time.Second, 5 * time.Second, true},
		"no kill":           {"", 90 * time.Second, 90 * time.Second, false},
		"no kill, but soon": {"TimeoutStopSec=5", 5 * time.Second, 90 * time.Second, false},
		"MariaDB":           {"TimeoutStopSec=900", 900 * time.Second, 900 * time.Second, false},
	} {
		file := filepath.Join(t.TempDir(), "a.service")
		if err := os.WriteFile(file, []byte("[Service]\n"+c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		f := newFake(t)
		f.target("cssc-init-0.target", map[string]*fakeUnit{"a.service": {typed: map[string]any{
			"FragmentPath": file, "DropInPaths": []string{}, "SendSIGKILL": c.kills,
			"TimeoutStartUSec": uint64(math.MaxUint64), "TimeoutStopUSec": uint64(c.limit.Microseconds()),
		}}})
		system := NewSystem(Options{Address: f.bus.Address()})
		running(t, system.Run)
		if got, err := system.Activity(limited(t), "a.service"); err != nil || got.StopTime != c.want || got.StartTime != 0 {
			t.Errorf("%s: got %+v, %v; want %v to stop", name, got, err, c.want)
		}
	}
}
