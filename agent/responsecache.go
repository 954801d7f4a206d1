package agent

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

const maxCachedResponses = 64

// responseCache holds the responses to the newest requests of other nodes, oldest first. A request that is repeated
// because its response was lost does not run again. The cache ends with the agent.
type responseCache struct{ entries []cachedResponse }

type cachedResponse struct {
	idempotencyKey string
	response       response
}

func (c *responseCache) add(key string, given response) {
	if key != "" {
		c.entries = append(c.entries[max(0, len(c.entries)+1-maxCachedResponses):], cachedResponse{key, given})
	}
}

// enqueue queues a request, or answers it from the cache.
func (l *loop) enqueue(r request) {
	key := r.idempotencyKey
	cached := slices.IndexFunc(l.responses.entries, func(c cachedResponse) bool { return c.idempotencyKey == key })
	switch {
	case cached >= 0:
		r.response <- l.responses.entries[cached].response
	case key != "" && l.permits.joinWaitingRequest(r):
	case key != "" && slices.ContainsFunc(l.queue, func(next queuedEvent) bool { return next.idempotencyKey == key }):
		r.response <- response{err: fmt.Errorf("%w: this was asked before and is not answered yet", levels.ErrTryAgain)}
	default:
		l.post(queuedEvent{request: r})
	}
}
