package dbusapi

import (
	"context"
	"fmt"

	"github.com/cssc-ha/cssc/levels"
)

// maxFenceMethod bounds the number of a method in a call.
const maxFenceMethod = 1 << 16

// ofNode returns the preparation of a method whose first argument is a node.
func ofNode(prepare func(levels.NodeID, *call) (preparedCall, error)) preparer {
	return func(c *call) (preparedCall, error) {
		node, err := parseNode(c.body[0].(string))
		if err != nil {
			return preparedCall{}, fmt.Errorf("call %s: %w", c.member, err)
		}

		return prepare(node, c)
	}
}

func (s *Server) prepareFence(node levels.NodeID, c *call) (preparedCall, error) {
	request := levels.FenceRequest{
		Node: node, Action: levels.FenceAction(c.body[1].(string)), Method: int(min(c.body[2].(uint32), maxFenceMethod)),
		DryRun: c.body[3].(uint64)&FlagDryRun != 0,
	}
	if action := request.Action; action != levels.FenceActionStatus && action != levels.FenceActionTest && action != levels.FenceActionOn {
		return preparedCall{}, fmt.Errorf("call %s: %w: unknown action %s; want status, test or on",
			c.member, levels.ErrInvalid, quote(string(action)))
	}

	return preparedCall{
		details: map[string]string{"operation": string(request.Action), "node": string(node)}, isSlow: true,
		run: func(ctx context.Context) ([]any, error) {
			request.By = callerText(ctx)

			return result(s.backend.Fence(ctx, request))
		},
	}, nil
}

// Fence begins a check of all fence devices, a test of a node's wiring, or a power-on. It returns the ID of the attempt in
// [Client.FenceHistory], or 0 for a check or a dry run. The field By of the request is not sent.
func (c *Client) Fence(ctx context.Context, request levels.FenceRequest) (uint64, error) {
	method := uint32(max(0, min(request.Method, maxFenceMethod)))
	return fetch[uint64](ctx, c, "Fence", string(request.Node), string(request.Action), method, dryRunFlag(request.DryRun))
}

// FenceHistory returns the newest attempts that a node has made first, as JSON documents of levels.FenceAttempt. An empty name
// means the agent's node, and a limit of 0 all that fit into one response.
func (c *Client) FenceHistory(ctx context.Context, node levels.NodeID, limit int) ([]string, error) {
	return fetch[[]string](ctx, c, "FenceHistory", string(node), historyLimit(limit), noFlags)
}
