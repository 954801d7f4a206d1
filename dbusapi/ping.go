package dbusapi

import (
	"context"

	"github.com/cssc-ha/cssc/levels"
)

// IsSilent reports whether a client leaves a ping unanswered until ctx ends. An error counts as an answer, also one of the bus.
func (s *Server) IsSilent(ctx context.Context, client levels.ClientID) bool {
	current := s.session.Load()
	if current == nil {
		return false
	}
	err := current.conn.Object(string(client), "/").CallWithContext(ctx, peerInterface+".Ping", 0).Err

	return err != nil && ctx.Err() != nil
}
