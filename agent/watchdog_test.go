package agent

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/linux/watchdog"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// fakeWatchdog is a guard whose driver adds extra to each timeout.
type fakeWatchdog struct {
	mu     sync.Mutex
	err    error
	extra  time.Duration
	term   uint64
	budget watchdog.Budget
	isNew  bool
	driver string
}

func (f *fakeWatchdog) with(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

func (f *fakeWatchdog) Ask(_ context.Context, r watchdog.Request) (state watchdog.State, err error) {
	f.with(func() {
		if err = f.err; err == nil {
			f.term = max(f.term, r.Term)
			state = watchdog.State{Device: r.Device, Identity: f.driver, Requested: r.Timeout, Timeout: r.Timeout + f.extra, Term: r.Term}
		}
	})

	return state, err
}

func (f *fakeWatchdog) CountBoot(levels.Instant) (budget watchdog.Budget, isNew bool, err error) {
	f.with(func() { budget, isNew, f.isNew = f.budget, f.isNew, false })

	return budget, isNew, nil
}

func (f *fakeWatchdog) ClearBudget() error {
	f.with(func() { f.budget = watchdog.Budget{} })

	return nil
}

func (f *fakeWatchdog) state() (term uint64, resets int) {
	f.with(func() { term, resets = f.term, f.budget.Resets })

	return term, resets
}

// withWatchdogs gives n1, n2 and n3 these devices.
func withWatchdogs(devices ...*fakeWatchdog) func(c *cluster) {
	return func(c *cluster) {
		for i, id := range []levels.NodeID{"n1", "n2", "n3"} {
			w := c.nodes[id]
			w.watchdog, w.config.Mastership.Watchdog, w.config.Mastership.WatchdogTimeout = devices[i], "/dev/watchdog0", 10*time.Second
		}
	}
}

func hasDiagnosis(s *levels.Status, kind levels.ProblemKind, text string) bool {
	return slices.ContainsFunc(s.Diagnosis, func(p levels.Problem) bool { return p.Kind == kind && strings.Contains(p.Text, text) })
}

func TestWatchdogFaultsAreReportedEarly(t *testing.T) {
	t.Parallel()
	master, vice, spare := &fakeWatchdog{}, &fakeWatchdog{err: errors.New("it is missing")}, &fakeWatchdog{extra: time.Second}
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.nodes["n2"].waitStatus("the fault", func(s *levels.Status) bool { return hasDiagnosis(s, levels.ProblemWatchdogFailed, "it is missing") })
		c.nodes["n3"].waitStatus("the rounding", func(s *levels.Status) bool {
			return hasDiagnosis(s, levels.ProblemWatchdogRounded, "11s instead of 10s")
		})
		vice.with(func() { vice.err = nil })
		status := c.nodes["n2"].waitStatus("the repair", func(s *levels.Status) bool { return !hasDiagnosis(s, levels.ProblemWatchdogFailed, "") })
		for device, want := range map[*fakeWatchdog]uint64{master: uint64(status.Term), vice: 0, spare: 0} {
			if got, _ := device.state(); got != want {
				t.Errorf("a device is armed for term %d, want %d", got, want)
			}
		}
	}, withWatchdogs(master, vice, spare))
}

// bootWithResets lets a node find that it was reset twice.
func (c *cluster) bootWithResets(id levels.NodeID, device *fakeWatchdog) {
	device.with(func() {
		device.budget, device.isNew = watchdog.Budget{Resets: 2, Until: c.nodes[id].now().Add(10 * time.Minute)}, true
	})
	for range 2 {
		c.killAgent(id)
		c.lives[id] = c.nodes[id].startAgent()
		time.Sleep(testLease)
	}
}

func TestNodeWithRepeatedResetsGoesLast(t *testing.T) {
	t.Parallel()
	reset := &fakeWatchdog{}
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		n2 := c.nodes["n2"]
		c.bootWithResets("n2", reset)
		time.Sleep(2 * time.Minute)
		n2.waitStatus("the back-off", func(s *levels.Status) bool {
			return s.Role == levels.RoleSpare && hasDiagnosis(s, levels.ProblemPromoteFailed, "reset with an armed watchdog, 2 times in a row")
		})
		c.killAgent("n1")
		c.waitRole("n3", levels.RoleMaster)
		if _, _, err := n2.agent.Operation(c.t.Context(), machine.OperationRequested{Kind: levels.OperationQualify}); err != nil {
			t.Fatal(err)
		}
		n2.waitStatus("the end of the back-off", func(s *levels.Status) bool { return len(s.Faults) == 0 })
		if _, resets := reset.state(); resets != 0 || n2.now() > levels.Instant(5*time.Minute) {
			t.Errorf("n2 has %d resets after the unlock, and is fit at %v", resets, time.Duration(n2.now()))
		}
	}, withWatchdogs(&fakeWatchdog{}, reset, &fakeWatchdog{}))
}

func TestNodeWithRepeatedResetsServesIfNoOtherCan(t *testing.T) {
	t.Parallel()
	reset := &fakeWatchdog{}
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.requireDoneOn("n2", "n2", lockRequest)
		begin := time.Now()
		c.bootWithResets("n3", reset)
		c.killAgent("n1")
		c.waitRole("n3", levels.RoleMaster)
		if took := time.Since(begin); took > 30*time.Second {
			t.Errorf("n3 is master after %v", took)
		}
	}, withWatchdogs(&fakeWatchdog{}, &fakeWatchdog{}, reset))
}

func TestBackoffAfterResetsEndsInTime(t *testing.T) {
	t.Parallel()
	reset := &fakeWatchdog{}
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.bootWithResets("n3", reset)
		for _, want := range []int{1, 0} {
			time.Sleep(9 * time.Minute)
			if faults := c.nodes["n3"].agent.Status().Faults; len(faults) != want {
				t.Errorf("the faults are %v, want %d", faults, want)
			}
		}
		c.requireDoneOn("n1", "n1", machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n3"})
	}, withWatchdogs(&fakeWatchdog{}, &fakeWatchdog{}, reset))
}

func TestAnHourAsMasterClearsTheResets(t *testing.T) {
	t.Parallel()
	master, vice := &fakeWatchdog{budget: watchdog.Budget{Resets: 1}}, &fakeWatchdog{budget: watchdog.Budget{Resets: 1}}
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		for _, want := range []int{1, 0} {
			time.Sleep(31 * time.Minute)
			_, ofMaster := master.state()
			if _, ofVice := vice.state(); ofMaster != want || ofVice != 1 {
				t.Errorf("master and vice have %d and %d resets, want %d and 1", ofMaster, ofVice, want)
			}
		}
	}, withWatchdogs(master, vice, &fakeWatchdog{}))
}
