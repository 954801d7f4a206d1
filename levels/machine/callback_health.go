package machine

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// UnwellComponent is a component whose client has reported that it is unhealthy. It counts like a member that
// has failed after its start.
type UnwellComponent struct {
	// Registration says what the component serves. Among the registrations of its client, it is one for promote
	// or demote if there is one.
	Registration levels.Registration `json:"registration"`
	Reason       string              `json:"reason"`
}

// reportHealth applies a client's report about a component, and reports a new failure.
func (t *tracker) reportHealth(ev ComponentHealth) error {
	registration := t.decidingRegistration(ev.Client, ev.Component)
	if registration.ID == 0 {
		return fmt.Errorf("report the health of %q: %w: only a client that has registered the component can report it",
			ev.Component, levels.ErrNoSuchRegistration)
	}
	i := t.unwellIndex(ev.Client, ev.Component)
	switch {
	case ev.OK && i >= 0:
		t.Unwell = slices.Delete(t.Unwell, i, i+1)
	case ev.OK:
	case i >= 0:
		t.Unwell[i].Reason = givenReason(ev.Reason)
	default:
		t.Unwell = append(t.Unwell, UnwellComponent{registration, givenReason(ev.Reason)})
		t.emit(ReportFailed{Participant: levels.Participant{
			Kind: levels.KindCallback, Name: ev.Component, Position: registration.Position,
			Outcome: levels.OutcomeFailed, Reason: givenReason(ev.Reason), Ended: t.now,
		}})
	}

	return nil
}

// givenReason returns the reason of a client for a failure.
func givenReason(reason string) string {
	return cmp.Or(strings.TrimSpace(reason), "no reason given")
}

func (s *callbacks) unwellIndex(client levels.ClientID, component string) int {
	return slices.IndexFunc(s.Unwell, func(unwell UnwellComponent) bool {
		return unwell.Registration.Client == client && unwell.Registration.Component == component
	})
}

// decidingRegistration returns the registration that says what a component serves. Its ID is 0 if the client has not
// registered the component.
func (s *callbacks) decidingRegistration(client levels.ClientID, component string) (found levels.Registration) {
	for _, registration := range s.Registrations {
		if registration.Client == client && registration.Component == component &&
			(found.ID == 0 || servesRole(&registration) && !servesRole(&found)) {
			found = registration
		}
	}

	return found
}

func servesRole(r *levels.Registration) bool {
	return r.Position.Sequence == levels.Promote || r.Position.Sequence == levels.Demote
}

// updateUnwell follows a change of the registrations. It forgets components without a registration.
func (s *callbacks) updateUnwell() {
	remaining := s.Unwell[:0:0]
	for _, unwell := range s.Unwell {
		if _, exists := s.registration(unwell.Registration.ID); !exists || !servesRole(&unwell.Registration) {
			unwell.Registration = s.decidingRegistration(unwell.Registration.Client, unwell.Registration.Component)
		}
		if unwell.Registration.ID != 0 {
			remaining = append(remaining, unwell)
		}
	}
	s.Unwell = remaining
}

// unwellMembers returns the unhealthy components for the view. A component that serves a role counts for the role of
// this node, any other one for init.
func (t *tracker) unwellMembers() []levels.MemberView {
	members := make([]levels.MemberView, 0, len(t.Unwell))
	for _, unwell := range t.Unwell {
		registration := unwell.Registration
		target := levels.Target{Group: levels.Init.String(), Level: registration.Position.Level}
		if servesRole(&registration) && t.role.Leads() {
			target.Group = t.role.String()
		}
		isOptional := t.config.isMadeOptional(registration.Component, layout.StartPosition(target), registration.OnFailure)
		members = append(members, levels.MemberView{
			Component: registration.Component, Unit: registration.Unit, Target: target,
			Outcome: levels.OutcomeFailed, Reason: unwell.Reason, Ended: true, Optional: isOptional,
		})
	}

	return members
}
