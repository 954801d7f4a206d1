package dbusapi

import (
	"context"

	"github.com/cssc-ha/cssc/levels"
)

// prepareRecords returns the preparation of NodeHistory, NodeLog or FenceHistory.
func prepareRecords(read func(ctx context.Context, node levels.NodeID, limit int) ([]string, error)) preparer {
	return ofNode(func(node levels.NodeID, c *call) (preparedCall, error) {
		limit := int(min(c.body[1].(uint32), maxHistoryLimit))
		return slowCall(func(ctx context.Context) ([]string, error) { return read(ctx, node, limit) }), nil
	})
}

// NodeLog returns the newest entries of a node's log first, as JSON documents of levels.LogEntry. An empty name means the agent's node,
// and a limit of 0 all that fit into one response.
func (c *Client) NodeLog(ctx context.Context, node levels.NodeID, limit int) ([]string, error) {
	return fetch[[]string](ctx, c, "NodeLog", string(node), historyLimit(limit), noFlags)
}
