package main

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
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
	wait := cli.BeginWait(ctx, "the agent to answer")
	defer wait.End()
	for {
		status, err := agent.Status(ctx)
		switch {
		case err == nil && cli.IsSettled(status):
			return status, nil
		case err != nil && ctx.Err() == nil && !cli.IsTransient(err):
			return nil, err
		case err == nil:
			wait.Set(cmp.Or(awaitedByNode(status), "the node, which is "+status.State.String()))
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
