// Package restart lets the agent stop or restart without a change of roles: it first asks the voters for one long promise.
// Only the master of a pair with two_node = "available" hands over at a stop.
package restart

import (
	"time"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/role"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/internal/voting"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Restart holds the planned restart of the agent.
type Restart struct {
	*core.Core

	Election *voting.Election
	role     *role.Role
	ports    Ports
	// hasLeft reports that the node has left the gossip, and is done with that.
	hasLeft func() bool

	// at is the time at which the agent restarts itself; 0 = not planned.
	at levels.Instant
	// requested reports that the stop has begun, granted that the agent may end.
	requested, granted bool
	// awaits is what the agent waits for before it asks the voters.
	awaits awaited
	// isExtending reports that the next grant answers ExtendLease.
	isExtending bool
	// endAt is the time at which the agent gives up that wait, or ends without the promise.
	endAt levels.Instant
	// wasAtWork reports that services were stopping at the last Follow.
	wasAtWork bool
	// isHandingOver reports that a switchover was accepted, or that another operation was in progress.
	isHandingOver bool
}

const (
	// restartDelay delays a restart of the agent, so that the response to the request is sent first.
	restartDelay = 200 * time.Millisecond
	// stepTimeout bounds each wait of a stopping agent for systemd or other nodes. It does not run while the master's services stop.
	stepTimeout = 5 * time.Second
)

// New returns a restart that is not planned.
func New(e *voting.Election, own *role.Role, ports Ports, hasLeft func() bool) *Restart {
	return &Restart{Core: e.Core, Election: e, role: own, ports: ports, hasLeft: hasLeft}
}

// IsRequested reports whether RequestGrant was called.
func (r *Restart) IsRequested() bool { return r.requested }

// IsGranted reports whether the agent must end now.
func (r *Restart) IsGranted() bool {
	return r.requested && r.granted && r.awaits == awaitsNothing && !r.role.IsExitPending()
}

// IsForReload reports whether the agent restarts by itself, as to load its configuration.
func (r *Restart) IsForReload() bool { return r.at != 0 }

// Deadline is the time of the next Follow.
func (r *Restart) Deadline() levels.Instant { return min(r.endDeadline(), r.plannedDeadline()) }

// Follow begins a planned restart, and ends the wait for the voters in time.
func (r *Restart) Follow(now levels.Instant) {
	r.followWait(now)
	if now >= r.plannedDeadline() {
		r.RequestGrant()
	}
	if now >= r.endDeadline() {
		r.Grant()
	}
}

// RequestGrant starts a planned stop by asking the voters for one long promise. It returns false if there is
// nothing to wait for.
func (r *Restart) RequestGrant() bool {
	if r.Election.Machine == nil || r.requested {
		return false
	}
	r.requested = true
	r.isExtending = false
	switch {
	case r.role.WaitsForSystemd():
		r.await(awaitsShutdown, r.Config().Shutdown.Emergency)
	case !r.IsForReload() && (r.mayHandOver() || r.isDemoting()):
		r.beginHandover()
	case !r.IsForReload() && r.mayBeAsked():
		r.await(awaitsMaster, min(r.Config().Mastership.RestartGrace/lingerShare, stepTimeout))
	default:
		r.askVoters()
	}

	return !r.IsGranted()
}

func (r *Restart) askVoters() {
	if r.awaits != awaitsNothing {
		r.granted = false // an earlier grant has answered ExtendLease
	}
	r.await(awaitsNothing, stepTimeout)
	if !r.IsForReload() {
		r.role.PrepareExit()
	}
	_ = r.Election.Step(election.RestartRequested{})
}

func (r *Restart) endDeadline() levels.Instant { return timers.If(r.requested, r.endAt) }

// Grant lets the agent end, now or when it is asked to.
func (r *Restart) Grant() {
	r.granted = r.granted || !r.isExtending
	r.isExtending = false
}

// ExtendLease asks the voters for the long promise of a restart, although the agent continues.
func (r *Restart) ExtendLease() {
	if !r.requested {
		r.isExtending = true
		_ = r.Election.Step(election.RestartRequested{Continues: true})
	}
}

// Plan schedules a restart of the agent. Its role and services stay.
func (r *Restart) Plan(why string) {
	if r.at == 0 {
		r.Journal.Log(journal.Election, "topic", "restart", "text", "the agent restarts "+why+"; services and roles stay")
		r.at = r.Clock().Add(restartDelay)
	}
}

// IsPlanned reports whether the agent is about to stop.
func (r *Restart) IsPlanned() bool { return r.at != 0 || r.requested }

func (r *Restart) plannedDeadline() levels.Instant {
	return timers.If(r.at != 0 && !r.requested, r.at)
}
