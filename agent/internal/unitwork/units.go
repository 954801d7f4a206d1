// Package unitwork has the members of the targets, and runs the starts and stops that the levels order.
package unitwork

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// emptyTargetDelay delays the start and the stop of an empty target, so that PID 1 first does what a switchover waits
// for. The targets ready and master are not delayed.
const emptyTargetDelay = 50 * time.Millisecond

// errLeftToSystemd ends the tasks on units when systemd stops all units itself.
var errLeftToSystemd = errors.New("left to systemd, which is stopping everything")

// Units holds the members of the targets and the tasks on units. The starts and stops of empty plain targets run
// one after the other, since the machine does not wait for them.
type Units struct {
	*core.Core

	// Port is safe for concurrent use.
	Port port.Units
	// Members is nil until systemd has listed them. Only SetMembers assigns it and Missing.
	Members map[levels.Target][]string
	// Missing are the listed services that systemd cannot start.
	Missing []levels.Member
	// scripts holds the last run of each unit that counts as a finished script.
	scripts map[string]levels.Member
	// waits holds what the tasks have last reported.
	waits map[levels.TaskID]wait
	// hasLease is for the loop only.
	hasLease func() bool
	// Begun counts the tasks on units.
	Begun int
	// context ends when systemd stops all units itself; then IsLeftToSystemd is true and no unit is touched.
	context         context.Context //nolint:containedctx // bounds every task on units
	cancel          context.CancelCauseFunc
	IsLeftToSystemd bool
	// IsSystemEnding reports that the operating system shuts down before the node has left, because units do not stop.
	IsSystemEnding bool
	// reloading means that systemd loads its units again.
	reloading bool

	// LastEmptyTarget is closed when the newest task on an empty target has ended.
	LastEmptyTarget chan struct{}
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

// New returns units that the agent manages.
func New(c *core.Core, units port.Units, hasLease func() bool) *Units {
	u := &Units{
		Core: c, Port: units, scripts: map[string]levels.Member{}, delayedStarts: map[levels.Target]*delayedStart{},
		waits: map[levels.TaskID]wait{}, hasLease: hasLease,
	}
	u.Manage()

	return u
}

// Start runs an order as a task. The guards may delay it, or fail it with an error.
func (u *Units) Start(order machine.StartUnits, guards []func(context.Context) error) {
	delay := u.delayStart(order.Target)
	known := u.Members[order.Target]
	u.runUnitTask(order.Task, false, order.Target, order.Units, func(ctx context.Context) ([]levels.Member, error) {
		if !delay.waitDelay(ctx) {
			return nil, context.Cause(ctx)
		}
		for _, guard := range guards {
			if err := guard(ctx); err != nil {
				return nil, err
			}
		}
		members, err := u.Port.Start(ctx, order, func(member levels.Member) {
			u.Tasks.Send(ctx, func() { u.Push(machine.MemberSettled{Task: order.Task, Member: member}) })
		})
		if err == nil && len(order.Units) == 0 {
			members = withDeparted(members, known)
		}

		return members, err
	})
}

// withDeparted completes the results for a whole target. A known unit without one has left the target since the last resync.
func withDeparted(members []levels.Member, known []string) []levels.Member {
	hasResult := lists.Set(members, func(member levels.Member) string { return member.Unit })
	for _, unit := range known {
		if !hasResult[unit] {
			members = append(members, levels.Member{Unit: unit, Outcome: levels.OutcomeSkipped, Reason: "it has left the target"})
		}
	}

	return members
}

// StartService starts a service of cssc itself. It is for tasks.
func (u *Units) StartService(ctx context.Context, service string) ([]levels.Member, error) {
	// Units are started for a target. This one stays inactive.
	target := levels.SequenceTarget(levels.Position{Sequence: levels.Qualify, Level: levels.Last})

	return u.Port.Start(ctx, machine.StartUnits{Target: target, Units: []string{service}}, func(levels.Member) {})
}

// Manage lets the agent start and stop units, until it leaves them to systemd.
func (u *Units) Manage() {
	if u.cancel == nil || u.IsLeftToSystemd {
		u.context, u.cancel = context.WithCancelCause(u.Tasks.Context())
	}
	u.IsLeftToSystemd = false
}

// LeaveToSystemd ends the tasks on units. Later ones count as done.
func (u *Units) LeaveToSystemd() {
	u.IsLeftToSystemd = true
	u.cancel(errLeftToSystemd)
}

// SetMembers records what systemd has listed.
func (u *Units) SetMembers(members map[levels.Target][]string, missing []levels.Member) {
	u.Members = members
	u.Missing = missing
}

// ObserveReload tells the machine when a daemon-reload begins or ends.
func (u *Units) ObserveReload(active bool) {
	if active != u.reloading {
		u.reloading = active
		u.Push(machine.ReloadObserved{Active: active})
	}
}

// mayWait reports whether the start and the stop of the target are delayed.
func (u *Units) mayWait(target levels.Target) bool {
	return u.IsEmptyPlainTarget(target) && target != levels.ReadyTarget() && target != levels.PlainTarget(levels.RoleMaster.String())
}

// delayStart returns the delay of a start; nil if it has none.
func (u *Units) delayStart(target levels.Target) *delayedStart {
	if !u.mayWait(target) {
		return nil
	}
	r := &delayedStart{timer: time.NewTimer(emptyTargetDelay), canceled: make(chan struct{})}
	u.delayedStarts[target] = r

	return r
}

// cancelDelayedStart cancels a start that has not begun, and reports whether nothing is left to stop.
func (u *Units) cancelDelayedStart(target levels.Target) bool {
	r := u.delayedStarts[target]
	delete(u.delayedStarts, target)
	if r == nil || !r.decided.CompareAndSwap(false, true) {
		return false
	}
	close(r.canceled)

	return u.IsEmptyPlainTarget(target)
}

// IsEmptyPlainTarget reports whether the target has neither levels nor members.
func (u *Units) IsEmptyPlainTarget(target levels.Target) bool {
	return target.Plain && len(u.Members[target]) == 0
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

// Kill kills the units of the master at the end of its lease.
func (u *Units) Kill(action election.KillMembers) {
	units := u.MasterMembers()
	u.Journal.Log(journal.MembersKilled, "term", action.Term, "reason", action.Reason, "units", fmt.Sprint(units))
	if len(units) == 0 || u.IsLeftToSystemd {
		return
	}
	u.Tasks.Call(tasks.Call{Name: CallKill, Kind: levels.ProblemLeftoverUnits, Timeout: resync.Timeout}, func(ctx context.Context) error {
		_, err := u.Port.Stop(ctx, machine.StopUnits{Units: units, Kill: true})

		return problems.Wrap(err, "kill the members of the master's targets")
	})
}

// MasterMembers lists the units that only a master runs, and those that callbacks may have made primary, sorted.
func (u *Units) MasterMembers() []string {
	units := append(u.Levels.FormerMembers(levels.RoleMaster), u.Levels.Primaries()...)
	for _, target := range u.TargetsOf(levels.RoleMaster) {
		units = append(units, u.Members[target]...)
	}

	return lists.Union(units)
}

// TargetsOf lists the targets of a role that have members.
func (u *Units) TargetsOf(role levels.Role) []levels.Target {
	return slices.DeleteFunc(slices.Collect(maps.Keys(u.Members)), func(target levels.Target) bool { return target.Group != role.String() })
}

// Stop runs an order as a task.
func (u *Units) Stop(order machine.StopUnits) {
	if u.cancelDelayedStart(order.Target) {
		return
	}
	var delay <-chan time.Time
	if u.mayWait(order.Target) {
		delay = time.After(emptyTargetDelay)
	}
	u.runUnitTask(order.Task, true, order.Target, order.Units, func(ctx context.Context) ([]levels.Member, error) {
		tasks.WaitFor(ctx, delay)

		return u.Port.Stop(ctx, order)
	})
}

// runUnitTask runs a task on the named units, or on the members of the target. If systemd stops all units itself,
// the task ends and counts as done.
func (u *Units) runUnitTask(
	id levels.TaskID, isStop bool, target levels.Target, named []string, do func(context.Context) ([]levels.Member, error),
) {
	if len(named) == 0 {
		named = u.Members[target]
	}
	if len(named) > 0 {
		u.Begun++
	}
	if u.IsLeftToSystemd {
		u.Push(machine.TaskFinished{Task: id, Members: skipped(named)})

		return
	}
	given := u.context
	var before, after chan struct{}
	if target.Plain && len(named) == 0 {
		// The machine does not wait for an empty target, so its start and its stop must run in order.
		before = u.LastEmptyTarget
		after = make(chan struct{})
		u.LastEmptyTarget = after
	}
	timeout := u.TaskTimeout()
	u.Tasks.Run(math.MaxInt64, func(ctx context.Context) tasks.Result {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		limit := time.AfterFunc(timeout, func() { cancel(context.DeadlineExceeded) })
		defer limit.Stop()
		defer u.watchProgress(ctx, id, isStop, func() { limit.Reset(timeout) })()
		if after != nil {
			defer close(after)
			tasks.WaitFor(ctx, before)
		}
		stop := context.AfterFunc(given, func() { cancel(context.Cause(given)) })
		defer stop()
		members, err := do(ctx)
		if errors.Is(context.Cause(given), errLeftToSystemd) {
			members = skipped(named)
			err = nil
		}

		return func() {
			delete(u.waits, id)
			u.Push(machine.TaskFinished{Task: id, Members: members, Err: problems.Text(err)})
		}
	})
}

// TaskTimeout ends a task about which systemd has said nothing for that long. The machine ends hung participants itself.
func (u *Units) TaskTimeout() time.Duration {
	var longest time.Duration
	c := u.Config()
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

// WithoutScripts removes the finished scripts from the ended units. The journal gets one warning for each run of a script.
func (u *Units) WithoutScripts(ended []levels.Member) []levels.Member {
	rest := lists.Without(ended, func(member levels.Member) bool {
		if u.scripts[member.Unit] == member { // a new time limit does not change the result of an earlier run
			return true
		}
		if !u.Levels.IsFinishedScript(member) {
			return false
		}
		u.scripts[member.Unit] = member
		if member.StatesType {
			return true
		}
		u.Journal.Log(journal.Problem, "problem", member.Unit+" states no Type= and exited with status 0, so it counts as a "+
			"finished script, but its level did not wait for it; set Type=oneshot, or Type=exec for a daemon: systemctl edit "+
			shell.Quote(member.Unit))

		return true
	})
	for i := range rest {
		rest[i].ScriptTime = 0 // the view, with which they are compared, has none
		rest[i].StatesType = false
	}

	return rest
}

// ReloadTimeout bounds a reload with the stops that it needs.
func (u *Units) ReloadTimeout() time.Duration { return levels.ReloadTimeout + u.TaskTimeout() }

// skipped returns the results of units that were not touched.
func skipped(units []string) []levels.Member {
	return lists.Map(units, func(unit string) levels.Member {
		return levels.Member{Unit: unit, Outcome: levels.OutcomeSkipped, Reason: errLeftToSystemd.Error()}
	})
}

// taskSlack is added to the longest time limit of a participant.
const taskSlack = 10 * time.Minute

// CallKill is the topic of a kill that has failed.
const CallKill = "kill"

// InStartOrder sorts resources by their levels. Within a level, the resources of all nodes precede a role's.
func InStartOrder(resources []config.Resource) []config.Resource {
	rank := func(r config.Resource) int {
		level := r.Target.Level.Rank()
		if r.IsOfAllNodes() {
			return 2 * level
		}

		return 2*level + 1
	}

	return slices.SortedStableFunc(slices.Values(resources), func(a, b config.Resource) int { return cmp.Compare(rank(a), rank(b)) })
}
