package restart

import (
	"context"
	"errors"
	"slices"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// With two_node = "available", a master whose agent is stopped, and not restarted, first switches over. If systemd does not tell which
// it is, or the switchover is refused or the successor takes too long, the agent ends as for a restart, and the role ends with
// restart_grace.

// Ports are what a handover needs.
type Ports struct {
	System port.System
	// Start requests an operation like an operator would, and returns when it has begun.
	Start func(ctx context.Context, request machine.OperationRequested) error
}

func (r *Restart) mayHandOver() bool {
	m := r.Election.Machine

	return m.Twin() != "" && !m.IsPaused() && r.role.IsMaster() && r.View.State == levels.StateUp
}

// isDemoting reports whether a master of several nodes is stopping its services.
func (r *Restart) isDemoting() bool {
	run := r.View.Run

	return run != nil && run.Sequence == levels.Demote && run.Phase != levels.PhaseHeld && r.role.IsMaster() && !r.Config().ClusterOfOne()
}

// beginHandover switches over, or joins a demote in progress. There is no stop job at a restart, nor for a signal that systemd has not
// sent: it then starts the agent again.
func (r *Restart) beginHandover() {
	r.await(awaitsJob, stepTimeout)
	switchesOver := r.mayHandOver()
	r.Tasks.Run(stepTimeout, func(ctx context.Context) tasks.Result {
		isStop, err := r.ports.System.HasStopJob(ctx, names.AgentUnit)
		if isStop && switchesOver {
			err = r.ports.Start(ctx, machine.OperationRequested{
				Kind: levels.OperationSwitchover, By: levels.ByAgentStop, Reason: names.AgentUnit + " is stopped",
			})
		}

		return func() {
			switch {
			case r.awaits != awaitsJob:
			case isStop && (err == nil || errors.Is(err, levels.ErrOperationInProgress) || r.isDemoting()):
				r.isHandingOver = switchesOver
				r.await(awaitsHandover, stepTimeout)
			default:
				if err != nil {
					r.Journal.Log(journal.Election, "topic", "restart", "text", "the agent ends without a handover: "+err.Error())
				}
				r.askVoters()
			}
		}
	})
}

// Hold asks the successor to do without the vote of this node, on which its first lease rests.
func (r *Restart) Hold() (hold mastership.Hold) {
	if r.isHandingOver && !r.Election.HasLease() {
		hold.Blocks = mastership.Vote
	}

	return hold
}

// isUndoing reports whether the master promotes again after its switchover has failed. Until that ends it lacks its addresses, so the other
// node would take over.
func (r *Restart) isUndoing() bool {
	run := r.View.Run
	isAtWork := run != nil && run.Phase != levels.PhaseHeld && run.Phase != levels.PhaseFinished

	return isAtWork && run.Sequence == levels.Promote && r.isHandingOver && r.role.IsMaster()
}

func (r *Restart) hasHandoverEnded() bool {
	isVoteNeeded := r.Hold().Blocks != 0 && !r.Election.Machine.Summary().MayLeave

	return !r.isDemoting() && !r.isUndoing() && !slices.ContainsFunc(r.View.Operations, core.IsRunning) && !isVoteNeeded
}
