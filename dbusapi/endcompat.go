package dbusapi

import (
	"context"
	"fmt"
)

// CompatBackend is the optional part of a Backend that ends the behavior of earlier releases. Without it, EndCompat returns
// ErrUnknownCall, as an agent of version 0.4 does.
type CompatBackend interface {
	// EndCompat removes the compat files from every node, and returns the steps. by is the requester.
	EndCompat(ctx context.Context, by string, isDryRun bool) ([]string, error)
}

func (s *Server) prepareEndCompat(c *call) (preparedCall, error) {
	backend, ok := s.backend.(CompatBackend)
	if !ok {
		return preparedCall{}, fmt.Errorf("call %s: %w: this agent has no compat files", c.member, ErrUnknownCall)
	}
	isDryRun := c.body[0].(uint64)&FlagDryRun != 0

	return preparedCall{
		details: map[string]string{"operation": "apply"},
		run: func(ctx context.Context) ([]any, error) {
			return result(backend.EndCompat(ctx, callerText(ctx), isDryRun))
		},
	}, nil
}

// EndCompat ends the behavior of earlier releases that an upgrade has kept, on every node. It returns the steps, which are empty if
// nothing changes. An agent before version 0.5 returns ErrUnknownCall.
func (c *Client) EndCompat(ctx context.Context, isDryRun bool) ([]string, error) {
	var steps []string
	err := c.manager(ctx, "EndCompat", []any{dryRunFlag(isDryRun)}, &steps)

	return steps, err
}
