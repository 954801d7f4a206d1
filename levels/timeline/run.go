package timeline

import (
	"cmp"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// Run is one finished run of one node.
type Run struct {
	levels.RunRecord

	// Incarnation identifies the boot. Each boot numbers its operations from the start.
	Incarnation string
	// Begin and End are times of the node's calendar clock. If that clock was set back, an End before Begin
	// counts as Begin.
	Begin, End time.Time
}

// At converts an instant of the record to calendar time, limited to the span of the run.
func (r Run) At(then levels.Instant) time.Time {
	at := r.Begin.Add(then.Sub(r.Started))
	switch {
	case at.Before(r.Begin):
		return r.Begin
	case at.After(r.end()):
		return r.end()
	default:
		return at
	}
}

// Duration returns the duration of the run by the monotonic clock.
func (r Run) Duration() time.Duration { return max(0, r.Ended.Sub(r.Started)) }

func (r Run) end() time.Time {
	if r.End.Before(r.Begin) {
		return r.Begin
	}

	return r.End
}

// target returns the role after the run. A stored record may lack it for a demote.
func (r Run) target() levels.Role {
	if r.To == levels.RoleUnknown && r.Sequence != levels.Demote {
		return r.Role
	}

	return r.To
}

// makesMaster reports whether the run makes its node master.
func (r Run) makesMaster() bool {
	return (r.Sequence == levels.Init || r.Sequence == levels.Promote) && r.target() == levels.RoleMaster
}

// demotesMaster reports whether the run is the demote of a master.
func (r Run) demotesMaster() bool { return r.Sequence == levels.Demote && r.Role == levels.RoleMaster }

// releasesMastership reports whether the run has ended a mastership. A failed demote keeps the role.
func (r Run) releasesMastership() bool { return r.demotesMaster() && r.Outcome != "failed" }

// cause returns the cause of the run and the reason given for its operation.
func (r Run) cause() string {
	if r.OperationReason == "" {
		return r.Cause
	}

	return r.Cause + ": " + r.OperationReason
}

// shutdown returns whether the run belongs to the shutdown of one node or to a cluster-wide operation.
func (r Run) shutdown() levels.OperationKind {
	if r.OperationKind != levels.OperationShutdown {
		return levels.OperationUnknown
	}

	return cmp.Or(r.ClusterOperation(), levels.OperationShutdown)
}

// gap returns the time between two runs, or 0 if they overlap.
func gap(a, b Run) time.Duration {
	if b.Begin.Before(a.Begin) {
		a, b = b, a
	}

	return max(0, b.Begin.Sub(a.end()))
}
