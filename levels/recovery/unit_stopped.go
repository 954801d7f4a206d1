package recovery

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// What somebody has stopped stays stopped, because its files may be in the middle of a restore. The recovery starts only what has stopped
// as a side effect: of a package upgrade, or of the stop of a unit that it requires. systemd does not say who has asked for a stop, so the
// node goes by what else happens when it first sees the stop.

// observeStops plans the start of the members that something else has stopped. It returns the members, of which those have failed that
// the recovery itself has left stopped.
func (s *Supervision) observeStops(members []levels.Member) []levels.Member {
	s.interruption.hasJob = false
	members = slices.Clone(members)
	for i := range members {
		member := &members[i]
		s.recallInterrupted(member)
		s.noteStop(member)
		u := s.of(member.Unit)
		if member.IsEndUnseen && u.stop != notStopped && !u.seen.wasUnwatched { // the agent saw it before its restart
			member.Reason = advice.StoppedOnRequest
		}
		isStopped := member.Outcome == levels.OutcomeDone
		hasStopBegun := isStopped || u.stoppingSince != 0 || u.isStuck
		switch {
		case u.stopReason != "" && hasStopBegun: // the stop is that of a restart, so the fault lasts
			member.Outcome = levels.OutcomeFailed
			member.Reason = u.stopReason
		case member.IsRequested:
			s.interruption.hasJob = true
			s.noteInterruption(member.Unit)
		case !isStopped:
		case u.stop == stoppedAlong && member.LostNeed != "": // nobody has asked for the failure of what it requires
			member.Outcome = levels.OutcomeFailed
			member.Reason = "it needs " + member.LostNeed
		case u.upgrade != noUpgrade && member.Packages == levels.PackagesIdle, // the package manager has finished
			u.stop == stoppedAlong && member.WasStoppedAlong && !member.IsNeedAway: // what it requires is back
			u.seen.hasCauseEnded = true
		}
	}

	return members
}

// noteStop records the circumstances of a stop that is new, and follows one that lasts.
func (s *Supervision) noteStop(member *levels.Member) {
	u := s.of(member.Unit)
	isStop := member.IsRequested || member.Outcome == levels.OutcomeDone && !u.awaitsStart() // nobody has stopped what was never started
	if isStop && u.stop == notStopped && u.stopReason == "" {
		u = s.supervise(member.Unit)
		u.beginStop(member)
		s.noteInterruption(member.Unit)
	}
	if u.stop == notStopped {
		return
	}
	u.seen.isUnderWay = member.IsStopping
	switch {
	case u.upgrade == noUpgrade, member.Packages == levels.PackagesUnchanged: // a later upgrade does not excuse an earlier stop
		u.upgrade = noUpgrade
	case member.Packages == levels.PackagesUnconfigured:
		u.upgrade = upgradeBroken
	default:
		u.upgrade = upgradeRunning
	}
}

func (i *incident) beginStop(member *levels.Member) {
	i.stop = stoppedOnRequest
	if member.IsNeedAway || member.WasStoppedAlong {
		i.stop = stoppedAlong
	}
	if member.Packages == levels.PackagesChanging || member.WasInUpgrade {
		i.upgrade = upgradeRunning
	}
	i.seen.wasUnwatched = member.IsEndUnseen
}

// keepsStop reports whether somebody is stopping or has stopped a unit that the next master would start.
func (s *Supervision) keepsStop(e *end) bool {
	isStopped := e.Outcome == levels.OutcomeDone || e.Outcome == levels.OutcomeWaiting && s.interruption.hasJob

	return isStopped && e.unit.stop != notStopped && s.isOfMasterAlone(e.Target, e.Unit) && s.hasClients(e.Target, e.Unit)
}

// An operator may stop a unit to restore its files, so the node must not start it by accident. That could happen in three ways: by
// repeating a start that the stop has interrupted, by starting a unit that wants the stopped unit, or by starting the node's next role.

// KeepInterrupted lists a unit as stopped if the result of a start shows its stop. It reports whether that is the member itself.
func (s *Supervision) KeepInterrupted(target levels.Target, member levels.Member) bool {
	if need := member.StoppedNeed; need != "" && !s.HasEnded(need) {
		below, _ := s.checkedTarget(need)
		s.listStopped(below, levels.Member{Unit: need, Packages: member.Packages, IsNeedAway: member.IsNeedAway})
	}

	return member.IsRequested && s.listStopped(target, member)
}

// listStopped lets the later levels wait for a stopped unit, as for any that has not started. It reports whether it did. An address has no
// data to protect.
func (s *Supervision) listStopped(target levels.Target, member levels.Member) bool {
	shouldRun := s.Targets.Active[target] && s.Targets.Wants(target, member.Unit)
	if !s.MayRestartUnits() || !shouldRun || layout.IsAddress(member.Unit) {
		return false
	}
	member.Outcome = levels.OutcomeFailed
	member.IsRequested = true
	s.supervise(member.Unit).course = course{at: s.Now, isOwed: true, start: startInterrupted}
	s.SetOutcome(target, member)
	s.listEnded(levels.MemberView{Unit: member.Unit, Target: target, Outcome: levels.OutcomeDone, Reason: member.Reason, Ended: true})
	s.noteStop(&member)

	return true
}

// recallInterrupted remembers which start a stop has ended. systemd shows it like a failed one, and the next agent has not seen the stop.
func (s *Supervision) recallInterrupted(member *levels.Member) {
	switch u := s.of(member.Unit); {
	case member.StartedAt == 0: // its last start has succeeded
	case u.start.isInterrupted() && member.StartedAt <= u.at: // it is still that start
		member.Outcome = levels.OutcomeDone
	case member.Outcome == levels.OutcomeDone:
		u = s.supervise(member.Unit)
		u.start = u.start.interrupted()
		u.at = s.Now
	}
}

// SparedInRestart returns the stopped units that a restart in place must not start as dependencies of its own.
func (s *Units) SparedInRestart() (spared []string) {
	for _, e := range s.ends() {
		if e.Outcome == levels.OutcomeDone && !e.unit.seen.hasCauseEnded {
			spared = append(spared, e.Unit)
		}
	}

	return spared
}

// SparedBelow returns the units that a start must not pull in as dependencies: the services of the lower levels, and those of all nodes. No
// unit is observed during a run, so the start could otherwise undo a stop that the node has not seen. Units of the same level are spared if
// their stop was carried into the run.
func (s *Supervision) SparedBelow(target levels.Target) []string {
	if !s.MayRestartUnits() || !slices.ContainsFunc(s.Targets.Members[target], layout.IsService) {
		return nil
	}

	return s.names(func(u *unit) bool {
		for other := range u.outcomes {
			if s.isSpared(u, other, target) {
				return true
			}
		}

		return false
	})
}

func (s *Supervision) isSpared(u *unit, own, starting levels.Target) bool {
	isOfAll := layout.IsOfAllRoles(own)
	isOfLowerLevel := own.Group == starting.Group && own.Height() < starting.Height()
	isBelow := isOfLowerLevel || isOfAll && !layout.IsOfAllRoles(starting)
	hasRun := s.Targets.Active[own] && (u.hasStarted(own) || u.stop != notStopped)
	if isBelow && hasRun && (!isOfAll || s.IsListed(own, u.name)) { // the dependencies among the system's own units are left alone
		return true
	}

	return own == starting && u.stop != notStopped && s.of(serverOf(u.name)).carried != notCarried
}

// serverOf is the same for the units that run one server in different roles.
func serverOf(name string) string {
	if name == names.PostgreSQLSpareUnit {
		return names.PostgreSQLUnit
	}

	return name
}

// CarryStops remembers what is stopped when a run begins, because the run ends the observation of the old role's units. An operator who
// moves the role, or locks the node, wants them started.
func (s *Supervision) CarryStops(isByOperator bool) {
	if !s.MayRestartUnits() {
		return
	}
	if isByOperator {
		for _, u := range s.all {
			u.carried = notCarried
		}

		return
	}
	for _, e := range s.ends() {
		switch {
		case e.Outcome != levels.OutcomeDone || e.unit.stop == notStopped:
		case layout.IsOfAllRoles(e.Target): // the run does not start it again
		case e.unit.upgrade != noUpgrade:
			s.carry(carriedUpgrade, serverOf(e.Unit))
		case e.unit.stop == stoppedOnRequest: // one that has stopped along follows what it requires
			s.carry(carriedStop, serverOf(e.Unit))
		}
	}
}

func (s *Units) carry(state carriedState, servers ...string) {
	for _, server := range servers {
		u := s.record(server)
		u.carried = max(u.carried, state)
	}
}

// resumeStop lists a unit as stopped instead of starting it, since its stop was carried into this run. It reports whether it did.
func (s *Supervision) resumeStop(target levels.Target, name string) bool {
	member := levels.Member{Unit: name}
	if s.of(serverOf(name)).carried == carriedUpgrade {
		member.Packages = levels.PackagesChanging // until the next observation
	}

	return s.listStopped(target, member)
}

// DropCarriedStops is for a node at rest. It forgets a stop when its unit is observed again in any role, or when other nodes have all
// roles that run the unit. In the second case the status could not show the stop and no operator could end it, so it would block a later
// failover by surprise.
func (s *Supervision) DropCarriedStops() {
	for _, u := range s.all {
		if u.carried == notCarried {
			continue
		}
		isActive := len(s.Targets.ActiveOf(u.name)) > 0 ||
			u.name == names.PostgreSQLUnit && len(s.Targets.ActiveOf(names.PostgreSQLSpareUnit)) > 0
		isElsewhere := s.IsMasterKnown && s.hasOtherMaster() && (s.OtherVice != "" || !s.Targets.WantedBy(levels.RoleVice, u.name))
		if isActive || isElsewhere {
			u.carried = notCarried
		}
	}
}
