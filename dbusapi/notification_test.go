package dbusapi

import (
	"context"
	"testing"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

func lostPeer() levels.PeerChange {
	return levels.PeerChange{Node: "n2", Address: "2001:db8::2", Event: levels.PeerLost}
}

// TestClientGetsNotifications follows a node and reconnects. The peer arrives in the signal and in the list of open
// invocations, and the status has both registrations.
func TestClientGetsNotifications(t *testing.T) {
	t.Parallel()
	bus, server := start(t)
	client := bus.client(t)
	calls, contexts := make(chan Invocation, 4), make(chan context.Context, 4)
	for _, r := range []Registration{{Component: "lb", Sequence: levels.NodeChange}, {Component: "db", Sequence: levels.Reconnect, Level: 2}} {
		err := client.Register(testContext(t), r, func(ctx context.Context, call Invocation) { calls <- call; contexts <- ctx })
		if err != nil {
			t.Fatal(err)
		}
	}
	if status, err := client.Status(testContext(t)); err != nil || len(status.Registrations) != 2 {
		t.Fatalf("got the status %+v, %v", status, err)
	}
	lb, db := server.agent.now().Registrations[0], server.agent.now().Registrations[1]
	for _, call := range []machine.Invoke{
		{Tag: 5, Registration: lb, Position: lb.Position, Peer: lostPeer(), Initial: true},
		{Tag: 6, Registration: db, Position: db.Position, Failover: true},
	} {
		if err := server.Invoke(call); err != nil {
			t.Fatal(err)
		}
		got := receive(t, "a call", calls)
		if got.Sequence != call.Position.Sequence || got.Peer != call.Peer || got.Initial != call.Initial || got.Failover != call.Failover {
			t.Errorf("got %+v, want %+v", got, call)
		}
	}
	ofNode, ofReconnect := receive(t, "a context", contexts), receive(t, "a context", contexts)
	server.NotifyCanceled(machine.NotifyCanceled{Clients: []levels.ClientID{db.Client}, Sequence: levels.Reconnect, LastLevel: 2})
	select {
	case <-ofReconnect.Done():
	case <-testContext(t).Done():
		t.Fatal("the call for reconnect was not canceled")
	}
	if ofNode.Err() != nil {
		t.Error("the call for node-change was canceled too")
	}

	pending := levels.InvocationView{Tag: 7, Registration: lb, Position: lb.Position, Peer: lostPeer(), Initial: true}
	rows := pendingRows(newSnapshot(&Status{Pending: []levels.InvocationView{pending}}), &call{sender: string(lb.Client)})
	row := rows.([]invocationRow)[0]
	if got, valid := newInvocation(row, row.entry); !valid || got.Peer != lostPeer() || !got.Initial {
		t.Errorf("the list has %+v", got)
	}
}

// TestLibcsscGetsNotifications does the same in C, and checks the errors of cssc_call_peer.
func TestLibcsscGetsNotifications(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	p.Exchange("register lb node-change 0 hold", "register OK")
	p.Exchange("register db reconnect 2 hold", "register OK")
	p.Exchange("notify", "notify OK")
	lb, db := server.agent.now().Registrations[0], server.agent.now().Registrations[1]
	if err := server.Invoke(machine.Invoke{Tag: 5, Registration: lb, Position: lb.Position, Peer: lostPeer(), Initial: true}); err != nil {
		t.Fatal(err)
	}
	p.ReadLine("callback 0x1 node-change 0 flags=4 .*")
	if err := server.Invoke(machine.Invoke{Tag: 6, Registration: db, Position: db.Position, Failover: true}); err != nil {
		t.Fatal(err)
	}
	p.ReadLine("callback 0x2 reconnect 2 flags=2 .*")
	p.Exchange("peer 0x2", "peer EINVAL .* one of reconnect, not of node-change")
	server.NotifyCanceled(machine.NotifyCanceled{Clients: []levels.ClientID{db.Client}, Sequence: levels.Reconnect, LastLevel: 2})
	p.ReadLine("canceled reconnect 2")
	p.Exchange("peer 0x2", "peer ESRCH .*")
	p.Exchange("peer 0x1", "peer OK n2 2001:db8::2 3")
}
