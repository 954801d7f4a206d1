// Package restart lets the agent stop or restart without a change of roles: it first asks the voters for one long promise.
// Only the master of a pair with two_node = "available" hands over at a stop.
package restart

import (
	"context"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/role"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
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

	// at is the time at which the agent restarts itself to load its configuration; 0 = not planned.
	at levels.Instant
	// requested reports that the voters were asked for a long promise, granted that the agent may end.
	requested, granted bool
	// isDelayed reports that the request to the voters waits for systemd to stop the units of the mastership.
	isDelayed bool
	// workUntil is set while one of those units is stopping, and a moment longer, in which the node releases its term.
	workUntil levels.Instant
	// isExtending reports that the next grant answers ExtendLease.
	isExtending bool
	// endAt is the time at which the agent ends without that promise.
	endAt    levels.Instant
	handover handover
}

const (
	// restartDelay delays a restart of the agent, so that the response to the request is sent first.
	restartDelay = 200 * time.Millisecond
	// restartGrantTimeout bounds the wait for the voters, well below TimeoutStopSec= of the unit.
	restartGrantTimeout = 5 * time.Second
	// callStopDelay runs for as long as the agent may delay its stop.
	callStopDelay = "stop delay"
)

// New returns a restart that is not planned.
func New(e *voting.Election, own *role.Role, ports Ports, hasLeft func() bool) *Restart {
	return &Restart{Core: e.Core, Election: e, role: own, ports: ports, hasLeft: hasLeft}
}

// IsRequested reports whether RequestGrant was called.
func (r *Restart) IsRequested() bool { return r.requested }

// IsGranted reports whether the agent must end now.
func (r *Restart) IsGranted() bool {
	return r.requested && r.granted && r.handover.until == 0 && !r.role.IsExitPending()
}

// IsForReload reports whether the agent restarts to load its configuration.
func (r *Restart) IsForReload() bool { return r.at != 0 }

// Deadline is the time of the next Follow.
func (r *Restart) Deadline() levels.Instant {
	return min(r.endDeadline(), r.plannedDeadline(), r.handover.deadline(), timers.If(r.workUntil != 0, r.workUntil))
}

// Follow begins a planned restart, and ends the wait for the voters in time.
func (r *Restart) Follow(now levels.Instant) {
	r.followStopRequest(now)
	r.followHandover(now)
	if r.beginPlanned(now); now >= r.endDeadline() {
		r.Grant()
	}
}

// RequestGrant starts a planned stop by asking the voters for one long promise. It returns false if there is
// nothing to wait for.
func (r *Restart) RequestGrant() bool {
	if r.Election.Machine == nil || r.requested {
		return false
	}
	r.requested, r.isExtending, r.endAt = true, false, r.Clock().Add(restartGrantTimeout)
	if r.role.WaitsForSystemd() {
		limit := r.Config().Shutdown.Emergency
		r.isDelayed, r.endAt = true, r.endAt.Add(limit)
		r.Systemd.Notify(fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", (limit + 2*restartGrantTimeout).Microseconds()))
		r.Tasks.Call(tasks.Call{Name: callStopDelay, Timeout: limit}, func(ctx context.Context) error {
			<-ctx.Done()

			return nil
		})

		return true
	}
	if !r.IsForReload() && r.mayHandOver() {
		r.beginHandover()
	} else {
		r.askVoters()
	}

	return !r.IsGranted()
}

func (r *Restart) askVoters() {
	if !r.IsForReload() {
		r.role.PrepareExit()
	}
	_ = r.Election.Step(election.RestartRequested{})
}

// followStopRequest continues a delayed stop of the agent when the node has left, or when waiting no longer helps. The long
// promise then covers the rest of the shutdown, in which systemd kills all processes and unmounts the file systems.
// It waits beyond shutdown.emergency for a unit that is stopping, because the guard would kill that at the end of the promise.
func (r *Restart) followStopRequest(now levels.Instant) {
	if r.isDelayed && r.role.IsStopAtWork() {
		r.workUntil = now.Add(restartGrantTimeout)
		r.endAt = max(r.endAt, r.workUntil.Add(restartGrantTimeout))
		r.Systemd.Notify(fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", (r.endAt.Sub(now) + restartGrantTimeout).Microseconds()))
	} else if now >= r.workUntil {
		r.workUntil = 0
	}
	if !r.isDelayed {
		return
	}
	if r.hasLeft() || !r.Tasks.IsRunning(callStopDelay) && r.workUntil == 0 || r.role.HasMounts() && !r.role.HasLeftovers() {
		r.isDelayed = false
		_ = r.Election.Step(election.RestartRequested{})
	}
}

func (r *Restart) endDeadline() levels.Instant { return timers.If(r.requested, r.endAt) }

// Grant lets the agent end, now or when it is asked to.
func (r *Restart) Grant() { r.granted, r.isExtending = r.granted || !r.isExtending, false }

// ExtendLease asks the voters for the long promise of a restart, although the agent continues.
func (r *Restart) ExtendLease() {
	if !r.requested {
		r.isExtending = true
		_ = r.Election.Step(election.RestartRequested{Continues: true})
	}
}

// Plan schedules a restart of the agent. Its role and services stay.
func (r *Restart) Plan() {
	if r.at == 0 {
		r.at = r.Clock().Add(restartDelay)
	}
}

// IsPlanned reports whether the agent is about to stop.
func (r *Restart) IsPlanned() bool { return r.at != 0 || r.requested }

func (r *Restart) plannedDeadline() levels.Instant {
	return timers.If(r.at != 0 && !r.requested, r.at)
}

func (r *Restart) beginPlanned(now levels.Instant) {
	if now >= r.plannedDeadline() {
		r.Journal.Log(journal.Election, "topic", "restart", "text", "the agent restarts to take up its configuration; services and roles stay")
		r.RequestGrant()
	}
}
