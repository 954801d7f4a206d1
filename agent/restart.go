package agent

import (
	"context"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// restartPart holds the planned restart of the agent.
type restartPart struct {
	*common
	election  *electionPart
	gossip    *gossipPart
	leftovers *leftoverPart

	// at is the time at which the agent restarts itself to load its configuration; 0 = not planned.
	at levels.Instant
	// requested reports that the voters were asked for a long promise, granted that the agent may end.
	requested, granted bool
	// isDelayed reports that the request to the voters waits for systemd to stop the units of the mastership.
	isDelayed bool
	// isExtending reports that the next grant answers extendLease.
	isExtending bool
	// endAt is the time at which the agent ends without that promise.
	endAt levels.Instant
}

const (
	// restartDelay delays a restart of the agent, so that the response to the request is sent first.
	restartDelay = 200 * time.Millisecond
	// restartGrantTimeout bounds the wait for the voters, well below TimeoutStopSec= of the unit.
	restartGrantTimeout = 5 * time.Second
	// callStopDelay runs for as long as the agent may delay its stop.
	callStopDelay = "stop delay"
)

// requestGrant starts a planned stop by asking the voters for one long promise. It returns false if there is
// nothing to wait for.
func (r *restartPart) requestGrant() bool {
	if r.election.machine == nil || r.requested {
		return false
	}
	r.requested, r.isExtending, r.endAt = true, false, r.ports.Clock().Add(restartGrantTimeout)
	if r.leftovers.waitsForSystemd() {
		limit := r.config.Load().Shutdown.Emergency
		r.isDelayed, r.endAt = true, r.endAt.Add(limit)
		r.systemd.Notify(fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", (limit + 2*restartGrantTimeout).Microseconds()))
		r.tasks.Call(tasks.Call{Name: callStopDelay, Timeout: limit}, func(ctx context.Context) error {
			<-ctx.Done()

			return nil
		})

		return true
	}
	_ = r.election.step(election.RestartRequested{})

	return !r.granted
}

// followStopRequest continues a delayed stop of the agent when the node has left, or when waiting no longer helps. The long
// promise then covers the rest of the shutdown, in which systemd kills all processes and unmounts the file systems.
func (r *restartPart) followStopRequest() {
	if !r.isDelayed {
		return
	}
	hasLeft := r.gossip.left && !r.tasks.IsRunning(callLeave)
	if hasLeft || !r.tasks.IsRunning(callStopDelay) || r.leftovers.mounted && !r.leftovers.remain() {
		r.isDelayed = false
		_ = r.election.step(election.RestartRequested{})
	}
}

func (r *restartPart) deadline() levels.Instant { return timers.If(r.requested, r.endAt) }

// grant lets the agent end, now or when it is asked to.
func (r *restartPart) grant() { r.granted, r.isExtending = r.granted || !r.isExtending, false }

// extendLease asks the voters for the long promise of a restart, although the agent continues.
func (r *restartPart) extendLease() {
	if !r.requested {
		r.isExtending = true
		_ = r.election.step(election.RestartRequested{})
	}
}

// plan schedules a restart of the agent. Its role and services stay.
func (r *restartPart) plan() {
	if r.at == 0 {
		r.at = r.ports.Clock().Add(restartDelay)
	}
}

func (r *restartPart) isPlanned() bool { return r.at != 0 || r.requested }

func (r *restartPart) plannedDeadline() levels.Instant {
	return timers.If(r.at != 0 && !r.requested, r.at)
}

func (r *restartPart) beginPlanned(now levels.Instant) {
	if now >= r.plannedDeadline() {
		r.journal.Log(journal.Election, "topic", "restart", "text", "the agent restarts to take up its configuration; services and roles stay")
		r.requestGrant()
	}
}
