package levels

import (
	"cmp"
	"slices"
	"time"
)

const (
	// busyTime is how long a standby waits for a unit with a failing check, which may only be busy.
	busyTime = 10 * time.Second
	// repairedTime is how long after its last restart a unit counts as repaired.
	repairedTime = 2 * time.Minute
	// shakyTime is how long after a repeated restart a unit is in doubt.
	shakyTime = 15 * time.Second
	// dependentTime is how long after a restart a stopped member counts as stopped by it, as with Requires=.
	dependentTime = 2 * time.Second
)

// warmUpDelay is the time that a restarted unit gets to pass its check. It grows, so that a slow unit gets enough in the end.
func warmUpDelay(attempts int) time.Duration {
	return retrySchedule{5 * time.Second, 80 * time.Second}.after(attempts)
}

// UnitRestart counts the restarts of a unit in a row.
type UnitRestart struct {
	Unit     string `json:"unit"`
	Attempts int    `json:"attempts"`
	// WarmUps counts the attempts for a failing check since it last passed. Other attempts do not show that the unit is slow.
	WarmUps int `json:"warm_ups,omitempty"`
	// At is when the last attempt ended, or when the one in progress began.
	At Instant `json:"at"`
	// StopReason is set from a stop by the recovery until the unit has started. systemd shows it like a stop by an operator.
	StopReason string `json:"stop_reason,omitempty"`
	// WasStopped means that the last attempt has stopped the unit, HasPassed that its checks have passed since.
	WasStopped bool `json:"was_stopped,omitempty"`
	HasPassed  bool `json:"has_passed,omitempty"`
	// IsShaky is set for shakyTime after an attempt that has followed another one within that time.
	IsShaky bool `json:"shaky,omitempty"`
	// StoppingSince is set until the stop for a restart has ended. HasFailed means that the last start has failed.
	StoppingSince Instant `json:"stopping_since,omitempty"`
	HasFailed     bool    `json:"has_failed,omitempty"`
	// IsUnstarted means that a run has continued without the unit.
	IsUnstarted bool `json:"unstarted,omitempty"`
	// IsStuck means that it has survived SIGKILL. A start or a handover would wait for it in vain.
	IsStuck bool `json:"stuck,omitempty"`
}

// restartOf returns the restarts of a unit, or nil.
func (m *Machine) restartOf(unit string) *UnitRestart {
	if recovery := m.state.Recovery; recovery != nil {
		if i := slices.IndexFunc(recovery.Restarts, func(r UnitRestart) bool { return r.Unit == unit }); i >= 0 {
			return &recovery.Restarts[i]
		}
	}

	return nil
}

// isRestarting reports whether the unit is down only because the recovery has stopped it.
func (m *Machine) isRestarting(unit string) bool {
	restart := m.restartOf(unit)

	return m.state.Sync != nil && restart != nil && restart.StopReason != "" && !restart.HasFailed
}

// isRestartable reports whether a restart is allowed and may help. It does not if the process answers, unless that has changed since its
// start and on this node alone.
func (m *Machine) isRestartable(fault *localFault) bool {
	action, check := m.failureAction(fault), &fault.check
	if fault.unit == "" || fault.isBlocking || !m.activeTargets[fault.target] || fault.Kind == FaultMissing || action == FailureReport ||
		m.recoversRolesOnly(fault) && action != FailureRestart && !m.isUnstarted(fault.unit) {
		return false
	}
	isShared := slices.ContainsFunc(m.state.Recovery.Peers, func(peer PeerState) bool { return peer.has(fault.Kind, fault.Name) })

	return !check.isWeak() && check.Failure != CheckBackendFailed && (!check.hasAnswer() || !check.SinceStart && !isShared)
}

// restartTime returns when the unit of the fault is restarted. Without a master, no unit of a role starts.
func (m *Machine) restartTime(fault *localFault) (at Instant, canRestart bool) {
	role, _ := ParseRole(fault.target.Group)
	isBlocked := m.blocker(fault.target, fault.unit) != "" && !m.isStuck(fault.unit) // only another kill shows that it has stopped
	if !m.isRestartable(fault) || m.state.Sync != nil || role.Leads() && !m.state.MasterKnown || isBlocked {
		return 0, false
	}
	if fault.Kind == FaultCheck && m.state.Role != RoleMaster || fault.check.hasAnswer() {
		at = m.faultSince(fault).Add(busyTime)
	}
	for i := 0; fault.check.hasAnswer() && i < len(m.state.Recovery.Peers); i++ { // a shared fault may end there first
		at = max(at, m.state.Recovery.Peers[i].ImprovedAt.Add(m.checkTiming(fault).RiseLag+riseTime))
	}
	switch restart := m.restartOf(fault.unit); {
	case restart == nil || restart.At == 0:
		return at, true
	case fault.Kind == FaultCheck && !restart.HasPassed:
		return max(at, restart.At.Add(warmUpDelay(max(restart.WarmUps, 1)))), true
	default:
		return max(at, restart.At.Add(retryDelay(restart.Attempts))), true
	}
}

// beginRestart stops the units that still run, and then starts all of them in the order of their levels.
func (m *Machine) beginRestart(faults []localFault) {
	recovery, sync := m.state.Recovery, &SyncState{FailedOnly: true}
	recovery.Restarts = slices.DeleteFunc(recovery.Restarts, func(r UnitRestart) bool {
		return m.now >= r.At.Add(repairedTime) && r.StopReason == "" && !r.IsUnstarted
	})
	var running []string
	var limit time.Duration
	for _, fault := range faults {
		restart := m.ensureRestart(fault.unit)
		restart.Attempts++
		recovery.Interruption.forget(fault.unit)
		restart.IsShaky = restart.Attempts > 1 && m.now < restart.At.Add(shakyTime)
		if restart.HasPassed {
			restart.WarmUps = 0
		}
		restart.At, restart.HasPassed, restart.WasStopped = m.now, false, fault.Kind == FaultCheck
		if fault.Kind == FaultCheck {
			restart.WarmUps++
			restart.StopReason, restart.StoppingSince = fault.String(), m.now
			m.markFailed(fault.target, fault.unit, restart.StopReason)
		}
		if restart.IsStuck {
			running = append(running, fault.unit)
		} else if restart.StoppingSince != 0 { // also if a change of the role has interrupted the last attempt
			running, limit = append(running, fault.unit), max(limit, m.restartStopTimeout(&fault, m.now.Sub(restart.StoppingSince)))
		}
		sync.Units, sync.Queue = append(sync.Units, fault.unit), append(sync.Queue, fault.target)
		m.emit(ReportRestart{Unit: fault.unit, Attempt: restart.Attempts, Reason: fault.String()})
	}
	slices.SortFunc(sync.Queue, compareSync)
	sync.Queue, m.state.Sync = slices.Compact(sync.Queue), sync
	if len(running) > 0 {
		m.stopForRestart(running, limit)
	} else {
		m.syncNext()
	}
}

func (m *Machine) ensureRestart(unit string) *UnitRestart {
	if m.restartOf(unit) == nil {
		m.state.Recovery.Restarts = append(m.state.Recovery.Restarts, UnitRestart{Unit: unit})
	}

	return m.restartOf(unit)
}

// markFailed lists a member as a fault.
func (m *Machine) markFailed(target Target, unit, reason string) {
	m.listEnded(MemberView{Unit: unit, Target: target, Outcome: OutcomeFailed, Reason: reason, Ended: true})
}

// stopForRestart kills the units if they have no time.
func (m *Machine) stopForRestart(units []string, limit time.Duration) {
	kill := limit == 0
	limit = cmp.Or(limit, secondAttemptLimit)
	task := Task{ID: m.nextTask(), Units: units, Stop: true, Kill: kill, Since: m.now, Deadline: m.now.Add(limit + m.reloadTime())}
	m.state.Sync.Task = task
	m.emit(StopUnits{Task: task.ID, Units: units, Kill: kill})
}

// restartStopFinished kills the units if their stop has failed, and otherwise starts them.
func (m *Machine) restartStopFinished(ev TaskFinished) {
	task := m.state.Sync.Task
	hasFailed := ev.Err != "" || slices.ContainsFunc(ev.Members, func(member Member) bool { return !succeeded(member.Outcome) })
	if hasFailed && !task.Kill {
		m.stopForRestart(task.Units, 0)

		return
	}
	for _, unit := range task.Units {
		restart := m.ensureRestart(unit)
		restart.StoppingSince, restart.At = 0, m.now
		restart.IsStuck = !slices.ContainsFunc(ev.Members, func(member Member) bool { return member.Unit == unit && succeeded(member.Outcome) })
	}
	m.syncNext()
}

// noteStart records the result of a start outside a run. A unit that runs again has not ended in any of its targets.
func (m *Machine) noteStart(member Member) {
	restart := m.restartOf(member.Unit)
	if restart == nil {
		return
	}
	if restart.At, restart.HasFailed = m.now, !succeeded(member.Outcome); !restart.HasFailed {
		restart.StopReason, restart.IsUnstarted = "", false
		m.forgetEnded(func(ended MemberView) bool { return ended.Unit == member.Unit })
	}
}

// forgetStops clears the marks of the units that run again, or whose target has stopped.
func (m *Machine) forgetStops() {
	for i := 0; m.state.Recovery != nil && i < len(m.state.Recovery.Restarts); i++ {
		if restart := &m.state.Recovery.Restarts[i]; !m.hasEnded(restart.Unit) {
			restart.StopReason, restart.StoppingSince, restart.HasFailed, restart.IsUnstarted = "", 0, false, false
		}
	}
}

func (m *Machine) hasEnded(unit string) bool {
	return slices.ContainsFunc(m.state.Ended, func(ended MemberView) bool { return ended.Unit == unit })
}

// observeChecks replaces the checks, and records which restarted units pass theirs.
func (m *Machine) observeChecks(ev ChecksObserved) {
	m.prolongInterruption()
	m.state.Checks = slices.Clone(ev.Checks)
	for _, check := range ev.Checks {
		if restart := m.restartOf(check.Unit); restart != nil && restart.StopReason == "" && !restart.HasPassed {
			restart.HasPassed = !slices.ContainsFunc(ev.Checks, func(c CheckView) bool { return c.Unit == check.Unit && c.State != CheckPassing })
		}
	}
}

// attributeStops turns the stops that a restart has caused into failures, so that those units are started again.
func (m *Machine) attributeStops(members []Member) []Member {
	recovery := m.state.Recovery
	if recovery == nil || len(recovery.Restarts) == 0 {
		return members
	}
	cause := ""
	for _, restart := range recovery.Restarts {
		if restart.WasStopped && m.now < restart.At.Add(dependentTime) {
			cause = "stopped together with " + restart.Unit
		}
	}
	members = slices.Clone(members)
	for i := range members {
		member, reason := &members[i], ""
		if restart := m.restartOf(member.Unit); restart != nil {
			if reason = restart.StopReason; restart.StoppingSince != 0 || restart.IsStuck {
				member.Outcome = OutcomeDone
			}
		} else if !m.hasEnded(member.Unit) {
			reason = cause
		}
		if member.Outcome == OutcomeDone && reason != "" {
			restart := m.ensureRestart(member.Unit)
			restart.StopReason = cmp.Or(restart.StopReason, reason)
			member.Outcome, member.Reason = OutcomeFailed, reason
		}
	}

	return members
}
