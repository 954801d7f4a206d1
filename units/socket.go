package units

import (
	"context"
	"errors"
	"slices"
)

// systemd refuses to start a socket whose service runs, because that service would not get the new descriptors. So the service is
// restarted around the start.

// runningService returns the state of the service that keeps a socket from starting, or nil.
func (s *session) runningService(ctx context.Context, socket *state) *state {
	if unitType(socket.id) != "socket" || len(socket.triggers) != 1 {
		return nil
	}
	accepts, err := property[bool](ctx, s, unitObject(socket.id), systemdName+".Socket", "Accept")
	if err != nil || accepts { // then the service is that of one connection
		return nil
	}
	service, err := s.read(ctx, socket.triggers[0])
	if err != nil || !service.active() || service.job != 0 {
		return nil
	}

	return service
}

// enqueueAroundService requests a job for a socket, which runs while its service is down, and returns that job. The stop comes
// first, because a mere restart of the service could be over before the socket has its job.
func (s *session) enqueueAroundService(ctx context.Context, socket, verb, service string) (job uint32, _ error) {
	s.resetStartLimits([]string{service})
	calls := s.callAll(ctx, []request{
		enqueueRequest(service, "stop", "fail"), enqueueRequest(socket, verb, "fail"), enqueueRequest(service, "restart", "replace"),
	})
	_, stopErr := s.enqueued(ctx, service, calls[0])
	jobs, err := s.enqueued(ctx, socket, calls[1])
	_, restartErr := s.enqueued(ctx, service, calls[2])
	if err := errors.Join(stopErr, err, restartErr); err != nil {
		return 0, err
	}

	return jobs[0].id, nil
}

// retrySocket repeats the start of a socket once if its service was in the way, and reports whether it did.
func (w *starting) retrySocket(ctx context.Context, s *session, p *part, socket *state) bool {
	service := s.runningService(ctx, socket)
	if service == nil || slices.Contains(w.retriedSockets, p.unit) {
		return false
	}
	w.retriedSockets = append(w.retriedSockets, p.unit)
	job, err := s.enqueueAroundService(ctx, p.unit, "start", service.id)
	if err == nil {
		p.job = job
	}

	return err == nil
}
