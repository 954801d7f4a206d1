package cli

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/dbusapi"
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

// PollInterval is the interval at which PollStatus reads the status.
const PollInterval = 250 * time.Millisecond

// PollStatus reads the status until isDone accepts it, and ignores transient errors. If ctx ends first, it returns ctx.Err().
// what is as for BeginWait.
func PollStatus(
	ctx context.Context, what string, read func(context.Context) (*levels.Status, error), isDone func(*levels.Status) bool,
) error {
	defer BeginWait(ctx, what).End()
	for {
		status, err := read(ctx)
		switch {
		case err == nil && isDone(status):
			return nil
		case err != nil && !IsTransient(err) && ctx.Err() == nil:
			return err
		case !Sleep(ctx, PollInterval):
			return ctx.Err()
		}
	}
}

// Sleep waits for d and returns true, unless ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
