package agreed

import (
	"cmp"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Pause keeps the roles and services as they are. The zero value means none.
type Pause struct {
	// ID is random. An extension gets a new one.
	ID     uint64           `json:"id"`
	Master levels.NodeID    `json:"master"`
	Voter  election.VoterID `json:"voter"`
	Vice   levels.NodeID    `json:"vice,omitempty"`
	Length time.Duration    `json:"length"`
	// Since is the start of the pause and Until its end, by the wall clock of the master. They only serve the status.
	Since  time.Time `json:"since"`
	Until  time.Time `json:"until"`
	By     string    `json:"by"`
	Reason string    `json:"reason,omitempty"`
}

func (p *Pause) clause() election.Pause {
	return election.Pause{
		ID: p.ID, Master: election.Identity{Node: election.NodeID(p.Master), Voter: p.Voter}, Vice: election.NodeID(p.Vice), Length: p.Length,
	}
}

// IsPaused reports whether the state has a pause. The master removes one whose time has passed.
func (s *State) IsPaused() bool { return s.Pause.ID != 0 }

// BeginPause pauses the cluster, unless an operation other than ended has the permit. It replaces a pause. Unless that one has the ID
// over, the new one continues it, with its start and, if there is no new one, its reason.
func (s *State) BeginPause(next Pause, over uint64, ended Operation) error {
	if now := s.Operation; now.Owner != "" && now != ended {
		return fmt.Errorf("%w: %v of %s by %s; wait until it ends", levels.ErrOperationInProgress, now.Kind, now.Owner, now.By)
	}
	if s.IsPaused() && s.Pause.ID != over {
		next.Since = s.Pause.Since
		next.Reason = cmp.Or(next.Reason, s.Pause.Reason)
	}
	s.Pause = next

	return nil
}

// RequireUnpaused refuses a change during a pause other than the one with the ID over, whose time has passed.
func (s *State) RequireUnpaused(over uint64) error {
	if !s.IsPaused() || s.Pause.ID == over {
		return nil
	}

	return fmt.Errorf(advice.PausedBy, levels.ErrRefused, s.Pause.By)
}
