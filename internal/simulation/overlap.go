package simulation

import (
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// cssc promises service under one fault at a time. This file counts the faults that are present at once.

// followOverlap ends the promise of service when two faults meet. It holds again one calmTime after the last step, if at most one is left.
// If they have driven the role to a node on which an operator keeps a unit stopped, it holds only after its start, or after steady service.
func (j *judge) followOverlap() {
	w := j.world
	causes := map[any]bool{}
	for _, kind := range w.faults {
		causes[kind] = true
	}
	for _, m := range w.resolve("all") {
		for _, own := range m.views {
			own.addCauses(causes)
		}
	}
	isKeptDown := w.hasUnit(func(u *unit) bool { return u.isKept && !u.isRunning() && u.system.hasLease() })
	isOver := w.now()-j.lastStep >= j.calmTime() && (!isKeptDown || w.now()-j.lastOutage >= j.calmTime())
	if isBeyond := len(causes) > 1 || j.isBeyond && !isOver; isBeyond != j.isBeyond {
		w.log("%d faults are present", len(causes))
		j.isBeyond = isBeyond
	}
	if j.isBeyond {
		j.beyondAt = w.now()
	}
}

// addCauses adds the faults of a machine. All that one step has done to it is one fault. So is a power-off together with the fault for
// which cssc has asked for it, and a shutdown by the operator is none.
func (m *machine) addCauses(causes map[any]bool) {
	j := &m.world.judge
	if !j.reference().Lists(m.name) && (!m.isWitness() || !j.reference().Has("cssc_witness")) && !m.isMaster() {
		return
	}
	for f := range m.faults {
		if m.suffersFrom(f) {
			causes[m.causes[f]] = true
		}
	}
	if !m.isRunning() && m.isStruckDown || j.node(m).blankAt != 0 {
		causes[m.hardware] = true
	}
	onlyHangs := func(u *unit) bool { return u.isRunning() && u.isHung && !u.has(faultBroken) && !u.has(faultStuck) }
	if m.system != nil && slices.ContainsFunc(m.system.systemd.units, onlyHangs) {
		causes[m] = true
	}
}

// suffersFrom is false for what a sound machine may do, and for a fault of something that the cluster does not use.
func (m *machine) suffersFrom(f fault) bool {
	switch f.kind {
	case faultSlowStart, faultSlowListen, faultSlowSave, faultBlocked, faultAlertFails, faultPlanted:
		return false
	case faultSlowPromote, faultSlowDemote:
		return m.faults[f] > callTimeout
	case faultNoBus: // the loss of the master beside such a standby must not end the promise
		return m.system != nil && m.system.run.roles[levels.RoleMaster]
	case faultDiskSlow:
		return !m.hasGoodDisk()
	case faultLossy:
		return m.isLossy()
	case faultBoardFails, faultBoardSlow:
		return !m.hasWorkingBoard() && m.settings().SwitchesPower()
	default:
		return !f.isOfUnit() || m.settings().Role(f.of) != "" || f.of == "fs" && m.settings().Has("resource")
	}
}

func (j *judge) isBeyondPromise() bool { return j.except("several-faults", j.isBeyond) }

// awaitsRetry reports whether a service has been down since it failed on several nodes at once. Only an attempt would show that the machine
// is repaired, and that would interrupt a service which runs. The advice is judged, so this ends when the operator has followed it.
func (j *judge) awaitsRetry(m *machine, c *client) bool {
	runsOnMaster := func(u *unit) bool { return u.isService() && u.works() && u.system.machine != m && u.system.hasLease() }

	return j.except("several-faults", c.downSince <= j.beyondAt && m.isMarked() && j.world.hasUnit(runsOnMaster))
}

// startsSinceFaults reports whether the unit is still in a start that began while faults had met.
func (j *judge) startsSinceFaults(u *unit) bool {
	return j.except("several-faults", u.state == unitActivating && u.startedAt <= j.beyondAt)
}
