package units

import (
	"context"
	"fmt"
	"time"
)

// Restart restarts a unit as "systemctl try-restart" does, together with the units that depend on it, and returns when it is active
// again. It never starts a unit that has been stopped, nor replaces a stop.
func (d *Driver) Restart(ctx context.Context, unit string) error {
	s, err := d.link.session(ctx)
	if err != nil {
		return err
	}
	s.resetStartLimits([]string{unit})
	if _, err := s.enqueue(ctx, unit, "try-restart", "fail"); err != nil {
		return err
	}
	for delay := jobBatchDelay; ; delay = min(2*delay, d.pollInterval) {
		switch st, err := s.read(ctx, unit); {
		case err != nil:
			return err
		case st.job != 0:
		case st.active():
			return nil
		default:
			return fmt.Errorf("it has not started again: %s", firstNonEmpty(s.failureReason(ctx, unit, st), st.activeState))
		}
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
