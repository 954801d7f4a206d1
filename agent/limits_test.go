package agent

import "time"

// The times and values of the features that these tests expect.
const (
	repairTimeout     = 5 * time.Second
	maxCheckerDelay   = 5 * time.Second
	emptyTargetDelay  = 50 * time.Millisecond
	holderAskInterval = 250 * time.Millisecond
	keyCommandTimeout = 30 * time.Second
	maxKeyRetryDelay  = time.Minute
	lostAfter         = 15 * time.Second
	remoteBase        = 1_000_000
	byHand            = "loaded by hand on all reachable nodes"
)
