package restart

import (
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// A stopped agent stays and renews its lease while the master's services stop, because the guard would kill them in their last save.

// awaited is what a stopping agent waits for before it asks the voters.
type awaited uint8

const (
	awaitsNothing awaited = iota
	// awaitsJob: systemd has yet to tell a stop from a restart.
	awaitsJob
	// awaitsHandover: the agent stops the services, and another node takes the role.
	awaitsHandover
	// awaitsShutdown: systemd stops them. The long promise covers the rest, in which it kills all processes and unmounts the file systems.
	awaitsShutdown
	// awaitsMaster: a voter still answers, because a master whose agent is stopped at the same moment needs its long promise.
	awaitsMaster
)

// lingerShare divides restart_grace into the time of awaitsMaster. That is short, because another group may be using its grace.
const lingerShare = 20

// mayBeAsked reports whether another node is master, and may need this one for a quorum. The master of a pair has its own.
func (r *Restart) mayBeAsked() bool {
	view := r.Election.Machine.View()

	return view.Phase == election.PhaseFollowing && view.Master != "" && !view.MayLeave && len(view.Record.Voters) > 2
}

// await sets the time limit of the next step, and keeps systemd's own limit for the stop beyond it.
func (r *Restart) await(what awaited, limit time.Duration) {
	r.awaits = what
	r.endAt = r.Clock().Add(limit)
	r.Systemd.Notify(fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", (limit + stepTimeout).Microseconds()))
}

// followWait prolongs the wait while services stop, and ends it when it no longer helps.
func (r *Restart) followWait(now levels.Instant) {
	var isAtWork, isOver bool
	switch r.awaits {
	case awaitsNothing:
		return
	case awaitsJob, awaitsMaster:
	case awaitsHandover:
		isAtWork = r.isDemoting() || r.isUndoing()
		isOver = r.hasHandoverEnded()
	case awaitsShutdown:
		isAtWork = r.role.IsStopAtWork()
		isOver = r.hasLeft() || r.role.HasMounts() && !r.role.HasLeftovers()
	}
	if isAtWork || r.wasAtWork {
		r.await(r.awaits, max(r.endAt.Sub(now), stepTimeout))
	}
	r.wasAtWork = isAtWork
	if isOver || now >= r.endAt {
		r.askVoters()
	}
}
