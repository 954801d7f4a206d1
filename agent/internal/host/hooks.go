package host

import (
	"context"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Hooks are the functions by which the event loop calls a feature. Each can be nil, and none may block.
type Hooks struct {
	// Start restores the saved state. The levels and the election exist by then.
	Start func()
	// Follow brings the feature in line with the state after a batch. Deadline is when it needs a batch, or timers.Never; Follow must then
	// move it.
	Follow   func(now levels.Instant)
	Deadline func() levels.Instant
	// Hold returns what keeps this node from a role. It changes nothing.
	Hold func() mastership.Hold

	// Describe adds to the status, Gossip to what this node tells the others, Annotate to the records of the nodes. They change nothing else.
	Describe func(*Report)
	Gossip   func(*levels.GossipState)
	Annotate func(*roster.Cluster)

	// Admit may complete the requests of a batch, and returns them without those that it withholds or has answered.
	Admit func(now levels.Instant, batch []core.Request) []core.Request
	// Stepped receives the result of each request.
	Stepped func(request *core.Request, response core.Response)
	// Perform receives each action of the levels, after the status has shown its reason.
	Perform func(now levels.Instant, action machine.Action)
	// GuardStart returns what must happen in the task of an order before its units start, or nil.
	GuardStart func(order machine.StartUnits) func(context.Context) error
	// Withhold returns the units of a target that must not start, each with the reason. Only one feature can have it.
	Withhold func(levels.Target) map[string]string
	// GuardRelease may delay the release of the master's role after its units have stopped. It then returns true, and later calls proceed in
	// the loop, with a reason against a switchover or "". Only one feature can have it.
	GuardRelease func(proceed func(objection string)) (delays bool)
	// Elected receives each event of the election, and reports whether a batch must follow.
	Elected func(event election.Event, err error) (needsBatch bool)
	// Configured follows a change of the active configuration.
	Configured func()
	// Resync joins a resync that is about to begin.
	Resync func(query *resync.Query) Resync
}

// Resync is the share of a feature in one resync. Each function can be nil.
type Resync struct {
	// Beside and After ask what the query does not, outside the loop: one at the same time, the other when systemd has answered.
	Beside, After func(ctx context.Context)
	// Apply runs in the loop after all have ended, also if the query has failed.
	Apply func()
}

// Report is a status in the making.
type Report struct {
	*levels.Status

	// Found has the standing problems. What a feature adds to it lasts for this status only.
	Found *problems.Registry
	// Wait says why this node is elected and starts nothing, and WaitElsewhere says so to the other nodes. Both replace the outage.
	Wait, WaitElsewhere levels.Outage
}
