package machine

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// busyTime is how long a unit that still works may fail its check before it is restarted. The cause may turn out to be a shared backend
	// or the stop of another unit, and a restart would then only drop its clients.
	busyTime = 10 * time.Second
	// repairedTime is how long after its last restart a unit counts as repaired.
	repairedTime = 2 * time.Minute
	// vainRestarts is the number of restarts in a row that show that restarts do not help.
	vainRestarts = 3
)

// The rules that forbid or delay a restart in place.
const (
	ruleNoUnit       levels.Rule = "no unit"
	ruleMissingUnit  levels.Rule = "missing unit"
	ruleHeld         levels.Rule = "held"
	ruleOtherJob     levels.Rule = "other job"
	ruleLowerLevel   levels.Rule = "lower level"
	ruleOtherGroup   levels.Rule = "other group"
	ruleRestartDelay levels.Rule = "restart delay"
	ruleOtherStop    levels.Rule = "other stop"
	ruleStillAnswers levels.Rule = "still answers"
)

// retryDelay separates the restarts of a unit, and the requests for a move.
func retryDelay(attempts int) time.Duration { return doubling(attempts, time.Second, 5*time.Second) }

// restartOf returns the restarts of a unit, which are zero if there were none.
func (m *Machine) restartOf(unit string) UnitRestart {
	restart, _ := lists.Find(m.state.Recovery.Restarts, func(r UnitRestart) bool { return r.Unit == unit })

	return restart
}

func (m *Machine) ensureRestart(unit string) *UnitRestart {
	recovery := &m.state.Recovery
	if m.restartOf(unit).Unit == "" {
		recovery.Restarts = append(recovery.Restarts, UnitRestart{Unit: unit})
	}

	return &recovery.Restarts[slices.IndexFunc(recovery.Restarts, func(r UnitRestart) bool { return r.Unit == unit })]
}

// isRestarting reports whether the unit is down only because the recovery has stopped it.
func (m *Machine) isRestarting(unit string) bool {
	restart := m.restartOf(unit)

	return m.isSyncing(unit) && restart.StopReason != "" && !restart.HasFailed
}

// restartVeto applies the rules by which no restart would help, or none is allowed.
func (m *Machine) restartVeto(fault *localFault) due {
	isGone := fault.Kind == levels.FaultMissing && !m.restartOf(fault.unit).IsStuck // only another kill shows that a stuck one has stopped

	return due{}.unless(fault.isBlocking, ruleHeld).unless(isGone, ruleMissingUnit).
		unless(fault.unit == "" || !m.activeTargets[fault.target], ruleNoUnit).
		unless(isWeak(&fault.check), ruleWeakCheck).unless(fault.awaitsVerdict(), ruleNoVerdict)
}

func (m *Machine) isRestartable(fault *localFault) bool { return m.restartVeto(fault).at != never }

// restartMayHelp reports whether a restart is possible, and none has shown that the fault outlasts it.
func (m *Machine) restartMayHelp(fault *localFault) bool {
	restart := m.restartOf(fault.unit)
	hasUsedAllAttempts := restart.Attempts >= vainRestarts && !m.isSyncing(fault.unit)
	wasInVain := restart.HasFailed || restart.IsStuck || hasUsedAllAttempts
	outlastsIt := fault.check.SinceStart || wasInVain && m.now < restart.At.Add(repairedTime)
	mayRepairHere := m.isRestartable(fault) && fault.Kind != levels.FaultStopped && !outlastsIt

	return mayRepairHere || fault.awaitsVerdict() || m.mayNodeRepair(fault.unit)
}

// isDown reports whether the fault is a fact of this node that no load and no other server can cause, and that outlasts a restart.
func (m *Machine) isDown(fault *localFault) bool {
	if fault.Kind == levels.FaultCheck && fault.unit == "" || fault.Kind == levels.FaultComponent {
		return fault.check.Kind == checkOfLink || fault.isBlocking
	}

	return !fault.isAtWork() && !isWeak(&fault.check) && !m.restartMayHelp(fault)
}

// restartTime applies the rules that hold for a restart in every situation.
func (m *Machine) restartTime(fault *localFault) due {
	role, _ := levels.ParseRole(fault.target.Group)
	restart, interruption := m.restartOf(fault.unit), &m.state.Recovery.Interruption
	isBlocked := m.blocker(fault.target, fault.unit) != "" && !restart.IsStuck // only another kill shows that it has stopped
	d := m.restartVeto(fault).unless(m.awaitsSync(fault), ruleOtherJob).unless(role.Leads() && !m.state.MasterKnown, ruleNoLease).
		unless(isBlocked, ruleLowerLevel).unless(m.worksForOtherGroup(fault), ruleOtherGroup)
	switch isCold := fault.check.SinceStart && restart.WarmUps > 0; {
	case fault.Kind == levels.FaultStopped:
		return d.after(m.startTime(fault.unit))
	case restart.At == 0:
	case isCold && fault.isAtWork():
		d = d.notBefore(restart.At.Add(doubling(restart.WarmUps, steadyTime, m.memory())), ruleWarmUp)
	case isCold: // a slow unit gets enough time in the end
		d = d.notBefore(restart.At.Add(doubling(restart.WarmUps, 5*time.Second, 80*time.Second)), ruleWarmUp)
	default:
		d = d.notBefore(restart.At.Add(retryDelay(restart.Attempts)), ruleRestartDelay)
	}
	if !fault.isAtWork() {
		return d
	}
	if d = d.after(m.workEnd(fault)); interruption.Until != 0 || !m.isMaster() {
		d = d.notBefore(interruption.Until.Add(busyTime-interruptionGrace), ruleOtherStop).notBefore(fault.since.Add(busyTime), ruleStillAnswers)
	}
	for _, peer := range m.peers() {
		if peer.CanTakeOver {
			d = d.notBefore(fault.since.Add(busyTime), ruleStillAnswers).notBefore(m.sharedEndTime(&peer, fault), ruleEnding)
		}
	}

	return d
}

// sharedRestartTime handles a fault that other nodes have too. A process that still works is not restarted while it has clients, because
// the cause is probably elsewhere. A standby without clients risks nothing, so it tries a restart in the end.
func (m *Machine) sharedRestartTime(fault *localFault) levels.Instant {
	switch {
	case !fault.isAtWork():
		return 0
	case m.isMaster(), m.state.NodeHealth.HasClients && isOfAllRoles(fault.target):
		return never
	default:
		return fault.since.Add(m.memory())
	}
}

// attemptsInARow returns the restarts that count before the next one. A stop is no failure.
func (m *Machine) attemptsInARow(fault *localFault) int {
	if restart := m.restartOf(fault.unit); m.now < restart.At.Add(repairedTime) && fault.Kind != levels.FaultStopped {
		return restart.Attempts
	}

	return 0
}

// beginRestart stops the units that still run, and then starts all of them in the order of their levels.
func (m *Machine) beginRestart(faults []localFault) {
	recovery, sync := &m.state.Recovery, &SyncState{FailedOnly: true, Beside: m.state.Sync}
	m.state.Sync = sync
	var running []string
	var limits []time.Duration
	for _, fault := range faults {
		restart := m.ensureRestart(fault.unit)
		restart.Attempts = m.attemptsInARow(&fault)
		if !fault.check.SinceStart {
			restart.WarmUps = 0
		}
		m.noteLasted(&fault)
		restart.Attempts, restart.At, restart.StartAt = restart.Attempts+1, m.now, 0
		if fault.Kind == levels.FaultCheck {
			restart.WarmUps, restart.StoppingSince = restart.WarmUps+1, m.now
		}
		if fault.Kind != levels.FaultUnit {
			restart.StopReason = fault.String()
			m.markFailed(fault.target, fault.unit, restart.StopReason)
		}
		if fault.Kind == levels.FaultStopped {
			m.noteInterruption(fault.unit)
		} else {
			recovery.Interruption.forget(fault.unit)
		}
		if restart.IsStuck || m.isHung(&fault) {
			running = append(running, fault.unit)
		} else if restart.StoppingSince != 0 { // also if a change of the role has interrupted the last attempt
			running, limits = append(running, fault.unit), append(limits, m.restartStopLimit(fault.unit))
		}
		sync.Units, sync.Queue = append(sync.Units, fault.unit), append(sync.Queue, fault.target)
		m.emit(ReportRestart{Unit: fault.unit, Attempt: restart.Attempts, Reason: fault.String()})
	}
	sync.Queue = slices.Compact(slices.SortedFunc(slices.Values(sync.Queue), compareSync))
	if len(running) > 0 {
		m.stopForRestart(running, limits)
	} else {
		m.syncNext()
	}
}

// stopForRestart stops the units within the longest of the limits. Without any, it kills them.
func (m *Machine) stopForRestart(units []string, limits []time.Duration) {
	kill := len(limits) == 0
	if kill {
		limits = append(limits, secondAttemptLimit)
	}
	task := Task{ID: m.nextTask(), Units: units, Stop: true, Kill: kill, Since: m.now, Deadline: m.syncDeadline(limits, 0)}
	m.state.Sync.Task = task
	m.emit(StopUnits{Task: task.ID, Units: units, Kill: kill})
}

// restartStopFinished kills the units if their stop has failed, and otherwise starts them.
func (m *Machine) restartStopFinished(ev TaskFinished) {
	task := m.state.Sync.Task
	hasFailed := ev.Err != "" || slices.ContainsFunc(ev.Members, func(member levels.Member) bool { return !member.Outcome.Succeeded() })
	if hasFailed && !task.Kill {
		m.stopForRestart(task.Units, nil)

		return
	}
	for _, unit := range task.Units {
		restart := m.ensureRestart(unit)
		restart.StoppingSince, restart.At = 0, m.now
		restart.IsStuck = !slices.ContainsFunc(ev.Members, func(member levels.Member) bool { return member.Unit == unit && member.Outcome.Succeeded() })
	}
	m.syncNext()
}

// noteStart records the result of a start outside a run. A unit that runs again has not ended in any of its targets.
func (m *Machine) noteStart(target levels.Target, member levels.Member) {
	if succeededToStart(member.Outcome) {
		m.clearFailedStart(member.Unit)
	} else if member.Outcome == levels.OutcomeFailed && member.StoppedNeed == "" {
		m.markFailedStart(target, member.Unit)
	}
	if m.restartOf(member.Unit).Unit == "" {
		return
	}
	restart := m.ensureRestart(member.Unit)
	restart.IsInterrupted = false
	if restart.At, restart.HasFailed = m.now, !member.Outcome.Succeeded(); !restart.HasFailed {
		restart.StopReason, restart.IsUnstarted = "", false
		restart.Attempts, restart.Untried = max(restart.Attempts-restart.Untried, min(restart.Attempts, 1)), 0
		m.forgetEnded(func(ended levels.MemberView) bool { return ended.Unit == member.Unit })
	} else if member.StoppedNeed != "" {
		restart.Untried++
	}
}

// followRestarts clears the marks of the units that run again, or whose target has stopped.
func (m *Machine) followRestarts() {
	for i, r := range m.state.Recovery.Restarts {
		if !m.hasEnded(r.Unit) {
			r.StartAt, r.StoppingSince, r.StopReason, r.HasFailed, r.IsUnstarted = 0, 0, "", false, false
			r.IsStopped, r.IsStopping, r.StopsAlong, r.IsInterrupted = false, false, false, false
			r.IsInUpgrade, r.IsUnconfigured = false, false
			r.IsEndUnseen = false
			r.IsStuck = r.IsStuck && m.state.Role == levels.RoleMaster // else the release waits for it
			m.state.Recovery.Restarts[i] = r
		}
	}
}

// KeepsFailing returns a unit that fails again after each restart or move, or "". Between the failures it is no fault. It counts until
// it has worked twice as long as the last time.
func (m *Machine) KeepsFailing(now levels.Instant) (unit string, until levels.Instant) {
	for _, restart := range m.state.Recovery.Restarts {
		if end := restart.At.Add(2 * restart.Lasted); restart.Lasted > 0 && now < end {
			return restart.Unit, end
		}
	}

	return "", 0
}

// noteLasted precedes a restart or a move for the fault. It records how long the unit has worked, if it has failed often enough here and
// on earlier masters.
func (m *Machine) noteLasted(fault *localFault) {
	restart, failures := m.restartOf(fault.unit), 1
	if m.now < restart.At.Add(repairedTime) {
		failures += restart.Attempts
	}
	failures += lists.Count(m.peers(), func(peer PeerState) bool {
		return peer.Standing.Failed&faultBits(fault.Fault) == faultBits(fault.Fault)
	})
	failedAt := fault.since
	if m.isNew(fault.unit) { // its failure is not remembered as a fault of the node
		failedAt = m.now
	}
	lasted := failedAt.Sub(max(restart.At, m.state.Recovery.MasterSince))
	hasWorked := lasted > 0 && !restart.HasFailed && !fault.check.SinceStart && fault.Kind != levels.FaultStopped
	if fault.unit != "" && hasWorked && failures >= vainRestarts && lasted < repairedTime {
		entry := m.ensureRestart(fault.unit)
		entry.Lasted, entry.At = lasted, m.now
	} else if restart.Lasted != 0 {
		m.ensureRestart(fault.unit).Lasted = 0
	}
}

// awaitsSync reports whether the restart for a fault must wait for a sync of that unit, or of one that it follows. Nothing starts beside a
// stop: a dependency would cancel its job, and the unit would be killed. A hung one is killed anyway, so it waits for no start.
func (m *Machine) awaitsSync(fault *localFault) bool {
	restart := m.restartOf(fault.unit)
	mustStop := fault.Kind == levels.FaultCheck && !m.isHung(fault) || restart.IsStuck || restart.StoppingSince != 0
	isBelow := func(other levels.MemberView) bool {
		return m.isSyncing(other.Unit) && m.blocks(other.Target, fault.target, fault.unit)
	}

	return m.isSyncing(fault.unit) || slices.ContainsFunc(m.state.Ended, isBelow) ||
		slices.ContainsFunc(m.syncs(), func(s *SyncState) bool { return mustStop || s.Task.Stop })
}
