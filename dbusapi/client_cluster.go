package dbusapi

import (
	"context"
	"maps"
	"reflect"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Keys changes the keys of the cluster as requested and returns the resulting keys. It asks every
// node, so it may take seconds. The field By of the request is not sent.
func (c *Client) Keys(ctx context.Context, request levels.KeyRequest) ([]levels.KeyView, error) {
	var rows []keyRow
	if err := c.manager(ctx, "Keys", []any{request.Verb.String(), request.Key, noFlags}, &rows); err != nil {
		return nil, err
	}
	return lists.Map(rows, func(row keyRow) levels.KeyView {
		return levels.KeyView{
			Key: row.Key, Primary: row.Primary, Nodes: lists.Convert[levels.NodeID](row.Nodes), Missing: lists.Convert[levels.NodeID](row.Missing),
		}
	}), nil
}

// ResetVoter founds the cluster without the unreachable nodes, if no reachable node has a record of the voters.
// The caller confirms that those nodes are off and stay off; otherwise there may be two masters.
func (c *Client) ResetVoter(ctx context.Context) error {
	return c.request(ctx, "ResetVoter", noFlags)
}

// Failover passes on an operator's statement that a node is off. The field By of the request is not
// sent.
func (c *Client) Failover(ctx context.Context, request levels.FailoverRequest) error {
	options := givenOptions(map[string]any{
		"reason": request.Reason, optionAcceptLoss: request.AcceptsDataLoss, optionForce: request.Force, optionLastResort: request.IsLastResort,
	})

	return c.request(ctx, "Failover", string(request.Fenced), noFlags, options)
}

// givenOptions makes the values the a{sv} of a request. It deletes zero values, because an agent refuses the keys that it does not know.
func givenOptions(values map[string]any) map[string]any {
	maps.DeleteFunc(values, func(_ string, value any) bool { return reflect.ValueOf(value).IsZero() })

	return values
}

func reasonOption(reason string) map[string]any {
	return givenOptions(map[string]any{"reason": reason})
}
