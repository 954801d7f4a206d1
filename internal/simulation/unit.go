package simulation

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
)

// The units that are no services.
const (
	addressUnit     = "cssc-address@" + history.MasterAddress + ".service"
	sharedUnit      = "cssc-addresses@master.service"
	viceAddressUnit = "cssc-address@" + history.ViceAddress + ".service"
	appAddressUnit  = "cssc-address@" + history.AppAddress + ".service"
	resourceUnit    = "cssc-resource@fs.service"
	monitorUnit     = "cssc-monitor@fs.service"
)

const (
	// jobTime is the duration of a start or a stop, killTime that of an exit after SIGKILL.
	jobTime  = 15 * time.Millisecond
	killTime = 2 * time.Millisecond
	// stuckTime is how long after the beginning of its stop a unit is known to survive systemd's SIGKILL.
	stuckTime = stopTimeout + 15*time.Second
	// monitorTime is how long the monitor needs to notice that its resource has failed.
	monitorTime = 3 * time.Second
)

// unitOf returns the unit that a step calls web, dns, db or fs.
func unitOf(name string) string {
	if name == "fs" {
		return resourceUnit
	}

	return name + ".service"
}

type unitState uint8

const (
	unitInactive unitState = iota
	unitActivating
	unitActive
	unitDeactivating
	unitFailed
)

// stopper is who has asked for a stop.
type stopper string

const (
	byAgent  stopper = "agent"
	byGuard  stopper = "guard"
	bySystem stopper = "system"
	byBoard  stopper = "board"
)

// unit is a unit of systemd with the program in it.
type unit struct {
	callRecord

	system *system
	name   string
	// short is the name in steps and faults.
	short string

	// addresses are those of its last start or reload.
	addresses []string

	// hadFile is what systemd last knew about its file.
	hadFile bool

	state unitState
	// changes counts the changes of state. What was scheduled before the last one is void.
	changes int
	// stops counts the requests to stop it. Each replaces a start job that waits.
	stops int
	// activeAt is the uptime of the last start, answersAt that from which the program answers.
	activeAt, answersAt time.Duration
	// isHung reports that the program, or the resource, does not work until it is started again.
	isHung bool
	// stopsSlowly reports that a fault has prolonged its last stop, startsSlowly that its last start takes minutes.
	stopsSlowly, startsSlowly bool
	// hasOutlastedStop reports that it has not started since a stop that took all its time.
	hasOutlastedStop bool
	// endedAt is the end of its last stop.
	endedAt time.Duration
	// hasPassed reports that a check has passed since the start.
	hasPassed bool
	// isOverdue reports that the unit would have stopped by now, if it were not stuck.
	isOverdue bool
	isKilled  bool
	// isSaving reports that it writes its data in its current stop, for which its unit sets no limit.
	// isStoppedByHand reports that cssc has not asked for that stop.
	isSaving, isStoppedByHand bool
	// isKept reports that it is stopped by an operator, or by a package manager that still runs. wasStoppedAtRest reports that the
	// cluster had no fault then.
	isKept, wasStoppedAtRest bool
	// isStoppedAlong reports that it has stopped with a unit that it requires, which is back when isKept ends.
	isStoppedAlong bool
	// isRestarting reports that a start follows its stop.
	isRestarting bool
	// isOfMaster reports that the unit was started as work that only the master may do.
	isOfMaster bool
	// startedAt and stoppedAt are the world's times at which its last start and stop began.
	startedAt, stoppedAt time.Duration
	// savedAt is when it last saved a local file. watch is nil while no order of an observer names it.
	savedAt time.Duration
	watch   *fileWatch
	// isSharedDisk reports that its last start has mounted a disk that all nodes see.
	isSharedDisk bool
	// endProgram ends the goroutine of the database. It can be nil.
	endProgram context.CancelFunc
	// isAcknowledging reports that the database accepts writes.
	isAcknowledging bool
	// program is nil unless a process with callbacks runs. isAutoRestarting reports that Restart= has begun the current start.
	program          *program
	isAutoRestarting bool
}

func newUnit(s *system, name string) *unit {
	u := &unit{system: s, name: name, short: strings.TrimSuffix(name, ".service")}
	if name == resourceUnit {
		u.short = "fs"
	}
	u.hadFile = u.hasFile()

	return u
}

func (u *unit) has(kind string) bool { return u.system.hasFor(kind, u.short) }

func (u *unit) delay(kind string) time.Duration { return u.system.faults[fault{kind, u.short}] }

// hasFile reports whether systemd can load the unit. A resource without its agent has a unit, which fails.
func (u *unit) hasFile() bool { return !u.has(faultMissing) || u.name == resourceUnit }

// isRunning reports whether the unit has a process, or holds its resource. It is false for nil.
func (u *unit) isRunning() bool { return u != nil && u.state != unitInactive && u.state != unitFailed }

// isActive is false for nil.
func (u *unit) isActive() bool { return u != nil && u.state == unitActive }

// isOutOfOrder reports whether the unit has failed, hangs, has failed a call on the master, or was stopped by another program.
func (u *unit) isOutOfOrder() bool {
	return u.state == unitFailed || u.isRunning() && u.isHung || u.isStoppedByHand || u.isAutoRestarting ||
		u.system.hasLease() && u.hasFailedCall()
}

// survivesKill reports whether package units would know that it does. systemd does not kill a resource.
func (u *unit) survivesKill() bool {
	return u.state == unitDeactivating && u.has(faultStuck) && u.name != resourceUnit && u.system.world.now() >= u.stoppedAt+stuckTime
}

// works reports whether the program answers. It is false for nil.
func (u *unit) works() bool {
	return u.isActive() && !u.isHung && u.system.uptime() >= u.answersAt && !u.has(faultBusy)
}

func (u *unit) enter(state unitState) {
	u.state = state
	u.isAutoRestarting = false
	u.changes++
	u.system.world.log("%s: %s is %s", u.system.name, u.name, []string{"inactive", "activating", "active", "deactivating", "failed"}[state])
	if u.endProgram != nil {
		u.endProgram()
		u.endProgram = nil
		u.isAcknowledging = false
	}
	if u.program != nil && state != unitActive && state != unitDeactivating {
		u.program.exit()
	}
	u.system.systemd.noteChange()
}

// later runs a function unless the state changes first.
func (u *unit) later(delay time.Duration, do func()) {
	changes := u.changes
	u.system.after(delay+time.Duration(len(u.name)+int(u.name[1]))*time.Microsecond, func() {
		if u.changes == changes {
			do()
		}
	})
}

// start begins the start of a unit that does not run.
func (u *unit) start() {
	u.isHung = false
	u.isOverdue = false
	u.isKilled = false
	u.hasPassed = false
	u.hasOutlastedStop = false
	u.startedAt = u.system.world.now()
	u.addresses = u.system.systemd.addresses[u.name]
	u.isOfMaster = u.system.systemd.isOf("master", u.name) && u.name != viceAddressUnit && u.name != monitorUnit
	u.isSharedDisk = u.name == resourceUnit && u.system.run.settings.HasSharedDisk()
	u.enter(unitActivating)
	u.system.guard.noteStart(u)
	u.system.world.judge.noteStart(u)
	u.isStoppedByHand = false
	u.isKept = false
	u.isStoppedAlong = false
	u.returnOwedSince = 0
	if u.system.world.plant == plantFailedRestarts && u.activeAt != 0 {
		u.system.faults[fault{faultPlanted, u.short}] = 0
	}
	u.startsSlowly = u.delay(faultSlowStart) > stopTimeout
	u.later(cmp.Or(u.delay(faultSlowStart), jobTime), u.finishStart)
}

func (u *unit) finishStart() {
	resource := u.system.systemd.unit(resourceUnit)
	switch {
	case u.name == monitorUnit && resource != nil && resource.state == unitActivating:
		u.later(100*time.Millisecond, u.finishStart)
	case u.isBlocked() && u.system.world.now() < u.startedAt+conflictTime:
		u.later(jobTime, u.finishStart)
	case u.name == monitorUnit && !resource.recover(), u.isBlocked(), u.has(faultBroken), u.has(faultMissing), u.has(faultPlanted):
		u.enter(unitFailed)
	case u.isProgram():
		u.startProgram()
	default:
		u.activate()
	}
}

func (u *unit) activate() {
	u.activeAt = u.system.uptime()
	u.system.world.judge.ever["ran="+u.short] = true
	u.answersAt = u.activeAt + u.delay(faultSlowListen)
	u.enter(unitActive)
	if u.short == "db" {
		startPrimary(u)
	} else if u.short == "web" && u.isOfMaster && u.system.settings().Has("checkpoints") {
		startCheckpoints(u)
	}
	if u.isOfMaster {
		u.system.world.judge.checkFiles(u)
	}
	u.system.world.judge.checkExclusion()
}

// recover is what the start of its monitor does to a resource. It reports whether the resource works then.
func (u *unit) recover() bool {
	if u.isActive() && u.isHung && !u.has(faultBroken) && !u.has(faultMissing) && !u.has(faultStuck) {
		u.isHung = false
	}

	return u.isActive() && !u.isHung
}

// stop is SIGTERM.
func (u *unit) stop(by stopper) {
	u.isRestarting = false
	u.stops++
	if !u.isRunning() || u.state == unitDeactivating {
		return
	}
	u.system.world.judge.noteStop(u, by)
	if u.short == "app" && u.system.world.plant == plantSharedTargets {
		u.system.systems[0].systemd.load(unitOf("web")).stop(by)
	}
	takes := cmp.Or(u.delay(faultSlowStop), u.delay(faultSlowSave), jobTime)
	u.isSaving = u.isActive() && u.has(faultSlowSave) && !u.has(faultSlowStop) && !u.isHung && !u.isKilled
	switch {
	case u.name == resourceUnit:
		takes = jobTime // a slow unmount is a stuck one that ends
	case u.isHung:
		takes = stopTimeout
	case u.has(faultBusy):
		takes = max(takes, busyTime)
	}
	u.stoppedAt = u.system.world.now()
	u.stopsSlowly = takes > busyTime
	u.enter(unitDeactivating)
	u.later(takes, u.finishStop)
}

// stopByHand is systemctl stop, and perhaps systemctl start when the step ends. A package manager runs until then, and does not start a
// disabled unit.
func (u *unit) stopByHand(step history.Step) {
	s := u.system
	isUpgrade := step.Kind == "upgrade-unit"
	if isUpgrade {
		s.upgrades = append(s.upgrades, u.name)
	}
	u.stop(bySystem)
	u.isStoppedByHand = true
	u.isKept = true
	u.isStoppedAlong = step.Has("along")
	u.knownAt = 0
	hasFault := s.world.find(func(m *machine) bool { return len(m.faults) > 0 }) != nil
	u.wasStoppedAtRest = !hasFault && s.electedAt+s.world.judge.calmTime() < u.stoppedAt
	s.world.repairLater(step, func() {
		if step.Has("along") { // systemd passes on no start
			u.isKept = false
			s.systemd.noteChange()

			return
		}
		if isUpgrade {
			i := slices.Index(s.upgrades, u.name)
			s.upgrades = slices.Delete(s.upgrades, i, i+1)
			for _, own := range s.systems {
				own.systemd.noteChange()
			}
			u.isKept = false
		}
		isUp := s.system == s && s.isRunning() && !s.isStopping
		isMember := slices.Contains(slices.Concat(slices.Collect(maps.Values(s.systemd.members))...), u.name)
		if isUp && isMember && !step.Has("disabled") && u.isStoppedByHand && !u.isRunning() && u.hasFile() && s.systemd.mayStart(u.name) {
			u.isRestarting = true // so the judge does not blame cssc for it
			u.start()
			u.isRestarting = false
			if s.agent() == nil {
				s.world.judge.noteEvent(s.machine, "started-without-agent")
			}
		}
	})
}

// busyTime is the longest computation of a busy service. It handles SIGTERM afterwards.
const busyTime = 5 * time.Second

// kill is SIGKILL.
func (u *unit) kill(by stopper) {
	u.stops++
	if !u.isRunning() || u.isKilled {
		return
	}
	u.system.world.judge.noteKill(u, by)
	u.isKilled = true
	u.isSaving = false
	u.stop(by)
	u.later(killTime, u.finishStop)
}

func (u *unit) finishStop() {
	u.isSaving = false
	if !u.has(faultStuck) {
		u.saveAtStop()
		u.endedAt = u.system.world.now()
		u.hasOutlastedStop = u.endedAt >= u.stoppedAt+stopTimeout
		u.enter(unitInactive)
		if u.isRestarting && u.hasFile() && u.system.systemd.mayStart(u.name) && !u.system.isStopping {
			u.start()
		}
		u.isRestarting = false
	} else if !u.isOverdue {
		u.isOverdue = true
		u.later(max(0, u.stoppedAt+stuckTime-u.system.world.now()), u.system.systemd.noteChange)
		u.system.systemd.noteChange()
	}
}

func (u *unit) crash() {
	switch {
	case u.name == resourceUnit:
		u.hang()
	case !u.isActive():
	case u.hasTrait(history.Restart): // a start that fails stands for the whole loop up to the start limit
		u.enter(unitActivating)
		u.isAutoRestarting = true
		u.later(programRestartDelay+u.delay(faultSlowStart), u.finishStart)
	default:
		u.enter(unitFailed)
	}
}

func (u *unit) hang() {
	if !u.isActive() {
		return
	}
	u.isHung = true
	u.system.systemd.followFaults()
	if u.name != resourceUnit {
		return
	}
	u.later(monitorTime, func() {
		if monitor := u.system.systemd.unit(monitorUnit); u.isHung && monitor != nil {
			monitor.crash()
		}
	})
}
