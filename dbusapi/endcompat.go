package dbusapi

import (
	"context"
)

func prepareEndCompat(*call) (preparedCall, error) {
	return namedCall("apply", func(context.Context) ([]any, error) { return []any{[]string{}}, nil }), nil
}

// EndCompat changes nothing, and returns an empty plan.
func (c *Client) EndCompat(ctx context.Context, isDryRun bool) ([]string, error) {
	return fetch[[]string](ctx, c, "EndCompat", dryRunFlag(isDryRun))
}
