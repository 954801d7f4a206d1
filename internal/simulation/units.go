package simulation

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	texts "github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	levelsmachine "github.com/cssc-ha/cssc/levels/machine"
)

// unitsPort stands for units.Driver, and reports the outcomes that it would.
type unitsPort struct{ p *process }

func (f unitsPort) Changed() <-chan struct{} { return f.p.changed }
func (unitsPort) Reloads() <-chan bool       { return nil }

func (unitsPort) Lost(context.Context, []levels.Target) ([]levels.Target, error) { return nil, nil }

func (unitsPort) StatusTexts(context.Context, []string) (map[string]string, error) {
	return map[string]string{}, nil
}

func (f unitsPort) Members(context.Context) (map[levels.Target][]string, error) {
	return read(f.p, f.p.systemd.copyMembers)
}

func (f unitsPort) Reload(ctx context.Context) error {
	return f.p.do(func() error {
		err := f.p.sleep(ctx, reloadTime)
		if err == nil {
			f.p.generate()
		}

		return err
	})
}

// job is the work on one unit. It returns OutcomeRunning until it has ended.
type job func() levels.Member

// runJobs waits for a job on each of the named units, or else on each member of the target.
func (f unitsPort) runJobs(
	ctx context.Context, task levelsmachine.Task, newJob func(*unit) job, report func(levels.Member),
) ([]levels.Member, error) {
	if err := f.p.enter(); err != nil {
		return nil, err
	}
	defer f.p.leave()
	if err := f.p.awaitBus(ctx); err != nil {
		return nil, err
	}
	d := &f.p.systemd
	names := task.Units
	if len(names) == 0 {
		names = d.members[task.Target]
	}
	if f.p.taskUnits == nil {
		f.p.taskUnits = map[levels.TaskID][]string{}
	}
	f.p.taskUnits[task.ID] = names
	defer delete(f.p.taskUnits, task.ID)
	var jobs []job
	for _, name := range names {
		jobs = append(jobs, newJob(d.load(name)))
	}
	if len(jobs) > 0 {
		d.isWatched = false
		defer notify(f.p.changed)
	}
	var members []levels.Member
	for len(jobs) > 0 {
		before := len(members)
		jobs = slices.DeleteFunc(jobs, func(step job) bool {
			member := step()
			if member.Outcome != levels.OutcomeRunning {
				members = append(members, member)
			}

			return member.Outcome != levels.OutcomeRunning
		})
		if err := f.awaitJobs(ctx, members[before:], report, len(jobs)); err != nil {
			return members, err
		}
	}

	return members, nil
}

// awaitJobs reports the jobs that have ended, or else waits for a change.
func (f unitsPort) awaitJobs(ctx context.Context, ended []levels.Member, report func(levels.Member), open int) error {
	if len(ended) == 0 {
		return f.p.systemd.wait(ctx, f.p)
	}
	f.p.world.unlocked(func() {
		for _, member := range ended {
			report(member)
		}
	})
	if open == 0 {
		return nil
	}

	return f.p.continued(ctx)
}

func (u *unit) result(outcome levels.Outcome, reason string) levels.Member {
	return levels.Member{Unit: u.name, Outcome: outcome, Reason: reason}
}

func (f unitsPort) Start(ctx context.Context, action levelsmachine.StartUnits, report func(levels.Member)) ([]levels.Member, error) {
	task := levelsmachine.Task{ID: action.Task, Target: action.Target, Units: action.Units}

	return f.runJobs(ctx, task, func(u *unit) job { return u.startJob(action) }, report)
}

func (u *unit) startJob(action levelsmachine.StartUnits) job {
	hasBegun := false
	stops := u.stops

	return func() levels.Member {
		switch {
		case action.Withheld[u.name] != "":
			return u.result(levels.OutcomeSkipped, action.Withheld[u.name])
		case u.state == unitActivating:
			hasBegun = true
		case u.state == unitActive && (hasBegun || action.Resume && levels.Instant(u.activeAt) >= action.Since):
			return u.result(levels.OutcomeDone, "")
		case u.state == unitActive:
			return u.result(levels.OutcomeAlready, "")
		case hasBegun && u.state == unitFailed:
			return u.result(levels.OutcomeFailed, "exit status 1")
		case u.stops != stops && u.isStoppedByHand:
			member := u.stopped(levels.OutcomeFailed, "its start job was canceled")
			member.IsRequested = true

			return member
		case hasBegun, u.stops != stops, u.system.isStopping:
			return u.result(levels.OutcomeFailed, "its start job was canceled")
		case u.state == unitDeactivating:
		case !u.hasFile():
			return u.result(levels.OutcomeSkipped, "it has no unit file")
		case !u.system.systemd.mayStart(u.name):
			return levels.Member{Unit: u.name, Outcome: levels.OutcomeSkipped, Reason: "a condition is not met", IsUnmet: true}
		default:
			hasBegun = true
			u.start()
		}

		return u.result(levels.OutcomeRunning, "")
	}
}

func (f unitsPort) Stop(ctx context.Context, action levelsmachine.StopUnits) ([]levels.Member, error) {
	task := levelsmachine.Task{ID: action.Task, Target: action.Target, Units: action.Units}

	return f.runJobs(ctx, task, func(u *unit) job { return u.stopJob(action) }, func(levels.Member) {})
}

func (u *unit) stopJob(action levelsmachine.StopUnits) job {
	isWanted := func(target levels.Target) bool { return slices.Contains(u.system.systemd.members[target], u.name) }
	u.checkOwner()
	if action.Task == 0 {
		u.system.world.judge.noteUnlistedStop(u)
	}
	switch {
	case action.Overdue > 0 && u.survivesKill():
		return u.survivor
	case action.Overdue > 0 && u.isRunning():
		if u.state == unitDeactivating && !strings.HasPrefix(u.name, "cssc-") && u.system.world.now()-u.stoppedAt >= action.Overdue {
			u.kill(byAgent)

			return func() levels.Member { return u.result(levels.OutcomeFailed, "") }
		}

		return func() levels.Member { return u.result(levels.OutcomeWaiting, "") }
	case slices.ContainsFunc(action.Keep, isWanted) && !slices.Contains(action.NotKept, u.name):
		return func() levels.Member { return u.result(levels.OutcomeSkipped, "retained") }
	case !u.isRunning(), u.system.world.plant == plantKeptUnits && u.system.world.group != "":
		return func() levels.Member { return u.result(levels.OutcomeAlready, "") }
	case action.Kill:
		u.kill(byAgent)
	case u.survivesKill():
		u.stop(byAgent)

		return u.survivor
	default:
		wasActive := u.isActive()
		u.stop(byAgent)
		if wasActive && u.system.systemd.addresses[u.name] == nil {
			u.system.world.judge.noteRelease(u, u.addresses)
		}
	}

	return func() levels.Member {
		switch {
		case u.state != unitDeactivating:
			return u.result(levels.OutcomeDone, "")
		case u.isOverdue && action.Kill && u.name != resourceUnit: // the stop of a resource is repeated without end
			return u.result(levels.OutcomeFailed, "1 processes survive the stop")
		default:
			return u.result(levels.OutcomeRunning, "")
		}
	}
}

func (u *unit) survivor() levels.Member {
	return levels.Member{Unit: u.name, Outcome: levels.OutcomeFailed, Reason: "it survives SIGKILL", IsStuck: true}
}

// WatchProgress reports each second the units of the task that start or stop.
func (f unitsPort) WatchProgress(id levels.TaskID, report func(levelsmachine.TaskProgressed)) (end func()) {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		for ctx.Err() == nil {
			progress := levelsmachine.TaskProgressed{Task: id}
			if f.p.do(func() error {
				err := f.p.sleep(ctx, time.Second)
				for _, name := range f.p.taskUnits[id] {
					switch u := f.p.systemd.load(name); {
					case u.survivesKill(), u.state == unitDeactivating && u.isOverdue && name == resourceUnit:
						progress.Overdue = append(progress.Overdue, name)
					case u.state == unitActivating, u.state == unitDeactivating:
						progress.InTime = append(progress.InTime, name)
					}
				}

				return err
			}) != nil {
				return
			}
			if len(progress.InTime)+len(progress.Overdue) > 0 {
				report(progress)
			}
		}
	}()

	return cancel
}

// Restart is try-restart: systemd finishes it without the agent, and any stop replaces it.
func (f unitsPort) Restart(ctx context.Context, name string) error {
	return f.p.do(func() (err error) {
		u := f.p.systemd.load(name)
		if !u.hasFile() { // systemd refuses every job but a stop for such a unit
			return errNotRestarted
		}
		if u.isActive() {
			f.p.world.judge.notePlannedEnd(u)
			u.stop(bySystem)
			u.isRestarting = true
		}
		for err == nil && u.isRunning() && !u.isActive() {
			err = f.p.systemd.wait(ctx, f.p)
		}
		if err == nil && !u.isActive() {
			return errNotRestarted
		}

		return err
	})
}

// SliceUses finds nothing, because the simulation has no slices.
func (unitsPort) SliceUses(context.Context, []string) ([]serviceunit.SliceUse, error) {
	return nil, nil
}

// Unanswered finds nothing, because the simulated units have no sockets.
func (unitsPort) ForgetExits([]string) {}

func (unitsPort) Unanswered() []serviceunit.Unanswered { return nil }

func (unitsPort) FailedReload(context.Context, []string) string { return "" }

func (unitsPort) ShareServers(serviceunit.Servers) map[string]serviceunit.Server { return nil }

// ReloadUnit gives a shared unit its new list.
func (f unitsPort) ReloadUnit(ctx context.Context, name string) (string, error) {
	return "", f.p.do(func() (err error) {
		u := f.p.systemd.load(name)
		for err == nil && u.state == unitActivating {
			err = f.p.systemd.wait(ctx, f.p)
		}
		if before := u.addresses; err == nil && u.isActive() {
			u.addresses = f.p.systemd.addresses[name]
			f.p.world.judge.noteRelease(u, before)
			f.p.world.judge.checkExclusion()
		}

		return err
	})
}

var errNotRestarted = errors.New("it has not started again")

func (f unitsPort) Unstartable(ctx context.Context, names []string) (map[string]string, error) {
	problems, err := f.TypedUnstartable(ctx, names)
	reasons := map[string]string{}
	for _, problem := range problems {
		reasons[problem.Unit] = problem.Text
	}

	return reasons, err
}

func (f unitsPort) TypedUnstartable(ctx context.Context, names []string) ([]levels.Problem, error) {
	if err := f.p.reachBus(ctx); err != nil { // a resync begins with this call
		return nil, err
	}

	return read(f.p, func() (problems []levels.Problem) {
		for _, name := range names {
			if u := f.p.systemd.unit(name); u == nil && name != f.p.systemd.marker || u != nil && !u.hasFile() {
				problems = append(problems, levels.NewProblem(levels.ProblemUnitUnstartable, "it has no unit file").WithUnit(name))
			}
		}

		return problems
	})
}

func (f unitsPort) Active(_ context.Context, names []string) (map[string]bool, error) {
	return read(f.p, func() map[string]bool {
		active := map[string]bool{}
		for _, name := range names {
			if f.p.systemd.unit(name).isActive() {
				active[name] = true
			}
		}

		return active
	})
}

func (f unitsPort) Starts(_ context.Context, names []string) map[string]levels.UnitStart {
	starts, _ := read(f.p, func() map[string]levels.UnitStart {
		found := map[string]levels.UnitStart{}
		for _, name := range names {
			found[name] = levels.UnitStart{At: levels.Instant(f.p.uptime()).Add(f.p.systemd.load(name).startedAt - f.p.world.now())}
		}

		return found
	})

	return starts
}

func (f unitsPort) Ended(_ context.Context, names []string) ([]levels.Member, error) {
	return read(f.p, func() (ended []levels.Member) {
		f.p.systemd.isWatched = true
		for _, name := range slices.Sorted(slices.Values(names)) {
			switch u := f.p.systemd.load(name); {
			case u.state == unitActive, f.p.world.plant == plantHiddenEnds:
			case u.state == unitFailed:
				ended = append(ended, u.result(levels.OutcomeFailed, "exit status 1"))
			case u.survivesKill():
				ended = append(ended, u.result(levels.OutcomeFailed, "it survives SIGKILL"))
			case u.state == unitInactive:
				ended = append(ended, u.stopped(levels.OutcomeDone, "stopped on request"))
			default:
				member := u.stopped(levels.OutcomeWaiting, "systemd is stopping or starting it")
				member.IsRequested = !u.isAutoRestarting
				member.IsStopping = u.isProgram() && u.state == unitDeactivating
				member.IsRestarting = u.isRestarting && u.state == unitDeactivating || member.IsRequested && u.state == unitActivating
				ended = append(ended, member)
			}
		}

		return ended
	})
}

// stopped is result with what the package manager does.
func (u *unit) stopped(outcome levels.Outcome, reason string) levels.Member {
	member := u.result(outcome, reason)
	member.IsNeedAway = u.isStoppedAlong && u.isKept
	member.WasStoppedAlong = u.isStoppedAlong && !u.isKept
	if len(u.system.upgrades) > 0 {
		member.Packages = levels.PackagesLocked
		member.Reason = reason + texts.PackageManagerRuns
	}
	if slices.Contains(u.system.upgrades, u.name) {
		member.Packages = levels.PackagesChanging
	}

	return member
}

func (f unitsPort) InspectServices(_ context.Context, list serviceunit.List, names []string) (map[string]serviceunit.State, error) {
	return read(f.p, func() map[string]serviceunit.State {
		states := map[string]serviceunit.State{}
		for _, name := range names {
			u := f.p.of(list.Group).systemd.load(name)
			state := serviceunit.State{Unit: name, IsActive: u.state == unitActive || u.state == unitActivating}
			state.IsActive = state.IsActive || u.isRunning() && len(f.p.systems) > 1 // a change of its group awaits the stop
			if !u.hasFile() && !list.IsWitness {
				state.Obstacle = "it has no unit file"
			}
			for _, entry := range list.Entries {
				if entry.Unit == name {
					state.Listed = append(state.Listed, entry.Target)
				}
			}
			states[name] = state
		}

		return states
	})
}

// Probe finds nothing, because nobody starts a resource outside its unit.
func (f unitsPort) Probe(ctx context.Context, _ string, _ bool) (mayRun bool, doubt string, err error) {
	return false, "", f.p.do(func() error { return f.p.sleep(ctx, jobTime) })
}

func (f unitsPort) StartedResources(_ context.Context, names []string) ([]string, error) {
	return read(f.p, func() []string {
		return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !f.p.systemd.unit(unitOf(name)).isRunning() })
	})
}
