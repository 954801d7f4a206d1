package agent

import (
	"cmp"
	"context"
	"fmt"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/levels"
)

// requester is the user for whom the agent does some work.
type requester struct {
	// user is empty if the other node has named none. node is empty for this node.
	user string
	node levels.NodeID
}

type requesterKey struct{}

// withRequester marks the work under ctx. The peer requests of a local user carry that user.
func withRequester(ctx context.Context, user string, node levels.NodeID) context.Context {
	return context.WithValue(ctx, requesterKey{}, requester{clean(user), node})
}

func requesterOf(ctx context.Context) requester {
	found, _ := ctx.Value(requesterKey{}).(requester)

	return found
}

// logRun records what this node is about to run for the requester of ctx.
func (a *Agent) logRun(ctx context.Context, what string, fields ...any) {
	who := requesterOf(ctx)
	by := fmt.Sprintf("%s on %s", cmp.Or(who.user, "an unknown user"), cmp.Or(who.node, a.config.Load().Levels.Node))
	a.journal.Log(journal.RunRequested, append([]any{"what", what, "by", by}, fields...)...)
}
