package lab

import (
	"context"
	"fmt"
	"time"
)

// TB is the part of testing.TB that the lab uses. Commands implement it too.
type TB interface {
	Helper()
	Name() string
	Logf(format string, args ...any)
	Fatalf(format string, args ...any)
	Cleanup(cleanup func())
	Failed() bool
}

// Await polls once a tick. After a slow check, such as a command in a node, it pauses for pauseFactor times as long, up to
// maxPause, so that waiting tests leave the CPU to their nodes.
const (
	tick        = 25 * time.Millisecond
	pauseFactor = 4
	maxPause    = 100 * time.Millisecond
)

// Await calls check until it returns nil, and returns the last error after the limit. Only this function of
// the lab and of the integration tests polls, for states of a container that cause no event outside of it.
func Await(ctx context.Context, limit time.Duration, check func() error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		begin := time.Now()
		err := check()
		if err == nil {
			return nil
		}
		took := time.Since(begin)
		select {
		case <-ctx.Done():
			return fmt.Errorf("not within %v: %w", limit, err)
		case <-time.After(max(tick-took, min(pauseFactor*took, maxPause))):
		}
	}
}

// Eventually is Await, and ends the test on an error.
func Eventually(t TB, limit time.Duration, what string, check func() error) {
	t.Helper()
	if err := Await(context.Background(), limit, check); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// Pause waits for a step of a scenario or of an observer, and reports whether the context still lasts.
func Pause(ctx context.Context, length time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(length):
	}

	return ctx.Err() == nil
}
