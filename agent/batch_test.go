package agent

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// slowStart is a systemd with slow starts and immediate stops.
type slowStart struct {
	idleUnits

	seen chan string // never full
}

func (u slowStart) Start(context.Context, machine.StartUnits, func(levels.Member)) ([]levels.Member, error) {
	time.Sleep(time.Second)
	u.seen <- "started"

	return nil, nil
}

func (u slowStart) Stop(context.Context, machine.StopUnits) ([]levels.Member, error) {
	u.seen <- "stopped"

	return nil, nil
}

// TestEmptyPlainTargetsKeepTheirOrder checks that starts and stops of an empty target run in order, and that the stop
// of another target does not wait for a start that hangs.
func TestEmptyPlainTargetsKeepTheirOrder(t *testing.T) {
	for name, c := range map[string]struct {
		members []string
		want    []string
	}{
		"empty":    {nil, []string{"started", "stopped", "started"}},
		"occupied": {[]string{"a.service"}, []string{"stopped", "started", "started"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				units := slowStart{seen: make(chan string, 3)}
				l := New(Options{Ports: Ports{Units: units}}).loop
				l.Units.Members = map[levels.Target][]string{levels.ReadyTarget(): c.members}
				l.Shared.Config.Store(&config.Config{})
				l.startUnits(machine.StartUnits{Target: levels.ReadyTarget()})
				synctest.Wait()
				l.Units.Stop(machine.StopUnits{Target: levels.ReadyTarget()})
				synctest.Wait()
				l.startUnits(machine.StartUnits{Target: levels.ReadyTarget()})
				l.Tasks.Wait()
				close(units.seen)
				if got := drained(units.seen); !slices.Equal(got, c.want) {
					t.Errorf("systemd saw %q, want %q", got, c.want)
				}
			})
		})
	}
}

// Members reports each call.
func (u slowStart) Members(context.Context) (map[levels.Target][]string, error) {
	u.seen <- "looked"

	return nil, nil
}

// silentSystem is a logind that never responds.
type silentSystem struct{ idleSystem }

func (silentSystem) Running(context.Context, string) (bool, error) { return true, nil }
func (silentSystem) CanSoftReboot(context.Context) (bool, error)   { return true, nil }
func (silentSystem) Inhibitors(context.Context) ([]string, error)  { return nil, nil }
func (silentSystem) Stopping(context.Context) (bool, error)        { return false, nil }

func (silentSystem) PreparingForShutdown(context.Context) (bool, error) { return false, errNoLogind }

// TestResyncWaitsForEmptyPlainTargets checks that a resync does not report a starting target as lost.
func TestResyncWaitsForEmptyPlainTargets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		units := slowStart{seen: make(chan string, 2)}
		l := New(Options{Ports: Ports{Units: units, System: silentSystem{}}}).loop
		l.Levels = machine.New(machine.Options{})
		l.Startup.AcceptsRequests, l.View = true, &levels.View{}
		l.Shared.Config.Store(&config.Config{})
		l.startUnits(machine.StartUnits{Target: levels.PlainTarget("spare")})
		l.startResync(0)
		l.Tasks.Wait()
		close(units.seen)
		if got, want := drained(units.seen), []string{"started", "looked"}; !slices.Equal(got, want) {
			t.Errorf("systemd saw %q, want %q", got, want)
		}
	})
}

// TestEmptyPlainTargetIsDelayed checks that a node that is a spare for a moment before it becomes vice starts only the
// vice's targets, and that a new master stops the target of the vice later. The targets stay in order.
func TestEmptyPlainTargetIsDelayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		units := &recordedOrders{}
		l := New(Options{Ports: Ports{Units: units}}).loop
		l.Levels = machine.New(machine.Options{})
		l.Shared.Config.Store(&config.Config{})
		began := time.Now()
		for _, role := range []levels.Role{levels.RoleSpare, levels.RoleVice} {
			l.startUnits(machine.StartUnits{Target: levels.PlainTarget(role.String())})
			if role == levels.RoleSpare {
				l.Units.Stop(machine.StopUnits{Target: levels.PlainTarget(role.String())})
			}
		}
		l.Tasks.Wait()
		if got := units.text(); got != "start vice" || time.Since(began) != emptyTargetDelay {
			t.Errorf("systemd was asked to %q after %v, want \"start vice\" after %v", got, time.Since(began), emptyTargetDelay)
		}
		began = time.Now()
		l.Units.Stop(machine.StopUnits{Target: levels.PlainTarget("vice")})
		l.startUnits(machine.StartUnits{Target: levels.PlainTarget("master")})
		l.startUnits(machine.StartUnits{Target: levels.ReadyTarget()})
		l.Tasks.Wait()
		if got := units.text(); got != "start vice, stop vice, start master, start ready" || time.Since(began) != emptyTargetDelay {
			t.Errorf("systemd was asked to %q after %v", got, time.Since(began))
		}
		// A new member is stopped, and its target does not start afterwards.
		l.startUnits(machine.StartUnits{Target: levels.PlainTarget("spare")})
		l.Units.Members = map[levels.Target][]string{levels.PlainTarget("spare"): {"a.service"}}
		l.Units.Stop(machine.StopUnits{Target: levels.PlainTarget("spare")})
		l.Tasks.Wait()
		if got := units.text(); got != "start vice, stop vice, start master, start ready, stop spare" {
			t.Errorf("systemd was asked to %q", got)
		}
	})
}

// recordedOrders records the requests to systemd.
type recordedOrders struct {
	idleUnits

	mu   sync.Mutex
	said []string
}

func (r *recordedOrders) say(verb string, target levels.Target) ([]levels.Member, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.said = append(r.said, verb+" "+target.String())

	return nil, nil
}

func (r *recordedOrders) text() string {
	r.mu.Lock()
	defer r.mu.Unlock()

	return strings.Join(r.said, ", ")
}

func (r *recordedOrders) Start(_ context.Context, action machine.StartUnits, _ func(levels.Member)) ([]levels.Member, error) {
	return r.say("start", action.Target)
}

func (r *recordedOrders) Stop(_ context.Context, action machine.StopUnits) ([]levels.Member, error) {
	return r.say("stop", action.Target)
}

func drained(from <-chan string) (all []string) {
	for text := range from {
		all = append(all, text)
	}

	return all
}
