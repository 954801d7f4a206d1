package simulate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// simulatedMethods are those of the bus that call a method in this file, or only read the status.
const simulatedMethods = "RegisterCallback UnregisterCallback Done ReportHealth SubscribeCancellation GetCheckpoint SetCheckpoint " +
	"GetPendingCallbacks MasterReady GetStatus ListNodes ListRegistrations ListOperations ListMembers"

func (n *node) checkMethod(name string) error {
	if slices.Contains(strings.Fields(simulatedMethods), name) {
		return nil
	}
	n.locked(func() { n.app.Say("  not simulated: %s", name) })

	return fmt.Errorf("%w: cssc simulate does not simulate %s; test that on a cluster", levels.ErrRefused, name)
}

func (n *node) request(event machine.Event) (result machine.Result) {
	n.locked(func() { result = n.step(event) })

	return result
}

// WaitPublished waits for a step in progress, because each one publishes.
func (n *node) WaitPublished(context.Context) { n.locked(func() {}) }

func (n *node) Register(_ context.Context, r levels.Registration) (levels.RegistrationID, error) {
	if r.Unit == "" {
		r.Unit = programUnit
	} else {
		r.Caller = programUnit
	}
	n.locked(func() { n.registeredAt = n.app.Boot() })
	result := n.request(machine.Registered{Registration: r})
	if result.Err != nil {
		n.locked(func() { n.fail("%w", result.Err) })
	} else if r.Position.Sequence == levels.NodeChange {
		joined := levels.PeerChange{Node: peer, Address: "192.0.2.2", Event: levels.PeerJoined}
		n.request(machine.NodesObserved{Nodes: []machine.NodeObservation{{PeerChange: joined}}, IsComplete: true})
	}

	return levels.RegistrationID(result.ID), result.Err
}

func (n *node) Unregister(_ context.Context, client levels.ClientID, id levels.RegistrationID) error {
	return n.request(machine.Unregistered{ID: id, Client: client}).Err
}

func (n *node) Done(_ context.Context, done machine.CallbackDone) error { return n.request(done).Err }

func (n *node) ReportHealth(_ context.Context, health machine.ComponentHealth) error {
	return n.request(health).Err
}

func (n *node) SubscribeCancellation(_ context.Context, client levels.ClientID) error {
	return n.request(machine.CancellationSubscribed{Client: client}).Err
}

func (n *node) ClientVanished(client levels.ClientID) {
	n.request(machine.ClientVanished{Client: client})
}

func (n *node) BusLost() {
	n.locked(func() {
		n.fail("the private bus has ended")
		n.isOver = true
	})
}

func (n *node) Checkpoint(_ context.Context, component string) (found levels.Checkpoint, _ error) {
	n.locked(func() { found = n.cluster.Checkpoints[component] })

	return found, nil
}

func (n *node) SetCheckpoint(_ context.Context, component string, term levels.Term, data []byte) (uint64, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.view.Master != self || n.view.Term != term {
		return 0, fmt.Errorf("save the checkpoint of %s: %w: this node is not the master of term %d", component, levels.ErrRefused, term)
	}
	next := agreed.State{Version: n.cluster.Version + 1, Checkpoints: maps.Clone(n.cluster.Checkpoints)}
	if err := next.SetCheckpoint(component, term, data); err != nil {
		return 0, fmt.Errorf("save the checkpoint of %s: %w", component, err)
	}
	n.cluster = next
	n.publish(nil)

	return next.Checkpoints[component].Version, nil
}
