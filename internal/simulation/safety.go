package simulation

import (
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
)

// ledger is what has been acknowledged.
type ledger struct {
	// writes numbers the last acknowledged write of the database. A copy is complete if it has that one.
	writes int
	// writtenAt has the time of each.
	writtenAt []time.Duration
	// mayHaveSet reports that the database has asked for an in-sync set. members are certainly in it.
	mayHaveSet bool
	members    []levels.NodeID
	// acceptedOn is the node on which the operator has accepted a loss of data, until it has written.
	acceptedOn *machine
	// isSetLost reports that a fault or the operator has destroyed the in-sync set, until the next one.
	isSetLost bool
	// allStoppedAt is when the operator last asked for a shutdown of all nodes.
	allStoppedAt time.Duration
	isStopForced bool
	// cutFromStop names the machines that had no link to the one where that was typed.
	cutFromStop []string
	// checkpoints numbers those that were written, savedCheckpoint is the last acknowledged one. epoch counts forgetClusterState.
	checkpoints, savedCheckpoint, epoch int
	// master is the last one of a configured cluster, term its term.
	master *machine
	term   levels.Term
	// edits has the time at which each version of cssc.toml was acknowledged. The last such apply ran from applyBegin to applyEnd.
	edits                map[string]time.Duration
	applyBegin, applyEnd time.Duration
	// applied are the group's settings of that apply, or the first ones.
	applied history.Settings
}

// forgetClusterState follows a step after which the cluster may continue with an older state.
func (j *judge) forgetClusterState() {
	j.limit("older-state", true)
	j.ledger.edits = map[string]time.Duration{}
	j.ledger.savedCheckpoint = 0
	j.ledger.epoch = j.ledger.epoch + 1
	j.ledger.term = 0
	j.world.operator.lastPause = nil
	j.world.operator.doubtLocks()
}

// checkExclusion looks for work of the master, or an address, on two running machines.
func (j *judge) checkExclusion() {
	j.checkMasters()
	if j.initial.Has("old_tool") {
		j.checkOldTool()
	}
	j.checkOwners()
	j.checkMounts()
	for i, a := range j.world.machines {
		if a.boots > 0 && (!a.isRunning() || a.isOffNetwork() || j.world.hidesHolders() ||
			a.hasLease() && !a.system.holds(j.world.address())) {
			j.hiddenAt = j.world.now()
		}
		for _, b := range j.world.machines[:i] {
			if a.isRunning() && b.isRunning() {
				j.checkPair(a.system, b.system)
			}
		}
	}
}

func (j *judge) checkPair(a, b *system) {
	isExcused := func() bool { return j.excusesRival(a.machine) || j.excusesRival(b.machine) }
	if a.holds(history.ViceAddress) && b.holds(history.ViceAddress) && (!j.ever["available"] || !isExcused()) {
		j.fail(InvariantOnePlace, "vice-address", a.machine, "and %s both have the address of the vice", b.name)
	}
	first := a.masterWork()
	second := b.masterWork()
	if first == nil || second == nil || isExcused() {
		return
	}
	if first.startedAt > second.startedAt {
		first, second = second, first
	}
	text := fmt.Sprintf("%s runs %s while %s runs %s", second.system.name, second.name, first.system.name, first.name)
	j.report(InvariantOnePlace, second.system.machine, text)
}

// noteKill follows each SIGKILL. A service of all nodes keeps what it has acknowledged in memory, and saves it when it stops. No
// lease requires its kill.
func (j *judge) noteKill(u *unit, by stopper) {
	if by == byAgent && u.has(faultBusy) && !u.isOfMaster && !u.isHung && !u.has(faultStuck) && !u.has(faultSlowStop) {
		j.fail(InvariantNothingLost, "lost:memory", u.system.machine, "kills %s, which is only busy, with its unsaved writes", u.name)
	}
	m := u.system.machine
	isForced := slices.ContainsFunc(j.world.operator.nodes[m.index].shutdowns, func(o *order) bool { return o.step.Has("force") })
	if by == byAgent && u.isSaving && j.keepsLease(m) && !isForced && !u.has(faultStuck) {
		j.fail(InvariantNothingLost, "lost:memory", m, "kills %s while it saves its data", u.name)
	}
}

// noteRelease follows the change by which a unit lets addresses go. One that the node's configuration still has must have another unit.
func (j *judge) noteRelease(u *unit, addresses []string) {
	d := &u.system.systemd
	for _, address := range addresses {
		for _, next := range d.units {
			if next != u && slices.Contains(d.addresses[next.name], address) && !d.requests(address) && d.mayStart(next.name) &&
				u.system.hasLease() && next.stoppedAt <= u.startedAt && !u.system.isStopping {
				j.fail(InvariantNothingLost, "lost:connections", u.system.machine, "interrupts %s on its way from %s to %s", address, u.name, next.name)
			}
		}
	}
}

// acknowledgeWrite is a write to the database on a machine.
func (j *judge) acknowledgeWrite(m *machine) {
	l := &j.ledger
	complete := j.world.find(func(other *machine) bool { return other.writes == l.writes })
	if m.writes != l.writes && complete != nil && l.acceptedOn != m && !l.isSetLost {
		text := fmt.Sprintf("%s serves the database without acknowledged writes that %s has", m.name, complete.name)
		j.report(InvariantNothingLost, m, text, "lost:writes")
	}
	if l.acceptedOn == m {
		l.acceptedOn = nil
	}
	l.writes = l.writes + 1
	l.writtenAt = append(l.writtenAt, j.world.now())
	m.writes = l.writes
	l.isSetLost = false
}

// noteSetChange precedes a change of the in-sync set, which may take effect although it fails.
func (j *judge) noteSetChange(m *machine, removed []levels.NodeID) {
	l := &j.ledger
	if !l.mayHaveSet && m != nil {
		l.mayHaveSet = true
		l.members = []levels.NodeID{m.id()}
	}
	l.members = slices.DeleteFunc(l.members, func(member levels.NodeID) bool { return slices.Contains(removed, member) })
}

// checkConfiguration looks for a master that was elected after an apply, and serves with the file from before it.
func (j *judge) checkConfiguration(m *machine) {
	at, isKnown := j.ledger.edits[m.settings()["edit"]]
	if u := m.system.masterWork(); isKnown && at < j.ledger.applyBegin && u != nil && m.system.electedAt > j.ledger.applyEnd {
		j.fail(InvariantNothingLost, "lost:apply", m, "runs %s with a cssc.toml that an acknowledged apply has replaced", u.name)
	}
}
