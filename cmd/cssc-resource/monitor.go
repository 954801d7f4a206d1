package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/resource"
	"github.com/cssc-ha/cssc/internal/base/async"
)

// maxUnanswered is the number of monitors in a row without an answer after which the resource has failed.
const maxUnanswered = 2

// monitor reports to systemd that the resource runs, and returns an error when it has failed.
func (c *control) monitor(ctx context.Context) error {
	watchdog, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	go keepAlive(watchdog)
	started, err := c.load()
	if err == nil && started == nil {
		err = errors.New("it is not started; run: cssc sync")
	}
	if err == nil && started.Failed {
		c.notify("STATUS=restarting the resource")
		if _, err = c.systemctl(ctx, "reload", started.Resource.Unit()); err != nil {
			return fmt.Errorf("it has failed and cannot be restarted: %w", err)
		}
		started, err = c.load()
	}
	if err != nil {
		return err
	}
	agent, err := resource.Find(c.root, started.Resource.Agent)
	if err != nil {
		return err
	}
	runner := resource.NewRunner(agent, c.log)
	limits := started.Limits
	call := resource.Call{Action: "monitor", Limit: limits.Monitor, Resource: started.Resource, Interval: limits.Interval}
	err = c.watch(ctx, limits.Interval, func() resource.Result {
		result := runner.Run(ctx, call)
		result.Warning = cmp.Or(result.Warning, started.Warning)

		return result
	})
	if err != nil {
		started.Failed = true
		err = errors.Join(err, c.save(started))
	}

	return err
}

// watch asks the agent at each interval until ctx ends or the resource has failed.
func (c *control) watch(ctx context.Context, interval time.Duration, ask func() resource.Result) error {
	var m monitoring
	for last := ""; ; {
		result := ask()
		if ctx.Err() != nil {
			return nil //nolint:nilerr // a requested stop
		}
		wasReady := m.isReady
		repeat, err := m.judge(result)
		if err != nil {
			return err
		}
		if text := describe(result, interval); text != last {
			last = text
			c.notify("STATUS=" + text)
			if result.Err != nil || result.Warning != "" {
				_, _ = fmt.Fprintf(c.log, "<4>%s: %s\n", c.name, text)
			}
		}
		if m.isReady && !wasReady {
			c.notify(daemon.SdNotifyReady)
		}
		if repeat {
			continue
		}
		if !async.Sleep(ctx, interval) {
			return nil
		}
	}
}

// monitoring is what the monitors have shown so far.
type monitoring struct {
	// isReady reports whether one has found the resource running.
	isReady bool
	// unanswered counts the last ones in a row that had no answer.
	unanswered int
}

// judge returns an error if the resource has failed, and reports whether to repeat the monitor at once.
func (m *monitoring) judge(result resource.Result) (repeat bool, err error) {
	switch result.Outcome {
	case resource.Succeeded:
		m.isReady = true
		m.unanswered = 0
	case resource.Failed:
		return false, result.Err
	case resource.Unanswered:
		m.unanswered++
		if m.unanswered >= maxUnanswered {
			return false, fmt.Errorf("%w; %d times in a row", result.Err, m.unanswered)
		}

		return true, nil
	case resource.NotExecuted: // nothing is known about the resource
		if !m.isReady {
			return false, result.Err
		}
	}

	return false, nil
}

// describe returns the status of the unit. cssc-agent shows all but the last form as a problem.
func describe(result resource.Result, interval time.Duration) string {
	switch {
	case result.Err != nil:
		return "the last monitor returned no result: " + result.Err.Error()
	case result.Warning != "":
		return result.Warning
	}

	return fmt.Sprintf("%s every %s", config.HealthyMonitorStatus, interval)
}

// keepAlive pings the watchdog of systemd until ctx ends.
func keepAlive(ctx context.Context) {
	interval, _ := daemon.SdWatchdogEnabled(false)
	for ticks := time.Tick(interval / 3); ; { // without a watchdog there are no ticks
		select {
		case <-ticks:
			notify(daemon.SdNotifyWatchdog)
		case <-ctx.Done():
			return
		}
	}
}
