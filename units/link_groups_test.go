package units

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels/machine"
)

// newGroupDriver returns a running driver that learns of the end of a job only by its signal.
func newGroupDriver(t *testing.T, lender *Driver, group string) *Driver {
	t.Helper()
	d := lender.ForGroup(group, nil)
	d.pollInterval = time.Hour
	running(t, d.Run)

	return d
}

func mustSession(t *testing.T, d *Driver) *session {
	t.Helper()
	s, err := d.link.session(limited(t))
	if err != nil {
		t.Fatal(err)
	}

	return s
}

// TestGroupsShareTheConnection starts a unit of a group before and after a restart of the bus.
func TestGroupsShareTheConnection(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	lender := newDriver(t, f)
	d := newGroupDriver(t, lender, "db")
	for round, unit := range []string{"before.service", "after.service"} {
		f.target(d.targetUnit(level(0)), map[string]*fakeUnit{unit: {hold: true}})
		task := startInBackground(t, d, machine.StartUnits{Target: level(0)})
		f.called(t, "EnqueueUnitJob", round+1)
		f.finish(unit)
		wantMembers(t, task.wait(t), map[string]string{unit: "done"})
		s := mustSession(t, d)
		if s.conn != mustSession(t, lender).conn {
			t.Fatalf("%s: the group has a connection of its own", unit)
		}
		f.bus.Stop()
		<-s.done()
		f.bus.Start(t)
		f.connect(t)
	}
}

// TestEndOfAGroupKeepsTheConnection also starts the group more often than the bus would accept its match rules.
func TestEndOfAGroupKeepsTheConnection(t *testing.T) {
	t.Parallel()
	lender := newDriver(t, newFake(t))
	first := mustSession(t, lender)
	for range 120 {
		d := lender.ForGroup("db", nil)
		ctx, stop := context.WithCancel(t.Context())
		var run sync.WaitGroup
		run.Go(func() { _ = d.Run(ctx) })
		mustSession(t, d)
		stop()
		run.Wait()
	}
	if mustSession(t, lender).conn != first.conn {
		t.Error("the end of a group has closed the connection")
	}
}

// TestGroupsRespectTheCallLimitTogether makes more single calls than the bus allows for one connection, while systemd answers none.
// The calls of the second round meet those that the first has given up.
func TestGroupsRespectTheCallLimitTogether(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	lender := newDriver(t, f)
	sessions := make([]*session, 16)
	for i := range sessions {
		sessions[i] = mustSession(t, newGroupDriver(t, lender, fmt.Sprint("g", i)))
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for range 2 {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		var calls sync.WaitGroup
		for _, s := range slices.Repeat(sessions, 10) {
			calls.Go(func() {
				if _, err := s.loadedUnits(ctx, []string{"*"}); isRemote(err, busName+".Error.LimitsExceeded") {
					t.Error(err)
				}
			})
		}
		calls.Wait()
		cancel()
	}
}
