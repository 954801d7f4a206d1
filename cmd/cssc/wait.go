package main

import (
	"context"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

// waitSettled waits until no run is in progress, and returns the status at that time.
func waitSettled(ctx context.Context, agent *connection) (*levels.Status, error) {
	events, err := agent.Events(ctx)
	if err != nil {
		return nil, err
	}
	ticker := time.NewTicker(time.Second) // for changes without an event
	defer ticker.Stop()
	for {
		status, err := agent.Status(ctx)
		switch {
		case err == nil && isSettled(status):
			return status, nil
		case err != nil && ctx.Err() == nil && !isTransient(err):
			return nil, err
		}
		select {
		case _, open := <-events:
			if !open && ctx.Err() == nil {
				return nil, fmt.Errorf("wait for the node to settle: %w", dbusapi.ErrNoBus)
			}
		case <-ticker.C:
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			return nil, fmt.Errorf("wait for the node to settle: %w", ctx.Err())
		}
	}
}

// isSettled reports whether the node is up or down without a run, or a run is held.
func isSettled(status *levels.Status) bool {
	if status.Run != nil {
		return status.Run.Phase == levels.PhaseHeld
	}

	return !status.Syncing && (status.State == levels.StateUp || status.State == levels.StateDown)
}

// isTransient reports whether a request can be repeated: the agent is missing, starting or busy, or
// has not answered in time.
func isTransient(err error) bool {
	return isAny(err, dbusapi.ErrNoAgent, levels.ErrTryAgain, dbusapi.ErrTimeout, levels.ErrBusy)
}

// pollInterval is the interval at which pollStatus reads the status.
const pollInterval = 250 * time.Millisecond

// pollStatus reads the status until isDone accepts it, and ignores transient errors. If ctx ends first, it returns ctx.Err().
func pollStatus(ctx context.Context, read func(context.Context) (*levels.Status, error), isDone func(*levels.Status) bool) error {
	for {
		status, err := read(ctx)
		switch {
		case err == nil && isDone(status):
			return nil
		case err != nil && !isTransient(err) && ctx.Err() == nil:
			return err
		case !sleep(ctx, pollInterval):
			return ctx.Err()
		}
	}
}

// sleep waits for d and returns true, unless ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// untilDone calls a function that cannot be interrupted, and returns early if ctx ends.
func untilDone[T any](ctx context.Context, call func() (T, error)) (T, error) {
	var result, zero T
	done := make(chan error, 1) // buffered, so that a late result does not block the goroutine
	go func() {
		var err error
		result, err = call()
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return zero, ctx.Err()
	}
}
