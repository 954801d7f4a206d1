package machine

import "github.com/cssc-ha/cssc/levels"

// startTarget starts a target. An empty plain target is started later and without a wait, because
// it only shows the node's state in systemd.
func (m *Machine) startTarget(target levels.Target) {
	m.markActive(target)
	units := m.targets.Members[target]
	switch {
	case m.unitsLeftToSystemd():
	case len(units) > 0:
		m.leaveWaitingPhase()
		m.startUnblocked(target)
	case target.Plain:
		m.state.Run.EmptyPlainTargets = append(m.state.Run.EmptyPlainTargets, target)
	}
}

// startUnblocked starts the members of a target that no failure of a lower level blocks.
func (m *Machine) startUnblocked(target levels.Target) {
	units := m.targets.Members[target]
	if !target.Momentary() {
		units = m.recovery().deferBlocked(target, units)
	}
	if len(units) == len(m.targets.Members[target]) {
		m.startMembers(target, units, nil)
	} else if len(units) > 0 {
		m.startMembers(target, units, units)
	}
}

// emptiedTargetTask stops a target that has lost its last member, without a wait. It takes no number of its own: the replay of a boot log
// must give the other tasks the numbers that they have in release 0.7.
const emptiedTargetTask levels.TaskID = 1<<31 - 2

// stopTarget stops a target if it may be active.
func (m *Machine) stopTarget(stage Stage) {
	run := m.state.Run
	target := stage.Target
	mayBeActive := m.mayBeActive(target)
	started := m.startedTargets[target]
	m.forgetTarget(target)
	m.stopFormer(target)
	switch {
	case m.unitsLeftToSystemd() || !mayBeActive:
	case len(m.targets.Members[target]) > 0:
		m.enterPhase(levels.PhaseStopping, "")
		if run.Sequence == levels.Demote && stage.RetainedRole != run.To {
			m.retainSharedUnits(target, stage.RetainedRole)
		}
		m.stopMembers(target, Task{Target: target, Keep: m.roleTargets(stage.RetainedRole), Kill: run.Fenced})
	case started && target.Plain:
		m.emit(StopUnits{Task: m.nextTask(), Target: target})
	case started:
		m.emit(StopUnits{Task: emptiedTargetTask, Target: target, Keep: m.roleTargets(stage.RetainedRole)})
	}
}

func (m *Machine) forgetTarget(target levels.Target) {
	delete(m.targets.Active, target)
	delete(m.startedTargets, target)
	delete(m.lostTargets, target)
	m.units.ForgetTarget(target)
}

// startPlain starts an empty plain target, without a wait for the result.
func (m *Machine) startPlain(target levels.Target) {
	delete(m.lostTargets, target)
	m.startedTargets[target] = true
	m.emit(StartUnits{Task: m.nextTask(), Target: target, Since: m.now})
}

// unitsLeftToSystemd reports whether systemd is stopping the units, so that the machine must not.
func (m *Machine) unitsLeftToSystemd() bool {
	op := m.state.Operation

	return op != nil && op.CallbacksOnly
}

// mayBeActive reports whether a target must be stopped. Those of init may have been started by an
// agent whose state was lost.
func (m *Machine) mayBeActive(target levels.Target) bool {
	return m.targets.Active[target] || target.Group == levels.Init.String() || target == levels.ReadyTarget()
}
