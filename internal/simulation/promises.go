package simulation

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// This file judges each start, stop and power-off at the moment at which cssc asks for it.

// isUndisturbed reports whether the machine has lately had no fault, and no command or setting that may stop its services.
func (j *judge) isUndisturbed(m *machine) bool {
	o := &j.world.operator

	return j.world.now()-j.node(m).troubledAt > j.calmTime() && !o.isDismissed(m) && !o.hasUnfinishedOrder() &&
		!m.settings().Has("failback") && !j.isBeyondPromise()
}

// noteStart follows the start of each unit.
func (j *judge) noteStart(u *unit) {
	m := u.system.machine
	d := &u.system.systemd
	if !u.isStoppedByHand || !u.isRestarting {
		j.checkPause(u, "starts")
	}
	if u.isKept && !u.isRestarting && u.wasStoppedAtRest && j.lastStep <= u.stoppedAt && !j.world.operator.isBusy() && !j.isLastPhase {
		j.fail(InvariantObeyed, "stopped-unit", m, "starts %s although somebody has stopped it", u.name)
	}
	if j.world.operator.nodes[m.index].lock == lockSet && (u.isOfMaster || d.isOf("vice", u.name)) {
		j.fail(InvariantNothingLost, "lost:lock", m, "starts %s although its lock was acknowledged", u.name)
	}
	if !u.isOfMaster {
		return
	}
	if !u.isRestarting && u.knownAt < u.system.electedAt { // its callbacks have ended with the former role
		u.knownAt = 0
	}
	if m.isKeptOut() && min(j.world.now()-j.node(m).events["had:"+faultStandInStopped], m.system.uptime()) > j.calmTime() &&
		!j.world.operator.mayBePaused() && !u.isRestarting {
		j.fail(InvariantObeyed, "stopped-stand-in", m, "starts %s although a script has stopped keepalived", u.name)
	}
	j.checkExclusion()
	j.isHolderRecorded = true
	for i := range j.nodes {
		j.nodes[i].mayBeHolder = i == m.index || m.settings()["nodes"] == m.name // a cluster of one records no holder
	}
	if below := d.unit(resourceUnit); u.isAboveResource() && !u.isRestarting && d.isOf("master", resourceUnit) &&
		below.state == unitActivating {
		j.fail(InvariantInOrder, "early-start", m, "starts %s before the level of %s has started", u.name, below.name)
	}
}

// noteStop precedes the stop of a unit. It is no harm if the lease has required it, or if the machine could not start the service again.
func (j *judge) noteStop(u *unit, by stopper) {
	m := u.system.machine
	now := j.world.now()
	for _, c := range j.clients {
		if m.serves(c.service) { // it may have returned since the last request
			c.harm = nil
		}
	}
	if by == bySystem {
		return
	}
	j.noteProgramStop(u)
	isOfMaster := u.isOfMaster && u.system.systemd.isOf("master", u.name) // else a change has asked for the stop
	j.checkPause(u, "stops")
	if (isOfMaster || u.system.systemd.isOf("init", u.name)) && j.isUndisturbed(m) && !j.followsSlowStop(u) && !j.startsSinceFaults(u) {
		j.fail(InvariantLeftAlone, "needless-stop", m, "stops %s without a fault or a command", u.name)
	}
	if now-j.node(m).lostMajorityAt < j.calmTime() || !j.hasMajority(m) {
		return
	}
	isBelow := u.name == resourceUnit && isOfMaster
	isAbove := func(other *unit) bool {
		isTimedOut := other.state == unitDeactivating && other.isOverdue && now >= other.stoppedAt+stuckTime // systemd has killed it

		return other.isAboveResource() && other.isOfMaster && other.isRunning() && !other.isKilled && !isTimedOut
	}
	if isBelow && m.hasLease() && !u.isHung && !u.isKilled && slices.ContainsFunc(u.system.systemd.units, isAbove) {
		j.fail(InvariantInOrder, "early-stop", m, "stops %s while a service of a higher level runs", u.name)
	}
	j.noteHarm(m, by, now, false, func(service string) bool {
		return slices.Contains(needs(u.system.run.settings, service), u.name) && j.isHealthy(m, service) && !m.has(faultAgentStopped)
	})
}

// followsSlowStop reports whether the unit lies below a service whose stop had a reason. The demote continues however long that took.
func (j *judge) followsSlowStop(u *unit) bool {
	troubledAt := j.node(u.system.machine).troubledAt

	return u.name == resourceUnit && slices.ContainsFunc(u.system.systemd.units, func(above *unit) bool {
		hasJustEnded := above.stopsSlowly && !above.isRunning() && j.world.now() <= above.endedAt+j.calmTime()

		return above.isService() && above.isOfMaster && hasJustEnded && above.stoppedAt <= troubledAt+j.calmTime()
	})
}

// checkPause precedes a start or a stop. Only a boot, a command and the lease of the vice's address allow one in a pause.
func (j *judge) checkPause(u *unit, verb string) {
	o := &j.world.operator
	if p := o.certainPause(); p != nil && p.isKnownToAll && u.system.uptime() > j.world.now()-p.begin && !u.system.isPreparing &&
		u.name != viceAddressUnit && o.orders[len(o.orders)-1] == p.order {
		j.fail(InvariantPaused, "paused-unit", u.system.machine, "%s %s in a pause", verb, u.name)
	}
}

// noteFence precedes a power-off by a board. It is no harm if a fault has followed the request, which cannot be recalled.
func (j *judge) noteFence(m, by *machine, askedAt time.Duration) {
	const window = time.Minute // the default of fencing.window
	switch p := j.world.operator.certainPause(); {
	case p != nil && askedAt > p.end:
		j.fail(InvariantPaused, "paused-fence", by, "powers %s off in a pause", m.name)
	case slices.ContainsFunc(j.world.operator.orders, func(o *order) bool { return o.tests == m.id() && askedAt < o.begin+j.calmTime() }):
	case m.system != nil && !j.ever["two_node"] && !j.ever["require_stopped"] && !j.hasSeen(m, "had:"+faultStuck):
		j.fail(InvariantLeftAlone, "needless-fence", by, "powers %s off, although no setting and no stuck unit asks for that", m.name)
	case m.system != nil && max(j.node(m).troubledAt, j.node(by).troubledAt) < askedAt-j.calmTime():
		j.fail(InvariantLeftAlone, "needless-fence", by, "powers %s off, although neither has a fault", m.name)
	}
	at := j.world.now()
	if !m.hasWorkingBoard() { // the other node awaits a confirmation, and only then switches the power on
		at += window
	}
	isInVain := askedAt-j.node(by).ableAt > j.calmTime()
	j.noteHarm(m, byBoard, at, isInVain, func(string) bool { return j.lastFault < askedAt && m.agent() != nil })
}

// noteLateFence precedes a power-off that was canceled. With power_on = false it is a fault: the node stays off.
func (j *judge) noteLateFence() {
	if j.ever["power_on"] {
		j.noteFault()
	}
}

func (j *judge) checkMasters() {
	for _, m := range j.world.machines {
		j.world.operator.checkStatement(m)
		if m.hasLease() {
			j.noteMaster(m)
			j.checkConfiguration(m)
		}
	}
}

// flapTime is the time in which the changes of master are counted.
const flapTime = 10 * time.Second

// noteMaster follows each sight of a lease. A machine without a configuration has one too, as a cluster of one.
func (j *judge) noteMaster(m *machine) {
	l := &j.ledger
	term := levels.Term(m.system.run.lease.Term)
	j.lastMaster = m
	j.node(m).mayBeHolder = true
	if m.system.run.settings == nil || l.master != nil && l.master != m && l.master.isMaster() {
		return
	}
	if p := j.world.operator.certainPause(); p != nil && p.master != m {
		j.fail(InvariantPaused, "paused-move", m, "becomes master in the pause of %s", p.master.name)
	}
	if l.master != nil && l.master != m {
		j.noteMasterChange(m)
		if term <= l.term && !j.limit("own-terms", j.ever["available"]) {
			j.fail(InvariantNothingLost, "lost:term", m, "is master in term %d, after %s in term %d", term, l.master.name, l.term)
		}
	}
	l.master = m
	l.term = term
	if m.settings()["nodes"] == m.name { // a cluster of one counts by itself
		l.term = 0
	}
}

// noteMasterChange looks for a role that flaps. A few faults may cost each node a few tries, but no more in quick succession.
func (j *judge) noteMasterChange(m *machine) {
	now := j.world.now()
	j.world.counts.MasterChanges++
	j.changes = append(slices.DeleteFunc(j.changes, func(at time.Duration) bool { return at < max(j.lastStep, now-flapTime) }), now)
	if len(j.changes) > 4*len(j.reference().Nodes()) {
		j.fail(InvariantLeftAlone, "flapping", m, "becomes master in change %d within %v", len(j.changes), flapTime)
	}
}
