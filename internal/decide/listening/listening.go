// Package listening tells from the TCP sockets of a service what systemd cannot see: that the daemon of an active unit has died, and that
// a service no longer accepts its clients. All times are those of CLOCK_MONOTONIC.
package listening

import (
	"slices"
	"time"
)

const (
	// Interval is the time between two looks.
	Interval = time.Second
	// SteadyTime is how long a service must listen to be a server. A job may open a port briefly.
	SteadyTime = 10 * Interval
	// closedLooks outlast the gap in which a daemon replaces itself.
	closedLooks = 3
	// stalledLooks must follow the last sign of life.
	stalledLooks = 5
	// abandonedLooks outlast the time between two checks or port tests, whose clients leave at once.
	abandonedLooks = 10
)

// Processes are those of a unit. Daemons are the ones whose parent is systemd, so that no other process supervises them.
type Processes struct{ All, Daemons []int }

// End says what has become of a server.
type End uint8

// The ends.
const (
	None    End = iota // it listens, is no server, or has closed its ports itself
	Unsure             // a process has ended with the last port, but another one may have wanted that, or may replace it
	Crashed            // no process is left, or a daemon has ended with the last port and none has replaced it
)

// Server follows the listening sockets of one unit. The zero value has never listened.
type Server struct {
	// It has listened from since until seenAt, and then had the processes before.
	since, seenAt time.Duration
	before, now   Processes
	closedFor     int
}

// Listens records a look at which the unit had a listening socket. Without its processes, only the end of all of them is noticed.
func (s *Server) Listens(now time.Duration, processes Processes) {
	if s.since == 0 || s.closedFor >= closedLooks {
		s.since = now
	}
	s.seenAt = now
	s.before = processes
	s.closedFor = 0
}

// Closed records a look at which it had none.
func (s *Server) Closed(processes Processes) {
	s.now = processes
	s.closedFor++
}

// HasServed reports whether the unit has been a server after that time.
func (s *Server) HasServed(after time.Duration) bool {
	return s.seenAt-max(s.since, after) >= SteadyTime
}

// IsLate reports whether a unit has not listened in the seconds since its start.
func (s *Server) IsLate(startedAt, age time.Duration) bool {
	return s.seenAt < startedAt && age >= closedLooks*Interval
}

// End judges an active unit, given the times of its start and of its last change, such as a reload, which may remove a port.
func (s *Server) End(startedAt, changedAt time.Duration) End {
	switch {
	case s.closedFor < closedLooks || !s.HasServed(startedAt):
		return None
	case len(s.now.All) == 0:
		return Crashed
	case !s.HasServed(changedAt) || contains(s.now.All, s.before.All):
		return None
	case len(s.now.Daemons) < len(s.before.Daemons) && contains(s.before.Daemons, s.now.Daemons):
		return Crashed
	default:
		return Unsure
	}
}

// Backlog is one look at the connections that wait to be accepted at a port.
type Backlog struct {
	Length int
	// Waiting identifies them, in ascending order. One that its client has reset is missing, but still counts for the length.
	Waiting []uint64
	// HasClient means that the client of one of them still waits. IsFull means that further clients would not show.
	HasClient, IsFull bool
	// CPUTime is what the unit has used so far. Without any more, it cannot have accepted one.
	CPUTime time.Duration
}

// Queue follows a port for as long as connections wait there.
type Queue struct {
	last Backlog
	// idleFor counts the looks since the last sign of life, and askedAt is its value at the last sign of a client.
	idleFor, askedAt int
}

// Observe records a look.
func (q *Queue) Observe(now Backlog) {
	mayHaveAccepted := now.CPUTime != q.last.CPUTime && !contains(now.Waiting, q.last.Waiting)
	q.idleFor++
	if q.last.Length == 0 || now.Length < q.last.Length || mayHaveAccepted {
		q.idleFor = 0
	}
	if now.HasClient || now.IsFull || now.Length > q.last.Length || q.idleFor == 0 {
		q.askedAt = q.idleFor
	}
	q.last = now
}

// IsStalled reports whether the unit has accepted no connection for some seconds, and clients still ask. Entries whose clients have left
// stay for good at a port that is only reserved, as Podman does for a published one.
func (q *Queue) IsStalled() bool {
	return q.askedAt >= stalledLooks && q.idleFor < q.askedAt+abandonedLooks
}

// contains reports whether a sorted list has all of some.
func contains[T int | uint64](sorted, some []T) bool {
	return !slices.ContainsFunc(some, func(one T) bool {
		_, has := slices.BinarySearch(sorted, one)

		return !has
	})
}
