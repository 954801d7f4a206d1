package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/linux/process"
)

const (
	// waitLogInterval is the interval at which a wait logs its cause.
	waitLogInterval = 10 * time.Second
	// stopSignalDelay is how much later than the main process this one may get the signal of a stop.
	stopSignalDelay = 200 * time.Millisecond
)

// waitForCheck repeats a check until it passes once. systemd and the level limit the time.
func waitForCheck(ctx context.Context, checks []config.HealthCheck, name string, log io.Writer) error {
	i := slices.IndexFunc(checks, func(check config.HealthCheck) bool { return check.Name == name })
	if i < 0 {
		_, _ = fmt.Fprintf(log, "the active configuration has no check %q, so there is nothing to wait for\n", name)

		return nil // the configuration was replaced during the start
	}
	probe := &prober{check: checks[i], authorities: &systemAuthorities{}}
	defer probe.link.close()
	_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) // the control group is the service's, so commands get none
	service, _ := strconv.Atoi(os.Getenv("MAINPID"))
	logAt := time.Now().Add(time.Second)
	for delay := firstRetryDelay; ; delay = min(delay*3/2, probe.check.Interval) {
		failure := probe.run(ctx)
		process.KillChildren(killTimeout, nil)
		if failure == "" {
			return nil
		}
		hasExited := service > 0 && errors.Is(unix.Kill(service, 0), unix.ESRCH)
		if hasExited {
			delay = stopSignalDelay
		}
		if time.Now().After(logAt) {
			logAt = time.Now().Add(waitLogInterval)
			_, _ = fmt.Fprintf(log, "waiting for check %s: %s\n", name, failure)
		}
		if !async.Sleep(ctx, delay) {
			_, _ = fmt.Fprintf(log, "the start was ended before check %s passed\n", name)

			return nil // systemd has its own result; a failure would mark a unit that was merely stopped
		}
		if hasExited {
			return fmt.Errorf("the service has exited before check %s passed: %s", name, failure)
		}
	}
}
