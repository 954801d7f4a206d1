// Package operations runs what an operator or the recovery asks for: switchover, lock, unlock, start and shutdown, on this node, on another
// one or on the whole cluster. Before the levels get such a request, it collects what is in the way and gets the permit, of which the
// cluster has one.
package operations

import (
	"time"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/clusterops"
	"github.com/cssc-ha/cssc/levels/machine"
)

// Feature implements host.Operations.
type Feature struct {
	*host.Host

	system     port.System
	prober     addressunit.Prober
	responses  responseCache
	clusterOps clusterOpsPart
	permits    permitPart
	remotes    remotePart
	recovery   recoveryPart
	unsaved    unsavedPart
	locks      lockPart
	presence   presencePart
	patch      patchPart
	start      startPart

	operation   peer.Method[operationRequest, operationResponse]
	stopClients peer.Method[operationRequest, operationResponse]
	state       peer.Method[stateRequest, stateResponse]
	takeover    peer.Method[takeoverRequest, takeoverResponse]
	inhibitors  peer.Method[struct{}, inhibitorsResponse]
	busy        peer.Method[struct{}, busyResponse]
}

// New adds the feature.
func New(h *host.Host, system port.System, prober addressunit.Prober) *Feature {
	f := &Feature{Host: h, system: system, prober: prober}
	f.clusterOps.Feature = f
	f.remotes.Feature = f
	f.recovery.Feature = f
	f.unsaved.Feature = f
	f.permits.waiting = map[clusterops.RequestID]queuedEvent{}
	f.locks = lockPart{Feature: f, writer: h.Register.NewKeeper("own lock and permit", register.RetryInterval)}
	f.presence = presencePart{Feature: f, writer: h.Register.NewKeeper("left nodes", register.RetryInterval)}
	f.patch.register(f)
	f.start.register(f)
	read := func(name string, timeout time.Duration) peer.Spec {
		return peer.Spec{Name: name, Access: peer.Members(), Timeout: timeout}
	}
	access := peer.NeedsFor(operationRequest.needs)
	f.operation = peer.Register(h.Peers, peer.Spec{Name: "operation", Access: access, Timeout: peer.RequestTimeout}, f.handleOperation)
	f.stopClients = peer.Register(h.Peers, peer.Spec{Name: "stop-clients", Access: access, Timeout: peer.RequestTimeout}, f.handleOperation)
	f.state = peer.Register(h.Peers, read("operation-state", pollLimit), f.handleState)
	f.takeover = peer.Register(h.Peers, read("takeover", takeoverTimeout), f.handleTakeover)
	f.inhibitors = peer.Register(h.Peers, read("inhibitors", core.QueryTimeout), f.handleInhibitors)
	f.busy = peer.Register(h.Peers, read("busy", busyTimeout), f.handleBusy)
	h.Operations = f
	h.Add(host.Hooks{
		Start: f.clusterOps.start, Follow: f.followClusterOps, Deadline: f.clusterOps.deadline, Configured: f.configureClusterOps,
		Admit: f.admit, Stepped: f.noteResult, Perform: f.perform, Gossip: f.clusterOps.publishedOperation, Describe: f.remotes.describe,
	})
	h.Add(host.Hooks{Follow: f.recovery.follow, Elected: f.recovery.hasLostPeer, Describe: f.recovery.describe})
	deafMaster := &deafMasterPart{Feature: f}
	h.Add(host.Hooks{Elected: deafMaster.hasChanged, Describe: deafMaster.describe})
	h.Add(host.Hooks{Follow: f.unsaved.follow, Deadline: f.unsaved.deadline, Describe: f.unsaved.describe})
	h.Add(host.Hooks{Follow: f.reconcileLock, Deadline: f.locks.deadline, Hold: f.locks.hold, Describe: f.locks.describe})
	h.Add(host.Hooks{Follow: f.recordPresence, Deadline: f.presence.deadline})
	h.Add(host.Hooks{Follow: f.patch.follow, Deadline: f.patch.deadline, Hold: f.patch.hold, Describe: f.patch.describe})
	h.Add(host.Hooks{Follow: f.start.follow, Deadline: f.start.deadline})

	return f
}

func (f *Feature) perform(now levels.Instant, action machine.Action) {
	switch action := action.(type) {
	case machine.RequestSwitchover:
		f.recovery.requestSwitchover(action)
	case machine.ReportOperationFinished:
		if operation := &action.Operation; f.clusterOps.machine != nil {
			f.sendClusterState(now)
			f.stepClusterOps(now, clusterops.OperationEnded{Number: operation.ID, Result: operation.Result, Error: operation.Error})
		}
	default:
	}
}
