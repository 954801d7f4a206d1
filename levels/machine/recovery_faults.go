package machine

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// The rules by which a member that has ended, or a check that does not pass, is no fault.
const (
	ruleOptional   levels.Rule = "optional"
	ruleTransition levels.Rule = "transition"
	ruleNoVerdict  levels.Rule = "no verdict"
)

// localFault is a fault of this node, with what the recovery needs to know about it.
type localFault struct {
	levels.Fault

	// unit is the unit that has failed, or that the check or the component belongs to. target is its active target, if it has one.
	unit     string
	target   levels.Target
	handicap levels.Handicap
	// check and timing are zero unless the fault is one of a check.
	check  levels.CheckView
	timing CheckTiming
	// isBlocking marks one of blockingFaults. awaitsOperator means that its policy wants no automatic retry.
	isBlocking, awaitsOperator bool
	// isOptional marks a crashed member that is only restarted.
	isOptional bool
	// since is when it began, and grace how long it may last before it moves the role. A relapse has begun less than steadyTime after its end.
	since     levels.Instant
	grace     time.Duration
	isRelapse bool
}

// isAtWork reports whether a unit fails its check, but answers, uses CPU time or waits for a disk.
func (f *localFault) isAtWork() bool { return f.unit != "" && isCheckAtWork(&f.check) }

// isSilent reports whether a unit that has answered before neither answers nor works.
func (f *localFault) isSilent() bool {
	return f.Kind == levels.FaultCheck && f.unit != "" && !f.isAtWork() && !isWeak(&f.check)
}

// awaitsVerdict reports whether the unit does not serve, but is still being restarted or in its start period.
func (f *localFault) awaitsVerdict() bool { return f.check.IsNotServing }

// runsHereAlone reports whether the fault is one of the master, of which the vice shows nothing.
func (m *Machine) runsHereAlone(fault *localFault) bool {
	return fault.isOfMaster() && !m.wantedBy(levels.RoleVice, fault.unit)
}

// isMeasuredElsewhere reports whether a standby runs the same unit or check, and so shows whether it would do better. Lost pings are not
// measured in that way, because a path that loses some packets passes on each node at times.
func (m *Machine) isMeasuredElsewhere(fault *localFault) bool {
	isOfUnitOrCheck := fault.Kind == levels.FaultCheck || fault.Kind == levels.FaultUnit || fault.Kind == levels.FaultStopped

	return isOfUnitOrCheck && !fault.isBlocking && !m.runsHereAlone(fault) && fault.check.Kind != checkByPing && !m.mayBeLoad(fault)
}

// mayBeLoad reports whether a unit is too busy to accept its clients, or to answer them ever since it got them. A standby has none.
// Otherwise a busy unit has another fault, such as a proxy that keeps trying a dead backend.
func (m *Machine) mayBeLoad(fault *localFault) bool {
	cameWithClients := fault.isRelapse || fault.since < m.state.Recovery.MasterSince.Add(busyTime)

	return fault.check.Failure == levels.CheckBusy && (fault.check.HasBacklog || cameWithClients)
}

func (m *Machine) isOfMasterAlone(target levels.Target, unit string) bool {
	return m.runsHereAlone(&localFault{target: target, unit: unit})
}

// isOfMaster reports whether the fault concerns the work of the master, which a standby cannot test.
func (f *localFault) isOfMaster() bool {
	return f.target.Group == levels.RoleMaster.String() || f.check.Kind == checkAsClient
}

// faults returns the faults of this node for the view.
func (m *Machine) faults() (faults []levels.Fault) {
	for _, fault := range m.localFaults() {
		faults = append(faults, fault.Fault)
	}

	return faults
}

// localFaults decides whether this node is fit. A unit counts once, with its worst fault.
func (m *Machine) localFaults() (faults []localFault) {
	members, _ := m.memberFaults()
	for _, fault := range slices.Concat(m.missingFaults(), members, m.nodeFaults(), m.blockingFaults(), m.checkFaults(), m.promoteFaults()) {
		entry := cmp.Or(m.recall(hasFault, fault.Fault), &failure{At: m.now})
		fault.since, fault.isRelapse = entry.At, entry.Count > 1
		switch i := slices.IndexFunc(faults, func(other localFault) bool { return other.unit == fault.unit }); {
		case i < 0 || fault.unit == "":
			faults = append(faults, fault)
		case fault.handicap > faults[i].handicap:
			faults[i] = fault
		}
	}

	return append(faults, m.startFaults(faults)...)
}

func (m *Machine) checkFaults() (faults []localFault) {
	for _, check := range m.state.Checks {
		if target, counts := m.checkedTarget(check.Unit); counts && (check.State == levels.CheckFailing || m.isOutdone(&check)) {
			fault := levels.Fault{Kind: levels.FaultCheck, Name: check.Name, Text: check.Output}
			if check.IsNotServing {
				fault.Text = cmp.Or(fault.Text, check.Unit+" is being restarted")
			}
			if check.NeverPassed {
				fault.Text += " (it has never passed, so it moves nothing)"
			}
			handicap, timing := m.checkHandicap(&check, target), m.state.Config.Recovery.Checks[check.Name]
			faults = append(faults, localFault{Fault: fault, unit: check.Unit, target: target, handicap: handicap, check: check, timing: timing})
		}
	}

	return faults
}

// isOutdone reports whether a service of all nodes does not serve on this master, while it does on a standby. That needs no verdict, unless
// the move would also stop a service of the master alone, whose clients would then suffer for a restart that may be sound.
func (m *Machine) isOutdone(check *levels.CheckView) bool {
	if !check.IsNotServing || isWeak(check) || !m.isMaster() || !m.hasAddress() {
		return false
	}
	isOfMaster := func(target levels.Target, unit string) bool {
		return !isOfAllRoles(target) && !isAddress(unit) && !servesAddresses(unit) && !m.RunsOnAllNodes(unit)
	}
	serves := func(peer PeerState) bool {
		return peer.CanTakeOver && !peer.Standing.Handicap.AffectsClients() && !peer.Standing.Doubted.AffectsClients()
	}

	return slices.ContainsFunc(m.peers(), serves) && !m.hasMember(isOfMaster) && len(m.Primaries()) == 0
}

// promoteFaults returns the fault of a promote that is stalled, or of one that has failed recently.
func (m *Machine) promoteFaults() []localFault {
	if step := m.failedStep(); step != nil {
		fault := levels.Fault{Kind: levels.FaultPromote, Name: levels.RoleMaster.String(), Text: failureText(step)}

		return []localFault{{Fault: fault, target: levels.RoleTarget(levels.RoleMaster, step.Position.Level), handicap: levels.HandicapAllServices}}
	}
	isRetrying := m.state.Role == levels.RoleMaster && !m.state.MustReleaseRole
	backoff := m.backoff()
	if backoff == nil || !backoff.Active && (!backoff.IsRecent || isRetrying) {
		return nil
	}
	fault := localFault{Fault: levels.Fault{Kind: levels.FaultPromote, Name: backoff.Role.String(), Text: backoff.Reason}, handicap: levels.HandicapService}
	if backoff.LastUntil != 0 { // resets weigh less than any service that does not work
		fault.handicap = levels.HandicapHalfService - levels.HandicapMinor
	}

	return []localFault{fault}
}

// memberFaults returns the ended members that are faults, and the idle ones that are only started like faults: deferred, new,
// optional, or stopped where no other node runs them.
func (m *Machine) memberFaults() (faults, idle []localFault) {
	for _, member := range m.endedMembers() {
		switch fault, isIdle, exemption := m.memberFault(&member); {
		case exemption != "":
		case isIdle:
			idle = append(idle, fault)
		default:
			faults = append(faults, fault)
		}
	}

	return faults, idle
}

// memberFault classifies an ended member. exemption is the rule by which the recovery ignores it, if there is one.
func (m *Machine) memberFault(member *levels.MemberView) (fault localFault, isIdle bool, exemption levels.Rule) {
	fault = localFault{Fault: levels.Fault{Kind: levels.FaultUnit, Name: member.Name(), Text: member.Reason}, unit: member.Unit, target: member.Target}
	fault.handicap, isIdle = m.memberHandicap(member.Target, member.Unit), !member.Ended
	if member.Component != "" {
		fault.Kind, fault.unit, fault.handicap = levels.FaultComponent, "", levels.HandicapService
	} else if member.Outcome == levels.OutcomeDone {
		isOfBoth := m.wantedBy(levels.RoleMaster, member.Unit) && m.wantedBy(levels.RoleVice, member.Unit)
		fault.Kind, isIdle = levels.FaultStopped, !isOfAllRoles(member.Target) && !isOfBoth
	}
	if isIdle && member.Unstarted || member.IsNew && member.Outcome == levels.OutcomeFailed {
		return fault, true, ""
	}
	if member.Optional && m.hasCrashed(member) && m.mayRestartUnits() {
		fault.isOptional = true

		return fault, true, ""
	}
	isLeftToSystemd := !isIdle && member.Outcome == levels.OutcomeWaiting && !m.restartOf(member.Unit).HasFailed // Restart= hides no failed start

	return fault, isIdle, due{}.unless(member.Optional, ruleOptional).unless(isLeftToSystemd, ruleTransition).rule
}

// hasCrashed reports whether a service has failed after a successful start. One that has never started may be a script with side effects.
func (m *Machine) hasCrashed(member *levels.MemberView) bool {
	hasStarted := succeededToStart(m.outcomes[memberKey{member.Target, member.Unit}].Outcome) || m.restartOf(member.Unit).Attempts > 0

	return member.Component == "" && member.Ended && member.Outcome == levels.OutcomeFailed && hasStarted
}

// checkedTarget returns the active target that wants the unit of a check, and whether the check counts. The target is zero
// for a check of the node, and for a unit that belongs to no level.
func (m *Machine) checkedTarget(unit string) (target levels.Target, counts bool) {
	if m.targetByUnit[unit] == 0 {
		return levels.Target{}, true
	}
	for _, target := range slices.SortedFunc(maps.Keys(m.activeTargets), compareSync) {
		if m.wants(target, unit) && m.isObserved(target, unit) {
			i := m.endedIndex(target, unit)

			return target, !m.isOptional(target, unit) && (i < 0 || m.state.Ended[i].Outcome != levels.OutcomeDone && m.state.Ended[i].Ended)
		}
	}

	return levels.Target{}, false
}

// notePassed lists a member that a run has left behind as failed. Otherwise the node would count as fit, and could power off a master
// that serves. An operator who skips a member on the master has decided that the role stays.
func (m *Machine) notePassed(p *ParticipantState) {
	isSkippedOnMaster := p.Policy != levels.PolicyContinue && m.state.Role == levels.RoleMaster
	if !p.Stop && p.isLasting() && !isSkippedOnMaster && m.wants(p.Target, p.Name) {
		m.markFailed(p.Target, p.Name, p.Reason)
	}
}

// doubts counts and ranks what is no fault but not known to work either: a check without a verdict or with a failed last attempt, and a
// unit of all roles that systemd restarts.
func (m *Machine) doubts(faults []localFault) (count uint8, sum levels.Handicap) {
	subjects := m.nodeDoubts()
	for _, check := range m.state.Checks {
		isInDoubt := check.State == levels.CheckUnknown || check.IsNotServing || check.State == levels.CheckPassing && check.Failures > 0
		if target, counts := m.checkedTarget(check.Unit); counts && isInDoubt {
			subjects[cmp.Or(check.Unit, " "+check.Name)] = m.checkHandicap(&check, target)
		}
	}
	for _, member := range m.endedMembers() {
		isInDoubt := member.Outcome != levels.OutcomeFailed && isOfAllRoles(member.Target)
		if isInDoubt && !member.Optional && !member.IsNew {
			subjects[member.Name()] = m.memberHandicap(levels.ReadyTarget(), member.Name())
		}
	}
	for i := range faults {
		delete(subjects, faults[i].unit)
	}
	for _, handicap := range subjects {
		sum = sum.Plus(handicap)
	}

	return uint8(min(len(subjects), levels.MaxFaults)), sum
}

// isUnproven reports whether a check has yet to show that this node could serve. Unlike a doubt, one failed attempt is not enough.
func (m *Machine) isUnproven(check levels.CheckView) bool {
	if check.State != levels.CheckUnknown && !check.IsNotServing || m.state.Config.Recovery.Checks[check.Name].PassesOnOne {
		return false
	}
	target, counts := m.checkedTarget(check.Unit)

	return counts && m.checkHandicap(&check, target).AffectsClients()
}

// MayMoveFor reports whether the settings let a failure of the unit move the master role.
func (m *Machine) MayMoveFor(unit string) bool {
	_, counts := m.checkedTarget(unit)

	return counts && m.memberFailureAction() == FailureSwitchover
}
