package main

import (
	"context"
	"slices"

	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/levels"
)

// scenarioSplit is n2 in the cluster to keep, beside that of the master n3 and the witness w.
func scenarioSplit() *levels.Status {
	status := clitest.ScenarioCluster()
	status.Clusters = []levels.ClusterView{
		{Nodes: []levels.NodeID{"n1", "n2"}, Master: "n1", HasServices: true}, {Nodes: []levels.NodeID{"n3", "w"}, Master: "n3"},
	}
	for i := range status.Nodes {
		status.Nodes[i].OtherCluster = slices.Contains(status.Clusters[1].Nodes, status.Nodes[i].Node)
	}

	return status
}

// scenarioSplitLoser is scenarioSplit with the other cluster as the one to keep.
func scenarioSplitLoser() *levels.Status {
	status := scenarioSplit()
	slices.Reverse(status.Clusters)

	return status
}

// MergeNode moves the node at once.
func (f *fakeAgent) MergeNode(_ context.Context, asked levels.MergeRequest) error {
	if err := f.refusal(); err != nil || asked.DryRun {
		return err
	}
	f.change(func(status *levels.Status) {
		status.Clusters = nil
		for i := range status.Nodes {
			status.Nodes[i].OtherCluster = status.Nodes[i].OtherCluster && status.Nodes[i].Node != asked.Node
		}
	})

	return nil
}
