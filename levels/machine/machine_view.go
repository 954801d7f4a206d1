package machine

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// View returns a copy of the visible state.
func (m *Machine) View() *levels.View {
	view := m.ViewSummary()
	view.Registrations = append(view.Registrations, m.callbacks.Registrations...)
	ended := byPlace(view.EndedMembers)
	for _, target := range layout.Sorted(m.targets.Members) {
		for _, unit := range m.targets.Members[target] {
			last, _ := m.units.Outcome(target, unit)
			untried := levels.MemberView{Unit: unit, Target: target}
			view.Members = append(view.Members, cmp.Or(ended[layout.Place{Target: target, Unit: unit}], last, untried))
		}
	}
	view.Pending = m.openInvocations()
	view.MissedCallbacks = m.missedCallbacks()
	if run := m.state.Run; run != nil {
		view.Run.Participants = run.visibleParticipants()
	}

	return view
}

// byPlace returns the first entry for each member, without the components.
func byPlace(members []levels.MemberView) map[layout.Place]levels.MemberView {
	first := make(map[layout.Place]levels.MemberView, len(members))
	for _, member := range slices.Backward(members) {
		if member.Component == "" {
			first[layout.Place{Target: member.Target, Unit: member.Unit}] = member
		}
	}

	return first
}

// ViewSummary returns a View without Registrations, Members, Pending, MissedCallbacks and the participants of the
// run. Its cost does not depend on the number of clients and units.
func (m *Machine) ViewSummary() *levels.View {
	view := &levels.View{
		Node: m.state.Config.Node, Cluster: m.state.Config.Cluster, State: m.state.State, Role: m.state.Role, Term: m.state.Term,
		Master: m.state.Master, Vice: m.state.Vice, Qualified: m.state.Qualified, Ready: m.state.Ready, MasterReady: m.masterReady(),
		Reached: m.state.Reached, ReachedAny: m.state.ReachedAny, Run: m.runView(), PrimaryRestarts: m.state.Restarts,
		Syncing:       m.state.Sync != nil,
		Registrations: []levels.Registration{},
		Members:       []levels.MemberView{},
		Operations:    append([]levels.OperationView{}, m.state.Operations...),
		Pending:       []levels.InvocationView{},
		LostTargets:   layout.Sorted(m.lostTargets),
		EndedMembers:  m.facts.Ended(),
		Checks:        slices.Clone(m.state.Checks),
		Faults:        m.facts.Faults(),
		Recovery:      m.facts.View(),
		NodeHealth:    m.state.NodeHealth,
	}
	view.MissingMembers = m.supervision().MissingNow()
	view.StrayPrimaries = m.tracker().strayPrimaries()
	if view.FailedPromote = m.memory.Backoff(m.node()); view.FailedPromote != nil && view.FailedPromote.Active {
		view.Barred = view.FailedPromote
	}
	if op := m.state.Operation; op != nil {
		view.Operations = append(view.Operations, m.operationView(op))
	}

	return view
}

// Role returns the current role of the node.
func (m *Machine) Role() levels.Role { return m.state.Role }

// Clients returns the connections that have registrations, open invocations or a subscription to
// cancellations, sorted.
func (m *Machine) Clients() []levels.ClientID {
	invoked := lists.Map(m.openInvocations(), func(open levels.InvocationView) levels.ClientID { return open.Registration.Client })

	return lists.Union(m.state.CancelSubscribers, slices.Collect(maps.Keys(m.callbacks.perClient)), invoked)
}

// StartedTargets returns the lasting targets that were started and not stopped, lost ones included,
// sorted.
func (m *Machine) StartedTargets() []levels.Target {
	return layout.Sorted(m.startedTargets)
}

// MayRunUnitsOf reports whether units of the role may be started: the node has the role, is about to
// take it, or has not stopped all of its targets.
func (m *Machine) MayRunUnitsOf(role levels.Role) bool {
	run := m.state.Run
	switch {
	case m.state.Role == role, run != nil && run.Sequence == levels.Demote && run.To == role:
		return true
	case role == levels.RoleVice && len(m.state.RetainedUnits) > 0: // they wait for this role
		return true
	}
	return len(m.targetsOfRole(role)) > 0
}

// StopsMasterUnits reports whether a demote has begun to stop the units of the master. One that started now would outlast the role.
func (m *Machine) StopsMasterUnits() bool {
	run := m.state.Run

	return run != nil && run.Sequence == levels.Demote && run.From == levels.RoleMaster &&
		(run.Index > 0 || slices.ContainsFunc(run.Participants, func(p ParticipantState) bool { return p.Stop }))
}

// masterReady reports whether the services of the master can be used.
func (m *Machine) masterReady() bool {
	if m.state.Role == levels.RoleMaster {
		run := m.state.Run

		return m.state.Ready && m.state.State == levels.StateUp && (run == nil || run.Sequence != levels.Promote && run.Sequence != levels.Demote)
	}

	return m.state.MasterKnown && m.state.MasterProgress.Master == m.state.Master && m.state.MasterProgress.Ready
}

// runView describes the run in progress without its participants, or a failed run that waits for an
// operator.
func (m *Machine) runView() *levels.RunView {
	run := m.state.Run
	if run == nil {
		failed := m.state.Failed
		if failed == nil {
			return nil
		}
		levelRange := m.levelRange(failed.Sequence)

		return &levels.RunView{
			Run: failed.Run, Sequence: failed.Sequence, Level: levelRange.At(min(failed.Index, levelRange.Len()-1)), Top: levelRange.Top,
			Phase: levels.PhaseFinished, Reason: failed.Reason, Cause: failed.Cause, Term: m.state.Term, Started: failed.Started,
			Participants: []levels.Participant{},
		}
	}

	return &levels.RunView{
		StopsClients: run.StopsClients,
		Run:          run.Number, Sequence: run.Sequence, Level: run.level(), Top: run.LevelRange.Top, Phase: run.Phase,
		Reason: run.Reason, Step: run.firstFailure(), Cause: run.Cause, Term: run.Info.Term, Started: run.Started,
		Participants: []levels.Participant{},
		RetriesStop:  run.retriesStop(),
	}
}

// openInvocations returns the open invocations in the order of their tags.
func (m *Machine) openInvocations() []levels.InvocationView {
	open := lists.Map(m.state.MasterCalls, func(call MasterCall) levels.InvocationView { return call.InvocationView })
	run := m.state.Run
	for i := 0; run != nil && i < len(run.Participants); i++ {
		participant := &run.Participants[i]
		if participant.Tag == 0 {
			continue
		}
		open = append(open, levels.InvocationView{
			Tag: participant.Tag, Registration: participant.Registration, Position: participant.Position, Noboot: run.Noboot,
			Failover: run.Failover, Info: run.Info, Started: participant.Started, Deadline: participant.Deadline,
			CatchUp: m.callbacks.isCatchUp(&participant.Registration, run.To),
		})
	}
	slices.SortFunc(open, func(a, b levels.InvocationView) int { return cmp.Compare(a.Tag, b.Tag) })

	return open
}

// UnitInfo describes the node to a unit that starts now. The last level of demote, disqualify and qualify starts the units
// of the next role before the node has it; from then on, the result has that role.
func (m *Machine) UnitInfo() levels.Info {
	info := m.info()
	if run := m.state.Run; run != nil && run.To != info.Role && len(m.targetsOfRole(run.To)) > 0 {
		info.Role = run.To
	}

	return info
}

// RunsOnAllNodes reports whether the unit belongs to a target that every node starts, whatever its role.
func (m *Machine) RunsOnAllNodes(unit string) bool { return m.targets.RunsOnAllNodes(unit) }

// StartTimeout returns the longest time that a level gives the unit to start.
func (m *Machine) StartTimeout(unit string) (limit time.Duration) {
	for _, target := range m.targets.Of(unit) {
		position := layout.StartPosition(target)
		sequence := m.state.Config.Sequences[position.Sequence]
		limit = max(limit, cmp.Or(m.state.Config.Components[unit].Timeout, sequence.Levels[position.Level].Timeout, sequence.Timeout))
	}

	return limit
}
