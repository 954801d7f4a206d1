package machine

import (
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// A program that works on one call at a time cannot answer the next while it hangs in the last. So one that has just exceeded its limit
// gets only hungLimit to give up a role. Its late answer shows that it has stopped that work, and gives it the whole time again.

const hungLimit = 5 * time.Second

// unansweredCall is a call that has exceeded its limit.
type unansweredCall struct {
	Tag levels.Tag `json:"tag"`
	// Until is when that is no longer recent.
	Until levels.Instant `json:"until"`
}

func (t *tracker) noteUnanswered(client levels.ClientID, tag levels.Tag) {
	if t.Unanswered == nil {
		t.Unanswered = map[levels.ClientID]unansweredCall{}
	}
	t.Unanswered[client] = unansweredCall{Tag: tag, Until: t.now.Add(defaultTimeout)}
}

// isHung reports whether a call of the run gets only hungLimit.
func (t *tracker) isHung(client levels.ClientID) bool {
	return !t.run.startsServices() && t.now < t.Unanswered[client].Until
}
