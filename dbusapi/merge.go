package dbusapi

import (
	"context"
	"fmt"

	"github.com/cssc-ha/cssc/levels"
)

func (s *Server) prepareMerge(c *call) (preparedCall, error) {
	node := c.body[0].(string)
	flags := c.body[1].(uint64)
	if node == "" {
		return preparedCall{}, fmt.Errorf("merge: %w: the node is missing", levels.ErrInvalid)
	}
	if err := checkText("node", node, MaxMessage); err != nil {
		return preparedCall{}, fmt.Errorf("merge: %w", err)
	}

	return preparedCall{
		details: map[string]string{"operation": "merge", "node": node}, isSlow: true,
		run: func(ctx context.Context) ([]any, error) {
			return nil, s.backend.MergeNode(ctx, levels.MergeRequest{Node: levels.NodeID(node), DryRun: flags&FlagDryRun != 0, By: callerText(ctx)})
		},
	}, nil
}

// MergeNode makes a node of another cluster join that of the agent's node, or with DryRun checks that it would. It returns when the
// node has begun to stop its services. The field By of the request is not sent.
func (c *Client) MergeNode(ctx context.Context, request levels.MergeRequest) error {
	return c.request(ctx, "MergeNode", string(request.Node), dryRunFlag(request.DryRun))
}
