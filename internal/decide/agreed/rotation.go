package agreed

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// OwedRotation lasts from the removal of nodes until the cluster accepts none of the keys that they know.
type OwedRotation struct {
	Nodes []levels.NodeID `json:"nodes,omitempty"`
	// Keys are the fingerprints of those keys. They are empty until the next write of State.Keys, which may be outdated at the removal.
	Keys []string `json:"keys,omitempty"`
}

// OweRotation records that the removed nodes know all present keys.
func (s *State) OweRotation(removed []levels.NodeID) {
	if len(removed) > 0 {
		nodes := lists.Union(s.OwedRotation.Nodes, removed)
		s.OwedRotation = OwedRotation{Nodes: lists.Head(nodes, maxFormerNodes)}
	}
}

// MayRotate reports whether the master may begin the owed rotation. It waits until the removed nodes have lost their votes, which
// may need their answers, and it overtakes no other command.
func (s *State) MayRotate() bool {
	return len(s.OwedRotation.Nodes) > 0 && len(s.Removed) == 0 && !s.Keys.IsChanging()
}

// SetKeys writes keys that every listed node has confirmed. Any replacement of the keys ends the owed rotation, also one by hand.
func (s *State) SetKeys(next Keys) {
	owed := &s.OwedRotation
	if len(owed.Nodes) > 0 && len(owed.Keys) == 0 {
		inUse := []string{next.Active}
		if next.Active == "" {
			inUse = without(next.Accepted, next.Added)
		}
		owed.Keys = lists.Union(s.Keys.Accepted, inUse)
	}
	s.Keys = next
	isKnown := func(key string) bool { return slices.Contains(owed.Keys, key) }
	if !next.IsChanging() && !slices.ContainsFunc(next.Accepted, isKnown) {
		*owed = OwedRotation{}
	}
}
