package dbusapi

import (
	"context"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/levels"
)

// Keys changes the keys of the cluster as requested and returns the resulting keys. It asks every
// node, so it may take seconds. The field By of the request is not sent.
func (c *Client) Keys(ctx context.Context, request levels.KeyRequest) ([]levels.KeyView, error) {
	var rows []keyRow
	if err := c.manager(ctx, "Keys", []any{request.Verb.String(), request.Key, uint64(0)}, &rows); err != nil {
		return nil, err
	}
	views := make([]levels.KeyView, len(rows))
	for index, row := range rows {
		views[index] = levels.KeyView{Key: row.Key, Primary: row.Primary, Nodes: nodeIDs(row.Nodes), Missing: nodeIDs(row.Missing)}
	}

	return views, nil
}

func nodeIDs(names []string) []levels.NodeID {
	nodes := make([]levels.NodeID, len(names))
	for index, name := range names {
		nodes[index] = levels.NodeID(name)
	}

	return nodes
}

// ResetVoter founds the cluster without the unreachable nodes, if no reachable node has a record of the voters.
// The caller confirms that those nodes are off and stay off; otherwise there may be two masters.
func (c *Client) ResetVoter(ctx context.Context) error {
	return c.manager(ctx, "ResetVoter", []any{uint64(0)})
}

// Failover passes on an operator's statement that a node is off. The field By of the request is not
// sent.
func (c *Client) Failover(ctx context.Context, request levels.FailoverRequest) error {
	options := map[string]dbus.Variant{}
	if request.Reason != "" {
		options["reason"] = dbus.MakeVariant(request.Reason)
	}

	return c.manager(ctx, "Failover", []any{string(request.Fenced), uint64(0), options})
}
