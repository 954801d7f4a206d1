package dbusapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// OperationRequest describes an operation that the agent should start.
type OperationRequest struct {
	Kind levels.OperationKind
	// Node may be empty. It then means the agent's node, or the master for a switchover or a
	// cluster-wide operation.
	Node levels.NodeID
	// Mode is used by shutdown and cluster-shutdown, where ModeNone means a reboot.
	Mode levels.Mode
	// To is used by switchover.
	To     levels.NodeID
	Force  bool
	Reason string
	// CallbacksOnly is used by shutdown when systemd itself stops the units.
	CallbacksOnly bool
	// Unit is a oneshot service that a rolling-reboot runs on each node. Cancels ends the one in progress before its next node,
	// or with Force at once.
	Unit    string
	Cancels bool
	// IsOfAll makes a start include the nodes that a cluster-shutdown has left down.
	IsOfAll bool
}

func (r *OperationRequest) arguments() []any {
	options := givenOptions(map[string]any{
		"reason": r.Reason, "to": string(r.To), "force": r.Force, "callbacks-only": r.CallbacksOnly,
		"run": r.Unit, "cancel": r.Cancels, "all": r.IsOfAll,
	})
	if r.Mode != levels.ModeNone {
		options["mode"] = r.Mode.String()
	}

	return []any{r.Kind.String(), string(r.Node), flagIf(r.Mode == levels.ModeNoboot, FlagNoboot), options}
}

// RequestOperation starts an operation and returns its number as soon as the agent has accepted it.
func (c *Client) RequestOperation(ctx context.Context, request OperationRequest) (levels.OperationID, error) {
	var path dbus.ObjectPath
	if err := c.manager(ctx, "RequestOperation", request.arguments(), &path); err != nil {
		return 0, err
	}
	id, valid := parseNumberedPath(path, operationPrefix)
	if !valid {
		return 0, fmt.Errorf("request %s: the agent answered with %s", request.Kind, quote(string(path)))
	}

	return levels.OperationID(id), nil
}

// PlanOperation returns the steps of an operation without starting it.
func (c *Client) PlanOperation(ctx context.Context, request OperationRequest) ([]string, error) {
	return fetch[[]string](ctx, c, "PlanOperation", request.arguments()...)
}

// WaitOperation waits until an operation has ended and returns it. It continues after a restart of
// the agent. It returns ErrNoBus if the bus is lost, for example because the node goes down.
func (c *Client) WaitOperation(ctx context.Context, id levels.OperationID) (levels.OperationView, error) {
	watching, cancel := context.WithCancel(ctx)
	defer cancel()
	events, err := c.Events(watching)
	if err != nil {
		return levels.OperationView{}, err
	}
	for {
		status, err := c.Status(ctx)
		if err == nil {
			view := lists.FindPointer(status.Operations, func(o *levels.OperationView) bool { return o.ID == id })
			if view == nil {
				return levels.OperationView{}, fmt.Errorf("wait for operation %d: the agent no longer knows it", id)
			}
			if view.Result != levels.ResultRunning {
				return *view, nil
			}
		} else if !isTransient(err) || errors.Is(err, ErrNoBus) {
			return levels.OperationView{}, err
		}
		if err = waitForEvent(ctx, events); err != nil {
			return levels.OperationView{}, fmt.Errorf("wait for operation %d: %w", id, err)
		}
	}
}

// waitForEvent waits for an event after which the operation may have ended.
func waitForEvent(ctx context.Context, events <-chan Event) error {
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case event, open := <-events:
			switch {
			case !open && ctx.Err() != nil:
				return context.Cause(ctx)
			case !open:
				return ErrNoBus
			case event.Name == "OperationRemoved", event.Name == EventAgentFound, event.Name == EventMissed:
				return nil
			}
		}
	}
}

// Status returns the complete status of the agent.
func (c *Client) Status(ctx context.Context) (*Status, error) {
	text, err := c.StatusText(ctx)
	if err != nil {
		return nil, err
	}
	var document levels.StatusDocument
	if err = json.Unmarshal([]byte(text), &document); err != nil {
		return nil, fmt.Errorf("decode status: %w; check that cssc and the agent have the same version", err)
	}

	return document.Merged(), nil
}

// fetch calls a method of the manager that has one result.
func fetch[T any](ctx context.Context, c *Client, method string, arguments ...any) (answer T, err error) {
	err = c.manager(ctx, method, arguments, &answer)

	return answer, err
}

// request calls a method of the manager that has no result.
func (c *Client) request(ctx context.Context, method string, arguments ...any) error {
	return c.manager(ctx, method, arguments)
}

func historyLimit(limit int) uint32 { return uint32(max(0, min(limit, maxHistoryLimit))) }

// StatusText returns the JSON document that Status decodes.
func (c *Client) StatusText(ctx context.Context) (string, error) {
	return fetch[string](ctx, c, "GetStatus", noFlags)
}

// History returns the newest run records first, each as a JSON document. A limit of 0 returns all
// stored records.
func (c *Client) History(ctx context.Context, limit int) ([]string, error) {
	return fetch[[]string](ctx, c, "History", historyLimit(limit), noFlags)
}

// NodeStatusText returns the status document of any node. It returns levels.ErrNoSuchNode for an
// unknown node and levels.ErrUnreachable for one that does not answer.
func (c *Client) NodeStatusText(ctx context.Context, node levels.NodeID) (string, error) {
	return fetch[string](ctx, c, "NodeStatus", string(node), noFlags)
}

// NodeHistory returns the run records of any node that fit into one response. Errors are as for
// NodeStatusText.
func (c *Client) NodeHistory(ctx context.Context, node levels.NodeID, limit int) ([]string, error) {
	return fetch[[]string](ctx, c, "NodeHistory", string(node), historyLimit(limit), noFlags)
}

// MasterReady returns the master and its term if it is ready, or else levels.ErrTryAgain.
func (c *Client) MasterReady(ctx context.Context) (levels.NodeID, levels.Term, error) {
	var node string
	var term uint64
	err := c.manager(ctx, "MasterReady", nil, &node, &term)

	return levels.NodeID(node), levels.Term(term), err
}

// Config returns one configuration value, or levels.ErrInvalid for an unknown key.
func (c *Client) Config(ctx context.Context, key string) (any, error) {
	value, err := fetch[dbus.Variant](ctx, c, "GetConfig", key)

	return plainValue(value), err
}

// Retry invokes the failed participants of a held run again.
func (c *Client) Retry(ctx context.Context, sequence levels.Sequence) error {
	return c.request(ctx, "Retry", sequence.String(), noFlags)
}

// Skip continues a held run without its failed participants.
func (c *Client) Skip(ctx context.Context, sequence levels.Sequence) error {
	return c.request(ctx, "Skip", sequence.String(), noFlags)
}

// Abort ends a held run as failed.
func (c *Client) Abort(ctx context.Context, sequence levels.Sequence) error {
	return c.request(ctx, "Abort", sequence.String(), noFlags)
}

// Sync starts missing members of reached levels.
func (c *Client) Sync(ctx context.Context) error {
	return c.request(ctx, "Sync", noFlags)
}

// Reload makes the agent load its configuration again.
func (c *Client) Reload(ctx context.Context) error {
	return c.request(ctx, "Reload", noFlags)
}
