package machine

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Check returns an error for each broken invariant, by name. I4, I5 and I7 refer to docs/internals/invariants.md.
//
//	role-qualified        (I7) a node that is not qualified is neither master nor vice
//	level-in-range        the current level is in the level range of the run
//	level-order           (I4) the levels of a run are reached in ascending order
//	init-reached          the last level that init has reached is the one below the current level
//	answer-once           (I5) an open tag belongs to one callback, which is running or failed
//	closed-after-cancel   (I5) a canceled run has no open invocation
//	tag-valid             every open tag was assigned by this machine, and only once
//	busy-ends             a busy participant has a tag, a task or a deadline
//	task-known            every task of a participant is open
//	task-valid            every open task was numbered by this machine, and only once
//	held-failed           a held level has a failed participant, and none that is busy
//	cancel-outcome        a run has a cancel outcome exactly while it is being canceled
//	phase-valid           a run has one of the phases from waiting to cancelling
//	waits-order           waits do not overlap, and only the last one may be open
//	run-state             the sequence of the run is allowed in the state of the node
//	run-valid             the run was numbered by this machine
//	release-alone         a role is released only while no run is in progress
//	operation-state       the node is shutting down exactly while the operation is a shutdown
//	operation-valid       the operation was numbered by this machine
//	successor-wait        an operation waits for a successor only after the release, and with a limit
//	backoff-ends          a back-off has a failure, and a time limit only while it is active
//	leave-state           a node knows how its shutdown ends exactly if it is leaving or down
//	ready-state           init is complete only in the states up and shutting-down
//	registration-order    registrations are sorted and unique
//	registration-complete every registration has a component, a client and a sequence
//	follower-registered   exactly the registrations for reconnect and node-change have their state
//	subscriber-order      subscribers are sorted and unique
//	active-lasting        only lasting targets count as active
//	lost-active           only an active target counts as started, and only a started one as lost
//	index-current         the derived maps agree with the state
func (m *Machine) Check() error {
	var broken []error
	test := func(name string, holds bool) {
		if !holds {
			broken = append(broken, fmt.Errorf("invariant %s does not hold", name))
		}
	}
	m.checkNode(test)
	m.checkLists(test)
	m.checkOperation(test)
	if m.state.Run != nil {
		m.checkRun(test)
		m.checkParticipants(test)
	}
	m.checkIndex(test)

	return errors.Join(broken...)
}

func (m *Machine) checkNode(test func(string, bool)) {
	state := m.state.State
	role := m.state.Role
	test("role-qualified", m.state.Qualified || !role.Leads())
	test("leave-state", (m.state.Leave != nil) == state.HasLeft())
	test("ready-state", !m.state.Ready || state == levels.StateUp || state == levels.StateShuttingDown)
	test("release-alone", m.state.Release == nil || m.state.Run == nil)
}

func (m *Machine) checkOperation(test func(string, bool)) {
	op := m.state.Operation
	shutting := op != nil && op.Kind == levels.OperationShutdown
	test("operation-state", shutting == (m.state.State == levels.StateShuttingDown))
	test("operation-valid", op == nil || op.ID < m.state.NextOperation)
	test("successor-wait", op == nil || op.SuccessorWait == nil ||
		op.Released && m.state.Release == nil && op.SuccessorWait.Until != 0 && op.SuccessorWait.Role.Leads())
	test("backoff-ends", m.memory.HasSoundBackoff())
}

func (m *Machine) checkLists(test func(string, bool)) {
	test("registration-order", ascending(m.callbacks.Registrations, func(r levels.Registration) levels.RegistrationID { return r.ID }) &&
		(len(m.callbacks.Registrations) == 0 || m.callbacks.Registrations[len(m.callbacks.Registrations)-1].ID < m.callbacks.NextRegistration) &&
		len(m.callbacks.byKey) == len(m.callbacks.Registrations))
	whole := true
	for _, registration := range m.callbacks.Registrations {
		whole = whole && registration.Component != "" && registration.Client != "" &&
			(slices.Contains(levels.Sequences(), registration.Position.Sequence) || registration.Position.Sequence.IsNotification())
	}
	test("registration-complete", whole)
	following := lists.Filter(m.callbacks.Registrations, func(r levels.Registration) bool { return r.HasFollower() })
	test("follower-registered", slices.EqualFunc(m.state.Followers, following,
		func(f follower, r levels.Registration) bool { return f.ID == r.ID && f.Position == r.Position }))
	test("subscriber-order", ascending(m.state.CancelSubscribers, func(c levels.ClientID) levels.ClientID { return c }))
	lasting := true
	up := true
	for target := range m.targets.Active {
		lasting = lasting && !target.Momentary()
	}
	for target := range m.startedTargets {
		up = up && m.targets.Active[target]
	}
	for target := range m.lostTargets {
		up = up && m.startedTargets[target]
	}
	test("active-lasting", lasting)
	test("lost-active", up)
}

func ascending[T any, K cmp.Ordered](list []T, key func(T) K) bool {
	for i := 1; i < len(list); i++ {
		if key(list[i-1]) >= key(list[i]) {
			return false
		}
	}

	return true
}

func (m *Machine) checkRun(test func(string, bool)) {
	run := m.state.Run
	inside := run.Index >= 0 && run.Index < run.LevelRange.Len()
	test("level-in-range", inside)
	test("run-valid", run.Number < m.state.NextRun)
	test("run-state", runAllowed(run.Sequence, m.state.State))
	test("phase-valid", run.Phase >= levels.PhaseWaiting && run.Phase <= levels.PhaseCancelling)
	test("waits-order", waitsInOrder(run))
	hasCancelOutcome := run.CancelOutcome == outcomeCanceled || run.CancelOutcome == outcomeFailed
	test("cancel-outcome", (run.Phase == levels.PhaseCancelling) == hasCancelOutcome &&
		(run.Phase == levels.PhaseCancelling || run.CancelOutcome == ""))
	ordered := true
	previous := -1
	for _, record := range run.Levels {
		index, ok := run.LevelRange.Index(record.Level)
		ordered = ordered && ok && index > previous && index < run.Index && record.Reached != 0
		previous = index
	}
	test("level-order", ordered)
	if inside && run.Sequence == levels.Init {
		reached := m.state.ReachedAny == (run.Index > 0) &&
			(run.Index == 0 || m.state.Reached == run.LevelRange.At(run.Index-1))
		test("init-reached", reached)
	}
}

// runAllowed reports whether a sequence may run in a state of the node.
func runAllowed(sequence levels.Sequence, state levels.NodeState) bool {
	switch sequence {
	case levels.Init: // in StateShuttingDown only until it is canceled
		return state == levels.StateInitializing || state == levels.StateShuttingDown
	case levels.Demote:
		return state == levels.StateInitializing || state == levels.StateUp || state == levels.StateShuttingDown
	case levels.Promote, levels.Qualify, levels.Disqualify:
		return state == levels.StateUp || state == levels.StateShuttingDown
	case levels.Shut:
		return state == levels.StateShuttingDown
	case levels.SequenceUnknown, levels.MasterChange, levels.Reconnect, levels.NodeChange:
	}

	return false
}

func (m *Machine) checkParticipants(test func(string, bool)) {
	run := m.state.Run
	tasks := m.checkTasks(test)
	tags := map[levels.Tag]bool{}
	once := true
	fresh := true
	awaits := true
	known := true
	failed := false
	for i := range run.Participants {
		participant := &run.Participants[i]
		if participant.Tag != 0 {
			once = once && participant.Kind == levels.KindCallback &&
				(participant.Outcome == levels.OutcomeRunning || participant.Outcome == levels.OutcomeFailed)
			fresh = fresh && !tags[participant.Tag] && participant.Tag >= m.state.FirstTag && participant.Tag < m.state.NextTag
			tags[participant.Tag] = true
		}
		isStopping := participant.StopAttempts > 0 || run.Phase == levels.PhaseCancelling
		awaits = awaits && (!participant.Busy || participant.Tag != 0 || participant.Task != 0 || participant.Deadline != 0) &&
			participant.Busy == (participant.Outcome == levels.OutcomeRunning || participant.Busy && isStopping)
		known = known && (participant.Task == 0 || tasks[participant.Task])
		failed = failed || participant.Outcome == levels.OutcomeFailed
	}
	test("answer-once", once)
	test("tag-valid", fresh)
	test("closed-after-cancel", run.Phase != levels.PhaseCancelling || len(tags) == 0)
	test("busy-ends", awaits)
	test("task-known", known)
	test("held-failed", run.Phase != levels.PhaseHeld || failed && m.busyCount == 0 && len(run.Tasks) == 0)
}

func (m *Machine) checkTasks(test func(string, bool)) map[levels.TaskID]bool {
	tasks := map[levels.TaskID]bool{}
	fresh := true
	for _, task := range m.state.Run.Tasks {
		fresh = fresh && !tasks[task.ID] && task.ID != 0 && task.ID < m.state.NextTask
		tasks[task.ID] = true
	}
	test("task-valid", fresh)

	return tasks
}

// checkIndex compares the derived maps with new ones.
func (m *Machine) checkIndex(test func(string, bool)) {
	fresh := &Machine{state: m.Save()}
	fresh.index()
	test("index-current", fresh.busyCount == m.busyCount &&
		len(fresh.callbacks.perClient) == len(m.callbacks.perClient) && len(fresh.byComponent) == len(m.byComponent) &&
		maps.Equal(fresh.byTag, m.byTag) && maps.Equal(fresh.byTask, m.byTask) && maps.Equal(fresh.callbacks.byKey, m.callbacks.byKey))
}
