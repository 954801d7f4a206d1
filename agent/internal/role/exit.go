package role

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// "systemctl isolate" can stop the agent together with all levels. The voters would then wait for restart_grace although nothing serves.

const (
	// exitQueryTimeout and exitStopTimeout together stay below the time for which a stopping agent waits for the voters.
	exitQueryTimeout = time.Second
	exitStopTimeout  = 3 * time.Second
)

// exit is what a stopping agent has found out about the units of its mastership.
type exit struct {
	isPending bool
	// stoppedTerm is the mastership whose units have all stopped, or 0. begun is the number of tasks on units before that stop.
	stoppedTerm election.Term
	begun       int
}

// IsExitPending reports whether PrepareExit still waits for systemd.
func (r *Role) IsExitPending() bool { return r.exit.isPending }

// PrepareExit finds out whether systemd has stopped all levels of this master, and if so waits for the master's units.
func (r *Role) PrepareExit() {
	m := r.election.Machine
	targets := r.Levels.StartedTargets()
	lease := m.Lease()
	isReplaceable := lease.Until != election.Forever && !m.IsPaused() && m.HasCandidate() // without the vote of this node
	if !r.isIdleMaster() || !isReplaceable || len(targets) < 2 {
		return
	}
	r.exit = exit{isPending: true, begun: r.units.Begun}
	r.Tasks.Run(exitQueryTimeout, func(ctx context.Context) tasks.Result {
		lost, err := r.units.Port.Lost(ctx, targets)

		return func() {
			r.exit.isPending = err == nil && len(lost) == len(targets) && r.isIdleMaster()
			if r.exit.isPending {
				r.stopForExit(lease.Term)
			}
		}
	})
}

func (r *Role) isIdleMaster() bool {
	isIdle := r.View.State == levels.StateUp && r.View.Run == nil && !r.HasLeftovers()

	return isIdle && r.IsMaster() && r.View.Role == levels.RoleMaster && !r.units.IsLeftToSystemd
}

// stopForExit stops the master's units itself, because an isolate skips some, such as mounts, and the agent does not stop after them.
func (r *Role) stopForExit(term election.Term) {
	r.Revoke(term)
	units := r.units.MasterMembers()
	r.Tasks.Run(exitStopTimeout, func(ctx context.Context) tasks.Result {
		var running []string
		if len(units) > 0 {
			members, err := r.units.Port.Stop(ctx, machine.StopUnits{Units: units})
			_, running = mastership.Unstopped(units, members, err)
		}

		return func() {
			r.exit.isPending = false
			if len(running) == 0 {
				r.exit.stoppedTerm = term
			}
		}
	})
}

// Exit releases a term whose units have stopped with the agent. It follows the last batch, so the levels start nothing for another role;
// the next agent demotes as after a lost lease. Any other term is left to the guard.
func (r *Role) Exit() {
	term := r.exit.stoppedTerm
	if term == 0 || term != r.election.Machine.Lease().Term || r.exit.begun != r.units.Begun || !r.isIdleMaster() {
		r.election.RecordExit()

		return
	}
	r.election.SendServing(false)
	_ = r.election.Step(election.ReleaseRequested{IsUnplanned: true})
}
