package machine

import (
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// The members that have ended after their start, as systemd reports them. They are the faults of units.

// observeEnded replaces the ended members and reports each new failure.
func (m *Machine) observeEnded(ev MembersEnded) {
	if !m.isAtRest() || m.state.Sync != nil && !ev.DuringSync {
		return // the units may have changed since they were read
	}
	isUnread := func(unit string) bool { return slices.Contains(ev.Synced, unit) || m.isSyncing(unit) }
	m.noteRestartingMembers(isUnread, ev.Members)
	ev.Members = m.withReturning(m.withoutSynced(ev.Members, isUnread))
	ended := m.keptEnded(ev.Members, isUnread)
	ev.Members = m.observeStops(ev.Members)
	for _, target := range slices.SortedFunc(maps.Keys(m.activeTargets), compareTargets) {
		for _, member := range ev.Members {
			if !m.wants(target, member.Unit) || !m.isObserved(target, member.Unit) || m.awaitsStart(member.Unit) {
				continue
			}
			now := levels.MemberView{Unit: member.Unit, Target: target, Outcome: member.Outcome, Reason: member.Reason, Ended: true}
			before := m.endedIndex(target, member.Unit)
			if before >= 0 && !m.state.Ended[before].Ended {
				now = m.state.Ended[before] // it has never started
			}
			if now.Outcome == levels.OutcomeFailed && (before < 0 || m.state.Ended[before].Outcome != levels.OutcomeFailed) {
				m.reportEnded(now, m.hasNotComeUp(member))
				m.noteKilledFromOutside(member)
			}
			ended = append(ended, now)
		}
	}
	m.replaceEnded(ended)
}

// withoutSynced omits the unread members, and those that a restart may have stopped together with its unit.
func (m *Machine) withoutSynced(members []levels.Member, isUnread func(unit string) bool) []levels.Member {
	hasStoppedUnit := slices.ContainsFunc(m.state.Ended, func(old levels.MemberView) bool { return m.isRestarting(old.Unit) })

	return slices.DeleteFunc(slices.Clone(members), func(member levels.Member) bool {
		mayBeStoppedAlong := hasStoppedUnit && member.Outcome != levels.OutcomeFailed && !m.hasEnded(member.Unit)

		return isUnread(member.Unit) || mayBeStoppedAlong
	})
}

// awaitsStart reports whether the unit is unstarted, and no operator has taken it over by a stop.
func (m *Machine) awaitsStart(unit string) bool {
	return m.isUnstarted(unit) && !m.restartOf(unit).IsInterrupted
}

// keptEnded returns the unread and the unstarted members. Only a start tells whether the latter work, but in a pause none follows. So one
// that seems to run then is no longer a fault, which would move the role at the end of the pause.
func (m *Machine) keptEnded(inactive []levels.Member, isUnread func(unit string) bool) (kept []levels.MemberView) {
	for _, old := range m.state.Ended {
		if isUnread(old.Unit) {
			kept = append(kept, old)
		} else if m.awaitsStart(old.Unit) {
			old.Ended = old.Ended && (!m.state.IsPaused || slices.ContainsFunc(inactive, func(now levels.Member) bool { return now.Unit == old.Unit }))
			kept = append(kept, old)
		}
	}

	return kept
}

func (m *Machine) replaceEnded(ended []levels.MemberView) {
	for _, old := range m.state.Ended {
		if slices.ContainsFunc(ended, func(now levels.MemberView) bool { return now.Unit == old.Unit }) {
			continue
		}
		m.clearFailedStart(old.Unit)
		if m.outcomes[memberKey{old.Target, old.Unit}].Outcome == levels.OutcomeFailed { // something else has started it, and it must stay observed
			m.setMemberOutcome(old.Target, levels.Member{Unit: old.Unit, Outcome: levels.OutcomeAlready})
		}
	}
	m.state.Ended = nil
	m.listEnded(ended...)
}

// countFailedNewMembers makes faults of the new members that have not started. Clients may have had them from the last master.
func (m *Machine) countFailedNewMembers() {
	for _, member := range slices.Clone(m.state.Ended) {
		if !member.Ended && !m.isUnstarted(member.Unit) {
			m.markFailed(member.Target, member.Unit, member.Reason)
		}
	}
}

// noteStoppedServices precedes a configuration that stops these services. Clients have had the others, so a failed start is a fault.
func (m *Machine) noteStoppedServices(stopped []string) {
	for _, unit := range m.state.Config.Recovery.Stopped {
		if !slices.Contains(stopped, unit) {
			m.remember(wasStopped, levels.Fault{Name: unit})
		}
	}
	for _, unit := range stopped {
		if !slices.Contains(m.state.Config.Recovery.Stopped, unit) {
			m.noteInterruption(unit)
		}
	}
}

// reportEnded reports the failure of a member that no run waits for.
func (m *Machine) reportEnded(member levels.MemberView, isOfStart bool) {
	if isOfStart {
		m.markFailedStart(member.Target, member.Unit)
	}
	m.emit(ReportFailed{Participant: levels.Participant{
		Kind: levels.KindMember, Name: member.Unit, Position: startPosition(member.Target), Target: member.Target,
		Outcome: levels.OutcomeFailed, Reason: member.Reason, Ended: m.now,
	}})
}

// endedMembers returns the ended members for the view, then the unhealthy components.
func (m *Machine) endedMembers() []levels.MemberView {
	ended := slices.Clone(m.state.Ended)
	for i := range ended {
		ended[i].Optional, ended[i].Unstarted = m.isOptional(ended[i].Target, ended[i].Unit), m.isUnstarted(ended[i].Unit)
		restart := m.restartOf(ended[i].Unit)
		ended[i].IsInUpgrade, ended[i].IsStuck, ended[i].IsStopping = restart.IsInUpgrade, restart.IsStuck, restart.IsStopping
		ended[i].IsUnconfigured = restart.IsUnconfigured
		ended[i].IsEndUnseen = restart.IsEndUnseen && ended[i].Outcome == levels.OutcomeDone
		ended[i].OfMaster, ended[i].IsNew = m.wantedBy(levels.RoleMaster, ended[i].Unit), m.isNew(ended[i].Unit)
	}

	return append(append(ended, m.unwellMembers()...), m.unreadyComponents()...)
}

// ObservedUnits returns the units that should be active, sorted. It returns nil while a run is
// in progress, because the units may then change at any time.
func (m *Machine) ObservedUnits() []string {
	if !m.isAtRest() {
		return nil
	}
	var units []string
	for target := range m.activeTargets {
		for _, unit := range m.members[target] {
			if m.isObserved(target, unit) {
				units = append(units, unit)
			}
		}
	}

	return lists.Union(units)
}

// isObserved reports whether a member was started, or has ended since then.
func (m *Machine) isObserved(target levels.Target, unit string) bool {
	return succeededToStart(m.outcomes[memberKey{target, unit}].Outcome) || m.endedIndex(target, unit) >= 0
}
