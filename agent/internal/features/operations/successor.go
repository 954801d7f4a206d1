package operations

import (
	"cmp"
	"context"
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
	// servesSince is the time of the first of its good answers in a row.
	servesSince levels.Instant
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
			if status, err := statusOf(ctx, c.Host, master); err == nil {
				verdict := diagnose.MasterVerdict(status)
				unserved = peer.Clean(cmp.Or(verdict.Failure, verdict.Pending))
			}

			return func() {
				if s.unserved != "" || s.term != term {
					s.servesSince = c.Clock()
				}
				s.unserved = unserved
				s.term = term
				s.isAsking = false
			}
		})
	}
	if s.term != term {
		return unknown
	}
	if s.unserved == "" && c.Clock() < s.servesSince.Add(clusterOpsConfig(*c.Config()).Limits.NodeTimeout) {
		return "its services have only just started"
	}

	return s.unserved
}
