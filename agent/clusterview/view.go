// Package clusterview computes how one node sees its cluster: which nodes are alive, which role each one has, and why
// a node has none. It combines the configuration, the messages of the election and the gossip states. It is pure:
// equal inputs give equal results.
package clusterview

import (
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/liveness"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Input is everything that a node knows of its cluster.
type Input struct {
	Config *config.Config
	// Version is that of this agent.
	Version      string
	Self         *levels.View
	Election     *election.View
	GossipStates []levels.GossipState
	// LeftAt is the time at which gossip first reported a node as left.
	LeftAt map[levels.NodeID]election.Instant
	// Verdict tells sooner than gossip whether a node is alive. It is nil for decisions, which tolerate a longer silence.
	Verdict func(levels.NodeID) liveness.Verdict
	// ReportedAt returns when the master last said that a node answers. It can be nil.
	ReportedAt func(election.NodeID) election.Instant
	// Problem explains why this node can have no role; see DescribeLocal.
	Problem levels.Problem
	// DescribeWitness completes the entry of the witness, of which gossip knows nothing. It can be nil.
	DescribeWitness func(*levels.NodeView)
	// PausedMaster is the master of the pause that is in effect, or empty.
	PausedMaster levels.NodeID
	// Now and LeaseNow are the same moment on the two clocks.
	Now      levels.Instant
	LeaseNow election.Instant
}

// View is the cluster as one node sees it.
type View struct {
	Quorate bool
	// LeaseRemaining is zero without a lease, or if the lease does not expire.
	LeaseRemaining time.Duration
	Nodes          []levels.NodeView
	// Phase is the phase of this node's election. Why explains why there is no master, or why this node cannot
	// become master; otherwise it is empty.
	Phase, Why string
	WhyKind    levels.ProblemKind
	// Voters is the number of voters, VotersHeard that of the voters that are alive.
	Voters, VotersHeard int
	// Votes is the number of votes in the record.
	Votes int
	// Clusters is levels.Status.Clusters.
	Clusters []levels.ClusterView
}

// builder computes a view.
type builder struct {
	Input

	// clockOffset is how far the clock of the levels is ahead of the lease clock.
	clockOffset               time.Duration
	nextGossipState, nextPeer int
}

// New computes the view.
func New(input Input) View {
	b := builder{Input: input, clockOffset: input.Now.Sub(levels.Instant(input.LeaseNow))}
	seen := input.Election
	nodes := b.nodes()
	why, problem := b.why(nodes)
	view := View{Quorate: seen.Quorate, Nodes: nodes, Phase: seen.Phase.String(), Why: why, WhyKind: problem.Kind}
	view.Voters = lists.Count(nodes, func(node levels.NodeView) bool { return node.Vote })
	view.VotersHeard = lists.Count(nodes, func(node levels.NodeView) bool { return node.Vote && node.Alive })
	if seen.Phase != election.PhaseAway {
		view.Clusters = b.clusters()
	}
	for _, voter := range seen.Record.Voters {
		view.Votes += voter.Votes
	}
	if seen.Lease.Term != 0 && seen.Lease.Until != election.Forever {
		view.LeaseRemaining = max(0, seen.Lease.Until.Sub(input.LeaseNow))
	}

	return view
}
