package dbusapi

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/integration/privatebus"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestDoneSurvivesAgentRestart restarts the agent during a callback. Done must wait for it, and the
// component must not be invoked twice.
func TestDoneSurvivesAgentRestart(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	calls := make(chan receivedCall, 4)
	register(t, client, calls)
	tag := server.agent.invoke("naming")
	got := receive(t, "the invocation", calls)
	server.stop()
	answered := make(chan error, 1)
	go func() { answered <- client.Done(testContext(t), tag, nil) }()
	select {
	case err := <-answered:
		t.Fatalf("Done did not wait for the agent: %v", err)
	default:
	}
	bus.serve(t, server.agent)
	if err := receive(t, "the answer", answered); err != nil {
		t.Fatal(err)
	}
	if done := receive(t, "Done", server.agent.done); done.Tag != tag || !done.OK {
		t.Fatalf("done is %+v", done)
	}
	if len(calls) != 0 {
		t.Fatal("invoked twice")
	}
	if got.ctx.Err() == nil {
		t.Error("the context of an answered invocation has not ended")
	}
}

// TestDoneIsRepeatedAfterAStoppingAgent answers while the agent still has its bus name, and its loop has ended.
func TestDoneIsRepeatedAfterAStoppingAgent(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	calls := make(chan receivedCall, 1)
	register(t, client, calls)
	agent := server.agent
	tag := agent.invoke("naming")
	receive(t, "the invocation", calls)
	agent.mu.Lock()
	agent.fail["Done"] = levels.ErrAgentStops
	agent.mu.Unlock()
	var attempts atomic.Int32
	agent.setHook(func(call string, _ any) {
		agent.mu.Lock()
		defer agent.mu.Unlock()
		if call == "Done" && attempts.Add(1) == 2 {
			delete(agent.fail, "Done")
		}
	})
	if err := client.Done(testContext(t), tag, nil); err != nil {
		t.Fatal(err)
	}
	if done := receive(t, "Done", agent.done); done.Tag != tag || !done.OK {
		t.Fatalf("done is %+v", done)
	}
}

// TestLostReplyToDoneIsSuccess loses the reply to Done. The repeated Done gets NoSuchInvocation,
// which counts as success.
func TestLostReplyToDoneIsSuccess(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	calls := make(chan receivedCall, 1)
	register(t, client, calls)
	tag := server.agent.invoke("naming")
	receive(t, "the invocation", calls)
	reached, release := make(chan struct{}), make(chan struct{})
	server.agent.setHook(func(call string, _ any) {
		if call == "Done" {
			close(reached)
			<-release
		}
	})
	answered := make(chan error, 1)
	go func() { answered <- client.Done(testContext(t), tag, nil) }()
	receiveClosed(t, "Done at the agent", reached)
	server.agent.setHook(nil)
	// The connection breaks after the agent has received Done and before it replies.
	_ = server.session.Load().conn.Close()
	close(release)
	if done := receive(t, "Done", server.agent.done); done.Tag != tag {
		t.Fatalf("done is %+v", done)
	}
	if err := receive(t, "the answer", answered); err != nil {
		t.Fatal(err)
	}
}

// TestFirstInvocationIsNoRepetition lets the list of open invocations overtake the signal, as it can right after Connect.
func TestFirstInvocationIsNoRepetition(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	calls := make(chan receivedCall, 4)
	register(t, client, calls)
	r := server.agent.now().Registrations[0]
	server.agent.update(func(s *Status) { s.Pending = []levels.InvocationView{{Tag: 77, Registration: r, Position: r.Position}} })
	link, err := client.current()
	if err != nil {
		t.Fatal(err)
	}
	client.mu.Lock()
	owner := link.owner
	client.mu.Unlock()
	if err := client.resync(testContext(t), link, owner); err != nil {
		t.Fatal(err)
	}
	if got := receive(t, "the invocation", calls).call; got.Tag != 77 || got.Resume {
		t.Fatalf("invocation is %+v", got)
	}
}

// TestMissedInvocationIsFound checks that a missed Callback signal is found in the list of open
// invocations, once.
func TestMissedInvocationIsFound(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	calls := make(chan receivedCall, 4)
	register(t, client, calls)
	server.stop()
	r := server.agent.now().Registrations[0]
	server.agent.update(func(s *Status) {
		s.Pending = []levels.InvocationView{{Tag: 77, Registration: r, Position: r.Position, Noboot: true, Failover: true}}
	})
	restarted := bus.serve(t, server.agent)
	got := receive(t, "the invocation", calls).call
	if got.Tag != 77 || !got.Noboot || !got.Failover || !got.Resume {
		t.Fatalf("invocation is %+v", got)
	}
	// A restarted agent sends it again. The client ignores the repetition.
	if err := restarted.Invoke(machine.Invoke{Tag: 77, Registration: r, Position: r.Position, Resume: true}); err != nil {
		t.Fatal(err)
	}
	if err := client.Done(testContext(t), 77, nil); err != nil {
		t.Fatal(err)
	}
	// It is ignored after the answer, too.
	if err := restarted.Invoke(machine.Invoke{Tag: 77, Registration: r, Position: r.Position, Resume: true}); err != nil {
		t.Fatal(err)
	}
	if _, err := client.Status(testContext(t)); err != nil { // the reply arrives after the signal
		t.Fatal(err)
	}
	client.mu.Lock()
	defer client.mu.Unlock()
	if client.openInvocations[77] != nil || len(calls) != 0 {
		t.Fatal("invoked twice")
	}
}

// TestClientRegistersAgainAfterAgentRestart starts an agent without registrations and invocations.
// The context of the invocation must end, and the registration must be repeated.
func TestClientRegistersAgainAfterAgentRestart(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	calls := make(chan receivedCall, 4)
	register(t, client, calls)
	tag := server.agent.invoke("naming")
	got := receive(t, "the invocation", calls)
	server.stop()
	server.agent.update(func(s *Status) { s.Pending, s.Registrations = nil, nil })
	bus.serve(t, server.agent)
	receiveClosed(t, "the end of the invocation's context", got.ctx.Done())
	waitRegistered(t, client, "naming")
	if err := client.Done(testContext(t), tag, nil); !errors.Is(err, levels.ErrNoSuchInvocation) {
		t.Errorf("an answer to a closed invocation gave %v", err)
	}
}

// TestHealthIsReportedAgain restarts an agent that forgets its registrations. The client must repeat its last report,
// and only while the component is unhealthy.
func TestHealthIsReportedAgain(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	ctx := testContext(t)
	if err := client.ReportHealth(ctx, "naming", nil); !errors.Is(err, levels.ErrNoSuchRegistration) {
		t.Errorf("a report without a registration gave %v, want %v", err, levels.ErrNoSuchRegistration)
	}
	register(t, client, make(chan receivedCall, 4))
	report := func(failure error, want string) {
		t.Helper()
		if err := client.ReportHealth(ctx, "naming", failure); err != nil {
			t.Fatal(err)
		}
		if got := receive(t, "the report", server.agent.health); got != want {
			t.Errorf("report: got %q, want %q", got, want)
		}
	}
	restart := func() {
		t.Helper()
		server.stop()
		server.agent.update(func(s *Status) { s.Registrations = nil })
		server = bus.serve(t, server.agent)
	}
	report(errors.New("no disk"), "naming false no disk")
	restart()
	if got := receive(t, "the repeated report", server.agent.health); got != "naming false no disk" {
		t.Errorf("after a restart of the agent: got %q, want the last report", got)
	}
	restart()
	receive(t, "the second repetition", server.agent.health)
	report(nil, "naming true ")
	restart()
	report(errors.New("no network"), "naming false no network") // the first report after the restart
	if err := client.Unregister(ctx, "naming", position(levels.Init, 3)); err != nil {
		t.Fatal(err)
	}
	register(t, client, make(chan receivedCall, 4))
	restart()
	report(errors.New("no memory"), "naming false no memory")
}

// TestRegisterWaitsForTheAgent starts a service before the agent.
func TestRegisterWaitsForTheAgent(t *testing.T) {
	bus := startBus(t, privatebus.Open)
	client := bus.client(t)
	if _, err := client.Status(testContext(t)); !errors.Is(err, ErrNoAgent) || err.Error() != ErrNoAgent.Error() {
		t.Fatalf("without an agent: %v", err)
	}
	short, cancel := context.WithCancel(testContext(t))
	refused := make(chan error, 1)
	go func() {
		refused <- client.Register(short, Registration{Component: "other", Sequence: levels.Init}, nil)
	}()
	cancel()
	if err := receive(t, "the end of the wait", refused); !errors.Is(err, context.Canceled) {
		t.Fatalf("gave %v", err)
	}
	registered := make(chan struct{})
	calls := make(chan receivedCall, 1)
	go func() {
		register(t, client, calls)
		close(registered)
	}()
	server := bus.serve(t, newFakeAgent())
	receiveClosed(t, "the registration", registered)
	server.agent.invoke("naming")
	receive(t, "the invocation", calls)
}

// TestForgedSignalsAreIgnored sends signals from another connection that look like the agent's.
func TestForgedSignalsAreIgnored(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	calls := make(chan receivedCall, 4)
	register(t, client, calls)
	canceled := make(chan string, 1)
	client.OnCanceled(func(sequence levels.Sequence, _ levels.Level) { canceled <- sequence.String() })
	events, err := client.Events(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	tag := server.agent.invoke("naming")
	got := receive(t, "the invocation", calls)
	forger := bus.Connect(t)
	to := client.link.name
	info := options()
	for _, message := range []*dbus.Message{
		signalMessage(to, RootPath, ManagerInterface, "Callback", uint64(5), RegistrationPath(7), "naming", "init", int32(3), uint64(0), info),
		signalMessage(to, RootPath, ManagerInterface, "SequenceCanceled", "init", int32(3), info),
		signalMessage(to, RootPath, ManagerInterface, "MasterReady", "evil", uint64(666), info),
		signalMessage(to, driverPath, driverName, "NameOwnerChanged", BusName, client.link.owner, forger.Names()[0]),
		signalMessage(to, RootPath, ManagerInterface, "Callback"),
	} {
		forger.Send(message, nil)
	}
	// A signal of the agent itself with wrong arguments must be ignored as well.
	server.session.Load().send(signalMessage(to, RootPath, ManagerInterface, "Callback", "nonsense"))
	server.session.Load().send(signalMessage(to, RootPath, ManagerInterface, "SequenceCanceled", "nonsense", int32(1), info))
	server.session.Load().send(signalMessage(to, RootPath, ManagerInterface, "MasterReady", "n1"))
	if err = forger.Object(BusName, RootPath).Call(peerInterface+".Ping", 0).Err; err != nil {
		t.Fatal(err)
	}
	server.agent.update(nil, machine.ReportMasterReady{Node: "n1"})
	if event := receive(t, "an event of the agent", events); event.Name != "MasterReady" {
		t.Errorf("the first event is %v", event)
	}
	if len(calls) != 0 || len(canceled) != 0 || got.ctx.Err() != nil {
		t.Errorf("a forged signal was accepted: %d calls, %d cancellations, %v", len(calls), len(canceled), got.ctx.Err())
	}
	if err = client.Done(testContext(t), tag, nil); err != nil {
		t.Error(err)
	}
}

// TestInvocationsComeInOrderAndReplaceOlderOnes checks that a newer invocation of the same
// registration ends the context of the older one.
func TestInvocationsComeInOrderAndReplaceOlderOnes(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	calls := make(chan receivedCall, 100)
	register(t, client, calls)
	r := server.agent.now().Registrations[0]
	var last receivedCall
	for tag := range levels.Tag(50) {
		if err := server.Invoke(machine.Invoke{Tag: tag + 1, Registration: r, Position: r.Position}); err != nil {
			t.Fatal(err)
		}
		if tag%10 != 9 {
			continue
		}
		for last.call.Tag != tag+1 {
			got := receive(t, "an invocation", calls)
			if got.call.Tag <= last.call.Tag {
				t.Fatalf("tag %d after %d", got.call.Tag, last.call.Tag)
			}
			if last.ctx != nil && last.ctx.Err() == nil {
				t.Fatalf("tag %d was not closed when %d arrived", last.call.Tag, got.call.Tag)
			}
			last = got
		}
	}
	if last.ctx.Err() != nil {
		t.Fatal("the newest invocation was closed")
	}
}

// TestClosedTagsAreNotDeliveredAgain applies an outdated list of open invocations. It contains
// replaced and canceled ones, which must not be delivered again.
func TestClosedTagsAreNotDeliveredAgain(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	calls := make(chan receivedCall, 100)
	register(t, client, calls)
	events, err := client.Events(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	r := server.agent.now().Registrations[0]
	invoke := func(tag levels.Tag) {
		if err := server.Invoke(machine.Invoke{Tag: tag, Registration: r, Position: r.Position}); err != nil {
			t.Fatal(err)
		}
	}
	unchanged := func() {
		server.agent.update(nil, machine.ReportMasterReady{Node: "n1"})
		receive(t, "an event", events)
		if len(calls) != 0 {
			t.Errorf("tag %d was delivered again", (<-calls).call.Tag)
		}
	}
	invoke(1)
	receive(t, "an invocation", calls)
	invoke(2)
	newest := receive(t, "an invocation", calls)
	invoke(1)
	if unchanged(); newest.ctx.Err() != nil {
		t.Error("the newest invocation was closed")
	}
	server.NotifyCanceled(machine.NotifyCanceled{Clients: []levels.ClientID{r.Client}, Sequence: r.Position.Sequence})
	invoke(2)
	if unchanged(); newest.ctx.Err() == nil {
		t.Error("the canceled invocation was not closed")
	}
}

// TestEventsReportAgentAndBusLoss checks the events for a restarted agent, and that the channel is
// closed when the bus is lost.
func TestEventsReportAgentAndBusLoss(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	events, err := client.Events(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	server.stop()
	if got := receive(t, "an event", events); got.Name != EventAgentLost {
		t.Fatalf("got %v", got)
	}
	bus.serve(t, server.agent)
	if got := receive(t, "an event", events); got.Name != EventAgentFound {
		t.Fatalf("got %v", got)
	}
	bus.Stop()
	for open := true; open; {
		select {
		case _, open = <-events:
		case <-testContext(t).Done():
			t.Fatal("the channel is still open")
		}
	}
	if _, err = client.Status(testContext(t)); !errors.Is(err, ErrNoBus) {
		t.Fatalf("without a bus: %v", err)
	}
	if _, err = client.WaitOperation(testContext(t), 1); !errors.Is(err, ErrNoBus) {
		t.Fatalf("waiting without a bus: %v", err)
	}
}

// TestSlowReaderGetsMissedEvent sends more events than fit into the channel.
func TestSlowReaderGetsMissedEvent(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	events, err := client.Events(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	for term := range levels.Term(maxEvents + 100) {
		server.agent.update(nil, machine.ReportMasterReady{Node: "n1", Term: term})
	}
	if _, err = client.Status(testContext(t)); err != nil { // the reply arrives after all signals
		t.Fatal(err)
	}
	for range maxEvents - 1 {
		if got := receive(t, "an event", events); got.Name != "MasterReady" {
			t.Fatalf("got %v", got)
		}
	}
	server.agent.update(nil, machine.ReportMasterReady{Node: "n1", Term: 5000})
	if got := receive(t, "the missed event", events); got.Name != EventMissed {
		t.Fatalf("got %v", got)
	}
	if got := receive(t, "an event", events); got.Fields["term"] != uint64(5000) {
		t.Fatalf("got %v", got)
	}
}

// TestClosedClient checks that contexts of invocations end with the client, and that later calls
// return ErrClosed.
func TestClosedClient(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	calls := make(chan receivedCall, 1)
	register(t, client, calls)
	server.agent.invoke("naming")
	got := receive(t, "the invocation", calls)
	name := client.link.name
	if err := client.Close(); err != nil {
		t.Fatal(err)
	}
	if got.ctx.Err() == nil {
		t.Error("the context of the invocation has not ended")
	}
	if _, err := client.Status(testContext(t)); !errors.Is(err, ErrClosed) {
		t.Errorf("status gave %v", err)
	}
	if err := client.Register(testContext(t), Registration{Component: "x", Sequence: levels.Init}, nil); !errors.Is(err, ErrClosed) {
		t.Errorf("register gave %v", err)
	}
	if err := client.Close(); err != nil {
		t.Error(err)
	}
	if vanished := receive(t, "the end of the client", server.agent.vanished); string(vanished) != name {
		t.Errorf("%s vanished, want %s", vanished, name)
	}
}
