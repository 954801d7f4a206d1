package agent

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// fakeChecker reports one state for every order, on each heartbeat.
type fakeChecker struct {
	mu sync.Mutex
	// state is empty while the checker is silent.
	state     levels.CheckState
	output    string
	isMissing bool
	conn      net.Conn
	orders    []checkwire.Order
	tasks     sync.WaitGroup
}

func (f *fakeChecker) set(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

func (f *fakeChecker) dial(context.Context) (net.Conn, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.isMissing {
		return nil, errors.New("no socket")
	}
	theirs, conn := net.Pipe()
	f.conn, f.orders = conn, nil
	closed := make(chan struct{})
	f.tasks.Go(func() {
		defer close(closed)
		for decoder, request := json.NewDecoder(conn), (checkwire.Request{}); decoder.Decode(&request) == nil; request.Orders = nil {
			f.set(func() { f.orders = request.Orders })
		}
	})
	f.tasks.Go(func() {
		for {
			select {
			case <-closed:
				return
			case <-time.After(100 * time.Millisecond):
			}
			if report, isSilent := f.report(); !isSilent {
				_ = json.NewEncoder(conn).Encode(report)
			}
		}
	})

	return theirs, nil
}

func (f *fakeChecker) report() (report checkwire.Report, isSilent bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, order := range f.orders {
		report.Results = append(report.Results, checkwire.Result{ID: order.ID, State: f.state, Output: f.output})
	}

	return report, f.state == ""
}

// startWithChecks starts a single node with a check of the node, one of a unit of the master and one of a unit of the vice.
func startWithChecks(w *testEnv) (*fakeChecker, *agentProcess) {
	checker := &fakeChecker{state: levels.CheckPassing}
	w.t.Cleanup(checker.tasks.Wait)
	w.dialChecker = checker.dial
	w.addMember("master-1", "lead.service")
	w.addMember("vice-1", "second.service")
	for _, unit := range []string{"", "lead.service", "second.service"} {
		w.config.Checks = append(w.config.Checks, config.HealthCheck{Name: "of-" + unit, Kind: config.CheckTCP, Target: "127.0.0.1:1", Unit: unit})
	}
	process := w.startAgent()
	w.waitChecks("passing,passing,idle", false)

	return checker, process
}

func checkStates(status *levels.Status) string {
	var states []string
	for _, check := range status.Checks {
		states = append(states, string(check.State))
	}

	return strings.Join(states, ",")
}

func (t *testEnv) waitChecks(states string, isCheckerFailed bool) *levels.Status {
	t.t.Helper()

	return t.waitStatus("the checks "+states, func(s *levels.Status) bool {
		hasProblem := slices.ContainsFunc(s.Problems, func(text string) bool { return strings.Contains(text, checkwire.Service) })

		return checkStates(s) == states && hasProblem == isCheckerFailed
	})
}

func TestChecksAreUnknownWithoutTheChecker(t *testing.T) {
	runTest(t, func(w *testEnv) {
		checker, process := startWithChecks(w)
		defer process.end()
		checker.set(func() { checker.state = "" })
		if status := w.waitChecks("unknown,unknown,idle", true); len(status.Faults) > 0 {
			t.Errorf("got the faults %v, want none", status.Faults)
		}
		checker.set(func() { checker.state = levels.CheckPassing })
		w.waitChecks("passing,passing,idle", false)

		checker.set(func() { checker.isMissing, _ = true, checker.conn.Close() })
		w.waitChecks("unknown,unknown,idle", true)
		time.Sleep(time.Hour)
		checker.set(func() { checker.isMissing = false })
		time.Sleep(maxCheckerDelay + time.Second)
		if got := checkStates(process.agent.Status()); got != "passing,passing,idle" {
			t.Errorf("after the repair of the checker: got %s", got)
		}
	})
}

// TestChecksOutlastARestart also checks that reports without a change write nothing to the boot log.
func TestChecksOutlastARestart(t *testing.T) {
	runTest(t, func(w *testEnv) {
		checker, process := startWithChecks(w)
		process.end()
		w.set(func() { w.shown = nil })
		process = w.startAgent()
		defer process.end()
		time.Sleep(time.Minute)
		var before int
		w.set(func() { before = w.appends })
		time.Sleep(time.Minute)
		w.set(func() {
			if w.appends != before {
				t.Errorf("got %d writes in an idle minute, want none", w.appends-before)
			}
			for _, status := range w.shown {
				if got := checkStates(status); got != "passing,passing,idle" {
					t.Errorf("after the restart: got %s", got)
				}
			}
		})
		checker.set(func() {
			if len(checker.orders) != 2 || checker.orders[0].State != levels.CheckPassing {
				t.Errorf("got the orders %+v, want two that continue as passing", checker.orders)
			}
		})
	})
}

// TestStandbyMustNotAnswerOnACheckedPort lets a process outside of all units, such as a maintenance page, answer the check of
// the master's service on the standbys.
func TestStandbyMustNotAnswerOnACheckedPort(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		time.Sleep(time.Minute)
		isReported := slices.ContainsFunc(c.nodes["n2"].agent.Status().Problems, func(text string) bool {
			return strings.Contains(text, "outside its unit")
		})
		_, err := c.requestOn("n1", "", machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n2", DryRun: true})
		if !isReported || !errors.Is(err, levels.ErrRefused) {
			t.Errorf("the process is reported: %t; the switchover: %v", isReported, err)
		}
	}, func(c *cluster) {
		for _, w := range c.nodes {
			w.config.Checks = []config.HealthCheck{{Name: "page", Kind: config.CheckTCP, Target: "127.0.0.1:80", Unit: "lead.service"}}
			w.dialChecker = func(ctx context.Context) (net.Conn, error) {
				checker := &fakeChecker{state: levels.CheckPassing}
				c.t.Cleanup(checker.tasks.Wait)

				return checker.dial(ctx)
			}
		}
	})
}

// TestStartPeriodIsTheStartTimeout reads the time that the checker is told to give a unit after its start.
func TestStartPeriodIsTheStartTimeout(t *testing.T) {
	runTest(t, func(w *testEnv) {
		checker, process := startWithChecks(w)
		defer process.end()
		checker.set(func() {
			if got, want := checker.orders[1], 90*time.Second; got.Check.Unit != "lead.service" || got.StartTimeout != want {
				t.Errorf("got %v for %q, want %v", got.StartTimeout, got.Check.Unit, want)
			}
		})
	})
}

// TestExitThatOnlyTheCheckerHasSeenIsNoSuccess withholds systemd's signal. A unit that waits for its socket is inactive too.
func TestExitThatOnlyTheCheckerHasSeenIsNoSuccess(t *testing.T) {
	for _, hasExited := range []bool{true, false} {
		runTest(t, func(w *testEnv) {
			w.memberTime = 50 * time.Millisecond // so that a resync takes time
			checker, process := startWithChecks(w)
			defer process.end()
			if hasExited {
				w.set(func() { w.ended["lead.service"] = "exited with status 0" })
			}
			checker.set(func() { checker.state, checker.output = levels.CheckIdle, "lead.service is inactive" })
			status := w.waitStatus("a verdict", func(s *levels.Status) bool {
				verdict := diagnose.MasterVerdict(s)

				return s.Checks[1].State == levels.CheckIdle && (verdict.Failure != "" || verdict.Pending == "")
			})
			if verdict := diagnose.MasterVerdict(status); (verdict.Failure != "") != hasExited {
				t.Errorf("the unit has exited: %t; got %+v", hasExited, verdict)
			}
		})
	}
}

// TestStandbyWithoutAVerdictPromisesNoFailover keeps a check of both standbys unknown, as in a start period.
func TestStandbyWithoutAVerdictPromisesNoFailover(t *testing.T) {
	for name, want := range map[string]struct {
		isOfOneNode, canFailOver bool
	}{
		"default":  {},
		"one_node": {isOfOneNode: true, canFailOver: true},
	} {
		var standby *fakeChecker
		runClusterTest(t, func(c *cluster) {
			c.waitPermits()
			time.Sleep(time.Minute)
			for node, w := range c.nodes {
				status := w.agent.Status()
				if diagnose.SurvivesMasterLoss(status) != want.canFailOver || diagnose.IsHealthy(status) != want.canFailOver {
					t.Errorf("%s, on %s: got %v", name, node, diagnose.Attention(status))
				}
			}
			standby.set(func() { standby.state = levels.CheckPassing })
			time.Sleep(time.Minute)
			if status := c.nodes["n1"].agent.Status(); !diagnose.SurvivesMasterLoss(status) {
				t.Errorf("%s, after one standby has passed: got %v", name, diagnose.Attention(status))
			}
		}, func(c *cluster) {
			for node, w := range c.nodes {
				checker := &fakeChecker{state: levels.CheckUnknown}
				switch node {
				case "n1":
					checker.state = levels.CheckPassing
				case "n3":
					standby = checker
				}
				c.t.Cleanup(checker.tasks.Wait)
				w.dialChecker = checker.dial
				w.config.Checks = []config.HealthCheck{{Name: "db", Kind: config.CheckCommand, Weight: levels.CheckMajor}}
				w.config.Levels.Recovery.Checks = map[string]recovery.CheckTiming{"db": {PassesOnOne: want.isOfOneNode}}
			}
		})
	}
}
