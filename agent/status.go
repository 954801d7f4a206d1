package agent

import (
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// makeStatus returns the status after the last batch, and updates the problems that follow from it.
func (l *loop) makeStatus() *levels.Status {
	view := l.machine.View()
	observed, gossip := l.clusterView(view)
	l.gossip.updatePeerProblems()
	l.leftovers.report(view, gossip)
	l.problems.ApplyPeerStrays(observed.Nodes)
	c := l.config.Load()
	l.problems.SetIf(view.State == levels.StateJoining && !view.Qualified && l.role.allowed, "joining", levels.ProblemLocked,
		"this node is locked and there is no master: init waits; to unlock: cssc unlock", "cssc unlock")
	l.problems.ApplyEnded(view)
	l.problems.SetIf(isDownAfterCanceledShutdown(view), "canceled shutdown", levels.ProblemShutdownCanceled,
		reasonShutdownCanceled+", but this node has left the cluster; to return and to start its services: cssc start", "cssc start")
	l.backoff.reportBackoff(view)
	if l.ports.Endpoints != nil {
		text := l.ports.Endpoints.Problem()
		l.problems.SetIf(text != "", "endpoints", levels.ProblemEndpointsFailed, text)
	}
	changed := l.problems.Has(problems.Reload) || l.files.applied.isPending()
	own := l.problems.List(view.Node)
	next := &levels.Status{
		View: *view, Version: l.agent.options.Version, Quorate: observed.Quorate, LeaseRemaining: uint64(observed.LeaseRemaining.Microseconds()),
		Headless:   view.State == levels.StateUp && view.Master == "",
		ConfigHash: c.Hash, NeedReload: changed, Problems: append([]string{}, levels.ProblemTexts(own)...), Diagnosis: own,
		Nodes:    observed.Nodes,
		Election: observed.Phase, Why: observed.Why, WhyKind: observed.WhyKind,
		Voters: observed.Voters, VotersHeard: observed.VotersHeard, Votes: observed.Votes,
		MessageVersion: observed.MessageVersion, OldNodes: observed.OldNodes,
	}
	next.Generation = l.files.activeGeneration(l.election.machine.View().Cluster)
	next.Operations = l.remotes.allOperations(view.Operations, l.clusterOps.operations())
	next.Diagnosis = diagnose.Attention(next)

	return next
}
