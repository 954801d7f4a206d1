package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// emptyTargetDelay delays the start and the stop of an empty target, so that PID 1 first does what a switchover waits
// for. The targets ready and master are not delayed.
const emptyTargetDelay = 50 * time.Millisecond

// errLeftToSystemd ends the tasks on units when systemd stops all units itself.
var errLeftToSystemd = errors.New("left to systemd, which is stopping everything")

// unitPart holds the members of the targets and the tasks on units. The starts and stops of empty plain targets run
// one after the other, since the machine does not wait for them.
type unitPart struct {
	*common

	members map[levels.Target][]string
	// missing are the listed services that systemd cannot start.
	missing []levels.Member
	// scripts holds the last run of each unit that counts as a finished script.
	scripts map[string]levels.Member
	// begun counts the tasks on units.
	begun int
	// context ends when systemd stops all units itself; then leftToSystemd is true and no unit is touched.
	context       context.Context //nolint:containedctx // bounds every task on units
	cancel        context.CancelCauseFunc
	leftToSystemd bool
	// reloading means that systemd loads its units again.
	reloading bool
	// nonlocalBind holds the last request for each address family, see updateNonlocalBind.
	nonlocalBind map[string]bool
	// lastEmptyTarget is closed when the newest task on an empty target has ended.
	lastEmptyTarget chan struct{}
	// delayedStarts are the newest starts that may not have begun yet.
	delayedStarts map[levels.Target]*delayedStart
}

// delayedStart is a start that a stop may still cancel: a master that hands over is a spare for a moment before it
// is the vice. It is safe for concurrent use.
type delayedStart struct {
	timer *time.Timer
	// decided is set by the first of the two, the start or the stop; canceled is closed by the stop.
	decided  atomic.Bool
	canceled chan struct{}
}

// manage lets the agent start and stop units, until it leaves them to systemd.
func (u *unitPart) manage() {
	if u.cancel == nil || u.leftToSystemd {
		u.context, u.cancel = context.WithCancelCause(u.tasks.Context())
	}
	u.leftToSystemd = false
}

// leaveToSystemd ends the tasks on units. Later ones count as done.
func (u *unitPart) leaveToSystemd() {
	u.leftToSystemd = true
	u.cancel(errLeftToSystemd)
}

func (u *unitPart) setMembers(members map[levels.Target][]string, missing []levels.Member) {
	u.members, u.missing = members, missing
}

// observeReload tells the machine when a daemon-reload begins or ends.
func (u *unitPart) observeReload(active bool) {
	if active != u.reloading {
		u.reloading = active
		u.push(levels.ReloadObserved{Active: active})
	}
}

// mayWait reports whether the start and the stop of the target are delayed.
func (u *unitPart) mayWait(target levels.Target) bool {
	return u.isEmptyPlainTarget(target) && target != levels.ReadyTarget() && target != levels.PlainTarget(levels.RoleMaster.String())
}

// delayStart returns the delay of a start; nil if it has none.
func (u *unitPart) delayStart(target levels.Target) *delayedStart {
	if !u.mayWait(target) {
		return nil
	}
	r := &delayedStart{timer: time.NewTimer(emptyTargetDelay), canceled: make(chan struct{})}
	u.delayedStarts[target] = r

	return r
}

// cancelDelayedStart cancels a start that has not begun, and reports whether nothing is left to stop.
func (u *unitPart) cancelDelayedStart(target levels.Target) bool {
	r := u.delayedStarts[target]
	delete(u.delayedStarts, target)
	if r == nil || !r.decided.CompareAndSwap(false, true) {
		return false
	}
	close(r.canceled)

	return u.isEmptyPlainTarget(target)
}

// isEmptyPlainTarget reports whether the target has neither levels nor members.
func (u *unitPart) isEmptyPlainTarget(target levels.Target) bool {
	return target.Plain && len(u.members[target]) == 0
}

// waitDelay waits for the end of the delay. It returns false if the start was canceled or ctx has ended.
func (d *delayedStart) waitDelay(ctx context.Context) bool {
	if d == nil {
		return true
	}
	defer d.timer.Stop()
	select {
	case <-d.timer.C:
		return d.decided.CompareAndSwap(false, true)
	case <-d.canceled:
		return false
	case <-ctx.Done():
		return false
	}
}

func (u *unitPart) killMembers(action election.KillMembers) {
	units := u.masterMembers()
	u.journal.Log(journal.MembersKilled, "term", action.Term, "reason", action.Reason, "units", fmt.Sprint(units))
	if len(units) == 0 || u.leftToSystemd {
		return
	}
	u.tasks.Call(tasks.Call{Name: callKill, Kind: levels.ProblemLeftoverUnits, Timeout: resyncTimeout}, func(ctx context.Context) error {
		_, err := u.ports.Units.Stop(ctx, levels.StopUnits{Units: units, Kill: true})

		return problems.Wrap(err, "kill the members of the master's targets")
	})
}

// masterMembers lists the units that only a master runs, sorted.
func (u *unitPart) masterMembers() []string {
	units := u.machine.FormerMembers(levels.RoleMaster)
	for _, target := range u.targetsOf(levels.RoleMaster) {
		units = append(units, u.members[target]...)
	}

	return sortedUnion(units)
}

// targetsOf lists the targets of a role that have members.
func (u *unitPart) targetsOf(role levels.Role) []levels.Target {
	return slices.DeleteFunc(slices.Collect(maps.Keys(u.members)), func(target levels.Target) bool { return target.Group != role.String() })
}

func (u *unitPart) stopUnits(order levels.StopUnits) {
	if u.cancelDelayedStart(order.Target) {
		return
	}
	var delay <-chan time.Time
	if u.mayWait(order.Target) {
		delay = time.After(emptyTargetDelay)
	}
	u.runUnitTask(order.Task, order.Target, order.Units, func(ctx context.Context) ([]levels.Member, error) {
		waitFor(ctx, delay)

		return u.ports.Units.Stop(ctx, order)
	})
}

// runUnitTask runs a task on the named units, or on the members of the target. If systemd stops all units itself,
// the task ends and counts as done.
func (u *unitPart) runUnitTask(id levels.TaskID, target levels.Target, named []string, do func(context.Context) ([]levels.Member, error)) {
	if len(named) == 0 {
		named = u.members[target]
	}
	if len(named) > 0 {
		u.begun++
	}
	if u.leftToSystemd {
		u.push(levels.TaskFinished{Task: id, Members: leftToSystemd(named)})

		return
	}
	given := u.context
	var before, after chan struct{}
	if target.Plain && len(named) == 0 {
		// The machine does not wait for an empty target, so its start and its stop must run in order.
		before, after = u.lastEmptyTarget, make(chan struct{})
		u.lastEmptyTarget = after
	}
	timeout := u.taskTimeout()
	u.tasks.Run(math.MaxInt64, func(ctx context.Context) tasks.Result {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		limit := time.AfterFunc(timeout, func() { cancel(context.DeadlineExceeded) })
		defer limit.Stop()
		defer u.watchProgress(ctx, id, func() { limit.Reset(timeout) })()
		if after != nil {
			defer close(after)
			waitFor(ctx, before)
		}
		stop := context.AfterFunc(given, func() { cancel(context.Cause(given)) })
		defer stop()
		members, err := do(ctx)
		if errors.Is(context.Cause(given), errLeftToSystemd) {
			members, err = leftToSystemd(named), nil
		}

		return func() { u.push(levels.TaskFinished{Task: id, Members: members, Err: errorText(err)}) }
	})
}

// progressWatcher is an optional part of [Units]. It reports the services of a task that may extend their time limit.
type progressWatcher interface {
	WatchProgress(id levels.TaskID, report func(levels.TaskProgressed)) (end func())
}

// watchProgress passes the progress of a task to the machine and calls extend for it, until end is called. It runs in the task.
func (u *unitPart) watchProgress(ctx context.Context, id levels.TaskID, extend func()) (end func()) {
	watcher, ok := u.ports.Units.(progressWatcher)
	if !ok {
		return func() {}
	}

	return watcher.WatchProgress(id, func(progress levels.TaskProgressed) {
		extend()
		progress.ShutdownTimeout = u.config.Load().Shutdown.Timeout
		u.tasks.Send(ctx, func() { u.push(progress) })
	})
}

// taskTimeout is longer than any participant may take without progress. The machine ends hung participants itself.
func (u *unitPart) taskTimeout() time.Duration {
	longest := time.Duration(0)
	c := u.config.Load()
	for _, sequence := range levels.Sequences() {
		settings := c.Levels.Sequences[sequence]
		longest = max(longest, settings.Timeout)
		for _, level := range settings.Levels {
			longest = max(longest, level.Timeout)
		}
	}
	for _, component := range c.Levels.Components {
		longest = max(longest, component.Timeout)
	}

	return longest + taskSlack
}

// withoutScripts removes the finished scripts from the ended units. The journal gets one warning for each run of a script.
func (u *unitPart) withoutScripts(ended []levels.Member) []levels.Member {
	rest := slices.DeleteFunc(slices.Clone(ended), func(member levels.Member) bool {
		if u.scripts[member.Unit] == member { // a new time limit does not change the result of an earlier run
			return true
		}
		if !u.machine.IsFinishedScript(member) {
			return false
		}
		u.scripts[member.Unit] = member
		u.journal.Log(journal.Problem, "problem", member.Unit+" states no Type= and exited with status 0, so it counts as a "+
			"finished script, but its level did not wait for it; set Type=oneshot, or Type=exec for a daemon: systemctl edit "+
			shell.Quote(member.Unit))

		return true
	})
	for i := range rest {
		rest[i].ScriptTime = 0 // the view, with which they are compared, has none
	}

	return rest
}

// reloadTimeout bounds a reload with the stops that it needs.
func (u *unitPart) reloadTimeout() time.Duration { return levels.ReloadTimeout + u.taskTimeout() }

// leftToSystemd returns the results of units that were not touched.
func leftToSystemd(units []string) []levels.Member {
	members := make([]levels.Member, len(units))
	for i, unit := range units {
		members[i] = levels.Member{Unit: unit, Outcome: levels.OutcomeSkipped, Reason: errLeftToSystemd.Error()}
	}

	return members
}

// taskSlack is added to the longest time limit of a participant.
const taskSlack = 10 * time.Minute
