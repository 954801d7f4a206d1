package dbusapi

import (
	"context"
	"fmt"
	"slices"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// replicaRow is a levels.ReplicaReport on the bus.
type replicaRow struct {
	Node            string
	LagBytes        int64
	State, Obstacle string
}

// ofComponent returns the preparation of a method whose first argument is a component.
func ofComponent(prepare func(string, *call) (preparedCall, error)) preparer {
	return func(c *call) (preparedCall, error) {
		component := c.body[0].(string)
		if err := checkComponent(component); err != nil {
			return preparedCall{}, fmt.Errorf("call %s: %w", c.member, err)
		}

		return prepare(component, c)
	}
}

func (s *Server) prepareGetInSync(component string, _ *call) (preparedCall, error) {
	return slowCall(func(ctx context.Context) ([]string, error) {
		members, err := s.backend.InSync(ctx, component)

		return lists.Convert[string](members), err
	}), nil
}

// prepareInSyncChange returns the preparation of AddInSync or RemoveInSync.
func (s *Server) prepareInSyncChange(verb levels.InSyncVerb) func(string, *call) (preparedCall, error) {
	return func(component string, c *call) (preparedCall, error) {
		change := levels.InSyncChange{Verb: verb, Component: component, Term: levels.Term(c.body[1].(uint64))}
		for _, name := range c.body[2].([]string) {
			if name == "" || len(name) > MaxNodeName {
				return preparedCall{}, fmt.Errorf("call %s: %w: %s is not the name of a node", c.member, levels.ErrInvalid, quote(name))
			}
			change.Nodes = append(change.Nodes, levels.NodeID(name))
		}

		return preparedCall{
			details: map[string]string{"component": component, "operation": "insync-" + string(verb)},
			run: func(ctx context.Context) ([]any, error) {
				change.By = callerText(ctx)
				members, err := s.backend.ChangeInSync(ctx, change)

				return result(lists.Convert[string](members), err)
			},
		}, nil
	}
}

func (s *Server) prepareDeleteInSync(component string, c *call) (preparedCall, error) {
	change := levels.InSyncChange{Verb: levels.InSyncDelete, Component: component, Term: levels.Term(c.body[1].(uint64))}

	return preparedCall{
		details: map[string]string{"component": component, "operation": "insync-delete"},
		run: func(ctx context.Context) ([]any, error) {
			change.By = callerText(ctx)
			_, err := s.backend.ChangeInSync(ctx, change)

			return nil, err
		},
	}, nil
}

func (s *Server) prepareReportReplicas(component string, c *call) (preparedCall, error) {
	reports, err := parseReplicas(c.body[1])
	if err != nil {
		return preparedCall{}, fmt.Errorf("report the replicas of %s: %w", component, err)
	}

	return componentCall(component, func(ctx context.Context) ([]any, error) {
		return nil, s.backend.ReportReplicas(ctx, component, reports)
	}), nil
}

func parseReplicas(argument any) ([]levels.ReplicaReport, error) {
	var rows []replicaRow
	if err := dbus.Store([]any{argument}, &rows); err != nil {
		return nil, fmt.Errorf("%w: %s", levels.ErrInvalid, err.Error())
	}
	if len(rows) > levels.MaxReplicaReports {
		return nil, fmt.Errorf("%w: %d nodes, at most %d are allowed", levels.ErrInvalid, len(rows), levels.MaxReplicaReports)
	}
	for i, row := range rows {
		switch {
		case row.Node == "" || len(row.Node) > MaxNodeName:
			return nil, fmt.Errorf("%w: %s is not the name of a node", levels.ErrInvalid, quote(row.Node))
		case row.LagBytes < levels.LagUnknown:
			return nil, fmt.Errorf("%w: the lag of %s is %d, want 0 or more, or -1 for unknown", levels.ErrInvalid, quote(row.Node), row.LagBytes)
		case slices.ContainsFunc(rows[:i], func(other replicaRow) bool { return other.Node == row.Node }):
			return nil, fmt.Errorf("%w: %s occurs twice", levels.ErrInvalid, quote(row.Node))
		}
	}

	return lists.Map(rows, func(row replicaRow) levels.ReplicaReport {
		return levels.ReplicaReport{
			Node: levels.NodeID(row.Node), LagBytes: row.LagBytes, State: replicaText(row.State), Obstacle: replicaText(row.Obstacle),
		}
	}), nil
}

func replicaText(given string) string { return shorten(failureText(given), levels.MaxReplicaText) }

// InSync returns the nodes that have every acknowledged write of a component, or none if it has no set. The master confirms the
// answer, so the call fails without one. Status.Replication has this node's copy.
func (c *Client) InSync(ctx context.Context, component string) ([]levels.NodeID, error) {
	members, err := fetch[[]string](ctx, c, "GetInSync", component, noFlags)

	return lists.Convert[levels.NodeID](members), err
}

// AddInSync adds nodes to the in-sync set of a component, and returns the members. Without nodes it only creates the set, with the
// master as its member. It fails with levels.ErrRefused unless this node is the master of the term.
//
// The nodes must have every acknowledged write. From the start of the call, whatever its result, the service must acknowledge no
// write without them, until RemoveInSync has succeeded.
func (c *Client) AddInSync(ctx context.Context, component string, term levels.Term, nodes ...levels.NodeID) ([]levels.NodeID, error) {
	return c.changeInSync(ctx, "AddInSync", levels.InSyncChange{Component: component, Term: term, Nodes: nodes})
}

// RemoveInSync removes nodes from the in-sync set of a component, and returns the members. Only after it has succeeded may the service
// acknowledge writes without these nodes. The call may be repeated after any error.
func (c *Client) RemoveInSync(ctx context.Context, component string, term levels.Term, nodes ...levels.NodeID) ([]levels.NodeID, error) {
	return c.changeInSync(ctx, "RemoveInSync", levels.InSyncChange{Component: component, Term: term, Nodes: nodes})
}

func (c *Client) changeInSync(ctx context.Context, method string, change levels.InSyncChange) ([]levels.NodeID, error) {
	members, err := fetch[[]string](ctx, c, method, change.Component, uint64(change.Term), lists.Convert[string](change.Nodes), noFlags)

	return lists.Convert[levels.NodeID](members), err
}

// DeleteInSync deletes the in-sync set of a component, so that it no longer restricts which nodes are promoted. It fails like AddInSync.
func (c *Client) DeleteInSync(ctx context.Context, component string, term levels.Term) error {
	return c.request(ctx, "DeleteInSync", component, uint64(term), noFlags)
}

// ReportReplicas replaces what this node's service has reported about a component, for status and metrics on all nodes. The master's
// service may report on every node, any other one only on its own. A report expires after 30 seconds.
func (c *Client) ReportReplicas(ctx context.Context, component string, reports ...levels.ReplicaReport) error {
	rows := lists.Map(reports, func(r levels.ReplicaReport) replicaRow {
		return replicaRow{string(r.Node), r.LagBytes, replicaText(r.State), replicaText(r.Obstacle)}
	})

	return c.request(ctx, "ReportReplicas", component, rows, noFlags)
}
