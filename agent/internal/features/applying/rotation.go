package applying

import (
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/levels"
)

// rotationSteps announces the rotation of the keys that follows the change.
func (r *run) rotationSteps() []levels.ConfigStep {
	if !r.asked.RotateKeys || len(r.removed) == 0 || r.next.Security.Keyring == "" {
		return nil
	}
	text := "rotate the keys, to lock out " + problems.Names(r.removed)
	switch {
	case r.next.ClusterOfOne():
		text += ", when another node has joined"
	case len(r.away) > 0:
		text += ", after the return of " + problems.Names(r.away)
	}

	return plainSteps(text)
}
