package role

import (
	"context"
	"fmt"
	"maps"
	"math"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/clusterview"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/unitwork"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// leftoverAlarmDelay is how long units may take to stop after the end of a lost lease before all nodes report them.
const leftoverAlarmDelay = 2 * time.Second

// leftoverTask identifies a gentle stop of the leftovers. The levels count their tasks from 1.
const leftoverTask = levels.TaskID(math.MaxInt32)

// IsStopAtWork reports whether a unit of the mastership is stopping within its own time, which may be its last save.
func (r *Role) IsStopAtWork() bool { return r.isStopAtWork }

// MayBeEndingUnits reports whether the agent or the guard may be killing the units of a mastership. Their state then says nothing about
// what an operator wants, and a start could be undone.
func (r *Role) MayBeEndingUnits() bool {
	if r.Tasks.IsRunning(unitwork.CallKill) {
		return true
	}
	if r.View.Role == levels.RoleMaster {
		return !r.IsMaster()
	}

	return r.HasLeftovers()
}

// Observe passes an action of the levels on.
func (r *Role) Observe(action machine.Action) {
	if changed, ok := action.(machine.ReportStateChanged); ok && changed.Role == levels.RoleMaster {
		r.files.wasGuardFirst = false
	}
	r.NoteAction(action, r.Levels.Role())
	r.cancelOutdatedStop()
}

// ResumeUnmount makes the agent unmount what it has left to a shutdown that was then canceled.
func (r *Role) ResumeUnmount() {
	r.TakeBackMounts(r.units.MasterMembers())
	r.cancelOutdatedStop()
}

// WaitsForSystemd reports whether the agent must not stop yet, because systemd still stops the units of its mastership.
func (r *Role) WaitsForSystemd() bool {
	return (r.units.IsLeftToSystemd || r.units.IsSystemEnding) && r.HasLeftovers()
}

func (r *Role) cancelOutdatedStop() {
	if r.cancelStop != nil && !r.IsStopWanted() {
		r.cancelStop()
		r.cancelStop = nil
	}
}

// StopLeftovers begins the attempt that is due. The attempts end when systemd reports that none of the units runs.
func (r *Role) StopLeftovers() {
	r.logLeftovers()
	facts := r.facts()
	if at, isSet := r.StopAt(facts); !isSet || facts.Now < at {
		return
	}
	stop, isDue := r.BeginStop(facts, r.units.MasterMembers())
	if !isDue {
		r.cancelOutdatedStop()

		return
	}
	order, limit := r.stopOrder(stop)
	attempt, cancel := context.WithTimeout(r.Tasks.Context(), limit)
	r.cancelStop = cancel
	r.Tasks.Run(limit, func(context.Context) tasks.Result {
		if len(order.Units) == 0 {
			return func() { r.endStop(nil, nil) }
		}
		if stop.Manner == mastership.Gently {
			defer r.units.Port.WatchProgress(order.Task, func(progress machine.TaskProgressed) {
				r.Tasks.Send(attempt, func() { r.isStopAtWork = len(progress.InTime) > 0 })
			})()
		}
		members, err := r.units.Port.Stop(attempt, order)
		if stop.IsSearch {
			r.logFoundRunning(members, order.Kill)
		}

		return func() {
			r.stopFailures = lists.FilterMap(members, func(m levels.Member) (string, bool) {
				return m.Unit + ": " + m.Reason, m.Outcome == levels.OutcomeFailed
			})
			r.endStop(mastership.Unstopped(order.Units, members, err))
		}
	})
}

func (r *Role) stopOrder(stop mastership.Stop) (order machine.StopUnits, limit time.Duration) {
	order = machine.StopUnits{Units: stop.Units, Keep: r.units.TargetsOf(r.View.Role)}
	if r.View.Role != levels.RoleVice { // else they have started again as those of the vice
		order.NotKept = r.Config().Levels.RestartedOnDemote()
		if r.Levels.MayRunUnitsOf(levels.RoleVice) { // a switchover retains them
			order.Keep = append(order.Keep, r.units.TargetsOf(levels.RoleVice)...)
		}
	}
	switch stop.Manner {
	case mastership.Kill:
		order.Kill = true
		limit = resync.Timeout
	case mastership.Gently:
		order.Task = leftoverTask
		limit = r.units.TaskTimeout()
	case mastership.Watch:
		order.Keep = nil
		limit = leftoverAlarmDelay
	}

	return order, limit
}

// endStop applies the result of an attempt, and answers a release that waits for it.
func (r *Role) endStop(retry, running []string) {
	r.isStopAtWork = false
	to, isAwaited := r.EndStop(r.Clock(), retry, running)
	r.cancelOutdatedStop()
	if !isAwaited {
		return
	}
	r.Send() // a decision that has waited for the result precedes the response
	if r.HasLeftovers() {
		r.Push(r.RefuseRelease(r.facts(), to))
	} else {
		r.GiveBack(to)
	}
}

// logFoundRunning reports the master's units that a new agent has found running and has stopped.
func (r *Role) logFoundRunning(members []levels.Member, wereKilled bool) {
	units := lists.FilterMap(members, func(m levels.Member) (string, bool) { return m.Unit, m.Outcome == levels.OutcomeDone })
	message := journal.StrayStopped
	reason := "they ran before the agent started; the master starts them again"
	if wereKilled {
		message = journal.MembersKilled
		reason = "they are left from a mastership before this start of the agent"
	}
	if len(units) > 0 {
		r.Journal.Log(message, "reason", reason, "units", fmt.Sprint(units))
	}
}

// Services returns those of the levels, which know only that the demote has failed to stop a unit. Its end as a leftover shows here.
func (r *Role) Services() []levels.ServiceView {
	services := r.Levels.Services()
	if r.Levels.MayRunUnitsOf(levels.RoleMaster) || r.HasLeftovers() || r.HasMounts() {
		return services
	}
	for i := range services {
		if s := &services[i]; s.State == levels.ServiceFailed && !s.Wanted && s.Target.Group == levels.RoleMaster.String() {
			s.State = levels.ServiceStopped
			s.Reason = ""
			s.Optional = false
		}
	}

	return services
}

// allLeftovers describes what this node and the others could not stop.
func (r *Role) allLeftovers() map[levels.NodeID]string {
	all := r.roster.StillServing()
	if running := r.StillRunning(); len(running) > 0 {
		all = map[levels.NodeID]string{r.Self(): clusterview.DescribeLeftovers(running).Text}
		maps.Copy(all, r.roster.StillServing())
	}

	return all
}

// logLeftovers raises the alarm once for each node.
func (r *Role) logLeftovers() {
	all := r.allLeftovers()
	for node, problem := range all {
		if r.alarmed[node] == "" && problem != "" {
			r.Journal.Log(journal.StillServing, "node", node, "problem", problem)
		}
	}
	r.alarmed = all
}

func (r *Role) describeLeftovers(view *levels.View, found *problems.Registry) {
	for node, problem := range r.allLeftovers() {
		effect := "its mastership has ended"
		if view.Master == node || view.Master == "" && node != view.Node {
			effect = "no other node takes over until that has stopped"
		}
		text := fmt.Sprintf("%[1]s %[2]s, which only a master may run, and %[3]s; "+
			"on %[1]s, end what keeps it from stopping, or reboot", node, problem, effect)
		if node == view.Node {
			text = strings.Join(append([]string{text}, r.stopFailures...), "; ")
		}
		found.Put("leftovers of "+string(node), levels.NewProblem(levels.ProblemLeftoverUnits, text).WithNode(node))
	}
}
