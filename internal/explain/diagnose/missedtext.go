package diagnose

import (
	"fmt"

	"github.com/cssc-ha/cssc/levels"
)

// MissedText describes a callback that is not called at its level on a node.
func MissedText(node levels.NodeID, missed levels.MissedCallback) string {
	verb := "was not called"
	if missed.IsUnreachable {
		verb = "cannot be called"
	}

	return fmt.Sprintf("%s %s at %s level %s on %s: %s",
		missed.Component, verb, missed.Position.Sequence, missed.Position.Level, node, missed.Reason)
}
