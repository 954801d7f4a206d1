package operations

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// successorState is what the coordinator of a rolling reboot knows of the services of the master that has followed it.
type successorState struct {
	// unserved is the last answer of the master of term.
	unserved string
	term     levels.Term
	isAsking bool
}

// askSuccessor returns why clients cannot use the new master yet, or "", and asks it again.
func (c *clusterOpsPart) askSuccessor(master levels.NodeID, term levels.Term) string {
	const unknown = "its status is not known"
	s := &c.successor
	if master == "" || master == c.View.Node || !slices.ContainsFunc(c.operations(), func(o levels.OperationView) bool {
		return o.Kind == levels.OperationRollingReboot && core.IsRunning(o)
	}) {
		return ""
	}
	if !s.isAsking {
		s.isAsking = true
		c.Tasks.Run(peer.RequestTimeout, func(ctx context.Context) tasks.Result {
			unserved := unknown
			var document levels.StatusDocument
			if text, err := c.NodeStatus(ctx, master); err == nil && json.Unmarshal([]byte(text), &document) == nil {
				verdict := diagnose.MasterVerdict(document.Merged())
				unserved = peer.Clean(cmp.Or(verdict.Failure, verdict.Pending))
			}

			return func() { *s = successorState{unserved: unserved, term: term} }
		})
	}
	if s.term != term {
		return unknown
	}

	return s.unserved
}
