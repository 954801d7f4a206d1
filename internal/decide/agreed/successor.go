package agreed

import (
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Successor is the one of two voters that may get the right to power off the master. The zero value means none.
type Successor struct {
	Node  levels.NodeID    `json:"node"`
	Voter election.VoterID `json:"voter,string"`
	// Window is the length of the right.
	Window time.Duration `json:"window"`
}

func (s Successor) clause() election.Successor {
	return election.Successor{Node: election.NodeID(s.Node), Voter: s.Voter, Window: s.Window}
}

// SetSuccessor names the successor that the election wants. It returns ErrUnchanged if the state already does.
func (s *State) SetSuccessor(wanted election.Successor) error {
	if s.Successor.clause() == wanted {
		return ErrUnchanged
	}
	s.Successor = Successor{Node: levels.NodeID(wanted.Node), Voter: wanted.Voter, Window: wanted.Window}

	return nil
}
