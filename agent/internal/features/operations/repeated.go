package operations

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/levels"
)

const maxCachedResponses = 64

// responseCache holds the responses to the newest requests of other nodes, oldest first. A request that is repeated
// because its response was lost does not run again. The cache ends with the agent.
type responseCache struct{ entries []cachedResponse }

type cachedResponse struct {
	idempotencyKey string
	response       core.Response
}

func (c *responseCache) add(key string, given core.Response) {
	if key != "" {
		c.entries = append(c.entries[max(0, len(c.entries)+1-maxCachedResponses):], cachedResponse{key, given})
	}
}

// answerRepetition handles a request whose key is known, and reports whether it is. earlier and later are the rest of its batch.
func (f *Feature) answerRepetition(next queuedEvent, earlier, later []core.Request) bool {
	key := next.idempotencyKey
	if key == "" {
		return false
	}
	isSame := func(other core.Request) bool { return unpack(&other).idempotencyKey == key }
	isPermitted := func(other core.Request) bool { return isSame(other) && unpack(&other).permitRequestID != 0 }
	switch cached := slices.IndexFunc(f.responses.entries, func(c cachedResponse) bool { return c.idempotencyKey == key }); {
	case cached >= 0:
		next.Reply(f.responses.entries[cached].response)
	case f.permits.joinWaitingRequest(next):
	case slices.ContainsFunc(earlier, isSame), slices.ContainsFunc(f.Queue, isSame), slices.ContainsFunc(later, isPermitted):
		next.Reply(core.Response{Err: fmt.Errorf("%w: this was asked before and is not answered yet", levels.ErrTryAgain)})
	default:
		return false
	}

	return true
}
