package cli

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
)

// IsSettled reports whether the node is up or down without a run, or a run is held.
func IsSettled(status *levels.Status) bool {
	if status.Run != nil {
		return status.Run.Phase == levels.PhaseHeld
	}

	return !status.Syncing && (status.State == levels.StateUp || status.State == levels.StateDown)
}

// IsTransient reports whether a request can be repeated: the agent is missing, starting or busy, or
// has not answered in time.
func IsTransient(err error) bool {
	return IsAny(err, dbusapi.ErrNoAgent, levels.ErrTryAgain, dbusapi.ErrTimeout, levels.ErrBusy)
}

// The delay between two tries of Poll grows from firstPollDelay to PollInterval.
const (
	firstPollDelay = 10 * time.Millisecond
	PollInterval   = 250 * time.Millisecond
)

// Poll calls try until it is done, and returns its error. An error of a try that is not done is an obstacle that may pass. Poll
// returns it when patience has run out, or when ctx ends; a patience of 0 has no end. Without an obstacle, the end of ctx is the
// error. what is as for BeginWait, and try can replace it.
func Poll(ctx context.Context, what string, patience time.Duration, try func(*Wait) (isDone bool, err error)) error {
	wait := BeginWait(ctx, what)
	defer wait.End()
	for began, delay := time.Now(), firstPollDelay; ; delay = min(delay*3/2, PollInterval) {
		isDone, err := try(wait)
		if isDone || err != nil && patience > 0 && time.Since(began) > patience {
			return err
		}
		if !async.Sleep(ctx, delay) {
			return cmp.Or(err, ctx.Err())
		}
	}
}

// PollStatus is Poll until isDone accepts the status. It ignores transient errors.
func PollStatus(
	ctx context.Context, what string, read func(context.Context) (*levels.Status, error), isDone func(*levels.Status) bool,
) error {
	return Poll(ctx, what, 0, func(*Wait) (bool, error) {
		status, err := read(ctx)
		if err != nil && !IsTransient(err) && ctx.Err() == nil {
			return true, err
		}

		return err == nil && isDone(status), nil
	})
}

// WhileBusy repeats a request that the agent refuses as busy. what and patience are as for Poll.
func WhileBusy(ctx context.Context, what string, patience time.Duration, send func() error) error {
	return Poll(ctx, what, patience, func(*Wait) (bool, error) {
		err := send()

		return !errors.Is(err, levels.ErrBusy), err
	})
}

// UntilDone calls a function that cannot be interrupted, and returns early if ctx ends.
func UntilDone[T any](ctx context.Context, call func() (T, error)) (T, error) {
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
