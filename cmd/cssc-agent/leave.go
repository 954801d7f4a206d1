package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

const (
	// emergencyDefault is the time limit of the callbacks if the agent does not report
	// shutdown.emergency.
	emergencyDefault = 45 * time.Second
	// askTimeout limits the requests before the wait for the callbacks.
	askTimeout = 5 * time.Second
)

// leave requests a shutdown while systemd stops the node and logind has not announced it, so that
// the callbacks of shut are called. A missing agent is not an error, because systemd stops the units
// anyway.
func leave(ctx context.Context, s settings, out io.Writer) error {
	asking, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if !isSystemStopping(asking, s) {
		_, _ = fmt.Fprintln(out, "cssc-agent leave: the system is not shutting down, nothing to do")

		return nil
	}
	client, err := dbusapi.Connect(asking, dbusapi.ClientOptions{Address: s.bus})
	if err != nil {
		_, _ = fmt.Fprintf(out, "cssc-agent leave: no agent, nothing to do: %v\n", err)

		return nil
	}
	defer func() { _ = client.Close() }()
	id, err := client.RequestOperation(asking, dbusapi.OperationRequest{
		Kind: levels.OperationShutdown, Mode: levels.ModeReboot, Reason: "the system is shutting down without logind",
	})
	switch {
	case errors.Is(err, levels.ErrRefused), errors.Is(err, dbusapi.ErrNoAgent):
		_, _ = fmt.Fprintf(out, "cssc-agent leave: nothing to do: %v\n", err)

		return nil
	case err != nil:
		return fmt.Errorf("leave: %w", err)
	}
	waiting, cancelWait := context.WithTimeout(ctx, emergency(asking, client))
	defer cancelWait()
	if _, err := client.WaitOperation(waiting, id); err != nil {
		_, _ = fmt.Fprintf(out, "cssc-agent leave: not every callback was answered in time: %v\n", err)
	}

	return nil
}

// isSystemStopping asks PID 1 whether the system is stopping. If an operator stops
// cssc-leave.service, the node must stay up.
func isSystemStopping(ctx context.Context, s settings) bool {
	system := units.NewSystem(units.Options{Address: s.bus})
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { _ = system.Run(ctx) })
	stopping, err := system.Stopping(ctx)

	return err == nil && stopping
}

// emergency returns the time limit of the callbacks.
func emergency(ctx context.Context, client *dbusapi.Client) time.Duration {
	value, err := client.Config(ctx, "shutdown.emergency")
	if usec, ok := value.(uint64); err == nil && ok {
		return time.Duration(usec) * time.Microsecond
	}

	return emergencyDefault
}
