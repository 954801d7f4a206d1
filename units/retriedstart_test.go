package units

import (
	"context"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestRestartHoldsDuringAStart fails the start job of a unit with Restart=, and goes on when the task has seen the pause.
func TestRestartHoldsDuringAStart(t *testing.T) {
	t.Parallel()
	const gaveUp = "failed exit status 4; systemd will restart it"
	for name, c := range map[string]struct {
		pause    time.Duration
		restarts uint32
		steps    string
		want     string
	}{
		"second attempt works": {time.Second, 1, "activating 7, active 7", "done"},
		"third attempt fails":  {time.Second, 2, "activating 0", gaveUp},
		"start limit":          {time.Second, 1, "failed 0", "failed exit status 4"},
		"stop in the pause":    {time.Second, 0, "= 7, inactive 7", "failed its start job was canceled"},
		"long pause":           {time.Hour, 0, "= 0", gaveUp},
	} {
		f := newFake(t)
		unit := &fakeUnit{
			state: state{subState: "auto-restart"}, result: "failed", after: "activating", unitResult: "exit-code",
			typed: map[string]any{"RestartUSec": uint64(c.pause.Microseconds())},
		}
		f.target("cssc-init-0.target", map[string]*fakeUnit{"a.service": unit})
		d := newDriver(t, f)
		start := background(t, func(ctx context.Context, report func(levels.Member)) ([]levels.Member, error) {
			return d.Start(ctx, machine.StartUnits{Target: level(0)}, report)
		})
		f.called(t, "Get "+serviceInterface+" RestartUSec", 1)
		f.set(func() {
			unit.typed["NRestarts"] = c.restarts
		})
		f.play(t, c.steps)
		if got := start.wait(t)["a.service"]; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
