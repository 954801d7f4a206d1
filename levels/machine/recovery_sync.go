package machine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// sync starts the missing units of levels that have been reached, one target after the other. A
// request during a sync causes another one after it.
func (m *Machine) sync(ev SyncRequested) error {
	if ev.Unit != "" {
		return m.syncUnit(ev.Unit, ev.EvenIfSkipped)
	}
	if m.state.Run == nil && !ev.NewOnly {
		m.memory.ForgetGivingUp()
	}
	switch {
	case m.isStalled() && m.state.Sync == nil && !ev.NewOnly:
		m.state.Sync = &SyncState{Repeat: true, FailedOnly: true}
		m.syncNext()
	case m.isHeldInStart() && m.state.Sync == nil && ev.NewOnly:
		hasFailed := func(target levels.Target) bool {
			return slices.ContainsFunc(m.state.Run.Participants, func(p ParticipantState) bool { return p.Target == target })
		}
		m.state.Sync = &SyncState{NewOnly: true, Queue: slices.DeleteFunc(m.activeTargets(), hasFailed)}
		m.syncNext()
	case m.state.Run != nil:
		return fmt.Errorf("sync: %w: %v is in progress; repeat the command when it has ended", levels.ErrBusy, m.state.Run.Sequence)
	case m.selectSync(func(s *SyncState) bool { return !s.FailedOnly || s.Task.Stop }):
		m.state.Sync.Repeat = true
		if m.state.Sync.Only != "" { // its only start has been ordered
			m.state.Sync.Only = ""
			m.state.Sync.Queue = nil
			m.state.Sync.NewOnly = true
		}
		m.state.Sync.NewOnly = m.state.Sync.NewOnly && ev.NewOnly
		m.state.Sync.FailedOnly = false
	default:
		m.state.Sync = &SyncState{Repeat: true, NewOnly: ev.NewOnly, Beside: m.state.Sync}
		m.syncNext()
	}

	return nil
}

// isHeldInStart reports whether init or promote is held. An operator may then start services, because what has failed may need them.
func (m *Machine) isHeldInStart() bool {
	run := m.state.Run

	return run != nil && run.Phase == levels.PhaseHeld && (run.Sequence == levels.Init || run.Sequence == levels.Promote)
}

func (m *Machine) activeTargets() []levels.Target {
	return slices.SortedFunc(maps.Keys(m.targets.Active), layout.CompareStarts)
}

// syncUnit starts one unit, and leaves alone what else an operator has stopped.
func (m *Machine) syncUnit(unit string, evenIfSkipped bool) error {
	run := m.state.Run
	mayEndHold := m.isHeldInStart() && m.units.HasEnded(unit)
	if !m.isAtRest() && !mayEndHold || m.state.Sync != nil {
		return fmt.Errorf("start %s: %w: the node is starting or stopping units; repeat the command when that has ended", unit, levels.ErrBusy)
	}
	queue := m.targets.ActiveOf(unit)
	for _, target := range queue {
		last, _ := m.units.Outcome(target, unit)
		if evenIfSkipped && run == nil && !m.units.HasEnded(unit) && last.Outcome == levels.OutcomeSkipped {
			m.setMemberOutcome(target, levels.Member{Unit: unit, Outcome: levels.OutcomeWaiting})
		}
	}
	m.state.Sync = &SyncState{Only: unit, FailedOnly: run != nil, Queue: queue}
	m.syncNext()

	return nil
}

// syncNext starts the next target with missing units.
func (m *Machine) syncNext() {
	sync := m.state.Sync
	for len(sync.Queue) > 0 || sync.Repeat {
		if len(sync.Queue) == 0 {
			sync.Repeat = false
			sync.Queue = m.activeTargets()

			continue
		}
		target := sync.Queue[0]
		sync.Queue = sync.Queue[1:]
		missing, all := m.missingMembers(target)
		if sync.Only != "" {
			missing = lists.Without(missing, func(unit string) bool { return unit != sync.Only })
			all = false
		}
		taken := sync.Beside.units(m.targets)
		isTaken := func(unit string) bool { return taken[unit] }
		units := m.deferBlocked(target, lists.Without(missing, isTaken))
		if len(units) == 0 {
			if m.lostTargets[target] && target.Plain && sync.Only == "" {
				m.startPlain(target)
			}

			continue
		}
		named := units
		if all && len(units) == len(missing) {
			named = nil
		}
		limits := lists.Map(units, m.syncLimit)
		sync.Task = Task{ID: m.nextTask(), Target: target, Units: named, Since: m.now, Deadline: m.syncDeadline(limits, secondAttemptLimit)}
		if sync.Only == "" { // else a lost target stays lost, so that a later sync starts its other units
			m.markActive(target)
		}
		m.emit(StartUnits{Task: sync.Task.ID, Target: target, Units: named, Since: m.now, Spared: m.sparedUnits(sync)})

		return
	}
	m.state.Sync = sync.Beside
}

// syncLimit returns the time limit of the unit in init, or 0.
func (m *Machine) syncLimit(unit string) time.Duration {
	return cmp.Or(m.state.Config.Components[unit].Timeout, m.state.Config.sequenceLimit(levels.Init))
}

// syncDeadline returns the end of the longest limit plus the slack. It is 0 if one of the units has no limit.
func (m *Machine) syncDeadline(limits []time.Duration, slack time.Duration) levels.Instant {
	if slices.Contains(limits, 0) {
		return 0
	}

	return m.now.Add(slices.Max(limits) + slack + m.reloadTime())
}

// missingMembers returns the members of a target that are not known to be active. The result all is
// true if none was active before, so that the target itself must be started.
func (m *Machine) missingMembers(target levels.Target) (units []string, all bool) {
	if only := m.state.Sync.Only; m.units.HasEndedAfterStart(target, only) {
		return []string{only}, false
	}
	if sync := m.state.Sync; sync.FailedOnly {
		return lists.Filter(m.units.FailedIn(target), func(unit string) bool {
			return sync.Units == nil || slices.Contains(sync.Units, unit)
		}), false
	}
	if m.lostTargets[target] {
		return m.targets.Members[target], true
	}
	all = true
	for _, unit := range m.targets.Members[target] {
		last, _ := m.units.Outcome(target, unit)
		ended := m.units.HasEndedAfterStart(target, unit)
		all = all && !ended
		if ended && !m.state.Sync.NewOnly || !ended && !last.Outcome.Succeeded() {
			units = append(units, unit)
		}
	}

	return units, all && len(units) == len(m.targets.Members[target])
}

// syncFinished records the results of one target and continues with the next.
func (m *Machine) syncFinished(ev TaskFinished) {
	task := m.state.Sync.Task
	if task.Stop {
		m.restartStopFinished(ev)

		return
	}
	named := map[string]bool{}
	for _, member := range ev.Members {
		named[member.Unit] = true
		if !slices.Contains(m.state.Sync.Settled, member.Unit) {
			m.finishSync(task.Target, member)
		}
	}
	if reason := strings.TrimSpace(ev.Err); reason != "" {
		m.emit(ReportDropped{Reason: fmt.Sprintf("sync could not start %v: %s", task.Target, reason)})
	}
	for _, unit := range task.Units {
		if !named[unit] && !slices.Contains(m.state.Sync.Settled, unit) {
			m.finishSync(task.Target, levels.Member{Unit: unit, Outcome: levels.OutcomeFailed, Reason: "systemd reported no result"})
		}
	}
	m.recordStarted(task, ev)
	m.state.Sync.Settled = nil
	m.syncNext()
}

// settleRestart ends the restart of a unit that is back before the others of its task, so that it is observed again.
func (m *Machine) settleRestart(member levels.Member) {
	if sync := m.state.Sync; !sync.Task.Stop && member.Outcome.Succeeded() && len(sync.Units) > 1 && slices.Contains(sync.Units, member.Unit) {
		m.finishSync(sync.Task.Target, member)
		sync.Settled = append(slices.Clip(sync.Settled), member.Unit)
		sync.Units = lists.Without(sync.Units, func(unit string) bool { return unit == member.Unit })
	}
}

// finishSync records the result of one member.
func (m *Machine) finishSync(target levels.Target, member levels.Member) {
	if !m.targets.Wants(target, member.Unit) {
		m.rememberFormer(target, member.Unit)
	}
	sync := m.state.Sync
	m.supervision().FinishStart(target, member,
		recovery.Sync{IsRestart: slices.Contains(sync.Units, member.Unit), IsOfFailed: sync.FailedOnly})
}

// sparedUnits returns the stopped units that a sync must not start as dependencies. An operator's sync starts them anyway.
func (m *Machine) sparedUnits(sync *SyncState) []string {
	if !sync.FailedOnly {
		return nil
	}

	return m.units.SparedInRestart()
}

// A restart in place is a sync of some units. Several may be in progress, so that a slow unit does not keep another one down.

// syncs returns those in progress.
func (m *Machine) syncs() (all []*SyncState) {
	for sync := m.state.Sync; sync != nil; sync = sync.Beside {
		all = append(all, sync)
	}

	return all
}

// SyncsOnlyRestart reports whether each sync in progress is a restart in place.
func (m *Machine) SyncsOnlyRestart() bool {
	return !slices.ContainsFunc(m.syncs(), func(s *SyncState) bool { return !s.FailedOnly })
}

// selectSync makes a sync that matches the first one, and reports whether there is one.
func (m *Machine) selectSync(matches func(*SyncState) bool) bool {
	for link := &m.state.Sync; *link != nil; link = &(*link).Beside {
		if sync := *link; matches(sync) {
			*link = sync.Beside
			sync.Beside = m.state.Sync
			m.state.Sync = sync

			return true
		}
	}

	return false
}

// units returns a new set of those that this sync and the ones beside it restart, or start now. The sync may be nil.
func (s *SyncState) units(targets *layout.Targets) map[string]bool {
	set := map[string]bool{}
	for ; s != nil; s = s.Beside {
		inTask := s.Task.Units
		if len(inTask) == 0 {
			inTask = targets.Members[s.Task.Target]
		}
		for _, unit := range inTask {
			set[unit] = set[unit] || !slices.Contains(s.Settled, unit)
		}
		for _, unit := range s.Units {
			set[unit] = true
		}
	}

	return set
}

// SyncedUnits returns the observed units whose state a sync is changing.
func (m *Machine) SyncedUnits() []string {
	synced := m.state.Sync.units(m.targets)

	return slices.DeleteFunc(m.ObservedUnits(), func(unit string) bool { return !synced[unit] })
}

func (s *SyncState) clone() *SyncState {
	if s = clone(s); s != nil {
		s.Queue = slices.Clone(s.Queue)
		s.Task.Units = slices.Clone(s.Task.Units)
		s.Beside = s.Beside.clone()
	}

	return s
}

func (m *Machine) extendSync(task *Task, ev TaskProgressed) {
	if task.Deadline == 0 {
		if len(ev.InTime) == 0 && slices.ContainsFunc(ev.Overdue, func(unit string) bool { return m.hasHadItsTime(unit, task.Since) }) {
			task.Deadline = m.now
		}

		return
	}
	for _, progress := range ev.Working {
		if more := progress.extension(m.syncLimit(progress.Unit)); more > 0 {
			task.Deadline = max(task.Deadline, m.now.Add(more+secondAttemptLimit+m.reloadTime()))
		}
	}
}
