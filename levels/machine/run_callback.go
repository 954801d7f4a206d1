package machine

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// The registrations take part in a run by their invocations. Each is open until its client answers, or until the run ends it.

// register adds a registration. If its level is running, the component is invoked at once.
func (m *Machine) register(requested levels.Registration) error {
	parts, err := m.tracker().register(requested, m.hasSucceeded(requested.Component))
	if err != nil {
		return err
	}
	registration := parts[0]
	m.result.ID = uint64(registration.ID)
	switch sequence := registration.Position.Sequence; {
	case !sequence.IsNotification():
		for _, part := range parts {
			m.addToRunningLevel(part)
		}
	case sequence != levels.MasterChange:
		m.addFollower(registration)
	case m.masterReady() && m.state.ReadyMaster.Term == m.state.Term:
		m.callForMaster(registration, false)
	default:
		m.state.ReadyMaster.Missed = true
	}

	return nil
}

// addToRunningLevel invokes a new registration if its level is running, unless the component has
// already succeeded there.
func (m *Machine) addToRunningLevel(registration levels.Registration) {
	run := m.state.Run
	if run == nil || !run.LevelInvoked || run.Phase == levels.PhaseCancelling || run.position() != registration.Position ||
		!concerns(&registration, run.From, run.To) {
		return
	}
	i, found := m.byComponent[registration.Component]
	switch {
	case !found:
		m.addParticipant(ParticipantState{Participant: m.newCallbackParticipant(registration.Component), Registration: registration})
		m.invoke(len(run.Participants)-1, registration)
	case run.Participants[i].Outcome != levels.OutcomeDone:
		m.invoke(i, registration)
	default:
		return
	}
	m.leaveWaitingPhase()
}

func (m *Machine) unregister(ev Unregistered) error {
	err := m.tracker().unregister(ev.ID, ev.Client)
	m.dropFollowers()

	return err
}

func (m *Machine) subscribe(client levels.ClientID) error {
	if client == "" {
		return fmt.Errorf("subscribe to cancellation: %w: the client is empty", levels.ErrInvalid)
	}
	i, found := slices.BinarySearch(m.state.CancelSubscribers, client)
	if !found {
		m.state.CancelSubscribers = slices.Insert(m.state.CancelSubscribers, i, client)
	}

	return nil
}

// callbackDone applies a client's response. A response after the time limit still counts while the
// run is held for it.
func (m *Machine) callbackDone(ev CallbackDone) error {
	err := m.applyAnswer(ev)
	late, wasHung := m.callbacks.Unanswered[ev.Client]
	if !wasHung || err != nil && late.Tag != ev.Tag {
		return err
	}
	delete(m.callbacks.Unanswered, ev.Client)
	for i := 0; m.state.Run != nil && i < len(m.state.Run.Participants); i++ {
		if p := &m.state.Run.Participants[i]; p.IsHurried && p.Outcome == levels.OutcomeRunning && p.Registration.Client == ev.Client {
			m.startParticipant(i, m.effectiveTimeout(p))
		}
	}

	return err
}

func (m *Machine) applyAnswer(ev CallbackDone) error {
	if found, err := m.masterCallDone(ev); found {
		return err
	}
	i, open := m.byTag[ev.Tag]
	if !open {
		return fmt.Errorf("answer invocation %d: %w: it was answered or canceled, or never existed; no action is needed",
			ev.Tag, levels.ErrNoSuchInvocation)
	}
	participant := &m.state.Run.Participants[i]
	if participant.Registration.Client != ev.Client {
		return fmt.Errorf("answer invocation %d: %w: only the invoked client can answer", ev.Tag, levels.ErrNotYours)
	}
	m.closeInvocation(i)
	if ev.OK {
		if participant.Name == names.GroupsComponent { // each group has already applied its own policy to these failures
			m.noteShutFailure(ev.Message)
		}
		m.callbacks.noteDemoteAnswered(&participant.Registration)
		m.finishParticipant(i, levels.OutcomeDone, "")

		return nil
	}
	reason := givenReason(ev.Message)
	if participant.Outcome == levels.OutcomeFailed {
		participant.Reason = reason // the timeout has already been reported

		return nil
	}
	m.failParticipant(i, reason)

	return nil
}

// clientVanished removes the client's registrations and fails its open invocations.
func (m *Machine) clientVanished(client levels.ClientID, wasUnwatched bool) {
	m.tracker().rememberClients(func(r levels.Registration) bool { return r.Client == client }, false, wasUnwatched)
	delete(m.callbacks.Unanswered, client)
	m.dropFollowers()
	m.state.CancelSubscribers = slices.DeleteFunc(m.state.CancelSubscribers, func(c levels.ClientID) bool { return c == client })
	m.endMasterCalls(func(c *MasterCall) bool { return c.Registration.Client == client }, "client disconnected")
	if m.state.Run == nil {
		return
	}
	var failed []int
	for i := range m.state.Run.Participants {
		participant := &m.state.Run.Participants[i]
		if participant.Tag == 0 || participant.Registration.Client != client {
			continue
		}
		m.closeInvocation(i)
		switch {
		case participant.Outcome != levels.OutcomeRunning:
		case wasUnwatched && m.tracker().isOfMember(&participant.Registration):
			// the guard or the bus may have ended it, which is not its failure
			m.await(i, participant.Registration, reasonAbsent)
		default:
			m.reportFailure(i, "client disconnected")
			failed = append(failed, i)
		}
	}
	for _, i := range failed {
		m.applyPolicy(i)
	}
}

// busLost removes all registrations. Invoked components may register again within their time
// limits.
func (m *Machine) busLost() {
	m.tracker().rememberClients(func(levels.Registration) bool { return true }, true, false)
	m.dropFollowers()
	m.state.CancelSubscribers = nil
	m.callbacks.Unanswered = nil
	for i := range m.callbacks.Absent { // the end of the bus may have closed those too
		m.callbacks.Absent[i].ClosedAt = 0
	}
	m.endMasterCalls(func(*MasterCall) bool { return true }, "") // a component that registers again is called again
	if m.state.Run == nil {
		return
	}
	for i := range m.state.Run.Participants {
		participant := &m.state.Run.Participants[i]
		if participant.Tag == 0 {
			continue
		}
		m.closeInvocation(i)
		if participant.Outcome == levels.OutcomeRunning {
			participant.Reason = "bus connection lost, waiting for the component to register again"
			participant.IsAwaited = m.tracker().isOfMember(&participant.Registration)
			m.mayAwait = true
			if participant.Deadline == 0 {
				m.setDeadline(i, max(m.state.Config.RegistrationTimeout, secondAttemptLimit))
			}
		}
	}
}

// invoke opens an invocation for a participant and closes an earlier one.
func (m *Machine) invoke(i int, registration levels.Registration) {
	if m.tracker().mustCatchUp(&registration) {
		m.await(i, registration, reasonCatchingUp)

		return
	}
	run := m.state.Run
	m.closeInvocation(i)
	participant := &run.Participants[i]
	participant.Registration = registration
	participant.Tag = m.state.NextTag
	m.state.NextTag++
	m.byTag[participant.Tag] = i
	limit := m.effectiveTimeout(participant)
	m.startParticipant(i, limit)
	if limit > hungLimit && m.tracker().isHung(registration.Client) {
		m.setDeadline(i, hungLimit)
		participant.IsHurried = true
	}
	run.LastLevel = run.level()
	run.Invoked = true
	m.emit(Invoke{
		Tag: participant.Tag, Registration: registration, Position: participant.Position, Noboot: run.Noboot, Failover: run.Failover,
		Info: run.Info, CatchUp: m.callbacks.isCatchUp(&registration, run.To),
	})
}

func (m *Machine) closeInvocation(i int) {
	participant := &m.state.Run.Participants[i]
	if participant.Tag != 0 {
		delete(m.byTag, participant.Tag)
		participant.Tag = 0
	}
}

// newCallbackParticipant returns a participant of the current level that has not been invoked yet.
func (m *Machine) newCallbackParticipant(component string) levels.Participant {
	return levels.Participant{Kind: levels.KindCallback, Name: component, Position: m.state.Run.position()}
}

func (m *Machine) hasSucceeded(component string) bool {
	i, found := m.byComponent[component]

	return found && m.state.Run.Participants[i].Outcome == levels.OutcomeDone
}
