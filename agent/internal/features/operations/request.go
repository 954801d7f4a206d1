package operations

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/clusterops"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	// idleCheckTries times idleCheckInterval is longer than the idle check of a new master.
	idleCheckTries    = 6
	idleCheckInterval = 250 * time.Millisecond
)

// origin is what this feature knows about a request for an operation. It travels in core.Request.Data.
type origin struct {
	// idempotencyKey identifies a request that another node may repeat. It is empty for other requests.
	idempotencyKey string
	// coordinator is the node whose cluster-wide operation this belongs to, or empty.
	coordinator levels.NodeID
	// obstacles say what keeps other nodes from taking over, as they report it themselves.
	obstacles map[levels.NodeID]takeover.Evidence
	// survey belongs to a rolling reboot.
	survey *clusterops.Survey
	// permitRequestID is set for an operation that has its permit or needs none.
	permitRequestID clusterops.RequestID
}

// queuedEvent is a request with its origin.
type queuedEvent struct {
	core.Request
	origin
}

func unpack(request *core.Request) queuedEvent {
	from, _ := request.Data.(origin)

	return queuedEvent{*request, from}
}

func (q queuedEvent) pack() core.Request {
	q.Data = q.origin

	return q.Request
}

// Start is agent.Agent.Operation.
func (f *Feature) Start(ctx context.Context, operation machine.OperationRequested) (levels.OperationID, []string, error) {
	return f.operate(ctx, operation, origin{})
}

// operate is Start for any origin.
func (f *Feature) operate(ctx context.Context, operation machine.OperationRequested, from origin) (levels.OperationID, []string, error) {
	if operation.Cancels {
		result, err := f.Ask(ctx, core.Request{Event: operation, Data: from})

		return levels.OperationID(result.ID), result.Plan, err
	}
	bypass := operation.Kind == levels.OperationShutdown && !operation.DryRun && f.stopping(ctx)
	operation.CallbacksOnly = operation.CallbacksOnly || bypass
	if err := f.checkInhibitors(ctx, operation); err != nil {
		return 0, nil, err
	}
	obstacles, err := f.askSuccessors(ctx, operation)
	if err != nil {
		return 0, nil, err
	}
	ofGroups, err := f.checkGroups(ctx, operation)
	if err != nil {
		return 0, nil, err
	}
	from.obstacles = obstacles
	from.survey = f.survey(ctx, operation)
	r := core.Request{Event: operation, LeavesUnits: bypass, Data: from}
	result, err := f.Ask(ctx, r)
	for range idleCheckTries { // a new master refuses cluster-wide operations during its idle check
		if !operation.Kind.OfCluster() || !errors.Is(err, levels.ErrTryAgain) || !async.Sleep(ctx, idleCheckInterval) {
			break
		}
		result, err = f.Ask(ctx, r)
	}
	if operation.DryRun && err == nil {
		result.Plan = f.withReturnWarning(ctx, operation.Kind, slices.Concat(ofGroups, result.Plan, replicaWarnings(f.Status(), operation.Kind)))
	}

	return levels.OperationID(result.ID), result.Plan, err
}

// stopping reports whether PID 1 stops all units. After an error it returns false.
func (f *Feature) stopping(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, core.QueryTimeout)
	defer cancel()
	stopping, err := f.system.Stopping(ctx)

	return err == nil && stopping
}

// admit removes the repeated requests from a batch, the operations that need a permit, and those of the whole cluster. The others get the
// state of the other nodes, because the levels use nothing else.
func (f *Feature) admit(now levels.Instant, batch []core.Request) []core.Request {
	kept := make([]core.Request, 0, len(batch))
	for i := range batch {
		operation, isOperation := batch[i].Event.(machine.OperationRequested)
		if !isOperation {
			kept = append(kept, batch[i])

			continue
		}
		next := unpack(&batch[i])
		if next.permitRequestID == 0 && (f.answerRepetition(next, kept, batch[i+1:]) || f.withhold(now, next, operation)) {
			continue
		}
		operation.ClusterSummary = f.clusterSummary(operation, next.obstacles)
		operation.OnlyWaits = operation.AwaitsMaster && !f.hasReplicas()
		next.Event = operation
		kept = append(kept, next.Request)
	}

	return kept
}

func (f *Feature) withhold(now levels.Instant, next queuedEvent, request machine.OperationRequested) bool {
	switch {
	case request.Kind.OfCluster():
		f.requestClusterOperation(now, next, request)
	case request.DryRun, f.clusterOps.machine == nil && !changesLock(request.Kind):
		return false
	default:
		f.requestPermit(now, next, request)
	}

	return true
}

// noteResult keeps the response of the levels for a repetition of the request.
func (f *Feature) noteResult(request *core.Request, response core.Response) {
	from, _ := request.Data.(origin)
	if !errors.Is(response.Err, levels.ErrTryAgain) {
		f.responses.add(from.idempotencyKey, response)
	}
}
