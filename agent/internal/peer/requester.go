package peer

import (
	"cmp"
	"context"
	"fmt"

	"github.com/cssc-ha/cssc/levels"
)

// requester is the user for whom the agent does some work.
type requester struct {
	// user is empty if the other node has named none. node is empty for this node.
	user string
	node levels.NodeID
}

type requesterKey struct{}

// WithRequester marks the work under ctx. The peer requests of a local user carry that user.
func WithRequester(ctx context.Context, user string, node levels.NodeID) context.Context {
	return context.WithValue(ctx, requesterKey{}, requester{Clean(user), node})
}

func requesterOf(ctx context.Context) requester {
	found, _ := ctx.Value(requesterKey{}).(requester)

	return found
}

// Requester names the user and the node for which the work under ctx is done.
func Requester(ctx context.Context, self levels.NodeID) string {
	who := requesterOf(ctx)

	return fmt.Sprintf("%s on %s", cmp.Or(who.user, "an unknown user"), cmp.Or(who.node, self))
}
