package agreed

import (
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
)

// maxPassedChecks is more than a configuration can have, so that nodes with different files do not undo each other's writes.
const maxPassedChecks = 256

// AddPassedChecks records the digests of checks that have passed, and forgets the oldest ones beyond the limit.
func (s *State) AddPassedChecks(digests []string) error {
	if !slices.ContainsFunc(digests, func(digest string) bool { return !slices.Contains(s.PassedChecks, digest) }) {
		return ErrUnchanged
	}
	older := lists.Without(s.PassedChecks, func(digest string) bool { return slices.Contains(digests, digest) })
	all := slices.Concat(digests, older)
	s.PassedChecks = lists.Head(all, maxPassedChecks)

	return nil
}

// ChangeNewServices adds units to NewServices, and removes others.
func (s *State) ChangeNewServices(added, removed []string) error {
	next := slices.DeleteFunc(slices.Concat(s.NewServices, added), func(unit string) bool { return slices.Contains(removed, unit) })
	if next = lists.Union(next); slices.Equal(next, s.NewServices) {
		return ErrUnchanged
	}
	s.NewServices = next

	return nil
}

// ChangeServers adds or replaces entries of Servers, and removes others.
func (s *State) ChangeServers(added map[string]serviceunit.Server, removed []string) error {
	next := serviceunit.Servers{}
	maps.Copy(next, s.Servers)
	for unit, server := range added {
		next[unit] = next.With(unit, server)
	}
	maps.DeleteFunc(next, func(unit string, _ []serviceunit.Server) bool { return slices.Contains(removed, unit) })
	if maps.EqualFunc(next, s.Servers, slices.Equal) {
		return ErrUnchanged
	}
	s.Servers = next

	return nil
}
