package dbusapi

import (
	"context"
	"fmt"

	"github.com/cssc-ha/cssc/levels"
)

// MigrationBackend is the optional part of a Backend that serves cssc migrate. Without it, Migrate returns ErrUnknownCall.
type MigrationBackend interface {
	// Migrate performs a step on a node, and returns the state of that node. Both are JSON documents. by names the caller.
	Migrate(ctx context.Context, node levels.NodeID, request, by string) (string, error)
}

func (s *Server) prepareMigrate(c *call) (preparedCall, error) {
	backend, ok := s.backend.(MigrationBackend)
	if !ok {
		return preparedCall{}, fmt.Errorf("call %s: %w: this agent cannot migrate", c.member, ErrUnknownCall)
	}
	node, err := parseNode(c.body[0].(string))
	if err != nil {
		return preparedCall{}, fmt.Errorf("call %s: %w", c.member, err)
	}

	return preparedCall{
		details: map[string]string{"operation": "migrate", "node": string(node)},
		run: func(ctx context.Context) ([]any, error) {
			report, err := backend.Migrate(ctx, node, string(c.body[1].([]byte)), callerText(ctx))

			return []any{report}, err
		},
	}, nil
}

// Migrate performs a step of cssc migrate on a node, and returns the state of that node. The documents are private to that command.
func (c *Client) Migrate(ctx context.Context, node levels.NodeID, request []byte) (report string, err error) {
	err = c.manager(ctx, "Migrate", []any{string(node), request, uint64(0)}, &report)

	return report, err
}
