package machine

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// Without an explicit on_failure, a failed start need not end its run: the recovery takes the unit over, and those of the higher levels.
// A callback cannot be deferred, so a run stalls at one that has failed or lies above a failure. The recovery works beside a stalled run.

// recoversStart reports whether the recovery decides about a failure of the participant. What a link alone has added to a standby, or to
// init, is not known to matter, so the policy of its sequence applies.
func (m *Machine) recoversStart(p *ParticipantState) bool {
	run := m.state.Run
	node := m.node()
	if p.Stop || !m.state.Config.followsDefault(p) || !node.MayRestartUnits() {
		return false
	}
	isOfRole := run.Sequence == levels.Promote && (run.To == levels.RoleMaster || node.IsListed(p.Target, p.Name))

	return isOfRole || run.Sequence == levels.Init && p.isLasting() && (node.IsListed(p.Target, p.Name) || layout.IsGenerated(p.Name))
}

func (m *Machine) noteFailure(p *ParticipantState) {
	if p.isLasting() && !p.Stop {
		m.supervision().MarkFailedStart(p.Target, p.Name)
	}
	if m.recoversStart(p) {
		p.Policy = m.recoverStart(p)
	}
}

// noteResult returns the result of a member as the run must count it.
func (m *Machine) noteResult(p *ParticipantState, member levels.Member) levels.Member {
	member = m.node().FailIfMissed(p.Target, member, false)
	if !p.Stop && (member.Outcome == levels.OutcomeDone || member.Outcome == levels.OutcomeAlready) {
		m.units.ClearFailedStart(member.Unit)
	}
	if member.IsStuck {
		m.units.MarkStuck(member.Unit)
	}

	return member
}

// recoverStart records a failure for which recoversStart holds, and returns its policy.
func (m *Machine) recoverStart(p *ParticipantState) levels.Policy {
	policy := levels.PolicyRetry
	if p.isLasting() {
		policy = levels.PolicyContinue
		m.supervision().TakeOverStart(p.Target, p.Name, p.Reason)
	} else {
		m.state.Run.HasFailedStep = true
	}
	if !m.state.Run.isPromoteToMaster() || m.node().IsListed(p.Target, p.Name) && layout.IsService(p.Name) { // the table decides about that
		return policy
	}
	facts := m.gatherFacts()
	decision, ends := facts.EndsPromote()
	if !ends {
		return policy
	}
	m.memory.NoteSteps(m.now, decision)
	m.memory.NoteGivingUp(m.supervision(), facts)

	return levels.PolicyAbort
}

// notePassed follows a member that a run has left behind. An operator who skips one on the master has decided that the role stays.
func (m *Machine) notePassed(p *ParticipantState) {
	isSkippedOnMaster := p.Policy != levels.PolicyContinue && m.state.Role == levels.RoleMaster
	if !p.Stop && p.isLasting() && !isSkippedOnMaster {
		m.supervision().NotePassed(p.Target, p.Name, p.Reason)
	}
}

// reportEnded reports the failure of a member that no run waits for.
func (m *Machine) reportEnded(member levels.MemberView) {
	m.emit(ReportFailed{Participant: levels.Participant{
		Kind: levels.KindMember, Name: member.Unit, Position: layout.StartPosition(member.Target), Target: member.Target,
		Outcome: levels.OutcomeFailed, Reason: member.Reason, Ended: m.now,
	}})
}

// deferBlocked leaves the blocked and the stuck units to the recovery, and returns the others.
func (m *Machine) deferBlocked(target levels.Target, units []string) []string {
	free, hasCarried := m.supervision().DeferBlocked(target, units, m.work(), m.isAtRest())
	if hasCarried {
		m.markActive(target)
	}

	return free
}

// stallReason says why the callbacks and scripts of the current level must wait, or returns "".
func (m *Machine) stallReason() string {
	position := m.state.Run.position()
	target := levels.SequenceTarget(position)
	hasCallbacks := len(m.callbacks.byPosition[position])+len(m.required[position]) > 0 || m.callbacks.hasAbsent(position)
	hasScripts := target.Momentary() && len(m.targets.Members[target]) > 0
	if !m.state.Run.startsServices() || !hasCallbacks && !hasScripts { // the units of a level are deferred instead
		return ""
	}
	if blocker := m.supervision().Blocker(target, "", m.work()); blocker != "" {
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
	units := m.supervision()
	work := m.work()
	for _, target := range layout.Sorted(m.targets.Members) {
		isAhead := target.Group == run.To.String() && !m.targets.Active[target] &&
			target.Height() > levels.SequenceTarget(run.position()).Height()
		mayStart := func(unit string) bool {
			return isAhead && layout.IsAddress(unit) && units.Blocker(target, unit, work) == ""
		}
		if !slices.ContainsFunc(m.targets.Members[target], mayStart) {
			continue
		}
		addresses := lists.Filter(m.targets.Members[target], mayStart)
		for _, unit := range m.targets.Members[target] { // the outcomes are those of an earlier role
			units.ForgetOutcome(target, unit)
		}
		m.leaveWaitingPhase()
		m.startMembers(target, addresses, addresses)

		return true
	}

	return m.handleFailedMembers()
}
