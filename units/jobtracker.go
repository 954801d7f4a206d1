package units

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

// maxResults bounds the stored job results. When it is reached, all are dropped; the outcome then
// follows from the units' states, with a less exact reason.
const maxResults = 16384

// jobTracker stores the results of jobs while any task is open, and wakes the tasks. It is safe for
// concurrent use.
type jobTracker struct {
	mu      sync.Mutex
	tasks   map[*task]struct{}
	results map[uint32]string
	// targetStops are the targets that are being stopped in the background. Each channel is closed at
	// the end.
	targetStops map[string]chan struct{}
}

func newJobTracker() *jobTracker {
	return &jobTracker{
		tasks: map[*task]struct{}{}, results: map[uint32]string{}, targetStops: map[string]chan struct{}{},
	}
}

func (j *jobTracker) open(w *task) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.tasks[w] = struct{}{}
}

func (j *jobTracker) hasTasks() bool {
	j.mu.Lock()
	defer j.mu.Unlock()

	return len(j.tasks) > 0
}

func (j *jobTracker) close(w *task) {
	j.mu.Lock()
	defer j.mu.Unlock()
	delete(j.tasks, w)
	if len(j.tasks) == 0 {
		clear(j.results)
	}
}

// targetStopBegins lets waitTargetStop wait until the returned function is called.
func (j *jobTracker) targetStopBegins(target string) (end func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	ended := make(chan struct{})
	j.targetStops[target] = ended

	return func() {
		j.mu.Lock()
		defer j.mu.Unlock()
		delete(j.targetStops, target)
		close(ended)
	}
}

// waitTargetStop waits for the end of the target's stop in the background, or of ctx.
func (j *jobTracker) waitTargetStop(ctx context.Context, target string) {
	j.mu.Lock()
	ended := j.targetStops[target]
	j.mu.Unlock()
	if ended == nil {
		return
	}
	select {
	case <-ended:
	case <-ctx.Done():
	}
}

// removed stores the result of a job and wakes all tasks. It reports whether the unit is the target
// of an open task.
func (j *jobTracker) removed(job uint32, unit, result string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.tasks) == 0 {
		return false
	}
	if len(j.results) >= maxResults {
		clear(j.results)
	}
	j.results[job] = result
	known := false
	for w := range j.tasks {
		known = known || w.target == unit
		async.Wake(w.wake)
	}

	return known
}

// result returns the result of a job. ok is false if its end was not received.
func (j *jobTracker) result(job uint32) (result string, ok bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	result, ok = j.results[job]

	return result, ok && job != 0
}

// jobRef is one job that PID 1 created for a request.
type jobRef struct {
	id   uint32
	unit string
}

// jobInfo is one element of the reply to EnqueueUnitJob, a(uosos).
type jobInfo struct {
	ID       uint32
	Job      dbus.ObjectPath
	Unit     string
	UnitPath dbus.ObjectPath
	Type     string
}

// enqueueRequest requests a job. The reply also lists the jobs of dependencies.
func enqueueRequest(unit, verb, mode string) request {
	return managerRequest("EnqueueUnitJob", unit, verb, mode)
}

// enqueued returns the jobs in a reply, the requested one first. The error is errLost if it is
// unknown whether the job exists, and a *UnitError if PID 1 refused.
func (s *session) enqueued(ctx context.Context, unit string, call *dbus.Call) ([]jobRef, error) {
	var first jobInfo
	var others []jobInfo
	err := call.Store(&first.ID, &first.Job, &first.Unit, &first.UnitPath, &first.Type, &others)
	switch {
	case err == nil:
		return lists.Map(append([]jobInfo{first}, others...), func(job jobInfo) jobRef { return jobRef{job.ID, job.Unit} }), nil
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case s.broken(err):
		return nil, fmt.Errorf("%w: %w", errLost, err)
	default:
		return nil, newUnitError(unit, err)
	}
}

func (s *session) enqueue(ctx context.Context, unit, verb, mode string) ([]jobRef, error) {
	r := enqueueRequest(unit, verb, mode)

	return s.enqueued(ctx, unit, s.call(ctx, r.to, r.method, r.args...))
}

// sortedUnits returns the sorted keys of a map.
func sortedUnits[V any](set map[string]V) []string { return slices.Sorted(maps.Keys(set)) }

// allUnits returns the units in the values of a map, sorted and each once.
func allUnits(byKey map[string][]string) []string {
	return lists.Union(slices.Collect(maps.Values(byKey))...)
}
