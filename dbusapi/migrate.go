package dbusapi

import (
	"context"

	"github.com/cssc-ha/cssc/levels"
)

func (s *Server) prepareMigrate(node levels.NodeID, c *call) (preparedCall, error) {
	return preparedCall{
		details: map[string]string{"operation": "migrate", "node": string(node)},
		run: func(ctx context.Context) ([]any, error) {
			return result(s.backend.Migrate(ctx, node, string(c.body[1].([]byte)), callerText(ctx)))
		},
	}, nil
}

// Migrate performs a step of cssc migrate on a node, and returns the state of that node. The documents are private to that command.
func (c *Client) Migrate(ctx context.Context, node levels.NodeID, request []byte) (report string, err error) {
	return fetch[string](ctx, c, "Migrate", string(node), request, noFlags)
}
