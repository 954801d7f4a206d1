package operations

import (
	"context"

	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// A forced shutdown of all nodes is what a UPS runs, so it must end this node whatever else has failed. The master coordinates it if it
// can, because only its order lets the replicas have the last write. Otherwise this node does.

func isForcedShutdownOfAll(operation machine.OperationRequested) bool {
	return operation.Force && operation.Kind == levels.OperationClusterShutdown
}

// forceShutdown tries a second master, because the first one may have lost its power just now.
func (f *Feature) forceShutdown(ctx context.Context, operation machine.OperationRequested) (levels.OperationID, []string, error) {
	if f.Config().ClusterOfOne() {
		operation.Reason = levels.ClusterReason(operation.Kind, operation.Reason)
		operation.Kind = levels.OperationShutdown

		return f.Start(ctx, operation)
	}
	var tried levels.NodeID
	for range 2 {
		status := f.Status()
		if status == nil || status.Master == "" || status.Master == status.Node || status.Master == tried {
			break
		}
		tried = status.Master
		asking, cancel := context.WithTimeout(ctx, peer.RequestTimeout)
		id, plan, err := f.forward(asking, tried, operation)
		cancel()
		if err == nil {
			return id, plan, nil
		}
	}

	return f.Start(ctx, operation)
}

// takeOverShutdown continues a forced shutdown of all nodes that has ended on the master while this node still runs. It returns the
// result to show for the master's operation.
func (f *Feature) takeOverShutdown(
	ctx context.Context, operation machine.OperationRequested, result levels.OperationResult, reason string,
) (levels.OperationResult, string) {
	if !isForcedShutdownOfAll(operation) || result == levels.ResultRunning || f.Status().State.HasLeft() {
		return result, reason
	}
	if reason != "" {
		reason += "; "
	}
	if _, _, err := f.Start(ctx, operation); err != nil {
		return levels.ResultFailed, reason + err.Error()
	}

	return levels.ResultDone, reason + "this node shuts down the others that it reaches, and then itself"
}
