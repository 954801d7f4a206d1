package agreed

import (
	"fmt"
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// InSyncSets holds the in-sync set of each component. The master that writes a set is a member of it, and only a member of all sets is
// elected. So the sets always share a node.
type InSyncSets map[string]InSyncSet

// InSyncSet lists the nodes that have every acknowledged write of a component.
type InSyncSet struct {
	// Members has the voter that each node was when it was added.
	Members map[levels.NodeID]election.VoterID `json:"members"`
	// Losses counts the calls of Reset.
	Losses uint64 `json:"losses,omitempty"`
}

// Nodes returns the members, sorted.
func (s InSyncSet) Nodes() []levels.NodeID { return slices.Sorted(maps.Keys(s.Members)) }

// IdentityFunc returns the present identity of a node, if that is known.
type IdentityFunc func(election.NodeID) (election.Identity, bool)

// Has reports whether the node is a member, and is not known to have another state file.
func (s InSyncSet) Has(node levels.NodeID, identityOf IdentityFunc) bool {
	voter, isMember := s.Members[node]
	identity, isKnown := identityOf(election.NodeID(node))

	return isMember && (!isKnown || identity.Voter == voter)
}

// Lacking returns the components whose set lacks the node, sorted.
func (s InSyncSets) Lacking(node levels.NodeID, identityOf IdentityFunc) []string {
	return lists.Filter(slices.Sorted(maps.Keys(s)), func(component string) bool { return !s[component].Has(node, identityOf) })
}

// HasMember reports whether a member of any set matches.
func (s InSyncSets) HasMember(matches func(InSyncSet, levels.NodeID) bool) bool {
	for _, set := range s {
		for node := range set.Members {
			if matches(set, node) {
				return true
			}
		}
	}

	return false
}

// DropMembers removes the members that match.
func (s InSyncSets) DropMembers(matches func(InSyncSet, levels.NodeID) bool) {
	for _, set := range s {
		maps.DeleteFunc(set.Members, func(node levels.NodeID, _ election.VoterID) bool { return matches(set, node) })
	}
}

// DropReplaced removes the members that have another state file by now.
func (s InSyncSets) DropReplaced(identityOf IdentityFunc) {
	s.DropMembers(func(set InSyncSet, node levels.NodeID) bool { return !set.Has(node, identityOf) })
}

// Reset makes a node the only member of every set.
func (s InSyncSets) Reset(master election.Identity) {
	for component, before := range s {
		set := newInSyncSet(master)
		set.Losses = before.Losses + 1
		s[component] = set
	}
}

// Losses returns InSyncSet.Losses of each set.
func (s InSyncSets) Losses() map[string]uint64 {
	losses := make(map[string]uint64, len(s))
	for component, set := range s {
		losses[component] = set.Losses
	}

	return losses
}

func newInSyncSet(master election.Identity) InSyncSet {
	return InSyncSet{Members: map[levels.NodeID]election.VoterID{levels.NodeID(master.Node): master.Voter}}
}

// ChangeInSync applies the change of a master. It never returns ErrUnchanged: only a write orders a change after an earlier one whose
// outcome is unknown.
func (s *State) ChangeInSync(change levels.InSyncChange, master election.Identity, identityOf IdentityFunc) error {
	set, exists := s.InSync[change.Component]
	switch {
	case change.Verb == levels.InSyncDelete && !exists:
		return fmt.Errorf(advice.NoSet, levels.ErrInvalid)
	case change.Verb == levels.InSyncDelete:
		delete(s.InSync, change.Component)

		return nil
	case change.Verb == levels.InSyncRemove && slices.Contains(change.Nodes, levels.NodeID(master.Node)):
		return fmt.Errorf(advice.MasterAlwaysInSync, levels.ErrInvalid, master.Node)
	case !exists && len(s.InSync) >= levels.MaxInSyncSets:
		return fmt.Errorf(advice.TooManySets, levels.ErrRefused, len(s.InSync))
	case !exists:
		set = newInSyncSet(master)
	}
	for _, node := range change.Nodes {
		switch identity, isKnown := identityOf(election.NodeID(node)); {
		case change.Verb == levels.InSyncRemove:
			delete(set.Members, node)
		case isKnown:
			set.Members[node] = identity.Voter
		case !set.Has(node, identityOf):
			return fmt.Errorf(advice.ReplicaSilent, levels.ErrTryAgain, node)
		}
	}
	if s.InSync == nil {
		s.InSync = InSyncSets{}
	}
	s.InSync[change.Component] = set

	return nil
}

// clause returns the nodes that are in every set.
func (s InSyncSets) clause() election.InSync {
	var clause election.InSync
	for _, set := range s {
		if !clause.IsSet {
			for _, node := range set.Nodes() {
				clause.Members = append(clause.Members, election.Identity{Node: election.NodeID(node), Voter: set.Members[node]})
			}
		}
		clause.IsSet = true
		clause.Members = slices.DeleteFunc(clause.Members, func(id election.Identity) bool {
			return set.Members[levels.NodeID(id.Node)] != id.Voter
		})
	}

	return clause
}
