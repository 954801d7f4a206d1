package levels

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/names"
)

// An operator may stop a unit to restore its files, so the machine must not start it by accident. That could happen in three ways: by
// repeating a start that the stop has interrupted, by starting a unit that wants the stopped unit, or by starting the node's next role.

// keepInterrupted lists a unit as stopped if the result of a start shows its stop. It reports whether that is the member itself.
func (m *Machine) keepInterrupted(target Target, member Member) bool {
	if need := member.StoppedNeed; need != "" && !m.hasEnded(need) {
		below, _ := m.checkedTarget(need)
		m.listStopped(below, Member{Unit: need, Packages: member.Packages, IsNeedAway: member.IsNeedAway})
	}

	return member.IsRequested && m.listStopped(target, member)
}

// listStopped lets the later levels wait for a stopped unit, as for any that has not started. It reports whether it did. An address has no
// data to protect.
func (m *Machine) listStopped(target Target, member Member) bool {
	shouldRun := m.activeTargets[target] && m.wants(target, member.Unit)
	if !m.obeysStops() || !shouldRun || isAddress(member.Unit) {
		return false
	}
	member.Outcome, member.IsRequested = OutcomeFailed, true
	*m.ensureRestart(member.Unit) = UnitRestart{Unit: member.Unit, At: m.now, IsUnstarted: true, IsInterrupted: true}
	m.setMemberOutcome(target, member)
	m.listEnded(MemberView{Unit: member.Unit, Target: target, Outcome: OutcomeDone, Reason: member.Reason, Ended: true})
	m.noteStop(&member)

	return true
}

func (m *Machine) obeysStops() bool {
	return m.state.Recovery != nil && m.state.Config.Recovery.KeepsStops && m.mayRestartUnits()
}

// recallInterrupted remembers which start a stop has ended. systemd shows it like a failed one, and the next agent has not seen the stop.
func (m *Machine) recallInterrupted(member *Member) {
	switch restart := m.restartOf(member.Unit); {
	case member.StartedAt == 0:
	case restart.IsInterrupted && member.StartedAt <= restart.At:
		member.Outcome = OutcomeDone
	case member.Outcome == OutcomeDone:
		entry := m.ensureRestart(member.Unit)
		entry.IsInterrupted, entry.At = true, m.now
	}
}

// sparedUnits returns the stopped units that a restart in place must not start as dependencies of its own.
func (m *Machine) sparedUnits(sync *SyncState) (units []string) {
	for _, member := range m.state.Ended {
		isStillStopped := member.Outcome == OutcomeDone && m.restartOf(member.Unit).StartAt != afterCause
		if sync.FailedOnly && isStillStopped && !m.hasStopWindow() {
			units = append(units, member.Unit)
		}
	}

	return units
}

// sparedBelow returns the units that a start must not pull in as dependencies: the services of the lower levels, and those of all nodes. No
// unit is observed during a run, so the start could otherwise undo a stop that the machine has not seen. Units of the same level are
// spared if their stop was carried into the run.
func (m *Machine) sparedBelow(target Target) (units []string) {
	if !m.obeysStops() || !slices.ContainsFunc(m.members[target], isService) {
		return nil
	}
	for key, last := range m.outcomes {
		isOfLowerLevel := key.target.Group == target.Group && height(key.target) < height(target)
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
	if !m.obeysStops() {
		return
	}
	recovery := m.state.Recovery
	if op := m.operationOf(run); op != nil && !isRecoveryRequest(op.By) {
		recovery.CarriedStops, recovery.CarriedUpgrades = nil, nil

		return
	}
	for _, member := range m.state.Ended {
		restart := m.restartOf(member.Unit)
		isStopped := member.Outcome == OutcomeDone && restart.IsStopped
		switch server := serverOf(member.Unit); {
		case !isStopped || isOfAllRoles(member.Target) || m.isStopIgnored(member.Unit):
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
func (m *Machine) resumeStop(target Target, unit string) bool {
	if m.isAtRest() || !m.isCarried(unit) {
		return false
	}
	member := Member{Unit: unit}
	if !slices.Contains(m.state.Recovery.CarriedStops, serverOf(unit)) {
		member.Packages = PackagesChanging // until the next observation
	}
	m.markActive(target)

	return m.listStopped(target, member)
}

// dropCarriedStops forgets a stop when its unit is observed again in any role, or when other nodes have all roles that run the unit. In the
// second case the status could not show the stop and no operator could end it, so it would block a later failover by surprise.
func (m *Machine) dropCarriedStops() {
	recovery := m.state.Recovery
	if recovery == nil || len(recovery.CarriedStops)+len(recovery.CarriedUpgrades) == 0 || !m.isAtRest() {
		return
	}
	hasOtherMaster := m.state.MasterKnown && m.state.Master != "" && m.state.Master != m.state.Config.Node
	isOver := func(server string) bool {
		for target, units := range m.members {
			if m.activeTargets[target] && slices.ContainsFunc(units, func(unit string) bool { return serverOf(unit) == server }) {
				return true
			}
		}

		return hasOtherMaster && (m.hasOtherVice() || !m.wantedBy(RoleVice, server))
	}
	recovery.CarriedStops = slices.Concat(slices.DeleteFunc(recovery.CarriedStops, isOver))
	recovery.CarriedUpgrades = slices.Concat(slices.DeleteFunc(recovery.CarriedUpgrades, isOver))
}
