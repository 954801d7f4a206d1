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
)

// sync starts the missing units of levels that have been reached, one target after the other. A
// request during a sync causes another one after it.
func (m *Machine) sync(ev SyncRequested) error {
	if ev.Unit != "" {
		return m.syncUnit(ev.Unit, ev.EvenIfSkipped)
	}
	if m.state.Run == nil && !ev.NewOnly {
		m.forget(func(f failure) bool { return f.Kind == gaveUpWith })
	}
	switch {
	case m.isStalled() && m.state.Sync == nil && !ev.NewOnly:
		m.state.Sync = &SyncState{Repeat: true, FailedOnly: true}
		m.syncNext()
	case m.state.Run != nil:
		return fmt.Errorf("sync: %w: %v is in progress; repeat the command when it has ended", levels.ErrBusy, m.state.Run.Sequence)
	case m.selectSync(func(s *SyncState) bool { return !s.FailedOnly || s.Task.Stop }):
		m.state.Sync.Repeat = true
		if m.state.Sync.Only != "" { // its only start has been ordered
			m.state.Sync.Only, m.state.Sync.Queue, m.state.Sync.NewOnly = "", nil, true
		}
		m.state.Sync.NewOnly, m.state.Sync.FailedOnly = m.state.Sync.NewOnly && ev.NewOnly, false
	default:
		m.state.Sync = &SyncState{Repeat: true, NewOnly: ev.NewOnly, Beside: m.state.Sync}
		m.syncNext()
	}

	return nil
}

// syncUnit starts one unit, and leaves alone what else an operator has stopped.
func (m *Machine) syncUnit(unit string, evenIfSkipped bool) error {
	if !m.isAtRest() || m.state.Sync != nil {
		return fmt.Errorf("start %s: %w: the node is starting or stopping units; repeat the command when that has ended", unit, levels.ErrBusy)
	}
	queue := slices.DeleteFunc(slices.SortedFunc(maps.Keys(m.activeTargets), compareSync), func(t levels.Target) bool { return !m.wants(t, unit) })
	for _, target := range queue {
		if evenIfSkipped && !m.isStalled() && !m.hasEnded(unit) && m.outcomes[memberKey{target, unit}].Outcome == levels.OutcomeSkipped {
			m.setMemberOutcome(target, levels.Member{Unit: unit, Outcome: levels.OutcomeWaiting})
		}
	}
	m.state.Sync = &SyncState{Only: unit, FailedOnly: m.isStalled(), Queue: queue}
	m.syncNext()

	return nil
}

// HasNewMembers reports whether a target that has been reached has a member that the machine has neither tried to start nor deferred.
func (m *Machine) HasNewMembers() bool {
	for target := range m.activeTargets {
		for _, unit := range m.members[target] {
			if _, isTried := m.outcomes[memberKey{target, unit}]; !isTried && !m.hasEnded(unit) {
				return true
			}
		}
	}

	return false
}

// compareSync orders the targets as they were started: init, the roles, the plain targets.
func compareSync(a, b levels.Target) int {
	rank := func(t levels.Target) int {
		switch {
		case t.Group == levels.Init.String():
			return 0
		case !t.Plain:
			return 1
		default:
			return 2
		}
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), compareTargets(a, b))
}

// syncNext starts the next target with missing units.
func (m *Machine) syncNext() {
	sync := m.state.Sync
	for len(sync.Queue) > 0 || sync.Repeat {
		if len(sync.Queue) == 0 {
			sync.Repeat = false
			sync.Queue = slices.SortedFunc(maps.Keys(m.activeTargets), compareSync)

			continue
		}
		target := sync.Queue[0]
		sync.Queue = sync.Queue[1:]
		missing, all := m.missingMembers(target)
		if sync.Only != "" {
			missing, all = slices.DeleteFunc(slices.Clone(missing), func(unit string) bool { return unit != sync.Only }), false
		}
		isTaken := func(unit string) bool { return sync.Beside.hasUnit(m, unit) }
		units := m.deferBlocked(target, slices.DeleteFunc(slices.Clone(missing), isTaken))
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
	return cmp.Or(m.state.Config.Components[unit].Timeout, m.sequenceLimit(levels.Init))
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
	if sync := m.state.Sync; sync.FailedOnly {
		for _, ended := range m.state.Ended {
			if ended.Target == target && ended.Outcome == levels.OutcomeFailed && (sync.Units == nil || slices.Contains(sync.Units, ended.Unit)) {
				units = append(units, ended.Unit)
			}
		}

		return units, false
	}
	if m.lostTargets[target] {
		return m.members[target], true
	}
	all = true
	for _, unit := range m.members[target] {
		i := m.endedIndex(target, unit)
		ended := i >= 0 && m.state.Ended[i].Ended
		all = all && !ended
		if ended && !m.state.Sync.NewOnly || !ended && !m.outcomes[memberKey{target, unit}].Outcome.Succeeded() {
			units = append(units, unit)
		}
	}

	return units, all && len(units) == len(m.members[target])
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
		if named[member.Unit] = true; !slices.Contains(m.state.Sync.Settled, member.Unit) {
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
		sync.Units = slices.DeleteFunc(slices.Clone(sync.Units), func(unit string) bool { return unit == member.Unit })
	}
}

// finishSync records the result of one member. One that did not start is listed with those that have ended.
func (m *Machine) finishSync(target levels.Target, member levels.Member) {
	if m.keepInterrupted(target, member) {
		return
	}
	i := m.endedIndex(target, member.Unit)
	hasEnded := i >= 0 && m.state.Ended[i].Ended && !m.isUnstarted(member.Unit)
	member = m.failIfMissed(target, member, hasEnded && slices.Contains(m.state.Sync.Units, member.Unit))
	hasRun := succeededToStart(m.outcomes[memberKey{target, member.Unit}].Outcome) || m.recall(wasStopped, levels.Fault{Name: member.Unit}) != nil
	isFault := member.Outcome == levels.OutcomeFailed && (hasRun || m.isNew(member.Unit))
	if isFault && !m.state.Sync.FailedOnly && m.mayRestartUnits() {
		m.ensureRestart(member.Unit).IsUnstarted = true // it is no longer merely stopped
		m.markFailed(target, member.Unit, reasonOf(member))
	}
	m.setMemberOutcome(target, member)
	if m.noteStart(target, member); m.isUnstarted(member.Unit) && m.wants(target, member.Unit) {
		m.markFailed(target, member.Unit, reasonOf(member))
		m.ensureRestart(member.Unit).IsUnstarted = !m.continuesWithout(target, member.Unit)
	} else if m.restartOf(member.Unit).StopReason != "" && m.wants(target, member.Unit) { // why it was stopped matters less now
		m.ensureRestart(member.Unit).StopReason = reasonOf(member)
		m.markFailed(target, member.Unit, reasonOf(member))
	}
	m.forgetEnded(func(old levels.MemberView) bool { return old.Target == target && old.Unit == member.Unit && !old.Ended })
	if !m.wants(target, member.Unit) || member.Outcome != levels.OutcomeFailed || m.endedIndex(target, member.Unit) >= 0 {
		return
	}
	m.listEnded(levels.MemberView{Unit: member.Unit, Target: target, Outcome: levels.OutcomeFailed, Reason: member.Reason})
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
			sync.Beside, m.state.Sync = m.state.Sync, sync

			return true
		}
	}

	return false
}

// isSyncing reports whether a sync restarts the unit, or starts it now.
func (m *Machine) isSyncing(unit string) bool { return m.state.Sync.hasUnit(m, unit) }

// hasUnit is isSyncing for this sync and those beside it. It is false for nil.
func (s *SyncState) hasUnit(m *Machine, unit string) bool {
	if s == nil {
		return false
	}
	isInTask := slices.Contains(s.Task.Units, unit) || len(s.Task.Units) == 0 && m.wants(s.Task.Target, unit)

	return slices.Contains(s.Units, unit) || isInTask && !slices.Contains(s.Settled, unit) || s.Beside.hasUnit(m, unit)
}

// SyncedUnits returns the observed units whose state a sync is changing.
func (m *Machine) SyncedUnits() []string {
	return slices.DeleteFunc(m.ObservedUnits(), func(unit string) bool { return !m.isSyncing(unit) })
}

func (s *SyncState) clone() *SyncState {
	if s = clone(s); s != nil {
		s.Queue, s.Task.Units, s.Beside = slices.Clone(s.Queue), slices.Clone(s.Task.Units), s.Beside.clone()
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
