package agent

import (
	"context"
	"fmt"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/levels"
)

// Keys changes the keys of all nodes, if the request says so, and returns them.
func (a *Agent) Keys(ctx context.Context, request levels.KeyRequest) ([]levels.KeyView, error) {
	peers := a.sharedPeers.Load()
	if c := a.config.Load(); c == nil || c.ClusterOfOne() || peers == nil {
		return nil, fmt.Errorf("keys %s: %w", request.Verb, errNoCluster())
	}
	a.journal.Log(journal.Election, "topic", "keys", "text", fmt.Sprintf("keys %s, asked by %s", request.Verb, request.By))

	return (*peers).Keys(ctx, request)
}

func (*Agent) keyHandlers() map[string]handler { return nil }

// keyPart makes the keyring follow the agreed state.
type keyPart struct {
	*common

	election *electionPart
	agreed   *agreedPart
}

func (*keyPart) deadline() levels.Instant { return timers.Never }

func (*keyPart) follow(levels.Instant) {}
