package units

import (
	"maps"
	"math"
	"sync"

	"github.com/godbus/dbus/v5"
)

// systemd does not record why a unit has ended, and the job of a fast stop is gone before anybody can read it. But each signal about
// a change of state names the unit's job. So the driver listens at all times, and remembers which units have gone down for a job.

// endCause is what the driver has seen of the end of a unit.
type endCause uint8

const (
	endUnseen  endCause = iota // the driver did not listen then
	endUnasked                 // no stop or restart job has caused it
	endAsked
)

// deaf stands for the time of a subscription that has yet to be made.
const deaf monotonic = math.MaxUint64

// endRecord holds what the signals have said about one unit.
type endRecord struct {
	// changedAt is the time of its last change of state.
	changedAt monotonic
	// ownJob is the job with which it starts or reloads. Signals do not name the type of a job, but any other one stops it.
	ownJob uint32
	// cause is that of the end of the run that began at the time run. stopJob is the job that has asked for it.
	cause   endCause
	run     monotonic
	stopJob uint32
	// canceledAt is when something else has last canceled its job.
	canceledAt monotonic
	// sweeps is that of the watch at the last change of the record.
	sweeps int
}

// foreignRecords is how many other units may follow before one that nobody watches is forgotten. A unit that was added a moment ago is
// not watched yet.
const foreignRecords = 512

// endWatch holds the records of all units, by their object paths. It is safe for concurrent use.
type endWatch struct {
	mu      sync.Mutex
	records map[dbus.ObjectPath]endRecord
	// since is the time from which no signal is missing.
	since monotonic
	// isWatched exempts a record from the sweeps. The next one comes at limit records.
	isWatched     func(dbus.ObjectPath) bool
	sweeps, limit int
}

func newEndWatch() *endWatch { return &endWatch{records: map[dbus.ObjectPath]endRecord{}, since: deaf} }

// store bounds the records on a machine that keeps creating units. It needs the lock.
func (w *endWatch) store(path dbus.ObjectPath, r endRecord) {
	if len(w.records) >= w.limit {
		maps.DeleteFunc(w.records, func(path dbus.ObjectPath, old endRecord) bool { return old.sweeps < w.sweeps && !w.isWatched(path) })
		w.sweeps++
		w.limit = len(w.records) + foreignRecords
	}
	r.sweeps = w.sweeps
	w.records[path] = r
}

// noteCancellation records when the job of a unit was canceled, or forgets that with 0.
func (w *endWatch) noteCancellation(unit string, at monotonic) {
	w.mu.Lock()
	defer w.mu.Unlock()
	path := busPath(unit)
	r := w.records[path]
	r.canceledAt = at
	w.store(path, r)
}

func (w *endWatch) canceledAt(unit string) monotonic {
	w.mu.Lock()
	defer w.mu.Unlock()

	return w.records[busPath(unit)].canceledAt
}

func (w *endWatch) listenFrom(since monotonic) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.since = since
}

// observe applies the state in a signal.
func (w *endWatch) observe(path dbus.ObjectPath, st *state) {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.records[path]
	known := max(r.changedAt, w.since) // a signal may repeat a state
	switch {
	case st.activeState == "deactivating", st.inactive() && st.inactiveEnter > known:
		if st.job != 0 && st.job != r.ownJob {
			r.cause = endAsked
			r.run = st.inactiveExit
			r.stopJob = st.job
		}
	case st.activeState == "active":
		r.ownJob = 0
	case !st.inactive() && st.changedAt > known:
		r.ownJob = st.job
	}
	r.changedAt = st.changedAt
	w.store(path, r)
}

// jobFailed takes back a stop, because a stop job never fails. It was a start, or a restart that the start limit has ended.
func (w *endWatch) jobFailed(unit string, job uint32) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if path := busPath(unit); w.records[path].stopJob == job {
		r := w.records[path]
		r.cause = endUnasked
		w.store(path, r)
	}
}

// causeOf returns the cause of the end of an inactive unit. A unit that systemd has unloaded has lost its time stamps.
func (w *endWatch) causeOf(st *state) endCause {
	w.mu.Lock()
	defer w.mu.Unlock()
	path := busPath(st.id)
	r := w.records[path]
	switch {
	case r.cause != endUnseen && r.run == st.inactiveExit, r.cause == endAsked && st.inactiveExit == 0:
		return r.cause
	case max(st.activeExit, st.inactiveExit) <= w.since:
		return endUnseen
	default:
		r.cause = endUnasked
		r.run = st.inactiveExit // it outlasts this connection
		w.store(path, r)

		return endUnasked
	}
}
