package supervise

import (
	"context"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels/machine"
)

// isolatePart starts the levels again after "systemctl isolate multi-user.target", which stops all of them and leaves the agent
// running. IgnoreOnIsolate= would also keep the services in rescue mode, where no agent and no guard runs.
type isolatePart struct {
	*feature

	// isDue is set from the loss of all targets until the sync, because the recovery may start one of them in between.
	// isHandled is set from that sync until a target is active again.
	isDue, isHandled bool
}

func (p *isolatePart) joinResync(query *resync.Query) host.Resync {
	var agentStays bool

	return host.Resync{After: func(ctx context.Context) {
		if query.Err == nil && len(query.Lost) > 0 {
			active, _ := p.Units.Port.Active(ctx, []string{names.AgentUnit}) // a shutdown and rescue mode give it a stop job
			_, agentStays = active[names.AgentUnit]
		}
	}, Apply: func() {
		if query.Err == nil {
			p.follow(query, agentStays)
		}
	}}
}

func (p *isolatePart) follow(query *resync.Query, agentStays bool) {
	status := p.Status()
	mayStart := status != nil && status.Pause == nil && status.Master != "" // or else an operator may start and stop units meanwhile
	areAllLost := len(query.Lost) > 1 && len(query.Lost) == len(query.Expected)
	p.isHandled = p.isHandled && areAllLost
	p.isDue = areAllLost && !p.isHandled || p.isDue && mayStart && len(query.Lost) > 0
	switch {
	case !p.isDue:
	case !agentStays, !mayStart, p.Startup.MustResume(), p.strays.mayChangeRole(),
		len(p.View.LostTargets) < len(query.Lost): // a sync starts what the levels know as lost
		p.Resync.Within(resync.BusyInterval)
	default:
		p.PushThen(machine.SyncRequested{}, func(err error) {
			p.isDue = err != nil
			p.isHandled = err == nil
		})
	}
}
