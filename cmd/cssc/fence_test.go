package main

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/levels"
)

// scenarioFence is ScenarioTwo with a board that works and a power switch that does not.
func scenarioFence() *levels.Status {
	status := clitest.ScenarioTwo()
	status.FenceDevices = []levels.FenceDevice{
		{Name: "n2/1", Node: "n2", Agent: "fence_ipmilan", Method: 1, State: levels.FenceOn, CheckedAt: "2026-03-01T12:00:00Z"},
		{
			Name: "n2/2", Node: "n2", Agent: "fence_apc", Method: 2, State: levels.FenceFailed, CheckedAt: "2026-03-01T12:00:05Z",
			Error: "exit status 1: \x1b[2JUnable to connect",
		},
	}

	return status
}

// Fence returns the attempt of FenceHistory that has the number of the method.
func (f *fakeAgent) Fence(_ context.Context, request levels.FenceRequest) (uint64, error) {
	return uint64(request.Method), f.refusal()
}

// FenceHistory has two tests of this node, one before and one after all runs, if the scenario has devices.
func (f *fakeAgent) FenceHistory(_ context.Context, node levels.NodeID, _ int) ([]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.status.FenceDevices) == 0 || node != "" && node != f.status.Node {
		return nil, nil
	}
	passed := levels.FenceAttempt{
		ID: 1, Node: f.status.Node, Target: "n2", Action: levels.FenceActionTest, Cause: "requested by root", Term: 3,
		StartedAt: "2001-01-01T00:00:00Z", TookUSec: 95e6, Outcome: levels.FenceConfirmed, Steps: []levels.FenceStep{
			{Device: "n2/1", Agent: "fence_ipmilan", Action: levels.FenceActionOff, TookUSec: 4e6, State: levels.FenceOff},
			{Device: "n2/1", Agent: "fence_ipmilan", Action: levels.FenceActionOn, TookUSec: 46e5, State: levels.FenceOn},
		},
	}
	failed := passed
	failed.ID, failed.StartedAt, failed.Outcome, failed.Error = 2, "2099-01-01T00:00:00Z", levels.FenceUnconfirmed, "method 2: the power-off was not confirmed"
	failed.Steps = []levels.FenceStep{
		{Device: "n2/2", Agent: "fence_apc", Action: levels.FenceActionOff, TookUSec: 30e6, State: levels.FenceFailed, Error: "no result within 30s"},
	}
	var documents []string
	for _, attempt := range slices.Backward([]levels.FenceAttempt{passed, failed}) {
		text, err := json.Marshal(attempt)
		if err != nil {
			return nil, err
		}
		documents = append(documents, string(text))
	}

	return documents, nil
}
