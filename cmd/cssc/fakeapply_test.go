package main

import (
	"context"

	"github.com/cssc-ha/cssc/levels"
)

// ForgetCluster makes this node wait for a master.
func (f *fakeAgent) ForgetCluster(context.Context, string) error {
	if err := f.refusal(); err != nil {
		return err
	}
	f.change(func(status *levels.Status) { status.Election, status.Master = "forming", "" })

	return nil
}

func (f *fakeAgent) Apply(ctx context.Context, asked levels.ApplyRequest) ([]string, error) {
	result, err := f.ApplyConfiguration(ctx, asked)

	return result.Plan, err
}

// addUnjoined adds a node that has not joined to the status.
func addUnjoined(status *levels.Status, name levels.NodeID) {
	status.Nodes = append(status.Nodes, levels.NodeView{
		Node: name, Address: "192.0.2.5:7946", Eligible: true, VotePending: true, InStep: true, Why: "not seen since this agent started",
	})
}

// Join makes this node one of three.
func (f *fakeAgent) Join(_ context.Context, asked levels.JoinRequest) ([]string, error) {
	if err := f.refusal(); err != nil {
		return nil, err
	}
	if !asked.DryRun {
		f.change(func(status *levels.Status) {
			status.Generation, status.Cluster, status.Votes = 3, "plant-7", 3
			for _, name := range []levels.NodeID{"n8", "n9"} {
				status.Nodes = append(status.Nodes, levels.NodeView{Node: name, Alive: true, InStep: true, State: levels.StateUp})
			}
		})
	}

	return []string{"take the configuration of cluster plant-7 from " + asked.Address}, nil
}
