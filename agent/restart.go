package agent

import (
	"context"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// restartPart holds the planned restart of the agent.
type restartPart struct {
	// at is the time at which the agent restarts itself to load its configuration; 0 = not planned.
	at levels.Instant
	// requested reports that the voters were asked for a long promise, granted that the agent may end.
	requested, granted bool
	// isDelayed reports that the request to the voters waits for systemd to stop the units of the mastership.
	isDelayed bool
	// deadline is the time at which the agent ends without that promise.
	deadline levels.Instant
}

const (
	// restartGrantTimeout bounds the wait for the voters, well below TimeoutStopSec= of the unit.
	restartGrantTimeout = 5 * time.Second
	// callStopDelay runs for as long as the agent may delay its stop.
	callStopDelay = "stop delay"
)

// requestRestartGrant starts a planned stop by asking the voters for one long promise. It returns false if there is
// nothing to wait for.
func (l *loop) requestRestartGrant() bool {
	if l.election.machine == nil || l.restart.requested {
		return false
	}
	l.restart.requested, l.restart.deadline = true, l.ports.Clock().Add(restartGrantTimeout)
	if l.waitsForSystemd() {
		limit := l.config.Load().Shutdown.Emergency
		l.restart.isDelayed, l.restart.deadline = true, l.restart.deadline.Add(limit)
		l.systemd.notify(fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", (limit + 2*restartGrantTimeout).Microseconds()))
		l.tasks.Call(tasks.Call{Name: callStopDelay, Timeout: limit}, func(ctx context.Context) error {
			<-ctx.Done()

			return nil
		})

		return true
	}
	_ = l.stepElection(election.RestartRequested{})

	return !l.restart.granted
}

// followStopRequest continues a delayed stop of the agent when the node has left, or when waiting no longer helps. The long
// promise then covers the rest of the shutdown, in which systemd kills all processes and unmounts the file systems.
func (l *loop) followStopRequest() {
	if !l.restart.isDelayed {
		return
	}
	hasLeft := l.gossip.left && !l.tasks.IsRunning(callLeave)
	if hasLeft || !l.tasks.IsRunning(callStopDelay) || l.leftovers.mounted && !l.leftovers.remain() {
		l.restart.isDelayed = false
		_ = l.stepElection(election.RestartRequested{})
	}
}
