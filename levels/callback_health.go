package levels

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// UnwellComponent is a component whose client has reported that it is unhealthy. It counts like a member that
// has failed after its start.
type UnwellComponent struct {
	// Registration says what the component serves. Among the registrations of its client, it is one for promote
	// or demote if there is one.
	Registration Registration `json:"registration"`
	Reason       string       `json:"reason"`
}

// reportHealth applies a client's report about a component, and reports a new failure.
func (m *Machine) reportHealth(ev ComponentHealth) error {
	registration := m.decidingRegistration(ev.Client, ev.Component)
	if registration.ID == 0 {
		return fmt.Errorf("report the health of %q: %w: only a client that has registered the component can report it",
			ev.Component, ErrNoSuchRegistration)
	}
	i := m.unwellIndex(ev.Client, ev.Component)
	switch {
	case ev.OK && i >= 0:
		m.state.Unwell = slices.Delete(m.state.Unwell, i, i+1)
	case ev.OK:
	case i >= 0:
		m.state.Unwell[i].Reason = givenReason(ev.Reason)
	default:
		m.state.Unwell = append(m.state.Unwell, UnwellComponent{registration, givenReason(ev.Reason)})
		m.emit(ReportFailed{Participant: Participant{
			Kind: KindCallback, Name: ev.Component, Position: registration.Position,
			Outcome: OutcomeFailed, Reason: givenReason(ev.Reason), Ended: m.now,
		}})
	}

	return nil
}

// givenReason returns the reason of a client for a failure.
func givenReason(reason string) string {
	return cmp.Or(strings.TrimSpace(reason), "no reason given")
}

func (m *Machine) unwellIndex(client ClientID, component string) int {
	return slices.IndexFunc(m.state.Unwell, func(unwell UnwellComponent) bool {
		return unwell.Registration.Client == client && unwell.Registration.Component == component
	})
}

// decidingRegistration returns the registration that says what a component serves. Its ID is 0 if the client has not
// registered the component.
func (m *Machine) decidingRegistration(client ClientID, component string) (found Registration) {
	for _, registration := range m.state.Registrations {
		if registration.Client == client && registration.Component == component &&
			(found.ID == 0 || registration.servesRole() && !found.servesRole()) {
			found = registration
		}
	}

	return found
}

func (r *Registration) servesRole() bool {
	return r.Position.Sequence == Promote || r.Position.Sequence == Demote
}

// updateUnwell follows a change of the registrations. It forgets components without a registration.
func (m *Machine) updateUnwell() {
	remaining := m.state.Unwell[:0:0]
	for _, unwell := range m.state.Unwell {
		if _, exists := m.registration(unwell.Registration.ID); !exists || !unwell.Registration.servesRole() {
			unwell.Registration = m.decidingRegistration(unwell.Registration.Client, unwell.Registration.Component)
		}
		if unwell.Registration.ID != 0 {
			remaining = append(remaining, unwell)
		}
	}
	m.state.Unwell = remaining
}

// unwellMembers returns the unhealthy components for the view. A component that serves a role counts for the role of
// this node, any other one for init.
func (m *Machine) unwellMembers() []MemberView {
	members := make([]MemberView, 0, len(m.state.Unwell))
	for _, unwell := range m.state.Unwell {
		registration := unwell.Registration
		target := Target{Group: Init.String(), Level: registration.Position.Level}
		if registration.servesRole() && m.state.Role.Leads() {
			target.Group = m.state.Role.String()
		}
		isOptional := m.isMadeOptional(&ParticipantState{
			Participant: Participant{Name: registration.Component, Position: startPosition(target)}, Registration: registration,
		})
		members = append(members, MemberView{
			Component: registration.Component, Unit: registration.Unit, Target: target,
			Outcome: OutcomeFailed, Reason: unwell.Reason, Ended: true, Optional: isOptional,
		})
	}

	return members
}

// FailureText says how the member has failed.
func (v *MemberView) FailureText() string {
	switch {
	case v.Unstarted:
		return fmt.Sprintf("%s did not start: %s", v.Unit, v.Reason)
	case v.IsUnready:
		return fmt.Sprintf("component %s is not ready: %s", v.Component, v.Reason)
	case v.Component == "":
		return fmt.Sprintf("%s failed after its start: %s", v.Unit, v.Reason)
	case v.Unit == "":
		return fmt.Sprintf("component %s reported a failure: %s", v.Component, v.Reason)
	default:
		return fmt.Sprintf("component %s of %s reported a failure: %s", v.Component, v.Unit, v.Reason)
	}
}

// Name returns the component of the member, or else its unit.
func (v *MemberView) Name() string { return cmp.Or(v.Component, v.Unit) }
