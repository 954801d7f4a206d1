package machine

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// register adds a registration. If its level is running, the component is invoked at once.
func (m *Machine) register(registration levels.Registration) error {
	if err := m.validateRegistration(registration); err != nil {
		return fmt.Errorf("register %q at %v: %w", registration.Component, registration.Position, err)
	}
	registration.ID = m.state.NextRegistration
	m.state.NextRegistration++
	m.trackRegistration(&registration)
	m.state.Registrations = append(m.state.Registrations, registration)
	m.indexRegistration(registration)
	m.result.ID = uint64(registration.ID)
	m.updateUnwell()
	m.refreshCatchUps()
	switch sequence := registration.Position.Sequence; {
	case !sequence.IsNotification():
		m.addToRunningLevel(registration)
	case sequence != levels.MasterChange:
		m.addFollower(registration)
	case m.masterReady() && m.state.ReadyMaster.Term == m.state.Term:
		m.callForMaster(registration, false)
	default:
		m.state.ReadyMaster.Missed = true
	}

	return nil
}

// validateRegistration returns an error that says why a registration is not acceptable.
func (m *Machine) validateRegistration(registration levels.Registration) error {
	position := registration.Position
	switch {
	case registration.Component == "":
		return fmt.Errorf("%w: the component name is empty", levels.ErrInvalid)
	case registration.Client == "":
		return fmt.Errorf("%w: the client is empty", levels.ErrInvalid)
	case registration.Timeout < 0:
		return fmt.Errorf("%w: timeout %v is negative; use 0 for the configured timeout", levels.ErrInvalid, registration.Timeout)
	case registration.OnFailure > levels.PolicyRetry:
		return fmt.Errorf("%w: unknown policy %d", levels.ErrInvalid, registration.OnFailure)
	case (position.Sequence == levels.MasterChange || position.Sequence == levels.NodeChange) && position.Level != 0:
		return fmt.Errorf("%w: %v has no levels; use 0", levels.ErrInvalid, position.Sequence)
	case position.Sequence.IsNotification() && registration.OnFailure != levels.PolicyInherit && registration.OnFailure != levels.PolicyContinue:
		return fmt.Errorf("%w: a failure at %v does not stop a run, so its policy cannot be %v",
			levels.ErrInvalid, position.Sequence, registration.OnFailure)
	case position.Sequence == levels.SequenceUnknown || position.Sequence > levels.NodeChange:
		return fmt.Errorf("%w: unknown sequence, want one of %q", levels.ErrInvalid, levels.SequenceNames()[1:])
	default:
		levelRange := m.registrationRange(position.Sequence)
		if _, ok := levelRange.Index(position.Level); !ok {
			return fmt.Errorf("%w: there is no level %d; %v has the levels 0 to %v and last",
				levels.ErrInvalid, int(position.Level), position.Sequence, levelRange.Top)
		}
	}
	if id, taken := m.registrationByKey[registrationKey{registration.Component, position}]; taken {
		return fmt.Errorf("%w: it is registration %d; unregister that first, or use another component name", levels.ErrAlreadyRegistered, id)
	}
	if limit := m.state.Config.MaxRegistrations; len(m.state.Registrations) >= limit {
		return fmt.Errorf("%w: the node has reached its limit of %d registrations; unregister some, or raise limits.registrations",
			levels.ErrBusy, limit)
	}
	if limit := m.state.Config.MaxRegistrationsPerClient; m.perClient[registration.Client] >= limit {
		return fmt.Errorf("%w: the client has reached its limit of %d registrations; "+
			"unregister some, or raise limits.registrations_per_client", levels.ErrBusy, limit)
	}

	return nil
}

// registrationRange returns the levels at which a component can register. Notifications have those of the master's role.
func (m *Machine) registrationRange(sequence levels.Sequence) levels.LevelRange {
	sequences := &m.state.Config.Sequences
	if sequence.IsNotification() {
		return levels.LevelRange{Top: max(sequences[levels.Init].LevelRange.Top, sequences[levels.Promote].LevelRange.Top)}
	}

	return sequences[sequence].LevelRange
}

// addToRunningLevel invokes a new registration if its level is running, unless the component has
// already succeeded there.
func (m *Machine) addToRunningLevel(registration levels.Registration) {
	run := m.state.Run
	if run == nil || !run.LevelInvoked || run.Phase == levels.PhaseCancelling || run.position() != registration.Position {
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
	registration, found := m.registration(ev.ID)
	switch {
	case !found:
		return fmt.Errorf("unregister %d: %w: it never existed, or ended with its client's connection", ev.ID, levels.ErrNoSuchRegistration)
	case registration.Client != ev.Client:
		return fmt.Errorf("unregister %d: %w: only the client that registered it can unregister it", ev.ID, levels.ErrNotYours)
	}
	m.removeRegistrations(func(r levels.Registration) bool { return r.ID == ev.ID })
	m.keepStopped(&registration) // a program may unregister when it is told to stop, and serve on until it exits
	m.forgetCallback(keyOf(&registration))

	return nil
}

func (m *Machine) removeRegistrations(remove func(levels.Registration) bool) {
	remaining := m.state.Registrations[:0:0]
	for _, registration := range m.state.Registrations {
		if !remove(registration) {
			remaining = append(remaining, registration)

			continue
		}
		delete(m.registrationByKey, registrationKey{registration.Component, registration.Position})
		m.perClient[registration.Client]--
		if m.perClient[registration.Client] == 0 {
			delete(m.perClient, registration.Client)
		}
		ids := m.registrationsAt[registration.Position]
		i, _ := slices.BinarySearch(ids, registration.ID)
		m.registrationsAt[registration.Position] = slices.Delete(ids, i, i+1)
	}
	m.state.Registrations = remaining
	m.dropFollowers()
	m.updateUnwell()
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
		m.noteDemoteAnswered(&participant.Registration)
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
	m.rememberClients(func(r levels.Registration) bool { return r.Client == client }, false, wasUnwatched)
	m.removeRegistrations(func(r levels.Registration) bool { return r.Client == client })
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
		case wasUnwatched && m.isOfMember(&participant.Registration): // the guard or the bus may have ended it, which is not its failure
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
	m.rememberClients(func(levels.Registration) bool { return true }, true, false)
	m.removeRegistrations(func(levels.Registration) bool { return true })
	m.state.CancelSubscribers = nil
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
			participant.IsAwaited, m.mayAwait = m.isOfMember(&participant.Registration), true
			if participant.Deadline == 0 {
				m.setDeadline(i, max(m.state.Config.RegistrationTimeout, secondAttemptLimit))
			}
		}
	}
}

// invoke opens an invocation for a participant and closes an earlier one.
func (m *Machine) invoke(i int, registration levels.Registration) {
	if m.mustCatchUp(&registration) {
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
	m.startParticipant(i, m.effectiveTimeout(participant))
	run.LastLevel, run.Invoked = run.level(), true
	m.emit(Invoke{
		Tag: participant.Tag, Registration: registration, Position: participant.Position, Noboot: run.Noboot, Failover: run.Failover,
		Info: run.Info, CatchUp: m.isCatchUp(&registration),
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
