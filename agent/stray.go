package agent

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/levels"
)

// strayPart handles units of a role that run on this node although it does not have the role. They were started before
// systemd had their condition, or by something that systemd does not control, as mount(8).
type strayPart struct {
	// found are the stray units, and stopping those that the agent has stopped last. Both are sorted.
	found, stopping []string
	// stopped is closed when the newest stop has ended.
	stopped chan struct{}
}

// mayChangeRole reports whether the units of another role may be about to start or to stop.
func (l *loop) mayChangeRole() bool {
	view := l.view

	return !l.role.followsElection || l.role.unsent || view.Run != nil && view.Run.Phase != levels.PhaseHeld || view.Syncing ||
		l.leftovers.remain() || l.units.leftToSystemd || slices.ContainsFunc(view.Operations, isRunning)
}

func isRunning(operation levels.OperationView) bool { return operation.Result == levels.ResultRunning }

// strayCandidates returns the units that may run only with a role, if this node has none that wants them.
func (l *loop) strayCandidates() []string {
	if l.mayChangeRole() {
		return nil
	}
	var out []string
	allowed := map[string]bool{}
	for target, members := range l.units.members {
		role, _ := levels.ParseRole(target.Group)
		if role.Leads() && !l.machine.MayRunUnitsOf(role) && l.role.decision.Role != role {
			out = append(out, members...)

			continue
		}
		for _, unit := range members {
			allowed[unit] = true
		}
	}

	return slices.DeleteFunc(out, func(unit string) bool { return allowed[unit] })
}

// knowsItsRole reports whether this node is sure of its role: it knows the master, or was master and has given up that
// role.
func (l *loop) knowsItsRole() bool {
	return l.roleFiles.err == nil && (l.view.Master != "" || l.roleFiles.hadMaster)
}

// applyStrays reports the stray units that a resync has found. It stops those that systemd would not start again, if this
// node is sure of its role.
func (l *loop) applyStrays(result resyncResult) {
	soon := l.ports.Clock().Add(resyncBusy)
	if len(l.queue) > 0 || result.tasks != l.units.begun { // the role or the members may have changed
		l.resync.at = min(l.resync.at, soon)

		return
	}
	var found, stop []string
	if !l.mayChangeRole() {
		found = slices.Sorted(maps.Keys(result.active))
	}
	if l.knowsItsRole() && l.config.Load().Mastership.Stray == "stop" {
		stop = slices.DeleteFunc(slices.Clone(found), func(unit string) bool { return !result.active[unit] })
	}
	l.strays.found = found
	l.problems.ApplyStrays(found, stop)
	if l.mayChangeRole() {
		l.resync.at = min(l.resync.at, soon)
	} else if len(found) > 0 {
		l.resync.at = min(l.resync.at, l.ports.Clock().Add(resyncProblem))
	}
	if !l.tasks.IsRunning(callStray) {
		l.stopStrays(stop)
	}
}

// stopStrays stops the units. The journal reports them once, also if they do not stop and the agent tries again.
func (l *loop) stopStrays(stop []string) {
	isNew := !slices.Equal(stop, l.strays.stopping)
	l.strays.stopping = stop
	if len(stop) == 0 {
		l.problems.Clear(callStray)

		return
	}
	if isNew {
		l.journal.Log(journal.StrayStopped, "units", fmt.Sprint(stop), "role", l.view.Role, "master", l.view.Master, "vice", l.view.Vice)
	}
	driver, stopped := l.ports.Units, make(chan struct{})
	l.strays.stopped = stopped
	call := tasks.Call{Name: callStray, Kind: levels.ProblemStrayUnits, Timeout: l.units.taskTimeout(), Then: func(err error) {
		l.resync.now = l.resync.now || err == nil
	}}
	l.tasks.Call(call, func(ctx context.Context) error {
		defer close(stopped)
		members, err := driver.Stop(ctx, levels.StopUnits{Units: stop})
		if err != nil {
			return fmt.Errorf("stop %s, which run without their role: %w", strings.Join(stop, " "), err)
		}
		for _, member := range members {
			if member.Outcome == levels.OutcomeFailed {
				return fmt.Errorf("%s runs without its role and does not stop: %s", member.Unit, member.Reason)
			}
		}

		return nil
	})
}
