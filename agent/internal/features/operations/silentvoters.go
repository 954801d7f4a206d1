package operations

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// withReturnWarning ends the plan of a shutdown or a reboot with a warning if this node could not become master after it.
func (f *Feature) withReturnWarning(ctx context.Context, kind levels.OperationKind, plan []string) []string {
	if c := f.Config(); c.ClusterOfOne() || !c.Levels.Eligible || kind != levels.OperationShutdown && !kind.OfCluster() {
		return plan
	}
	cluster, err := f.Roster.Fetch(ctx)
	if err != nil || !needsSilentVoter(cluster, f.Self()) {
		return plan
	}
	silent := cluster.OthersAndWitness(func(node *roster.Node) bool {
		return !node.Answers() && (node.Vote || node.VotePending || node.Eligible)
	})
	if len(silent) == 0 {
		return plan
	}
	names := problems.Names(silent)
	when := "after its return"
	if levels.NodeID(cluster.Election.Master) == f.Self() {
		when = "first"
	}

	return append(plan, fmt.Sprintf(advice.ReturnNeedsVoters, levels.PlanWarning, f.Self(), names, when, strings.ReplaceAll(names, " ", "")))
}

// needsSilentVoter reports whether the nodes that answer lack a majority, or the second node that an election needs beside other voters.
func needsSilentVoter(cluster *roster.Cluster, self levels.NodeID) bool {
	voters := cluster.Election.Record.Voters
	isSilent := func(voter election.Voter) bool {
		return levels.NodeID(voter.Node) != self && !cluster.Find(levels.NodeID(voter.Node)).Answers()
	}
	lead := 0
	for _, voter := range voters {
		if isSilent(voter) {
			lead -= voter.Votes
		} else {
			lead += voter.Votes
		}
	}
	seconds := cluster.OthersAndWitness(func(node *roster.Node) bool { return node.Answers() && (node.Vote || node.VotePending) })

	return slices.ContainsFunc(voters, isSilent) && (lead <= 0 || len(seconds) == 0)
}
