// Package fencing makes sure that the last master is out of the way where a lease does not prove it. It switches the power of other nodes,
// monitors their devices, arms the hardware watchdog, runs the takeover of two voters, and enforces require_stopped.
package fencing

import (
	"context"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/internal/decide/holder"
	"github.com/cssc-ha/cssc/internal/linux/fence"
	"github.com/cssc-ha/cssc/internal/linux/watchdog"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
)

// Runner runs a fence agent outside this process. It returns soon after ctx or the timeout of the device ends.
type Runner interface {
	Run(ctx context.Context, request fence.Request) fence.Result
}

// Watchdog reaches the guard and the count of resets. It is implemented by watchdog.Node, which documents the methods.
type Watchdog interface {
	Ask(ctx context.Context, request watchdog.Request) (watchdog.State, error)
	CountBoot(now levels.Instant) (budget watchdog.Budget, isNew bool, err error)
	ClearBudget() error
}

// Ports are those of agent.Ports. Fence and Watchdog can be nil.
type Ports struct {
	Fence    Runner
	Watchdog Watchdog
	Store    port.Store
}

// Feature has exported methods for tasks, except PowerOff.
type Feature struct {
	*host.Host

	ports      Ports
	holder     holderPart
	risks      riskPart
	watchdog   watchdogPart
	fence      fencePart
	successor  successorPart
	attempts   attemptPart
	lastResort lastResortPart

	boot         peer.Method[struct{}, bootResponse]
	history      peer.Method[peer.ListRequest, fenceHistoryResponse]
	checkDevices peer.Method[struct{}, struct{}]
	findings     peer.Method[findingsRequest, struct{}]
	hasStopped   peer.Method[struct{}, holder.Answer]
	askHolder    peer.Method[askHolderRequest, holder.Answer]
	declareOff   peer.Method[confirmOffRequest, confirmOffResponse]
}

// New adds the feature.
func New(h *host.Host, ports Ports) *Feature {
	f := &Feature{Host: h, ports: ports}
	f.holder = holderPart{Feature: f, proofs: holder.New()}
	f.risks = riskPart{Feature: f}
	f.watchdog = watchdogPart{Feature: f}
	f.fence = fencePart{Feature: f, running: map[*fenceAttempt]bool{}}
	f.successor = successorPart{Feature: f, writer: h.Register.NewKeeper("successor", successorInterval)}
	f.attempts = attemptPart{Feature: f}
	f.lastResort = lastResortPart{Feature: f}
	f.registerMethods()
	h.Add(host.Hooks{
		Follow: f.holder.follow, Deadline: f.holder.deadline, Hold: f.holder.hold, Elected: f.holder.noteEvent, Describe: f.holder.describe,
		Resync: f.risks.joinResync,
	})
	h.Add(host.Hooks{Start: f.watchdog.countBoot, Follow: f.watchdog.follow, Deadline: f.watchdog.deadline, Stepped: f.watchdog.noteUnlock})
	h.Add(host.Hooks{
		Start: f.fence.restore, Follow: f.fence.follow, Deadline: f.fence.deadline, Hold: f.fence.hold, Describe: f.fence.describe,
	})
	h.Add(host.Hooks{Follow: f.successor.follow, Deadline: f.successor.deadline, Describe: f.successor.describe})
	h.Add(host.Hooks{Follow: f.attempts.follow, Deadline: f.attempts.deadline, Elected: f.attempts.noteEvent})
	h.Add(host.Hooks{Follow: f.lastResort.follow, Deadline: f.lastResort.deadline, Hold: f.lastResort.hold})

	return f
}

func (f *Feature) registerMethods() {
	usual := func(name string, access peer.Access) peer.Spec {
		return peer.Spec{Name: name, Access: access, Timeout: peer.RequestTimeout, SkipsAbsent: true}
	}
	f.boot = peer.Register(f.Peers, peer.Spec{Name: "boot", Access: peer.Members(), Timeout: bootQueryTimeout}, f.handleBoot)
	f.history = peer.Register(f.Peers, usual("fence-history", peer.Members()), f.handleHistory)
	f.checkDevices = peer.Register(f.Peers, usual("check-fence-devices", peer.Needs(config.RemoteFence)), f.handleFenceCheck)
	// No setting keeps these out, because a node must not use a device that switches the wrong machine.
	f.findings = peer.Register(f.Peers, usual("fence-findings", peer.Members()), f.handleFenceFindings)
	spec := peer.Spec{Name: "has-stopped", Access: peer.Members(), Timeout: holderAskTimeout}
	f.hasStopped = peer.Register(f.Peers, spec, f.handleHasStopped)
	spec.Name = "ask-holder"
	f.askHolder = peer.Register(f.Peers, spec, f.handleAskHolder)
	spec = peer.Spec{Name: "confirm-off", Access: peer.Needs(config.RemoteFailover), Timeout: peer.RequestTimeout}
	f.declareOff = peer.Register(f.Peers, spec, f.handleConfirmOff)
}

// PowerOff is the one way to switch a node off, see fencePart.powerOff. It is for the event loop.
func (f *Feature) PowerOff(node levels.NodeID, cause string, done func(error)) (cancel func()) {
	return f.fence.powerOff(node, cause, done)
}

// SetMiswired records the evidence against a method, or clears it if evidence is empty. It is for tasks.
func (f *Feature) SetMiswired(ctx context.Context, method fence.Method, evidence string) error {
	return f.Tasks.Enter(ctx, func() { f.fence.setMiswired(method.Key(), evidence) })
}
