package fencing

import (
	"context"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/linux/watchdog"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	// guardTimeout bounds a request to the guard, which may have to restart and to wait for systemd.
	guardTimeout = 10 * time.Second
	// watchdogCheckInterval is the interval for checking the device and systemd's settings. watchdogRetryDelay replaces it after an error.
	watchdogCheckInterval = time.Minute
	watchdogRetryDelay    = 5 * time.Second

	topicWatchdog        = "hardware watchdog"
	topicWatchdogTimeout = "hardware watchdog timeout"
	callWatchdogBudget   = "count of watchdog resets"
)

// watchdogPart has the guard check the hardware watchdog, and arm it for each term of this node. The guard disarms it by itself.
type watchdogPart struct {
	*Feature

	// sent is the newest request, and outstanding the number of those without an answer.
	sent        watchdog.Request
	outstanding int
	// checkAt is when the request is repeated, or 0.
	checkAt levels.Instant
	// hasFailed reports that the last answer was an error.
	hasFailed bool
	// hasResets reports that the budget is not empty. stableAt is when this mastership clears it, or 0.
	hasResets bool
	stableAt  levels.Instant
}

// request returns the configured device, without a term.
func (w *watchdogPart) request() watchdog.Request {
	c := w.Config()
	if c.Mastership.Watchdog == "" || w.ports.Watchdog == nil || !c.Levels.Eligible || c.ClusterOfOne() {
		return watchdog.Request{}
	}

	return watchdog.Request{Device: c.Mastership.Watchdog, Timeout: c.Mastership.WatchdogTimeout}
}

// arm arms the device for a term of this node, and calls then with the longest time from a feed to the reset. It is 0 after an error,
// and without a device; only then does the call come at once.
func (w *watchdogPart) arm(term levels.Term, then func(timeout time.Duration, err error)) {
	request := w.request()
	if request.Device == "" {
		then(0, nil)

		return
	}
	request.Term = uint64(term)
	w.send(request, then)
}

func (w *watchdogPart) send(request watchdog.Request, then func(timeout time.Duration, err error)) {
	w.sent = request
	w.outstanding++
	w.Tasks.Run(guardTimeout, func(ctx context.Context) tasks.Result {
		state, err := w.ports.Watchdog.Ask(ctx, request)

		return func() {
			w.outstanding--
			if request == w.sent {
				w.report(request, state, err)
			}
			if err != nil {
				state.Timeout = 0
			}
			then(state.ResetTime(), err)
		}
	})
}

func (w *watchdogPart) report(request watchdog.Request, state watchdog.State, err error) {
	now := w.Clock()
	w.checkAt = now.Add(watchdogCheckInterval)
	switch {
	case request.Device == "" && state.Device == "": // also if the guard is gone
		w.checkAt = 0
		err = nil
	case err != nil:
		w.checkAt = now.Add(watchdogRetryDelay)
	}
	if request.Device != "" {
		err = problems.Wrap(err, "the hardware watchdog cannot prove that this node has stopped")
	}
	w.hasFailed = err != nil
	w.Problems.Check(topicWatchdog, levels.ProblemWatchdogFailed, err)
	w.Problems.SetIf(err == nil && request.Timeout == state.Requested && state.Timeout != state.Requested, topicWatchdogTimeout,
		levels.ProblemWatchdogRounded, fmt.Sprintf("the driver of %s uses a timeout of %[2]v instead of %v, and the next master waits by "+
			"that; set watchdog_timeout = \"%[2]v\"", state.Device, state.Timeout, state.Requested))
}

func (w *watchdogPart) deadline() levels.Instant {
	return min(timers.If(w.checkAt != 0 && w.outstanding == 0, w.checkAt), timers.IfSet(w.stableAt))
}

// follow sends the guard a new configuration or term, and repeats the last request in time.
func (w *watchdogPart) follow(now levels.Instant) {
	switch {
	case !w.hasResets || !w.View.MasterReady || w.View.Role != levels.RoleMaster:
		w.stableAt = 0
	case w.stableAt == 0:
		w.stableAt = now.Add(watchdog.StableTime)
	case now >= w.stableAt:
		w.forgetResets()
	}
	request := w.request()
	if request.Device != "" {
		request.Term = uint64(w.Election.Machine.Lease().Term)
	}
	if request.Term == 0 && w.sent.Term != 0 { // at the end of a lease, guard and systemd have more urgent work
		w.sent.Term = 0
		w.checkAt = now.Add(watchdogRetryDelay)
	}
	if w.outstanding == 0 && (request != w.sent || w.checkAt != 0 && now >= w.checkAt) {
		w.send(request, func(time.Duration, error) {})
	}
}

// countBoot begins the back-off of a node that keeps being reset. A restored machine has it already, unless it is new.
func (w *watchdogPart) countBoot() {
	if w.request().Device == "" {
		return
	}
	now := w.Clock()
	budget, isNew, err := w.ports.Watchdog.CountBoot(now)
	w.Problems.Check(callWatchdogBudget, levels.ProblemStateUnwritable, err)
	w.hasResets = budget.Resets > 0
	if budget.Until > now && (isNew || !w.Startup.IsRestored) {
		w.Push(machine.ResetsCounted{Resets: budget.Resets, Until: budget.Until})
	}
}

// noteUnlock takes an unlock for the operator's word that the cause of the resets is gone.
func (w *watchdogPart) noteUnlock(request *core.Request, response core.Response) {
	event, ok := request.Event.(machine.OperationRequested)
	if ok && event.Kind == levels.OperationQualify && !event.DryRun && response.Err == nil {
		w.forgetResets()
	}
}

// forgetResets clears the budget.
func (w *watchdogPart) forgetResets() {
	if !w.hasResets {
		return
	}
	w.hasResets = false
	w.stableAt = 0
	w.Tasks.Call(tasks.Call{Name: callWatchdogBudget, Kind: levels.ProblemStateUnwritable, Timeout: guardTimeout},
		func(context.Context) error { return w.ports.Watchdog.ClearBudget() })
}
