package machine

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// All that package recovery and the callbacks know of the machine is copied in this file.

// moment has the space for those copies. A step needs dozens, and would spend most of its time on allocating them.
type moment struct {
	tracker     tracker
	supervision recovery.Supervision
	work        recovery.Work
}

// tracker returns the callbacks, with the node as it is now. Do not keep the result across a change of the node.
func (m *Machine) tracker() *tracker {
	state := &m.state
	m.moment.tracker = tracker{
		callbacks: m.callbacks, now: m.now, nodeState: state.State, role: state.Role, isReady: state.Ready, hasLostLease: state.ElectionRole.Lost,
		config: &state.Config, targets: m.targets, retained: state.RetainedUnits, run: state.Run.point(), actions: &m.result.Actions,
	}

	return &m.moment.tracker
}

// point returns the zero value for nil.
func (r *RunState) point() runPoint {
	if r == nil {
		return runPoint{}
	}

	return runPoint{
		Position: r.position(), to: r.To, started: r.Started, isCancelling: r.Phase == levels.PhaseCancelling, lateStops: r.LateStops,
		index: r.Index,
	}
}

// gatherFacts returns what the rules read. Each step gathers them once for its decision, again after it has acted on one, and at its end
// for the views.
func (m *Machine) gatherFacts() *recovery.Facts {
	return recovery.Gather(m.supervision(), m.memory, m.situation())
}

// supervision returns the records of the units, with the node as it is now. Do not keep the result across a change of the node.
func (m *Machine) supervision() *recovery.Supervision {
	m.moment.supervision.Units = m.units
	m.node()

	return &m.moment.supervision
}

// node returns what the recovery may know of the node now.
func (m *Machine) node() *recovery.Node {
	node := &m.moment.supervision.Node
	state := &m.state
	*node = recovery.Node{
		Settings: state.Config.recoverySettings(state.Role),
		Now:      m.now, Name: state.Config.Node, State: state.State, Role: state.Role, Term: state.Term, Master: state.Master,
		IsMasterKnown: state.MasterKnown, IsMaster: m.isMaster(), IsMasterReady: m.masterReady(),
		IsReady: state.Ready, IsLocked: !state.Qualified, IsPaused: state.IsPaused, MustReleaseRole: state.MustReleaseRole,
		IsUndoingPromote: state.MustReleaseRole && (!state.Release.isBlocked() || state.Operation != nil),
		Targets:          m.targets, Checks: m.checks, Health: state.NodeHealth,
	}
	if m.hasOtherVice() {
		node.OtherVice = state.Vice
	}

	return node
}

// work returns what the machine is doing to the units now. The next call overwrites the result.
func (m *Machine) work() *recovery.Work {
	work := &m.moment.work
	*work = recovery.Work{}
	if m.state.Sync != nil {
		work.Syncing = m.state.Sync.units(m.targets)
	}
	if start := m.callbacks.Start; start != nil { // its late success would end a restart that had just stopped the unit
		work.Syncing = m.state.Sync.units(m.targets)
		for _, unit := range start.Units {
			work.Syncing[unit] = true
		}
	}
	for _, sync := range m.syncs() {
		work.HasSync = true
		work.HasFullSync = work.HasFullSync || !sync.FailedOnly
		work.IsStopping = work.IsStopping || sync.Task.Stop
	}
	if p := m.failedStep(); p != nil {
		work.FailedStep = &recovery.Step{Name: p.Name, Unit: p.Registration.Unit, Position: p.Position, Text: failureText(p)}
	}
	if len(m.byMember) > 0 {
		work.Starting = make(map[layout.Place]bool, len(m.byMember))
	}
	for key := range m.byMember {
		work.Starting[layout.Place{Target: key.target, Unit: key.unit}] = m.taskState(key.target, key.unit) == levels.ServiceStarting
	}

	return work
}

func (m *Machine) situation() *recovery.Situation {
	run := m.state.Run
	programs := m.tracker()
	situation := &recovery.Situation{
		Work:               *m.work(),
		Components:         append(programs.unwellMembers(), programs.unreadyComponents(m.units.HasEnded)...),
		Useless:            programs.uselessUnits(),
		HasPrimaries:       programs.hasPrimaries(),
		HasRun:             run != nil,
		IsIdle:             m.isAtRest() && m.state.Release == nil && (m.state.Operation == nil || m.isStalled()),
		IsStartingAsMaster: m.isStartingAsMaster(),
		IsPromoting:        run.isPromoteToMaster() && run.Phase != levels.PhaseHeld,
	}
	situation.Held, situation.AwaitsOperator = m.heldFault()
	if run != nil {
		situation.RunStarted = run.Started
	}

	return situation
}

// isStartingAsMaster reports whether the node has the master role, and has neither completed nor given up its init or promote.
func (m *Machine) isStartingAsMaster() bool {
	run := m.state.Run
	awaitsInit := run == nil && m.state.State == levels.StateInitializing
	becomesMaster := run != nil && run.To == levels.RoleMaster && run.Phase != levels.PhaseCancelling

	return m.state.Role == levels.RoleMaster && (awaitsInit || becomesMaster) && !m.state.MustReleaseRole
}

// heldFault returns the failure that the policy does not let the node pass, if any. It lasts through the attempts of the policy retry.
func (m *Machine) heldFault() (_ levels.Fault, awaitsOperator bool) {
	run := m.state.Run
	failed := m.state.Failed
	hasInitFailed := run == nil && failed != nil && failed.Sequence == levels.Init
	if hasInitFailed && !m.state.MustReleaseRole { // else it is the recovery that has ended it
		return levels.Fault{Kind: levels.FaultInit, Text: failed.Reason}, true
	}
	leadsToMaster := run != nil && (run.Sequence == levels.Init || run.isPromoteToMaster())
	isHeld := leadsToMaster && (run.Phase == levels.PhaseHeld || run.Retries > 0)
	for i := 0; isHeld && i < len(run.Participants); i++ {
		p := &run.Participants[i]
		isRetried := p.Outcome == levels.OutcomeRunning && p.RetryCause != ""
		if (p.Outcome == levels.OutcomeFailed || isRetried) && !m.recoversStart(p) { // what the recovery retries is a fault of promote
			fault := levels.Fault{Kind: levels.FaultComponent, Name: p.Name, Text: cmp.Or(p.Reason, p.RetryCause)}
			if p.Kind == levels.KindMember {
				fault.Kind = levels.FaultUnit
			}

			return fault, p.Policy == levels.PolicyHold
		}
	}

	return levels.Fault{}, false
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

// isAbsent reports whether init requires the component, and the component has none of its required registrations. A component that only
// promote requires never counts as absent: the role may start it, so every standby would look unhealthy.
func (m *Machine) isAbsent(name string) bool {
	required := m.state.Config.Components[name].Required
	isRegistered := func(at levels.Position) bool { return m.callbacks.byKey[registrationKey{name, at}] != 0 }
	isOfInit := func(at levels.Position) bool { return at.Sequence == levels.Init }

	return slices.ContainsFunc(required, isOfInit) && !slices.ContainsFunc(required, isRegistered)
}

// neededComponents returns the components without which the node could not become a ready master from where it is.
func (m *Machine) neededComponents() (names []string) {
	run := m.state.Run
	awaitsInitLevel := run != nil && run.Sequence == levels.Init && !run.LevelInvoked
	switch {
	case m.state.State == levels.StateJoining:
		return m.required[levels.Position{Sequence: levels.Init}]
	case awaitsInitLevel && m.stallReason() == "": // else their units may be deferred
		return m.required[run.position()]
	case m.state.State == levels.StateUp && (m.state.Role != levels.RoleMaster || run.isPromoteToMaster()):
		for level := range m.state.Config.Sequences[levels.Promote].LevelRange.All() {
			names = append(names, m.required[levels.Position{Sequence: levels.Promote, Level: level}]...)
		}
	}

	return names
}
