package agreed

import (
	"fmt"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
)

// These limits leave three quarters of the register to the configuration and its history, whatever the data.
const (
	maxCheckpoints     = 32
	maxCheckpointBytes = 32 << 10
)

// SetCheckpoint replaces the checkpoint of a component, or deletes it if data is empty.
func (s *State) SetCheckpoint(component string, term levels.Term, data []byte) error {
	delete(s.Checkpoints, component)
	total := len(data)
	for _, other := range s.Checkpoints {
		total += len(other.Data)
	}
	switch {
	case len(data) == 0:
		return nil
	case len(s.Checkpoints) >= maxCheckpoints:
		return fmt.Errorf("%w: %d components have a checkpoint, which is the limit"+advice.DeleteCheckpoint, levels.ErrInvalid, maxCheckpoints)
	case total > maxCheckpointBytes:
		return fmt.Errorf("%w: all checkpoints would have %d bytes, limit %d"+advice.DeleteCheckpoint,
			levels.ErrInvalid, total, maxCheckpointBytes)
	case s.Checkpoints == nil:
		s.Checkpoints = map[string]levels.Checkpoint{}
	}
	s.Checkpoints[component] = levels.Checkpoint{Data: data, Version: s.Version, Term: term}

	return nil
}
