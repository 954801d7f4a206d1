package simulation

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
)

// This file judges the programs by the calls that they have received, and by their own state.

// ownStatusTime is how long the status of a node may be wrong about a program on that node.
const ownStatusTime = 2 * time.Second

// callRecord is what the judge remembers about all processes of a program's unit.
type callRecord struct {
	calls []*call
	// knownAt is the time of the first registration since the unit was last stopped on purpose, or 0.
	knownAt time.Duration
	// returnOwedSince is 0 unless cssc has ended the unit as a primary, and has not started it again.
	returnOwedSince time.Duration
	// misreportedSince is 0 unless the status of its node is wrong about it.
	misreportedSince time.Duration
	// pinged is the process that the agent has begun to demote for a stop or a restart, until a sequence promotes it.
	pinged *program
}

// isMandatoryTier reports whether the sequences of a role depend on the unit's callbacks.
func (u *unit) isMandatoryTier() bool {
	return u.isProgram() && u.short != history.Flush && !u.hasTrait(history.Optional)
}

// isExclusivePrimary reports whether the program is primary, and cssc must end it before another node becomes master.
func (u *unit) isExclusivePrimary() bool {
	return u.isPrimary() && u.isMandatoryTier()
}

// hasFailedCall reports whether the last call of the unit has failed, or is overdue.
func (u *unit) hasFailedCall() bool {
	if len(u.calls) == 0 {
		return false
	}
	last := u.calls[len(u.calls)-1]

	return last.isOver(u.system.world.now()) && !last.isOK
}

func (u *unit) isInDemote() bool {
	return len(u.calls) > 0 && u.calls[len(u.calls)-1].Position.Sequence == levels.Demote
}

func (c *call) isOver(now time.Duration) bool {
	return c.finishedAt != 0 || now >= c.receivedAt+callTimeout-time.Second
}

// cannotPromote reports whether a program fails the call that would make it primary on this machine.
func (m *machine) cannotPromote() bool {
	return m.system != nil && len(m.faults) > 0 && slices.ContainsFunc(m.system.systemd.units, func(u *unit) bool {
		return u.isMandatoryTier() && isWanted(m.settings(), u.short) && (u.has(faultPromoteFails) || u.delay(faultSlowPromote) > callTimeout ||
			u.has(faultRefusesCatchUp) && m.hasLease() && !u.isPrimary())
	})
}

// keepsLease reports whether the machine is master, and has had no reason to hurry.
func (j *judge) keepsLease(m *machine) bool {
	return m.hasLease() && j.world.now()-j.node(m).lostMajorityAt >= j.calmTime() && j.hasMajority(m) && m.hasGoodDisk()
}

// mayPassFailures reports whether the operator lets a sequence of the machine continue without a callback.
func (j *judge) mayPassFailures(s *system) bool {
	o := &j.world.operator
	isSkip := func(one *order) bool { return one.step.Kind == "sequence" && !one.step.Has("retry") && o.lasts(one) }

	return s.run.settings["promote_failure"] == "continue" || s.run.settings["init_failure"] == "continue" || s.hasSkipped ||
		slices.ContainsFunc(o.orders, isSkip)
}

// noteCall precedes each call of a program.
func (j *judge) noteCall(g *program, c *call) {
	u := g.unit
	m := g.unit.system.machine
	isSame := func(old *call) bool {
		return old.Position == c.Position && old.Info.Role == c.Info.Role && old.Info.Term == c.Info.Term && old.isOK && old.acceptedAt != 0
	}
	if c.leadsToMaster() && !c.CatchUp {
		u.pinged = nil
	}
	// A program that an operator ends is demoted alone, and promoted again if it survives.
	isEnding := u.pinged == g
	makesMaster := c.leadsToMaster() || c.Position.Sequence == levels.Init && u.system.electedAt != 0 // that one outlasts the role
	if c.CatchUp && (!u.hasTrait(history.CatchUp) && !makesMaster || g.isPrimary && !isEnding && slices.ContainsFunc(g.calls, isSame)) {
		j.fail(InvariantLeftAlone, "needless-call", m, "replays %v to %s", c.Position, u.short)
	}
	if first := u.callbackLevels(c.Position.Sequence)[0]; u.isMandatoryTier() && c.leadsToMaster() && first < c.Position.Level &&
		!j.hasFinished(g.calls, first, c) && !j.mayPassFailures(u.system) {
		j.fail(InvariantInOrder, "skipped-call", m, "calls %s at %v before its process has finished level %v", u.short, c.Position, first)
	}
	j.checkOrder(u, c, isEnding)
}

// checkOrder compares a call with those of the lower levels. isEnding means that an operator ends the unit.
func (j *judge) checkOrder(u *unit, c *call, isEnding bool) {
	m := u.system.machine
	for _, other := range u.system.systemd.units {
		if c.CatchUp && other.isMandatoryTier() && other.program != nil && j.isCatchingUpBelow(other.program, c) {
			j.fail(InvariantInOrder, "early-call", m, "replays %v to %s while %s catches up at a lower level", c.Position, u.short, other.short)
		}
		if c.CatchUp || isEnding && c.Position.Sequence == levels.Demote && other != u || !j.isAwaited(other, c) {
			continue
		}
		for _, level := range other.callbackLevels(c.Position.Sequence) {
			if level < c.Position.Level && !j.hasFinished(other.calls, level, c) {
				j.fail(InvariantInOrder, "skipped-call", m, "calls %s at %v before %s has finished level %v", u.short, c.Position, other.short, level)
			}
		}
	}
}

// isCatchingUpBelow reports whether a program that has had no failure works on a catch-up call that must precede next.
func (j *judge) isCatchingUpBelow(g *program, next *call) bool {
	hasFailed := slices.ContainsFunc(g.calls, func(c *call) bool { return c.isOver(j.world.now()) && (!c.isOK || c.acceptedAt == 0) })

	return !hasFailed && slices.ContainsFunc(g.queue, func(c *call) bool {
		return c.CatchUp && c.Registration.Client == g.client && c.Info == next.Info &&
			c.Position.Sequence == next.Position.Sequence && c.Position.Level < next.Position.Level
	})
}

// isAwaited reports whether the earlier callbacks of a unit must precede a call.
func (j *judge) isAwaited(u *unit, c *call) bool {
	switch s := u.system; {
	case !u.isMandatoryTier() || u.knownAt == 0 || !isWanted(s.run.settings, u.short) || j.mayPassFailures(s):
		return false
	case c.Position.Sequence == levels.Demote:
		return u.isPrimary() && u.isActive() && j.keepsLease(s.machine)
	default:
		return c.leadsToMaster() && u.knownAt < s.electedAt
	}
}

// hasFinished reports whether the calls include a finished one at a level of the sequence of next, for the same role.
func (j *judge) hasFinished(calls []*call, level levels.Level, next *call) bool {
	return slices.ContainsFunc(calls, func(c *call) bool {
		return c.Position == levels.Position{Sequence: next.Position.Sequence, Level: level} && c.Info.Role == next.Info.Role &&
			(c.Info.Term >= next.Info.Term || next.CatchUp) && c.isOver(j.world.now())
	})
}

// noteProgramStop precedes the stop or the kill of a program by cssc.
func (j *judge) noteProgramStop(u *unit) {
	s := u.system
	g := u.program
	isKnown := u.knownAt != 0
	u.knownAt = 0
	switch {
	case g == nil || !isKnown || !u.isActive() || g.isOfMaster || s.settings().Role(u.short) != "all" ||
		!isWanted(s.settings(), u.short) || !s.systemd.isOf("init", u.name):
	case j.mayBeLeaving(s.machine):
		hasShut := slices.ContainsFunc(u.calls, func(c *call) bool { return c.Position.Sequence == levels.Shut })
		if !hasShut && !u.isKilled && !u.hasTrait(history.Optional) && !slices.Contains(s.run.primaries, u.name) && g.isRegistered {
			j.fail(InvariantInOrder, "skipped-call", s.machine, "stops %s before its shut callback", u.name)
		}
	case !u.isMandatoryTier(), s.electedAt == 0, g.hasDemoted() && u.pinged != g && !s.isPromotedAgain():
		j.fail(InvariantLeftAlone, "needless-kill", s.machine, "ends %s, which is optional or a standby", u.name)
	default:
		u.returnOwedSince = j.world.now()
	}
}

func (j *judge) mayBeLeaving(m *machine) bool {
	o := &j.world.operator
	mayReachNode := func(one *order) bool { // also if the node has booted since the command
		return slices.Contains([]string{"shutdown-all", "rolling-reboot", "merge"}, one.step.Kind) && o.lasts(one)
	}

	return o.nodes[m.index].mayHaveLeft() || m.system.isPreparing || m.system.isStopping || !j.reference().IsEligible(m.name) ||
		slices.ContainsFunc(o.orders, mayReachNode)
}

// isPromotedAgain reports whether a master undoes a failed demote. As after an election, its tiers then count as primaries from the start.
func (s *system) isPromotedAgain() bool {
	if s.process == nil {
		return false
	}
	status := s.process.agent.Status()

	return status != nil && status.Role == levels.RoleMaster && status.Run != nil && status.Run.Sequence == levels.Promote
}

// hasDemoted reports whether the agent has accepted the success of both demote calls, and the node has not been promoted since.
func (g *program) hasDemoted() bool {
	s := g.unit.system
	done := map[levels.Level]bool{}
	for _, c := range g.calls {
		if c.leadsToMaster() {
			clear(done)
		} else if c.Position.Sequence == levels.Demote && c.isOK && c.acceptedAt > s.electedAt && c.Info.Role == levels.RoleMaster {
			done[c.Position.Level] = true
		}
	}

	return len(done) == 2
}

// checkPrograms runs once a second.
func (j *judge) checkPrograms() {
	for _, m := range j.world.machines {
		if m.system == nil {
			continue
		}
		for _, u := range m.system.systemd.units {
			if u.isProgram() {
				j.checkReturn(u)
				j.checkOwnStatus(u)
			}
		}
	}
}

// checkReturn looks for a former primary that cssc has ended, and does not start again.
func (j *judge) checkReturn(u *unit) {
	switch m, now := u.system.machine, j.world.now(); {
	case u.returnOwedSince == 0:
	case !j.isHealthy(m, u.short) || j.mayBeLeaving(m) || j.world.operator.mayBePaused() || j.isBeyondPromise() ||
		slices.ContainsFunc(u.system.systemd.units, func(other *unit) bool { return other.state == unitDeactivating }):
		u.returnOwedSince = now
	case now-max(u.returnOwedSince, j.lastStep) > j.calmTime()+callTimeout:
		j.fail(InvariantNoHarm, "no-return", m, "has ended %s, and does not start it as a standby", u.name)
	}
}

func (j *judge) checkOwnStatus(u *unit) {
	m := u.system.machine
	claim := ""
	if p := m.agent(); p != nil && !m.has(faultDiskSlow) && p.agent.Status() != nil {
		claim = j.falseProgramClaim(u, p.agent.Status())
	}
	switch now := j.world.now(); {
	case claim == "":
		u.misreportedSince = 0
	case u.misreportedSince == 0:
		u.misreportedSince = now
	case now-max(u.misreportedSince, j.lastStep) > ownStatusTime:
		j.fail(InvariantTrueStatus, "claim:"+claim, m, "has a healthy status, which claims %q for %s", claim, u.short)
	}
}

// falseProgramClaim names what a healthy status hides about a program, or is empty.
func (j *judge) falseProgramClaim(u *unit, status *levels.Status) string {
	s := u.system
	switch {
	case !u.isMandatoryTier() || !isWanted(s.run.settings, u.short), u.isPrimary() == (status.Master == s.id()), !diagnose.IsHealthy(status):
		return ""
	case u.isPrimary():
		return "standby"
	default:
		return "primary"
	}
}

// hidesProgram reports whether a status is wrong about a program on a node within its reach.
func (j *judge) hidesProgram(m *machine, status *levels.Status) bool {
	return j.world.hasUnit(func(u *unit) bool {
		return j.falseProgramClaim(u, status) != "" && m.talksTo(u.system.machine) && m.isMemberWith(u.system.machine)
	})
}
