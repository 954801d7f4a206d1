package restart

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/mastership"
	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
)

// With two_node = "available", a master whose agent is stopped, and not restarted, first switches over. If systemd does not tell which
// it is, or the switchover is refused or the successor takes too long, the agent ends as for a restart, and the role ends with
// restart_grace. It stays for as long as its own services need to stop, because the guard would kill them in the middle of their last save.

const (
	jobsTimeout = time.Second
	// handoverTimeout and the wait for the voters after it end at handoverStopTimeout, below TimeoutStopSec= of the unit.
	handoverTimeout     = 7 * time.Second
	handoverStopTimeout = 9 * time.Second
)

// Ports are what a handover needs.
type Ports struct {
	System port.System
	// Start requests an operation like an operator would, and returns when it has begun.
	Start func(ctx context.Context, request levels.OperationRequested) error
}

type handover struct {
	// until is 0 unless the agent's stop waits for a handover.
	until levels.Instant
	// hasBegun reports that the switchover was accepted, or that another operation was in progress.
	hasBegun bool
}

func (h handover) deadline() levels.Instant { return timers.If(h.until != 0, h.until) }

func (r *Restart) mayHandOver() bool {
	machine := r.Election.Machine

	return machine.Twin() != "" && !machine.IsPaused() && r.role.IsMaster() && r.View.State == levels.StateUp
}

func (r *Restart) beginHandover() {
	r.handover.until, r.endAt = r.Clock().Add(handoverTimeout), r.Clock().Add(handoverStopTimeout)
	r.Tasks.Run(handoverTimeout, func(ctx context.Context) tasks.Result {
		isStop, err := r.hasStopJob(ctx)
		if isStop {
			err = r.ports.Start(ctx, levels.OperationRequested{
				Kind: levels.OperationSwitchover, By: levels.ByAgentStop, Reason: names.AgentUnit + " is stopped",
			})
		}

		return func() {
			if errors.Is(err, levels.ErrOperationInProgress) { // it may be stopping the services already
				err = nil
			}
			if err != nil {
				r.Journal.Log(journal.Election, "topic", "restart", "text", "the agent ends without a handover: "+err.Error())
			}
			if r.handover.hasBegun = isStop && err == nil; !r.handover.hasBegun {
				r.endHandover()
			}
		}
	})
}

// hasStopJob is false for a restart, and for a signal that systemd has not sent: it then starts the agent again.
func (r *Restart) hasStopJob(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, jobsTimeout)
	defer cancel()

	return r.ports.System.HasStopJob(ctx, names.AgentUnit)
}

// Hold asks the successor to do without the vote of this node, on which its first lease rests.
func (r *Restart) Hold() (hold mastership.Hold) {
	if r.handover.hasBegun && !r.Election.HasLease() {
		hold.Blocks = mastership.Vote
	}

	return hold
}

func (r *Restart) followHandover(now levels.Instant) {
	if r.handover.until == 0 {
		return
	}
	if run := r.View.Run; r.handover.hasBegun && run != nil && run.Sequence == levels.Demote && run.Phase != levels.PhaseHeld {
		r.handover.until, r.endAt = now.Add(handoverTimeout), now.Add(handoverStopTimeout)
		r.Systemd.Notify(fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", (handoverStopTimeout + jobsTimeout).Microseconds()))
	}
	hasEnded := r.handover.hasBegun && !slices.ContainsFunc(r.View.Operations, core.IsRunning)
	if now >= r.handover.until || hasEnded && (r.Election.HasLease() || r.Election.Machine.View().MayLeave) {
		r.endHandover()
	}
}

func (r *Restart) endHandover() {
	if r.handover.until != 0 {
		r.handover.until, r.granted = 0, false // an earlier grant has answered ExtendLease
		r.askVoters()
	}
}
