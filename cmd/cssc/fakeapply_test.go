package main

import (
	"context"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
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

// Apply adds n5 to the cluster if the file has it.
func (f *fakeAgent) Apply(_ context.Context, asked levels.ApplyRequest) ([]string, error) {
	if err := f.refusal(); err != nil {
		return nil, err
	}
	names := config.NodeNames(string(asked.File))
	if !slices.Contains(names, "n5") || f.known("n5") == nil {
		return nil, nil
	}
	if !asked.DryRun {
		f.change(func(status *levels.Status) {
			status.Generation++
			status.Nodes = append(status.Nodes, levels.NodeView{
				Node: "n5", Address: "192.0.2.5:7946", Eligible: true, VotePending: true, InStep: true, Why: "not seen since this agent started",
			})
		})
	}

	return []string{
		"node n5 is added: 192.0.2.5:7946, votes and may take a role", "n1, n2, n3: check the file, put it in force, and keep services and roles",
		"n5: joins when you type there, with the keyring file in place: cssc join 192.0.2.1:7946",
	}, nil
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
