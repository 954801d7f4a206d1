package agent

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// requestTimeout limits one of the requestTries of a request to another node. All of them together end before a
	// call on the bus times out.
	requestTimeout = 5 * time.Second
	requestTries   = 3
)

// OperationOn starts an operation on a node, or with DryRun returns its steps. An empty node means this node, or the
// master for a switchover or a cluster-wide operation. An operation on another node gets a number of this node, whose
// status shows its progress.
//
// Besides the errors of the node, it returns levels.ErrNoSuchNode, levels.ErrUnreachable, or context.DeadlineExceeded if
// the node has not responded and may have started the operation.
func (a *Agent) OperationOn(
	ctx context.Context, node levels.NodeID, operation levels.OperationRequested,
) (levels.OperationID, []string, error) {
	status := a.Status()
	ofMaster := operation.Kind == levels.OperationSwitchover || operation.Kind.OfCluster()
	if node == "" && ofMaster && status != nil {
		node = status.Master
	}
	here, err := a.isLocal(node)
	if err != nil {
		return 0, nil, fmt.Errorf("%s: %w", operation.Kind, err)
	}
	if here {
		return a.Operation(ctx, operation)
	}
	if operation.CallbacksOnly {
		return 0, nil, fmt.Errorf("%s: %w: callbacks-only belongs to this node", operation.Kind, levels.ErrInvalid)
	}
	if status != nil && openRemoteOperations(status.Operations) >= maxRemote {
		return 0, nil, fmt.Errorf("%s: %w: %d operations on other nodes are followed already", operation.Kind, levels.ErrBusy, maxRemote)
	}
	answer, err := a.requestRemote(ctx, node, operation, false)
	if err != nil || operation.DryRun {
		return 0, cleanPlan(answer.Plan), err
	}
	view := levels.OperationView{
		Kind: operation.Kind, Node: node, Mode: operation.Mode, To: operation.To, By: operation.By, Reason: operation.Reason,
	}
	id := make(chan levels.OperationID, 1)
	if err := a.call(ctx, func(l *loop) { id <- l.remotes.follow(view, answer, nil) }); err != nil {
		return 0, nil, fmt.Errorf("%s: %w", operation.Kind, err)
	}

	return <-id, nil, nil
}

func cleanPlan(lines []string) []string { return cleanLines(lines[:min(len(lines), planLimit)]) }

func cleanLines(lines []string) []string {
	cleaned := make([]string, len(lines))
	for i, line := range lines {
		cleaned[i] = clean(line)
	}

	return cleaned
}

// openRemoteOperations counts the operations on other nodes that have not ended.
func openRemoteOperations(operations []levels.OperationView) int {
	count := 0
	for i := range operations {
		if operations[i].ID >= remoteBase && operations[i].Result == levels.ResultRunning {
			count++
		}
	}

	return count
}

// isLocal reports whether the node is this one. It returns levels.ErrNoSuchNode if the node table does not list it.
func (a *Agent) isLocal(node levels.NodeID) (bool, error) {
	c := a.config.Load()
	if c == nil {
		return false, fmt.Errorf("%w: the configuration is not read yet", levels.ErrTryAgain)
	}
	if node == "" || node == c.Levels.Node {
		return true, nil
	}
	names := make([]string, 0, len(c.Nodes))
	for _, entry := range c.Nodes {
		if entry.Name == node {
			return false, nil
		}
		names = append(names, string(entry.Name))
	}
	suggestion := ""
	if near := config.Closest(string(node), names); near != "" {
		suggestion = fmt.Sprintf("; did you mean %q?", near)
	}

	return false, fmt.Errorf("%w: %q%s", levels.ErrNoSuchNode, string(node), suggestion)
}

// requestRemote repeats a request until the node responds. All repetitions have the same key, so that the node starts
// one operation. part means that it belongs to a cluster-wide operation that this node coordinates.
func (a *Agent) requestRemote(
	ctx context.Context, node levels.NodeID, operation levels.OperationRequested, part bool,
) (operationResponse, error) {
	request := operationRequest{
		Kind: operation.Kind, Mode: operation.Mode, To: operation.To, Force: operation.Force, Reason: operation.Reason,
		By: operation.By, KeepVoting: operation.KeepVoting, DryRun: operation.DryRun, Part: part, Key: rand.Text(),
	}
	var before levels.GossipState
	if peers := a.sharedPeers.Load(); peers != nil {
		before = gossipState(*peers, node)
	}
	unsure := false
	var answer operationResponse
	var err error
	for range requestTries {
		answer, err = callNode[operationResponse](ctx, a, outgoingCall{node, methodOperation, request, requestTimeout})
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			break
		}
		unsure = true
	}
	if errors.Is(err, levels.ErrUnreachable) && unsure {
		err = fmt.Errorf("%w (%s)", context.DeadlineExceeded, err.Error())
	}
	switch _, responded := errors.AsType[*nodeError](err); {
	case err == nil, responded:
		answer.before = before

		return answer, err
	case errors.Is(err, context.DeadlineExceeded):
		return answer, fmt.Errorf("%s on %s: it does not answer and may have begun; see: cssc status %s: %w", operation.Kind, node, node, err)
	default:
		return answer, fmt.Errorf("%s on %s: nothing was asked of it: %w", operation.Kind, node, err)
	}
}

type outgoingCall struct {
	node   levels.NodeID
	method string
	body   any
	limit  time.Duration
}

// callNode sends a request to another node and returns the response. Errors are those of Peers.Call and of the node.
func callNode[A any](ctx context.Context, a *Agent, q outgoingCall) (none A, _ error) {
	ctx, cancel := context.WithTimeout(ctx, q.limit)
	defer cancel()
	peers := a.sharedPeers.Load()
	if peers == nil {
		return none, levels.ErrNoSuchNode
	}
	request, err := encodeRequest(ctx, q.method, q.body)
	if err != nil {
		return none, err
	}
	data, err := (*peers).Call(ctx, q.node, request)
	if err != nil {
		return none, err
	}

	return decodeResponse[A](q.node, data)
}

// NodeStatus returns the document of GetStatus of a node. An empty name means this node.
func (a *Agent) NodeStatus(ctx context.Context, node levels.NodeID) (string, error) {
	here, err := a.isLocal(node)
	switch {
	case err != nil:
		return "", fmt.Errorf("status of a node: %w", err)
	case here:
		document, err := a.statusDocument(ctx)

		return string(document), err
	}
	answer, err := callIfAlive[statusResponse](ctx, a, outgoingCall{node, methodStatus, statusRequest{}, requestTimeout})
	if err != nil {
		return "", fmt.Errorf("status of %s: %w", node, err)
	}

	return strings.ToValidUTF8(string(answer.Status), "?"), nil // D-Bus accepts only valid UTF-8
}

// NodeHistory returns the newest runs of a node first, as many as fit into one response.
func (a *Agent) NodeHistory(ctx context.Context, node levels.NodeID, limit int) ([]string, error) {
	here, err := a.isLocal(node)
	switch {
	case err != nil:
		return nil, fmt.Errorf("history of a node: %w", err)
	case here:
		return a.History(ctx, limit)
	}
	answer, err := callIfAlive[historyResponse](ctx, a, outgoingCall{node, methodHistory, historyRequest{Limit: limit}, requestTimeout})
	if err != nil {
		return nil, fmt.Errorf("history of %s: %w", node, err)
	}
	records := make([]string, len(answer.Records))
	for i, record := range answer.Records {
		records[i] = strings.ToValidUTF8(string(record), "?")
	}

	return records, nil
}

// callIfAlive sends a request that every user may cause, but not to a node that is not alive: that would only take time.
func callIfAlive[A any](ctx context.Context, a *Agent, q outgoingCall) (none A, _ error) {
	for _, node := range cmp.Or(a.Status(), &levels.Status{}).Nodes {
		if node.Node == q.node && !node.MayAnswer() {
			return none, fmt.Errorf("%w: %s", levels.ErrUnreachable, node.Why)
		}
	}

	return callNode[A](ctx, a, q)
}
