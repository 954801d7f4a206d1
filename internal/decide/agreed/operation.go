package agreed

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// Operation is the operation that has the permit: one that affects the cluster, and excludes those of other nodes. The zero value
// means none.
type Operation struct {
	Kind  levels.OperationKind `json:"kind"`
	Owner levels.NodeID        `json:"owner"`
	By    string               `json:"by,omitempty"`
	// Version is that of the state in which it began.
	Version uint64 `json:"version"`
}

// Begin gives the permit to an operation. It may replace one of the same node, which orders its own operations, and ended, whose owner
// has said that it is over or is lost. A lock or an unlock takes effect in the same write.
func (s *State) Begin(next, ended Operation) error {
	if now := s.Operation; now.Owner != "" && now.Owner != next.Owner && now != ended {
		return fmt.Errorf("%w: %v of %s by %s; wait until it ends", levels.ErrOperationInProgress, now.Kind, now.Owner, now.By)
	}
	next.Version = s.Version
	s.Operation = next
	if next.Kind == levels.OperationDisqualify || next.Kind == levels.OperationQualify {
		s.SetLock(next.Owner, next.Kind == levels.OperationDisqualify)
	}

	return nil
}

// End releases the permit if the operation still has it, and reports that.
func (s *State) End(ended Operation) bool {
	hasPermit := s.Operation == ended && ended.Owner != ""
	if hasPermit {
		s.Operation = Operation{}
	}

	return hasPermit
}

// Presence is what the master knows about a listed node. A silent node has neither field set.
type Presence struct{ IsAlive, HasLeft bool }

// NextLeft returns State.Left according to what the master knows. A silent node stays as it is, so the list outlasts a cold start.
func (s *State) NextLeft(nodes map[levels.NodeID]Presence) []levels.NodeID {
	var left []levels.NodeID
	for node, presence := range nodes {
		if !presence.IsAlive && (presence.HasLeft || slices.Contains(s.Left, node)) {
			left = append(left, node)
		}
	}
	slices.Sort(left)

	return left
}
