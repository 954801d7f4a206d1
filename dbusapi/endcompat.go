package dbusapi

import (
	"context"
)

func (s *Server) prepareEndCompat(c *call) (preparedCall, error) {
	isDryRun := c.body[0].(uint64)&FlagDryRun != 0

	return namedCall("apply", func(ctx context.Context) ([]any, error) {
		return result(s.backend.EndCompat(ctx, callerText(ctx), isDryRun))
	}), nil
}

// EndCompat ends the behavior of earlier releases that an upgrade has kept, on every node. It returns the steps, which are empty if
// nothing changes. An agent before version 0.5 returns ErrUnknownCall.
func (c *Client) EndCompat(ctx context.Context, isDryRun bool) ([]string, error) {
	return fetch[[]string](ctx, c, "EndCompat", dryRunFlag(isDryRun))
}
