package machine

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// What somebody has stopped stays stopped, because its files may be in the middle of a restore. The recovery starts only what has stopped
// as a side effect: of a package upgrade, or of the stop of a unit that it requires. systemd does not say who has asked for a stop, so the
// machine goes by what else happens when it first sees the stop.

// afterCause is the StartAt of a unit whose stop was a side effect of something that has ended.
const afterCause levels.Instant = 1

// The rules for a unit that something else has stopped.
const (
	ruleStopped    levels.Rule = "stopped"
	ruleUpgrade    levels.Rule = "upgrade"
	ruleSideEffect levels.Rule = "side effect"
)

// observeStops plans the start of the members that something else has stopped. It returns the members, of which those have failed that
// the recovery itself has left stopped.
func (m *Machine) observeStops(members []levels.Member) []levels.Member {
	recovery := &m.state.Recovery
	recovery.Interruption.HasJob, members = false, slices.Clone(members)
	for i := range members {
		member := &members[i]
		m.recallInterrupted(member)
		m.noteStop(member)
		restart := m.restartOf(member.Unit)
		if member.IsEndUnseen && restart.IsStopped && !restart.IsEndUnseen { // the agent saw it before its restart
			member.Reason = advice.StoppedOnRequest
		}
		isStopped := member.Outcome == levels.OutcomeDone
		hasStopBegun := isStopped || restart.StoppingSince != 0 || restart.IsStuck
		switch {
		case restart.StopReason != "" && hasStopBegun:
			member.Outcome, member.Reason = levels.OutcomeFailed, restart.StopReason
		case member.IsRequested:
			recovery.Interruption.HasJob = true
			m.noteInterruption(member.Unit)
		case !isStopped:
		case restart.StopsAlong && member.LostNeed != "":
			member.Outcome, member.Reason = levels.OutcomeFailed, "it needs "+member.LostNeed
		case m.hasCauseEnded(member):
			m.ensureRestart(member.Unit).StartAt = afterCause
		}
	}

	return members
}

// noteStop records the circumstances of a stop that is new. Nobody has stopped a unit that still waits for its first start.
func (m *Machine) noteStop(member *levels.Member) {
	before, isStop := m.restartOf(member.Unit), member.IsRequested || member.Outcome == levels.OutcomeDone && !m.awaitsStart(member.Unit)
	if isStop && !before.IsStopped && before.StopReason == "" {
		restart := m.ensureRestart(member.Unit)
		restart.IsStopped, restart.StopsAlong, restart.IsEndUnseen = true, member.IsNeedAway || member.WasStoppedAlong, member.IsEndUnseen
		restart.IsInUpgrade = member.Packages == levels.PackagesChanging
		m.noteInterruption(member.Unit)
	}
	if m.restartOf(member.Unit).IsStopped {
		restart := m.ensureRestart(member.Unit)
		restart.IsStopping, restart.IsInUpgrade = member.IsStopping, restart.IsInUpgrade && member.Packages != levels.PackagesUnchanged
		restart.IsUnconfigured = restart.IsInUpgrade && member.Packages == levels.PackagesUnconfigured
	}
}

// hasCauseEnded reports whether the package manager has finished, or the unit is back with which the member has stopped.
func (m *Machine) hasCauseEnded(member *levels.Member) bool {
	restart := m.restartOf(member.Unit)
	hasUpgradeEnded := restart.IsInUpgrade && member.Packages == levels.PackagesIdle
	isDependencyBack := restart.StopsAlong && member.WasStoppedAlong && !member.IsNeedAway

	return hasUpgradeEnded || isDependencyBack
}

// staysStopped reports whether the recovery leaves a stopped unit to the operator.
func (m *Machine) staysStopped(unit string) bool {
	restart := m.restartOf(unit)

	return restart.StartAt != afterCause && !restart.IsInUpgrade
}

// startTime returns when the recovery starts a stopped unit.
func (m *Machine) startTime(unit string) due {
	restart := m.restartOf(unit)
	d := due{}.unless(m.staysStopped(unit), ruleStopped).unless(restart.StartAt != afterCause, ruleUpgrade).
		unless(m.state.Recovery.Interruption.IsActive, ruleOtherJob)
	if restart.IsInUpgrade {
		return d.notBefore(m.now, ruleUpgrade)
	}

	return d.notBefore(m.now, ruleSideEffect)
}

// isAwaited reports whether the member is stopped, and the other services wait for it on this node: it will be started again, or no other
// node runs it.
func (m *Machine) isAwaited(member levels.MemberView) bool {
	isRequiredAndStopped := member.Outcome == levels.OutcomeDone && !m.isOptional(member.Target, member.Unit)

	return isRequiredAndStopped && (!m.staysStopped(member.Unit) || m.isOfMasterAlone(member.Target, member.Unit))
}

// keepsStop reports whether somebody is stopping or has stopped a unit that the next master would start.
func (m *Machine) keepsStop() bool {
	return slices.ContainsFunc(m.state.Ended, func(member levels.MemberView) bool {
		isStopped := member.Outcome == levels.OutcomeDone || member.Outcome == levels.OutcomeWaiting && m.state.Recovery.Interruption.HasJob
		isRequiredOnMaster := m.isOfMasterAlone(member.Target, member.Unit) && !m.isOptional(member.Target, member.Unit)

		return isStopped && m.restartOf(member.Unit).IsStopped && isRequiredOnMaster
	})
}

// An operator may stop a unit to restore its files, so the machine must not start it by accident. That could happen in three ways: by
// repeating a start that the stop has interrupted, by starting a unit that wants the stopped unit, or by starting the node's next role.

// keepInterrupted lists a unit as stopped if the result of a start shows its stop. It reports whether that is the member itself.
func (m *Machine) keepInterrupted(target levels.Target, member levels.Member) bool {
	if need := member.StoppedNeed; need != "" && !m.hasEnded(need) {
		below, _ := m.checkedTarget(need)
		m.listStopped(below, levels.Member{Unit: need, Packages: member.Packages, IsNeedAway: member.IsNeedAway})
	}

	return member.IsRequested && m.listStopped(target, member)
}

// listStopped lets the later levels wait for a stopped unit, as for any that has not started. It reports whether it did. An address has no
// data to protect.
func (m *Machine) listStopped(target levels.Target, member levels.Member) bool {
	shouldRun := m.activeTargets[target] && m.wants(target, member.Unit)
	if !m.mayRestartUnits() || !shouldRun || isAddress(member.Unit) {
		return false
	}
	member.Outcome, member.IsRequested = levels.OutcomeFailed, true
	*m.ensureRestart(member.Unit) = UnitRestart{Unit: member.Unit, At: m.now, IsUnstarted: true, IsInterrupted: true}
	m.setMemberOutcome(target, member)
	m.listEnded(levels.MemberView{Unit: member.Unit, Target: target, Outcome: levels.OutcomeDone, Reason: member.Reason, Ended: true})
	m.noteStop(&member)

	return true
}

// recallInterrupted remembers which start a stop has ended. systemd shows it like a failed one, and the next agent has not seen the stop.
func (m *Machine) recallInterrupted(member *levels.Member) {
	switch restart := m.restartOf(member.Unit); {
	case member.StartedAt == 0:
	case restart.IsInterrupted && member.StartedAt <= restart.At:
		member.Outcome = levels.OutcomeDone
	case member.Outcome == levels.OutcomeDone:
		entry := m.ensureRestart(member.Unit)
		entry.IsInterrupted, entry.At = true, m.now
	}
}

// sparedUnits returns the stopped units that a restart in place must not start as dependencies of its own.
func (m *Machine) sparedUnits(sync *SyncState) (units []string) {
	for _, member := range m.state.Ended {
		isStillStopped := member.Outcome == levels.OutcomeDone && m.restartOf(member.Unit).StartAt != afterCause
		if sync.FailedOnly && isStillStopped {
			units = append(units, member.Unit)
		}
	}

	return units
}

// sparedBelow returns the units that a start must not pull in as dependencies: the services of the lower levels, and those of all nodes. No
// unit is observed during a run, so the start could otherwise undo a stop that the machine has not seen. Units of the same level are
// spared if their stop was carried into the run.
func (m *Machine) sparedBelow(target levels.Target) (units []string) {
	if !m.mayRestartUnits() || !slices.ContainsFunc(m.members[target], isService) {
		return nil
	}
	for key, last := range m.outcomes {
		isOfLowerLevel := key.target.Group == target.Group && key.target.Height() < target.Height()
		isBelow := isOfLowerLevel || isOfAllRoles(key.target) && !isOfAllRoles(target)
		hasRun := m.activeTargets[key.target] && (succeededToStart(last.Outcome) || m.restartOf(key.unit).IsStopped)
		isManaged := !isOfAllRoles(key.target) || m.isListed(startOf(key.target, key.unit))
		isStoppedBeside := key.target == target && m.restartOf(key.unit).IsStopped && m.isCarried(key.unit)
		if isBelow && hasRun && isManaged || isStoppedBeside {
			units = append(units, key.unit)
		}
	}

	return slices.Compact(slices.Sorted(slices.Values(units)))
}

// serverOf is the same for the units that run one server in different roles.
func serverOf(unit string) string {
	if unit == names.PostgreSQLSpareUnit {
		return names.PostgreSQLUnit
	}

	return unit
}

// carryStops remembers what is stopped when a run begins, because the run ends the observation of the old role's units. An operator who
// moves the role, or locks the node, wants them started.
func (m *Machine) carryStops(run *RunState) {
	if !m.mayRestartUnits() {
		return
	}
	recovery := &m.state.Recovery
	if op := m.operationOf(run); op != nil && !isRecoveryRequest(op.By) {
		recovery.CarriedStops, recovery.CarriedUpgrades = nil, nil

		return
	}
	for _, member := range m.state.Ended {
		restart := m.restartOf(member.Unit)
		isStopped := member.Outcome == levels.OutcomeDone && restart.IsStopped
		switch server := serverOf(member.Unit); {
		case !isStopped || isOfAllRoles(member.Target):
		case restart.IsInUpgrade:
			recovery.CarriedUpgrades = append(recovery.CarriedUpgrades, server)
		case !restart.StopsAlong:
			recovery.CarriedStops = append(recovery.CarriedStops, server)
		}
	}
	recovery.CarriedStops = slices.Compact(slices.Sorted(slices.Values(recovery.CarriedStops)))
	recovery.CarriedUpgrades = slices.Compact(slices.Sorted(slices.Values(recovery.CarriedUpgrades)))
}

func (m *Machine) isCarried(unit string) bool {
	return slices.Contains(m.state.Recovery.CarriedStops, serverOf(unit)) || slices.Contains(m.state.Recovery.CarriedUpgrades, serverOf(unit))
}

// resumeStop lists a unit as stopped instead of starting it, if its stop was carried into this run. It reports whether it did.
func (m *Machine) resumeStop(target levels.Target, unit string) bool {
	if m.isAtRest() || !m.isCarried(unit) {
		return false
	}
	member := levels.Member{Unit: unit}
	if !slices.Contains(m.state.Recovery.CarriedStops, serverOf(unit)) {
		member.Packages = levels.PackagesChanging // until the next observation
	}
	m.markActive(target)

	return m.listStopped(target, member)
}

// dropCarriedStops forgets a stop when its unit is observed again in any role, or when other nodes have all roles that run the unit. In the
// second case the status could not show the stop and no operator could end it, so it would block a later failover by surprise.
func (m *Machine) dropCarriedStops() {
	recovery := &m.state.Recovery
	if len(recovery.CarriedStops)+len(recovery.CarriedUpgrades) == 0 || !m.isAtRest() {
		return
	}
	hasOtherMaster := m.state.MasterKnown && m.state.Master != "" && m.state.Master != m.state.Config.Node
	isOver := func(server string) bool {
		for target, units := range m.members {
			if m.activeTargets[target] && slices.ContainsFunc(units, func(unit string) bool { return serverOf(unit) == server }) {
				return true
			}
		}

		return hasOtherMaster && (m.hasOtherVice() || !m.wantedBy(levels.RoleVice, server))
	}
	recovery.CarriedStops = slices.Concat(slices.DeleteFunc(recovery.CarriedStops, isOver))
	recovery.CarriedUpgrades = slices.Concat(slices.DeleteFunc(recovery.CarriedUpgrades, isOver))
}
