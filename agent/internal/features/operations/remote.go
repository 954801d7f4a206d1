package operations

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// requestTries is the number of tries of a request for an operation. All of them together end before a call on the bus times out.
const requestTries = 3

// StartOn is agent.Agent.OperationOn.
func (f *Feature) StartOn(
	ctx context.Context, node levels.NodeID, operation machine.OperationRequested,
) (levels.OperationID, []string, error) {
	switch status := f.Status(); {
	case node != "" || status == nil:
	case isForcedShutdownOfAll(operation):
		return f.forceShutdown(ctx, operation)
	case operation.IsOfAll:
		return f.start.startAll(ctx, operation)
	case operation.Cancels:
		node = cmp.Or(f.rollingCoordinator(), status.Master)
	case operation.Kind == levels.OperationClusterShutdown && status.Master == "" && !f.Config().ClusterOfOne():
		return 0, nil, fmt.Errorf("%s: %w", operation.Kind, fmt.Errorf(advice.AllNeedMaster, levels.ErrRefused))
	case operation.Kind == levels.OperationSwitchover || operation.Kind.OfCluster():
		node = status.Master
	}
	here, err := f.IsLocal(node)
	if err != nil {
		return 0, nil, fmt.Errorf("%s: %w", operation.Kind, err)
	}
	if here {
		return f.Start(ctx, operation)
	}
	if operation.CallbacksOnly || operation.IsOfAll {
		return 0, nil, fmt.Errorf("%s: %w: the options callbacks-only and all belong to this node", operation.Kind, levels.ErrInvalid)
	}

	return f.forward(ctx, node, operation)
}

// forward requests an operation of another node, and follows it.
func (f *Feature) forward(
	ctx context.Context, node levels.NodeID, operation machine.OperationRequested,
) (levels.OperationID, []string, error) {
	if status := f.Status(); status != nil && openRemoteOperations(status.Operations) >= maxRemote {
		return 0, nil, fmt.Errorf("%s: %w: %d operations on other nodes are followed already", operation.Kind, levels.ErrBusy, maxRemote)
	}
	answer, err := f.requestRemote(ctx, node, operation, false)
	if err != nil || operation.DryRun {
		return 0, peer.CleanList(answer.Plan), err
	}
	if operation.Cancels && operation.Force && !answer.CanGiveUp {
		return 0, nil, fmt.Errorf(advice.CannotGiveUp, operation.Kind, levels.ErrRefused, node)
	}
	view := levels.OperationView{
		Kind: operation.Kind, Node: node, Mode: operation.Mode, To: operation.To, By: operation.By, Reason: operation.Reason,
		Unit: operation.Unit,
	}
	follow := func(ctx context.Context, view *levels.OperationView, report func()) (levels.OperationResult, string) {
		result, reason := f.followRemote(answer)(ctx, view, report)

		return f.takeOverShutdown(ctx, operation, result, reason)
	}
	id := make(chan levels.OperationID, 1)
	if err := f.Tasks.Enter(ctx, func() { id <- f.remotes.track(view, follow, nil) }); err != nil {
		return 0, nil, fmt.Errorf("%s: %w", operation.Kind, err)
	}

	return <-id, nil, nil
}

// openRemoteOperations counts the operations on other nodes that have not ended.
func openRemoteOperations(operations []levels.OperationView) int {
	return lists.Count(operations, func(o levels.OperationView) bool { return o.ID >= remoteBase && core.IsRunning(o) })
}

// requestRemote repeats a request until the node responds. All repetitions have the same key, so that the node starts
// one operation. part means that it belongs to a cluster-wide operation that this node coordinates.
func (f *Feature) requestRemote(
	ctx context.Context, node levels.NodeID, operation machine.OperationRequested, part bool,
) (operationResponse, error) {
	request := operationRequest{
		Kind: operation.Kind, Mode: operation.Mode, To: operation.To, Force: operation.Force, Reason: operation.Reason,
		By: operation.By, KeepVoting: operation.KeepVoting, DryRun: operation.DryRun, Part: part, Key: rand.Text(),
		AwaitsMaster: operation.AwaitsMaster, Unit: operation.Unit, Cancels: operation.Cancels,
	}
	method := f.operation
	if operation.AwaitsMaster {
		method = f.stopClients
	}
	before := f.GossipState(node)
	unsure := false
	var answer operationResponse
	var err error
	for range requestTries {
		answer, err = method.Call(ctx, node, request)
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			break
		}
		unsure = true
	}
	if errors.Is(err, levels.ErrUnreachable) && unsure {
		err = fmt.Errorf("%w (%s)", context.DeadlineExceeded, err.Error())
	}
	switch {
	case err == nil, peer.IsAnswer(err):
		answer.before = before

		return answer, err
	case errors.Is(err, context.DeadlineExceeded):
		return answer, fmt.Errorf(advice.MayHaveBegun, operation.Kind, node, node, err)
	default:
		return answer, fmt.Errorf("%s on %s: nothing was asked of it: %w", operation.Kind, node, err)
	}
}

// operationRequest starts an operation, or with DryRun returns its steps.
type operationRequest struct {
	Kind   levels.OperationKind `json:"kind"`
	Mode   levels.Mode          `json:"mode,omitempty"`
	To     levels.NodeID        `json:"to,omitempty"`
	Force  bool                 `json:"force,omitempty"`
	Reason string               `json:"reason,omitempty"`
	// By is the user or program that requests it, without the node.
	By         string `json:"by"`
	KeepVoting bool   `json:"linger,omitempty"`
	DryRun     bool   `json:"dry_run,omitempty"`
	// AwaitsMaster is sent only in the request stop-clients.
	AwaitsMaster bool `json:"awaits_master,omitempty"`

	Unit    string `json:"unit,omitempty"`
	Cancels bool   `json:"cancels,omitempty"`
	// Part means that it belongs to a cluster-wide operation that the sender coordinates.
	Part bool `json:"part,omitempty"`
	// Key identifies the request. A repetition with the same key starts no second operation.
	Key string `json:"key"`
}

// needs returns the values that security.remote_operations must have.
func (r operationRequest) needs(string) []string {
	if r.Unit != "" {
		return []string{r.Kind.String(), config.RemoteApply}
	}

	return []string{r.Kind.String()}
}

type operationResponse struct {
	ID levels.OperationID `json:"id,omitempty"`
	// Incarnation is the boot in which the ID is valid.
	Incarnation string   `json:"incarnation"`
	Plan        []string `json:"plan,omitempty"`
	// CanGiveUp answers a cancellation. A node of 0.7 omits it, and ignores the Force of a cancellation.
	CanGiveUp bool `json:"can_give_up,omitempty"`

	// before is what gossip showed of the node before the request. It is not sent.
	before levels.GossipState
}

// stateRequest asks for the state of an operation.
type stateRequest struct {
	ID          levels.OperationID `json:"id"`
	Incarnation string             `json:"incarnation"`
}

type stateResponse struct {
	// Known is false if the node has deleted the operation, or has booted since.
	Known     bool                 `json:"known"`
	Operation levels.OperationView `json:"operation"`
}

// handleOperation starts an operation for another node.
func (f *Feature) handleOperation(ctx context.Context, from levels.NodeID, received operationRequest) (operationResponse, error) {
	for _, text := range []string{received.Reason, received.By, string(received.To), received.Key, received.Unit} {
		if text != peer.Clean(text) {
			return operationResponse{}, fmt.Errorf("%w: a text of the request is longer than %d bytes or holds control characters",
				levels.ErrInvalid, peer.TextLimit)
		}
	}
	var r origin
	if received.Key != "" {
		r.idempotencyKey = string(from) + " " + received.Key
	}
	if received.Part {
		r.coordinator = from
	}
	id, plan, err := f.operate(ctx, machine.OperationRequested{
		Kind: received.Kind, Mode: received.Mode, To: received.To, Force: received.Force, Reason: received.Reason,
		By: fmt.Sprintf("%s on %s", received.By, from), KeepVoting: received.KeepVoting, DryRun: received.DryRun,
		AwaitsMaster: received.AwaitsMaster && received.Part, Unit: received.Unit, Cancels: received.Cancels,
	}, r)

	return operationResponse{ID: id, Incarnation: f.Incarnation, Plan: plan, CanGiveUp: received.Cancels}, err
}

func (f *Feature) handleState(ctx context.Context, _ levels.NodeID, request stateRequest) (stateResponse, error) {
	f.WaitPublished(ctx)
	var answer stateResponse
	status := f.Status()
	if status == nil { // "not known" would mean that the operation has ended with a boot
		return answer, core.ErrJustStarted
	}
	at := slices.IndexFunc(status.Operations, func(o levels.OperationView) bool { return o.ID == request.ID })
	// A cluster-wide operation continues after a boot of its coordinator.
	if at >= 0 && (request.Incarnation == f.Incarnation || status.Operations[at].Kind.OfCluster()) {
		answer = stateResponse{Known: true, Operation: status.Operations[at]}
	}

	return answer, nil
}
