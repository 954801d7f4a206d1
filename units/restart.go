package units

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/async"
)

// Restart restarts a unit as "systemctl try-restart" does, together with the units that depend on it, and returns when it is active
// again. It never starts a unit that has been stopped, nor replaces its stop. The running service of a socket is restarted with it.
func (d *Driver) Restart(ctx context.Context, unit string) error {
	s, err := d.link.session(ctx)
	if err != nil {
		return err
	}
	restarted, err := s.enqueueRestart(ctx, unit)
	if err != nil {
		return err
	}
	for _, name := range restarted {
		st, err := d.awaitNoJob(ctx, s, name)
		for err == nil && s.isRetried(ctx, name, st) && async.Sleep(ctx, d.pollInterval) {
			st, err = d.awaitNoJob(ctx, s, name)
		}
		if err != nil {
			return err
		}
		if !st.active() {
			subject := map[bool]string{true: "it", false: name}[name == unit]

			return fmt.Errorf("%s has not started again: %s", subject, cmp.Or(s.failureReason(ctx, name, st), st.activeState))
		}
		d.watch.forgetRestart(name)
	}

	return nil
}

// enqueueRestart returns the units to wait for: the unit, and the running service of a socket.
func (s *session) enqueueRestart(ctx context.Context, unit string) ([]string, error) {
	st, err := s.read(ctx, unit)
	if err != nil {
		return nil, err
	}
	s.resetStartLimits([]string{unit})
	service := s.runningService(ctx, st)
	switch {
	case service == nil || !st.active() || st.job != 0 || slices.Contains(service.needs, unit):
		_, err = s.enqueue(ctx, unit, "try-restart", "fail")

		return []string{unit}, err
	case slices.Contains(st.needs, service.id):
		_, err = s.enqueue(ctx, service.id, "try-restart", "fail")
	default:
		_, err = s.enqueueAroundService(ctx, unit, "try-restart", service.id)
	}

	return []string{unit, service.id}, err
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
	properties, err := s.unitProperties(ctx, service, "Service.ReloadResult", "Service.StatusText")
	if result := value[string](properties, "ReloadResult"); err == nil && result != "success" {
		return cmp.Or(value[string](properties, "StatusText"), result), nil
	}

	return "", err
}

func (d *Driver) awaitNoJob(ctx context.Context, s *session, unit string) (*state, error) {
	for delay := jobBatchDelay; ; delay = min(2*delay, d.pollInterval) {
		if st, err := s.read(ctx, unit); err != nil || st.job == 0 {
			return st, err
		}
		if !async.Sleep(ctx, delay) {
			return nil, context.Cause(ctx)
		}
	}
}
