package cli

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// maxAsked limits the nodes that are asked at one time. The system bus allows a user 256 connections.
const maxAsked = 16

// Answer is what one node has answered.
type Answer[T any] struct {
	Node  levels.NodeID
	Value T
	Err   error
}

// question asks one node through the local agent.
type question[T any] func(ctx context.Context, agent *Agent, node levels.NodeID) (T, error)

// AskAll asks the nodes in parallel, and returns their answers in the same order. Each has its own connection, because the agent
// answers the calls of one connection in order.
func AskAll[T any](ctx context.Context, a *App, nodes []levels.NodeID, send question[T]) []Answer[T] {
	return async.MapParallel(nodes, maxAsked, func(node levels.NodeID) Answer[T] {
		value, err := Ask(ctx, a, 0, func(ctx context.Context, agent *Agent) (T, error) { return send(ctx, agent, node) })

		return Answer[T]{node, value, err}
	})
}

var errNodeDown = errors.New("down or unreachable")

// Collect is AskAll for a command that shows what it can get. It does not wait for a node that is known to be down, and returns the
// nodes without an answer as missing.
func Collect[T any](ctx context.Context, a *App, nodes []levels.NodeView, send question[T]) (answers []Answer[T], missing []MissingNode) {
	names := diagnose.NodeNames(nodes, func(levels.NodeView) bool { return true })
	for _, one := range AskAll(ctx, a, names, func(ctx context.Context, agent *Agent, name levels.NodeID) (none T, _ error) {
		if node := diagnose.FindNode(nodes, name); !node.Self && (diagnose.IsSilent(node) || diagnose.HasLeft(node)) {
			return none, errNodeDown
		}

		return send(ctx, agent, name)
	}) {
		if one.Err == nil {
			answers = append(answers, one)
		} else {
			missing = append(missing, MissingNode{Node: string(one.Node), Reason: one.Why()})
		}
	}

	return answers, missing
}

// Why returns the error without the beginning "status of NODE: " or the like, for a line that already names the node.
func (a Answer[T]) Why() string {
	text := a.Err.Error()
	for _, request := range []string{"status", "history", "log"} {
		text = strings.TrimPrefix(text, request+" of "+string(a.Node)+": ")
	}

	return text
}

// MissingNode is a node whose runs are not shown, with the reason.
type MissingNode struct {
	Node   string `json:"node"`
	Reason string `json:"reason"`
}

// String returns the node and the reason.
func (m MissingNode) String() string { return m.Node + ": " + m.Reason }

// WarnMissing names each node whose answer the output lacks.
func (a *App) WarnMissing(missing []MissingNode) {
	for _, node := range missing {
		a.PrintWarning("not shown: " + node.String())
	}
}

// overviewTimeout bounds the wait for the services of another node, so that a lost node does not delay the status.
const overviewTimeout = time.Second

// NodeStatuses holds the status of each other node that has answered.
type NodeStatuses = map[levels.NodeID]*levels.Status

// AskNodes asks the nodes of an overview for their status.
func AskNodes(ctx context.Context, a *App, here *levels.Status) NodeStatuses {
	ctx, cancel := context.WithTimeout(ctx, overviewTimeout)
	defer cancel()
	others := NodeStatuses{}
	for _, there := range AskAll(ctx, a, diagnose.NodesToAsk(here), StatusOfNode) {
		if there.Err == nil {
			others[there.Node] = there.Value
		}
	}

	return others
}

// StatusOfNode is the question for the status.
func StatusOfNode(ctx context.Context, agent *Agent, node levels.NodeID) (*levels.Status, error) {
	return agent.NodeStatus(ctx, string(node))
}

// FindNode returns the named node. For an unknown name, the error lists the nodes.
func FindNode(status *levels.Status, name string) (levels.NodeView, error) {
	node := diagnose.FindNode(status.Nodes, levels.NodeID(name))
	if node.Node == "" {
		known := lists.Map(status.Nodes, func(node levels.NodeView) string { return string(node.Node) })

		return node, Refusef("node %q: not a node of this cluster", name).WithHints("the nodes are: " + OneOf(known))
	}

	return node, nil
}
