package dbusapi

import (
	"context"
	"fmt"

	"github.com/cssc-ha/cssc/levels"
)

// LogBackend is the optional part of a Backend that keeps a log. Without it, NodeLog returns ErrUnknownCall, as an agent of version 0.3
// does.
type LogBackend interface {
	// NodeLog is [Client.NodeLog].
	NodeLog(ctx context.Context, node levels.NodeID, limit int) ([]string, error)
}

func (s *Server) prepareNodeLog(c *call) (preparedCall, error) {
	backend, ok := s.backend.(LogBackend)
	if !ok {
		return preparedCall{}, fmt.Errorf("call %s: %w: this agent keeps no log", c.member, ErrUnknownCall)
	}
	node, err := parseNode(c.body[0].(string))
	if err != nil {
		return preparedCall{}, fmt.Errorf("call %s: %w", c.member, err)
	}
	limit := int(min(c.body[1].(uint32), maxHistoryLimit))

	return slowCall(func(ctx context.Context) ([]string, error) { return backend.NodeLog(ctx, node, limit) }), nil
}

// NodeLog returns the newest entries of a node's log first, as JSON documents of levels.LogEntry. An empty name means the agent's node,
// and a limit of 0 all that fit into one response.
func (c *Client) NodeLog(ctx context.Context, node levels.NodeID, limit int) ([]string, error) {
	var entries []string
	err := c.manager(ctx, "NodeLog", []any{string(node), uint32(max(0, min(limit, maxHistoryLimit))), uint64(0)}, &entries)

	return entries, err
}
