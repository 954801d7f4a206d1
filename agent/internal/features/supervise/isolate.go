package supervise

import (
	"context"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// isolatePart starts the levels again after "systemctl isolate multi-user.target", which stops all of them and leaves the agent
// running. IgnoreOnIsolate= would also keep the services in rescue mode, where no agent and no guard runs.
type isolatePart struct {
	*feature

	// isHandled is set from the request of a sync until a target is active again.
	isHandled bool
}

func (p *isolatePart) joinResync(query *resync.Query) host.Resync {
	var areAllLost, agentStays bool

	return host.Resync{After: func(ctx context.Context) {
		if areAllLost = query.Err == nil && len(query.Lost) > 1 && len(query.Lost) == len(query.Expected); areAllLost {
			active, _ := p.Units.Port.Active(ctx, []string{names.AgentUnit}) // a shutdown and rescue mode give it a stop job
			_, agentStays = active[names.AgentUnit]
		}
	}, Apply: func() {
		switch {
		case !areAllLost:
			p.isHandled = p.isHandled && query.Err != nil
		case p.isHandled:
		case !agentStays || !p.maySync() || len(p.View.LostTargets) < len(query.Lost): // a sync starts what the levels know as lost
			p.Resync.Within(resync.BusyInterval)
		default:
			p.PushThen(levels.SyncRequested{}, func(err error) { p.isHandled = err == nil })
		}
	}}
}

func (p *isolatePart) maySync() bool {
	status := p.Status()

	return !p.Startup.MustResume() && !p.strays.mayChangeRole() && status != nil && status.Pause == nil && status.Master != ""
}
