package machine

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// register adds a registration, and returns its parts with their IDs. hasSucceeded means that its component has succeeded at the running
// level.
func (t *tracker) register(requested levels.Registration, hasSucceeded bool) ([]levels.Registration, error) {
	if requested.IsRenewal {
		old, _ := t.registration(t.byKey[keyOf(&requested)])
		if err := t.unregister(old.ID, requested.Client); err != nil {
			return nil, err
		}
		requested = old
	}
	parts := t.partsOf(requested)
	for _, part := range parts {
		if err := t.validateRegistration(part, len(parts)); err != nil {
			return nil, fmt.Errorf("register %q at %v: %w", part.Component, part.Position, err)
		}
	}
	for i := range parts {
		part := &parts[i]
		part.ID = t.NextRegistration
		part.Since = t.now
		t.NextRegistration++
		t.trackRegistration(part, hasSucceeded)
		t.Registrations = append(t.Registrations, *part)
		t.indexRegistration(*part)
	}
	t.updateUnwell()
	t.refreshCatchUps()

	return parts, nil
}

// partsOf returns the callbacks for which a registration stands. A primary has three: a node becomes master by init or by promote, and
// the mirror level of demote makes the tiers stop in reverse order.
func (t *tracker) partsOf(r levels.Registration) []levels.Registration {
	if !r.IsPrimary {
		return []levels.Registration{r}
	}
	r.CatchUp = !r.NoCatchUp
	initLevels := t.config.Sequences[levels.Init].LevelRange
	demoteLevels := t.config.Sequences[levels.Demote].LevelRange
	roleLevels := levels.LevelRange{Top: max(initLevels.Top, t.config.Sequences[levels.Promote].LevelRange.Top)}
	index, _ := roleLevels.Index(r.Position.Level)
	atInit := r
	atInit.PartOf = t.NextRegistration
	atDemote := atInit
	atInit.Position = levels.Position{Sequence: levels.Init, Level: initLevels.At(min(index, initLevels.Len()-1))}
	atInit.OnFailure = cmp.Or(r.OnFailure, levels.PolicyRetry) // the default of init would wait for an operator
	atDemote.Position = levels.Position{Sequence: levels.Demote, Level: demoteLevels.At(min(roleLevels.Len()-1-index, demoteLevels.Len()-1))}

	return []levels.Registration{r, atInit, atDemote}
}

// concerns reports whether a change between the two roles calls the registration. A primary hears only of the role of the master.
func concerns(r *levels.Registration, from, to levels.Role) bool {
	if r.Position.Sequence == levels.Demote {
		return !r.IsPrimary || from == levels.RoleMaster
	}

	return !r.IsPrimary || to == levels.RoleMaster
}

func (t *tracker) unregister(id levels.RegistrationID, client levels.ClientID) error {
	registration, found := t.registration(id)
	switch {
	case !found, registration.PartOf != 0:
		return fmt.Errorf("unregister %d: %w: it never existed, or ended with its client's connection", id, levels.ErrNoSuchRegistration)
	case registration.Client != client:
		return fmt.Errorf("unregister %d: %w: only the client that registered it can unregister it", id, levels.ErrNotYours)
	}
	isPart := func(r levels.Registration) bool { return r.ID == id || r.PartOf == id }
	parts := lists.Filter(t.Registrations, isPart)
	t.removeRegistrations(isPart)
	for i := range parts {
		t.keepStopped(&parts[i]) // a program may unregister when it is told to stop, and serve on until it exits
		t.forgetCallback(keyOf(&parts[i]))
	}

	return nil
}

// validateRegistration returns an error that says why a registration is not acceptable. It is one of count that are added together.
func (t *tracker) validateRegistration(registration levels.Registration, count int) error {
	position := registration.Position
	switch {
	case registration.Component == "":
		return fmt.Errorf("%w: the component name is empty", levels.ErrInvalid)
	case registration.Client == "":
		return fmt.Errorf("%w: the client is empty", levels.ErrInvalid)
	case registration.IsPrimary && registration.PartOf == 0 && position.Sequence != levels.Promote:
		return fmt.Errorf("%w: a primary needs a level of promote", levels.ErrInvalid)
	case registration.Timeout < 0:
		return fmt.Errorf("%w: timeout %v is negative; use 0 for the configured timeout", levels.ErrInvalid, registration.Timeout)
	case registration.OnFailure > levels.PolicyRetry:
		return fmt.Errorf("%w: unknown policy %d", levels.ErrInvalid, registration.OnFailure)
	case (position.Sequence == levels.MasterChange || position.Sequence == levels.NodeChange) && position.Level != 0:
		return fmt.Errorf("%w: %v has no levels; use 0", levels.ErrInvalid, position.Sequence)
	case position.Sequence.IsNotification() && registration.OnFailure != levels.PolicyInherit &&
		registration.OnFailure != levels.PolicyContinue:
		return fmt.Errorf("%w: a failure at %v does not stop a run, so its policy cannot be %v",
			levels.ErrInvalid, position.Sequence, registration.OnFailure)
	case position.Sequence == levels.SequenceUnknown || position.Sequence > levels.NodeChange:
		return fmt.Errorf("%w: unknown sequence, want one of %q", levels.ErrInvalid, levels.SequenceNames()[1:])
	default:
		levelRange := t.config.registrationRange(position.Sequence)
		if _, ok := levelRange.Index(position.Level); !ok {
			return fmt.Errorf("%w: there is no level %d; %v has the levels 0 to %v and last",
				levels.ErrInvalid, int(position.Level), position.Sequence, levelRange.Top)
		}
	}
	if id, taken := t.byKey[registrationKey{registration.Component, position}]; taken {
		return fmt.Errorf("%w: it is registration %d; unregister that first, or use another component name", levels.ErrAlreadyRegistered, id)
	}
	if limit := t.config.MaxRegistrations; len(t.Registrations)+count > limit {
		return fmt.Errorf("%w: the node has reached its limit of %d registrations; unregister some, or raise limits.registrations",
			levels.ErrBusy, limit)
	}
	if limit := t.config.MaxRegistrationsPerClient; t.perClient[registration.Client]+count > limit {
		return fmt.Errorf("%w: the client has reached its limit of %d registrations; "+
			"unregister some, or raise limits.registrations_per_client", levels.ErrBusy, limit)
	}

	return nil
}

func (s *callbacks) removeRegistrations(remove func(levels.Registration) bool) {
	remaining := s.Registrations[:0:0]
	for _, registration := range s.Registrations {
		if !remove(registration) {
			remaining = append(remaining, registration)

			continue
		}
		delete(s.byKey, registrationKey{registration.Component, registration.Position})
		s.perClient[registration.Client]--
		if s.perClient[registration.Client] == 0 {
			delete(s.perClient, registration.Client)
		}
		ids := s.byPosition[registration.Position]
		i, _ := slices.BinarySearch(ids, registration.ID)
		s.byPosition[registration.Position] = slices.Delete(ids, i, i+1)
	}
	s.Registrations = remaining
	s.updateUnwell()
}

// knownCallbacks returns the registered callbacks, and then the absent ones.
func (s *callbacks) knownCallbacks() iter.Seq[*levels.Registration] {
	return func(yield func(*levels.Registration) bool) {
		for i := range s.Registrations {
			if !yield(&s.Registrations[i]) {
				return
			}
		}
		for i := range s.Absent {
			if !yield(&s.Absent[i].Registration) {
				return
			}
		}
	}
}

func (s *callbacks) indexRegistration(registration levels.Registration) {
	s.byKey[registrationKey{registration.Component, registration.Position}] = registration.ID
	s.byPosition[registration.Position] = append(s.byPosition[registration.Position], registration.ID)
	s.perClient[registration.Client]++
}

// registration finds a registration by its ID, by which the list is sorted.
func (s *callbacks) registration(id levels.RegistrationID) (levels.Registration, bool) {
	i, found := slices.BinarySearchFunc(s.Registrations, id, func(r levels.Registration, id levels.RegistrationID) int {
		return cmp.Compare(r.ID, id)
	})
	if !found {
		return levels.Registration{}, false
	}

	return s.Registrations[i], true
}
