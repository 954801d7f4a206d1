package watchdog

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

func TestBudgetCountsBootsInARow(t *testing.T) {
	t.Parallel()
	const now = levels.Instant(time.Minute)
	n := Node{StateDir: t.TempDir()}
	for i, boot := range []struct {
		resets  int
		backoff time.Duration
		// marks are the calls of Mark in this boot.
		marks []bool
	}{
		{0, 0, []bool{true}},
		{1, 0, []bool{true, false}},
		{0, 0, []bool{true}},
		{1, 0, []bool{true}},
		{2, 10 * time.Minute, []bool{true}},
		{3, 20 * time.Minute, nil},
		{0, 0, nil},
	} {
		n.Boot = fmt.Sprint("boot-", i)
		if err := n.Mark(false); err != nil { // the guard starts before the agent
			t.Fatal(err)
		}
		want := Budget{}
		if boot.resets > 0 {
			want = Budget{Boot: n.Boot, Resets: boot.resets}
		}
		if boot.backoff > 0 {
			want.Until = now.Add(boot.backoff)
		}
		if got, _, err := n.CountBoot(now); got != want || err != nil {
			t.Fatalf("boot %d: %+v, %v, want %+v", i, got, err, want)
		}
		for _, isArmed := range boot.marks {
			if err := n.Mark(isArmed); err != nil {
				t.Fatal(err)
			}
		}
		if got, isNew, err := n.CountBoot(2 * now); got != want || isNew || err != nil {
			t.Fatalf("boot %d, restarted agent: %+v, %t, %v, want %+v", i, got, isNew, err, want)
		}
	}
	if got := (Budget{Resets: 1000}).Count("b", "a", 0).Until; got != levels.Instant(maxBackoff) {
		t.Errorf("the back-off after many resets is %v", time.Duration(got))
	}
}

func TestSystemdMustNotUseTheDevice(t *testing.T) {
	t.Parallel()
	dir, reboot := t.TempDir(), []string{"RebootWatchdogSec"}
	if err := os.Symlink("/dev/null", filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		path, own  string
		settings   []string
		isConflict bool
	}{
		{"/dev/watchdog0", "", nil, false},
		{"/dev/watchdog0", "", reboot, true},
		{"/dev/watchdog", "", reboot, true},
		{"/dev/watchdog0", "/dev/watchdog", reboot, true},
		{"/dev/watchdog1", "", reboot, false},
		{"/dev/watchdog0", "/dev/watchdog1", reboot, false},
		{filepath.Join(dir, "link"), "/dev/null", reboot, true},
	} {
		if err := CheckSystemd(c.path, c.own, c.settings); strings.Contains(fmt.Sprint(err), "set RebootWatchdogSec=off") != c.isConflict {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestOnlyWatchdogsAreOpened(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]string{"/dev/null": "is not a watchdog", filepath.Join(t.TempDir(), "missing"): "does not exist"} {
		if _, err := Open(path); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("open %s: %v, want %q", path, err, want)
		}
	}
}

// The first guard restarts instead of answering.
func TestRequestReachesTheNextGuard(t *testing.T) {
	t.Parallel()
	n, served := Node{RunDir: t.TempDir()}, make(chan error, 2)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	go func() {
		first, restart := context.WithCancel(ctx)
		defer restart()
		served <- n.Serve(first, func(Request) Report { restart(); return Report{} })
		served <- n.Serve(ctx, func(r Request) Report { return Report{State: State{Term: r.Term}, Error: r.Device} })
	}()
	if state, err := n.Ask(ctx, Request{Term: 7}); state.Term != 7 || err != nil {
		t.Errorf("Ask = %+v, %v", state, err)
	}
	if _, err := n.Ask(ctx, Request{Device: "broken"}); fmt.Sprint(err) != "broken" {
		t.Errorf("Ask = %v, want the guard's error", err)
	}
	cancel()
	if first, second := <-served, <-served; first != nil || second != nil {
		t.Errorf("Serve = %v and %v", first, second)
	}
	if _, err := n.Ask(ctx, Request{}); !strings.Contains(fmt.Sprint(err), "systemctl restart cssc-guard") {
		t.Errorf("Ask without a guard = %v", err)
	}
}
