package supervise

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const callStray = "stop of stray units"

// strayPart handles units of a role that run on this node although it does not have the role. They were started before
// systemd had their condition, or by something that systemd does not control, such as mount(8).
type strayPart struct {
	*feature

	// found are the stray units, and stopping those that the agent has stopped last. Both are sorted.
	found, stopping []string
	// stopped is closed when the newest stop has ended.
	stopped chan struct{}
}

// mayChangeRole reports whether the units of another role may be about to start or to stop.
func (s *strayPart) mayChangeRole() bool {
	view := s.View

	return !s.Role.IsSettled() || view.Run != nil && view.Run.Phase != levels.PhaseHeld || view.Syncing ||
		s.Role.HasLeftovers() || s.Units.IsLeftToSystemd || slices.ContainsFunc(view.Operations, core.IsRunning)
}

// candidates returns the units that may run only with a role, if this node has none that wants them.
func (s *strayPart) candidates() []string {
	if s.mayChangeRole() {
		return nil
	}
	var out []string
	allowed := map[string]bool{}
	for target, members := range s.Units.Members {
		if role, _ := levels.ParseRole(target.Group); role.Leads() && !s.Levels.MayRunUnitsOf(role) && s.Role.Decision().Role != role {
			out = append(out, members...)
		} else {
			for _, unit := range members {
				allowed[unit] = true
			}
		}
	}

	return slices.DeleteFunc(lists.Union(out), func(unit string) bool { return allowed[unit] })
}

// apply reports the stray units that a resync has found. It stops those that systemd would not start again, if this
// node is sure of its role.
func (s *strayPart) apply(result *resync.Query, isChanging bool) {
	if isChanging || result.Tasks != s.Units.Begun { // the role or the members may have changed
		s.Resync.Within(resync.BusyInterval)

		return
	}
	var found, stop []string
	if !s.mayChangeRole() {
		found = slices.Sorted(maps.Keys(result.Active))
	}
	if s.Role.IsCertain() && s.Config().Mastership.Stray == "stop" {
		stop = lists.Without(found, func(unit string) bool { return !result.Active[unit] })
	}
	s.found = found
	s.Problems.ApplyStrays(found, stop)
	if s.mayChangeRole() || !slices.Equal(result.Suspects, s.candidates()) { // the query has begun during a change
		s.Resync.Within(resync.BusyInterval)
	} else if len(found) > 0 {
		s.Resync.Within(resync.ProblemInterval)
	}
	if !s.Tasks.IsRunning(callStray) {
		s.stop(stop)
	}
}

// stop stops the units. The journal reports them once, even if they do not stop and the agent tries again.
func (s *strayPart) stop(stop []string) {
	isNew := !slices.Equal(stop, s.stopping)
	s.stopping = stop
	if len(stop) == 0 {
		s.Problems.Clear(callStray)

		return
	}
	if isNew {
		s.Journal.Log(journal.StrayStopped, "units", fmt.Sprint(stop), "role", s.View.Role, "master", s.View.Master, "vice", s.View.Vice)
	}
	stopped := make(chan struct{})
	s.stopped = stopped
	call := tasks.Call{Name: callStray, Kind: levels.ProblemStrayUnits, Timeout: s.Units.TaskTimeout(), Then: func(err error) {
		if err == nil {
			s.Resync.Request()
		}
	}}
	s.Tasks.Call(call, func(ctx context.Context) error {
		defer close(stopped)
		members, err := s.Units.Port.Stop(ctx, machine.StopUnits{Units: stop})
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

// guardStart lets the units of a role wait for a stop in progress, which would end them again.
func (s *strayPart) guardStart(order machine.StartUnits) func(context.Context) error {
	if started, _ := levels.ParseRole(order.Target.Group); !started.Leads() {
		return nil
	}
	stopped := s.stopped

	return func(ctx context.Context) error {
		tasks.WaitFor(ctx, stopped)

		return nil
	}
}
