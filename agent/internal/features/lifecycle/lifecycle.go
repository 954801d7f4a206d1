// Package lifecycle lets a node begin and end: it allows the first role, follows a shutdown of the operating system, leaves the cluster
// when the vote is no longer needed, and ends the node.
package lifecycle

import (
	"context"
	"errors"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// The names of the calls, which are also the topics of their problems.
const (
	callJoin    = "join"
	callLeave   = "leave"
	callRelease = "release"
)

// Ports are what the feature uses of agent.Ports.
type Ports struct {
	System port.System
	Store  port.Store
}

// Feature belongs to the event loop.
type Feature struct {
	*host.Host

	ports    Ports
	shutdown shutdownPart
	leave    leavePart
}

// New adds the feature.
func New(h *host.Host, ports Ports) *Feature {
	f := &Feature{Host: h, ports: ports}
	f.shutdown.Feature = f
	f.leave.Feature = f
	h.Add(host.Hooks{Follow: f.rejoin, Resync: f.joinResync, Stepped: f.noteBypass, Perform: f.perform, Describe: f.describe})
	h.Add(host.Hooks{Follow: func(levels.Instant) { f.leave.endWhenFree() }, Deadline: f.leave.deadline, Hold: f.leave.hold})
	h.Add(host.Hooks{Follow: f.shutdown.follow, Deadline: f.shutdown.deadline})

	return f
}

// Announce records that logind has announced a shutdown.
func (f *Feature) Announce(mode levels.Mode) { f.shutdown.handleAnnounced(mode) }

func (f *Feature) perform(_ levels.Instant, action machine.Action) {
	switch action := action.(type) {
	case machine.LeaveCluster:
		f.endShutdown(action)
	case machine.ReportOperationStarted:
		if action.Operation.Kind == levels.OperationStart {
			f.Role.Restart()
			f.leave.cancel()
			f.shutdown.rearm()
		}
	default:
	}
}

// noteBypass follows a shutdown that systemd has begun without logind.
func (f *Feature) noteBypass(request *core.Request, response core.Response) {
	if request.LeavesUnits && (response.Err == nil || errors.Is(response.Err, levels.ErrOperationInProgress)) {
		f.shutdown.leaveUnitsToSystemd()
	}
}

// rejoin returns to the gossip after a shutdown that left the node running. A leave in progress must end first.
func (f *Feature) rejoin(levels.Instant) {
	if !f.Facts.HasLeft || f.View.State != levels.StateJoining || f.Tasks.IsRunning(callJoin) || f.Facts.IsLeaving {
		return
	}
	_ = f.Election.Step(election.JoinRequested{})
	call := tasks.Call{Name: callJoin, Timeout: resync.Timeout, Then: func(err error) { f.Facts.HasLeft = err != nil }}
	f.Tasks.Call(call, func(ctx context.Context) error {
		if network := f.Network(); network != nil {
			return problems.Wrap(network.Join(ctx), "join the cluster")
		}

		return nil
	})
}

// describe reads the view of the levels, because the report also lists the operations of other nodes.
func (f *Feature) describe(report *host.Report) {
	report.Found.PutIf(isDownAfterCanceledShutdown(f.View), "canceled shutdown", problems.Of(advice.ShutdownCanceled, reasonShutdownCanceled))
}
