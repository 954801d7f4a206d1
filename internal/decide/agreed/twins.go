package agreed

import (
	"errors"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Probe is what two nodes with two_node = "available" have found out about the probe for the master's addresses.
type Probe struct {
	// IsProven reports that a probe has once found the master. It stays set while two_node does.
	IsProven bool `json:"proven,omitempty"`
	// Stranger is the hardware address of a third machine that answers the master's own probes.
	Stranger string `json:"stranger,omitempty"`
}

func (p Probe) clause() election.ProbeVerdict {
	if p.IsProven {
		return election.ProbeWorks
	}

	return election.ProbeUntested
}

// Split is the last time in which both of two such nodes may have been master.
type Split struct {
	// Node has given up at the time End.
	Node   levels.NodeID `json:"node"`
	End    time.Time     `json:"end"`
	Length time.Duration `json:"length"`
	// IsGuessed means that only a probe has found another machine.
	IsGuessed bool `json:"guessed,omitempty"`
}

// ErrSetOfTwins refuses an in-sync set together with two_node = "available".
var ErrSetOfTwins = errors.New(`two_node = "available" allows two masters in a split network, so it cannot keep an in-sync set`)

// SetAvailable accompanies a new configuration, which has two_node = "available" or not.
func (s *State) SetAvailable(isAvailable bool) error {
	if !isAvailable {
		s.Probe = Probe{}
	} else if s.InSync.hasServiceSet() {
		return fmt.Errorf(advice.SetOfPair, levels.ErrRefused, ErrSetOfTwins)
	} else if len(s.Checkpoints) > 0 {
		return fmt.Errorf(advice.CheckpointsOfPair, levels.ErrRefused)
	}

	return nil
}
