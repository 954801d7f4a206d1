package machine

import (
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Without an explicit on_failure, a failed start need not end its run. The unit then counts as crashed, the units of higher levels are
// deferred, and the recovery starts them all in order. A callback cannot be deferred, so a run stalls at one that has failed or lies
// above a failure. The recovery works beside a stalled run.

const ruleFailedStart levels.Rule = "failed start"

// followsDefault reports whether no configuration and no registration sets the policy of the participant.
func (m *Machine) followsDefault(p *ParticipantState) bool {
	_, isExplicit := m.configuredPolicy(p)

	return !isExplicit && slices.Contains(m.state.Config.Recovery.Sequences, p.Position.Sequence)
}

// mayRestartUnits reports whether the settings let the recovery start what a run has left to it.
func (m *Machine) mayRestartUnits() bool {
	return m.memberFailureAction() != FailureReport
}

// recoversStart reports whether the recovery decides about a failure of the participant.
func (m *Machine) recoversStart(p *ParticipantState) bool {
	run := m.state.Run
	if p.Stop || !m.followsDefault(p) || !m.mayRestartUnits() {
		return false
	}
	isOfRole := run.Sequence == levels.Promote && (run.To == levels.RoleMaster || m.isListed(p))
	isConfiguredUnit := p.isLasting() && (m.isListed(p) || isGenerated(p.Name))

	return isOfRole || run.Sequence == levels.Init && isConfiguredUnit
}

// isListed reports whether a [[service]] names the participant. A name that is no member is an alias, and may be that of any member.
func (m *Machine) isListed(p *ParticipantState) bool {
	return slices.ContainsFunc(m.state.Config.Recovery.Listed[p.Target], func(unit string) bool {
		return unit == p.Name || !m.wants(p.Target, unit)
	})
}

func (m *Machine) noteFailure(p *ParticipantState) {
	if p.isLasting() && !p.Stop {
		m.markFailedStart(p.Target, p.Name)
	}
	if m.recoversStart(p) {
		p.Policy = m.recoverStart(p)
	}
}

// noteResult returns the result of a member as the run must count it.
func (m *Machine) noteResult(p *ParticipantState, member levels.Member) levels.Member {
	if member = m.failIfMissed(p.Target, member, false); !p.Stop && succeededToStart(member.Outcome) {
		m.clearFailedStart(member.Unit)
	}
	if member.IsStuck {
		m.ensureRestart(member.Unit).IsStuck = true
	}

	return member
}

// recoverStart records a failure for which recoversStart holds, and returns its policy.
func (m *Machine) recoverStart(p *ParticipantState) levels.Policy {
	policy := levels.PolicyRetry
	m.state.Run.HasFailedStep = m.state.Run.HasFailedStep || !p.isLasting()
	if p.isLasting() {
		policy = levels.PolicyContinue
		*m.ensureRestart(p.Name) = UnitRestart{Unit: p.Name, At: m.now, IsUnstarted: true, HasFailed: true}
		m.markFailed(p.Target, p.Name, p.Reason)
	}
	isListedService := m.isListed(p) && isService(p.Name)
	isWorthKeeping := m.servesClients() || m.keepsStop() || len(m.keptStopped()) > 0 || isListedService
	if m.state.Run.isPromoteToMaster() && !isWorthKeeping {
		cause := &localFault{Fault: levels.Fault{Kind: levels.FaultPromote, Name: levels.RoleMaster.String()}}
		m.noteStep(m.decision(levels.RecoveryMove, cause, due{rule: ruleFailedStart}, ""))
		m.noteGivingUp()

		return levels.PolicyAbort
	}

	return policy
}

// failedStep returns a failed callback or script of the current level that the recovery retries, or nil.
func (m *Machine) failedStep() *ParticipantState {
	if run := m.state.Run; run != nil && run.HasFailedStep {
		for i := range run.Participants {
			if p := &run.Participants[i]; p.Outcome == levels.OutcomeFailed && !p.isLasting() && m.recoversStart(p) {
				return p
			}
		}
	}

	return nil
}

// isUnstarted reports whether a run has continued without the unit, and the unit has not started since.
func (m *Machine) isUnstarted(unit string) bool {
	return m.restartOf(unit).IsUnstarted && m.hasEnded(unit)
}

// blocker returns the name of what keeps a member from starting, or "". The unit is empty for the callbacks of the target's level. Storage
// of a lower level blocks whenever it is gone, or a service would write into the empty mount point. A service of a lower level blocks only
// until it has started once.
func (m *Machine) blocker(target levels.Target, unit string) string {
	if step := m.failedStep(); step != nil && m.blocks(levels.SequenceTarget(step.Position), target, unit) {
		return step.Name
	}
	if resource := resourceOf(unit); resource != "" && m.restartOf(resource).IsStuck {
		return resource
	}
	for _, below := range m.state.Ended {
		isOfSameRole := below.Target.Group == target.Group || isOfAllRoles(below.Target)
		isLostStorage := isStorage(below.Unit) && m.mayRestartUnits() && isOfSameRole
		isLacking := isLostStorage || m.isUnstarted(below.Unit)
		isNeeded := below.Unit != unit && m.isNeededBy(unit, below.Target, below.Unit) && isLacking
		// Within a level, the units of all nodes precede those of a role.
		precedesInLevel := isOfAllRoles(below.Target) && !isOfAllRoles(target) && below.Target.Height() == target.Height()
		isMountOfLevel := isStorage(below.Unit) && precedesInLevel
		if isNeeded && (isMountOfLevel || m.blocks(below.Target, target, unit)) {
			return below.Unit
		}
	}

	return m.missingBelow(target, unit)
}

// isNeededBy reports whether a unit must wait for a lower member. What has run without a new service does not need it, but new storage
// may be meant to hold its data.
func (m *Machine) isNeededBy(unit string, target levels.Target, lower string) bool {
	return !m.continuesWithout(target, lower) && (!m.isNew(lower) || m.isNew(unit) || isStorage(lower))
}

// blocks reports whether a failure at one target keeps a member of a higher target from starting. An address starts as soon as one service
// of the failed level runs, so that one broken service does not cut the clients off from the others.
func (m *Machine) blocks(failed, target levels.Target, unit string) bool {
	isServing := func(sibling levels.Target, other string) bool {
		return sibling.Height() == failed.Height() && isService(other) && m.runs(sibling, other)
	}

	return target.Height() > failed.Height() && (!isAddress(unit) || !m.hasMember(isServing))
}

// deferBlocked leaves the blocked and the stuck units to the recovery, and returns the others.
func (m *Machine) deferBlocked(target levels.Target, units []string) []string {
	return slices.DeleteFunc(slices.Clone(units), func(unit string) bool {
		if m.restartOf(unit).IsStuck {
			m.ensureRestart(unit).IsUnstarted = true
			m.markFailed(target, unit, string(m.state.Config.Node)+" still runs it after a forced stop")

			return true
		}
		if m.resumeStop(target, unit) {
			return true
		}
		blocker := m.blocker(target, unit)
		if i := m.endedIndex(target, unit); blocker != "" && (i < 0 || m.state.Ended[i].Outcome != levels.OutcomeFailed) {
			*m.ensureRestart(unit) = UnitRestart{Unit: unit, IsUnstarted: true}
			m.listEnded(levels.MemberView{Unit: unit, Target: target, Outcome: levels.OutcomeFailed, Reason: "it waits for " + blocker})
		}

		return blocker != ""
	})
}

// stallReason says why the callbacks and scripts of the current level must wait, or returns "".
func (m *Machine) stallReason() string {
	position := m.state.Run.position()
	target := levels.SequenceTarget(position)
	hasSteps := len(m.registrationsAt[position])+len(m.required[position]) > 0 || target.Momentary() && len(m.members[target]) > 0
	if blocker := m.blocker(target, ""); blocker != "" && (hasSteps || m.hasAbsent(position)) && m.state.Run.startsServices() {
		return blocker + " has not started"
	}

	return ""
}

// isStalled reports whether the run waits for the recovery.
func (m *Machine) isStalled() bool {
	run := m.state.Run
	if run == nil {
		return false
	}
	awaitsRetry := run.Phase == levels.PhaseHeld && m.failedStep() != nil

	return awaitsRetry || run.Phase == levels.PhaseWaiting && m.stallReason() != ""
}

// isAtRest reports whether the node has started what it can, and no run is about to change its units.
func (m *Machine) isAtRest() bool {
	return m.state.State == levels.StateUp && m.state.Run == nil || m.isStalled()
}

// handleStall starts the addresses that need not wait, or else performs a step of the recovery. It reports whether it did either.
func (m *Machine) handleStall() bool {
	if !m.isStalled() {
		return false
	}
	run := m.state.Run
	for _, target := range slices.SortedFunc(maps.Keys(m.members), compareTargets) {
		if target.Group != run.To.String() || m.activeTargets[target] || target.Height() <= levels.SequenceTarget(run.position()).Height() {
			continue
		}
		mustWait := func(unit string) bool { return !isAddress(unit) || m.blocker(target, unit) != "" }
		if addresses := slices.DeleteFunc(slices.Clone(m.members[target]), mustWait); len(addresses) > 0 {
			maps.DeleteFunc(m.outcomes, func(key memberKey, _ levels.MemberView) bool { return key.target == target }) // those of an earlier role
			m.leaveWaitingPhase()
			m.startMembers(target, addresses, addresses)

			return true
		}
	}

	return m.handleFailedMembers()
}

// A standby cannot test the services of the master, so its last start of each is all that the cluster knows. Neither time nor a boot
// repairs a typo. A failed start therefore marks the node until the unit has started there, or an operator says that it is repaired.

// FailedStarts returns the marked units, sorted. The owner keeps them for Options.FailedStarts of the next boot.
func (m *Machine) FailedStarts() []string {
	return slices.Clone(m.state.Recovery.FailedStarts)
}

// failIfMissed makes a failure of a skipped start if clients miss the unit: it has run here before this restart, or it is a listed service
// with an unmet condition.
func (m *Machine) failIfMissed(target levels.Target, member levels.Member, isRestart bool) levels.Member {
	p := startOf(target, member.Unit)
	if isRestart && member.Outcome == levels.OutcomeSkipped || member.IsUnmet && m.isListed(p) && !m.isMadeOptional(p) {
		member.Outcome = levels.OutcomeFailed
	}

	return member
}

// markFailedStart leaves out an address, which fails because of other machines, or of an interface that every node checks anyway.
// A service may fail on any node while another one is stopped.
func (m *Machine) markFailedStart(target levels.Target, unit string) {
	if m.isNew(unit) || m.isBesideStop(unit) || isService(unit) && len(m.keptStopped()) > 0 {
		return
	}
	if target.Group == levels.RoleMaster.String() && !isAddress(unit) {
		m.state.Recovery.FailedStarts = lists.Union(append(m.FailedStarts(), unit))
	}
}

func (m *Machine) clearFailedStart(unit string) {
	m.state.Recovery.FailedStarts = slices.Concat(slices.DeleteFunc(m.FailedStarts(), func(other string) bool { return other == unit }))
}

// hasNotComeUp reports whether an ended member has failed in its start, or before its check could pass.
func (m *Machine) hasNotComeUp(member levels.Member) bool {
	isAwaited := slices.ContainsFunc(m.state.Checks, func(c levels.CheckView) bool { return c.Judges(member.Unit) && c.IsInDoubt() })

	return member.Outcome == levels.OutcomeFailed && (member.StartedAt != 0 || member.HasExitedAtOnce || member.IsUnmet || isAwaited)
}

// startFaults returns the marks of a standby. They rank it behind a sound node, but add nothing to the handicap of its other faults, so
// that it still gets its try when no other node can serve.
func (m *Machine) startFaults(others []localFault) (faults []localFault) {
	for _, unit := range m.FailedStarts() {
		isNeeded := m.hasMember(func(target levels.Target, other string) bool { return other == unit && !m.isOptional(target, unit) })
		isShown := slices.ContainsFunc(others, func(f localFault) bool { return f.unit == unit || f.Kind == levels.FaultPromote })
		if isNeeded && !isShown && m.state.Role != levels.RoleMaster {
			faults = append(faults, localFault{Fault: levels.Fault{Kind: levels.FaultStart, Name: unit, Text: "its last start has failed"}})
		}
	}
	if len(faults) > 0 && len(others) == 0 {
		faults[0].handicap = levels.HandicapMinor
	}

	return faults
}
