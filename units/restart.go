package units

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/godbus/dbus/v5"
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
	st, err := d.awaitNoJob(ctx, s, unit)
	if err != nil || st.active() {
		return err
	}

	return fmt.Errorf("it has not started again: %s", firstNonEmpty(s.failureReason(ctx, unit, st), st.activeState))
}

// ReloadUnit runs the reload command of a service if that is active, or once it is. failure says why the command has failed.
func (d *Driver) ReloadUnit(ctx context.Context, service string) (failure string, _ error) {
	s, err := d.link.session(ctx)
	if err != nil {
		return "", err
	}
	if st, err := d.awaitNoJob(ctx, s, service); err != nil || !st.active() {
		return "", err
	}
	_, err = s.enqueue(ctx, service, "try-reload", "fail")
	if refusal, isRefused := errors.AsType[*UnitError](err); isRefused {
		if refusal.Name == errDestructive { // it stops
			return "", nil
		}

		return refusal.Message, nil
	}
	if err != nil {
		return "", err
	}
	if st, err := d.awaitNoJob(ctx, s, service); err != nil || !st.active() {
		return "", err
	}
	var result, text dbus.Variant
	calls := s.callAll(ctx, []request{
		{unitObject(service), propertiesGet, []any{serviceInterface, "ReloadResult"}},
		{unitObject(service), propertiesGet, []any{serviceInterface, "StatusText"}},
	})
	if err := errors.Join(calls[0].Store(&result), calls[1].Store(&text)); err != nil || result.Value() == "success" {
		return "", err
	}

	return firstNonEmpty(fmt.Sprint(text.Value()), fmt.Sprint(result.Value())), nil
}

func (d *Driver) awaitNoJob(ctx context.Context, s *session, unit string) (*state, error) {
	for delay := jobBatchDelay; ; delay = min(2*delay, d.pollInterval) {
		if st, err := s.read(ctx, unit); err != nil || st.job == 0 {
			return st, err
		}
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}
