package dbusapi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/integration/privatebus"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestTakenBusNameIsAnError starts a second server on the same bus. The first one must not be
// affected.
func TestTakenBusNameIsAnError(t *testing.T) {
	bus, _ := start(t)
	second := New(Options{Backend: newFakeAgent(), Address: bus.address})
	if err := second.Run(testContext(t)); !errors.Is(err, ErrNameTaken) || !strings.Contains(err.Error(), "stop it first") {
		t.Fatalf("the second server ended with %v", err)
	}
	if _, name, _ := ask(t, bus.Connect(t), RootPath, ManagerInterface+".GetStatus", uint64(0)); name != "" {
		t.Fatalf("the first server returned %s", name)
	}
}

// TestCallsBeforeFirstPublishReturnTryAgain checks a starting agent, and the calls after Run has
// ended.
func TestCallsBeforeFirstPublishReturnTryAgain(t *testing.T) {
	bus := startBus(t, privatebus.Open)
	server := New(Options{Backend: newFakeAgent(), Address: bus.address})
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- server.Run(ctx) }()
	receiveClosed(t, "the server", server.Ready())
	client := bus.client(t)
	if _, err := client.Status(testContext(t)); !errors.Is(err, levels.ErrTryAgain) {
		t.Errorf("status gave %v", err)
	}
	conn := bus.Connect(t)
	for member, arguments := range map[string][]any{"GetAll": {ManagerInterface}, "Get": {ManagerInterface, "State"}} {
		if _, name, _ := ask(t, conn, RootPath, propertiesInterface+"."+member, arguments...); name != names.ErrorPrefix+"TryAgain" {
			t.Errorf("%s gave %q", member, name)
		}
	}
	if _, name, _ := ask(t, conn, RootPath, introspectInterface+".Introspect"); name != "" {
		t.Errorf("Introspect gave %s", name)
	}
	cancel()
	if err := receive(t, "the end", ended); err != nil {
		t.Errorf("Run returned %v after the end of its context", err)
	}
	if err := server.Invoke(machine.Invoke{}); !errors.Is(err, ErrNotConnected) {
		t.Errorf("invoke after the end gave %v", err)
	}
	server.NotifyCanceled(machine.NotifyCanceled{Clients: []levels.ClientID{":1.1"}})
	server.Publish(&Status{}, nil)
	if _, err := server.Alive(ctx, nil); !errors.Is(err, ErrNotConnected) {
		t.Errorf("alive after the end gave %v", err)
	}
}

// TestVanishedClientIsReportedInOrder checks that the end of a client is reported after its last
// call. Connections without a registration are not reported.
func TestVanishedClientIsReportedInOrder(t *testing.T) {
	bus, server := start(t)
	bystander, conn := bus.Connect(t), bus.Connect(t)
	ask(t, bystander, RootPath, ManagerInterface+".GetStatus", uint64(0))
	_ = bystander.Close()
	ask(t, conn, RootPath, ManagerInterface+".SubscribeCancellation", uint64(0))
	var recorded list[string]
	release := make(chan struct{})
	server.agent.setHook(func(call string, subject any) {
		<-release
		if r, isRegistration := subject.(levels.Registration); isRegistration {
			recorded.add(fmt.Sprint(call, " ", r.Position.Level))
		}
	})
	name := conn.Names()[0]
	for level := range int32(20) {
		conn.Object(BusName, RootPath).Go(ManagerInterface+".RegisterCallback", dbus.FlagNoReplyExpected, nil, "naming", "init", level, options())
	}
	_ = conn.Close()
	close(release)
	if got := receive(t, "the end of a client", server.agent.vanished); string(got) != name {
		t.Fatalf("%s vanished, want %s", got, name)
	}
	if calls := recorded.all(); len(calls) != 20 || calls[19] != "Register 19" {
		t.Fatalf("earlier calls of the agent are %q", calls)
	}
	select {
	case other := <-server.agent.vanished:
		t.Fatalf("%s vanished too", other)
	default:
	}
}

// TestAliveWatchesConnectedClients checks the clients that a restarted agent restores. The end of a
// connected one must be reported, even if it has never called this agent.
func TestAliveWatchesConnectedClients(t *testing.T) {
	bus, server := start(t)
	one, two := bus.Connect(t), bus.Connect(t)
	listed := []levels.ClientID{levels.ClientID(one.Names()[0]), levels.ClientID(two.Names()[0])}
	_ = two.Close()
	// The bus has processed the end when it no longer lists the name.
	for {
		all, err := server.session.Load().names(testContext(t))
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Contains(all, string(listed[1])) {
			break
		}
	}
	alive, err := server.Alive(testContext(t), append(slices.Clone(listed), ":99.99"))
	if err != nil || !alive[listed[0]] || alive[listed[1]] || alive[":99.99"] {
		t.Fatalf("alive are %v, %v", alive, err)
	}
	_ = one.Close()
	for got := receive(t, "the end of a client", server.agent.vanished); got != listed[0]; got = receive(t, "the end of a client", server.agent.vanished) {
		if got != listed[1] { // the signal for its end may arrive after Alive was called
			t.Fatalf("%s vanished, want %s", got, listed[0])
		}
	}
}

// TestServerSurvivesBusRestart checks that BusLost is reported and that the clients register again.
func TestServerSurvivesBusRestart(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	calls := make(chan receivedCall, 4)
	register(t, client, calls)
	for round := range 3 {
		bus.Restart(t)
		receive(t, "BusLost", server.agent.lost)
		waitRegistered(t, client, "naming")
		tag := server.agent.invoke("naming")
		if got := receive(t, "an invocation", calls).call; got.Tag != tag {
			t.Fatalf("round %d: invocation %d, want %d", round, got.Tag, tag)
		}
		if err := client.Done(testContext(t), tag, nil); err != nil {
			t.Fatal(err)
		}
	}
}

// TestBusShutdownReportsNoVanishedClients stops the bus normally. It then reports the end of each
// client before it closes the agent's connection.
func TestBusShutdownReportsNoVanishedClients(t *testing.T) {
	bus := startBus(t, privatebus.Open)
	before := bus.client(t)
	server := bus.serve(t, newFakeAgent())
	after := bus.client(t)
	calls := make(chan receivedCall, 8)
	register(t, before, calls)
	if err := after.Register(testContext(t), Registration{Component: "other", Sequence: levels.Init}, func(context.Context, Invocation) {}); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(bus.PID(), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	receive(t, "BusLost", server.agent.lost)
	select {
	case client := <-server.agent.vanished:
		t.Errorf("%s vanished, but it was the bus", client)
	default:
	}
	bus.Restart(t)
	waitRegistered(t, before, "naming")
	waitRegistered(t, after, "other")
}

// TestSignalsToVanishedClientsDisturbNoCall checks that the error replies of dbus-daemon to such
// signals are not taken for replies to calls.
func TestSignalsToVanishedClientsDisturbNoCall(t *testing.T) {
	_, server := start(t)
	dead := machine.Invoke{Registration: levels.Registration{Client: ":1.9999"}}
	for round := range 300 {
		// More signals than calls are sent, so their serial numbers would meet without firstSerial.
		for range 1 + round%3 {
			if err := server.Invoke(dead); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := server.Alive(testContext(t), nil); err != nil {
			t.Fatal(err)
		}
	}
}

// TestCancellationIsSubscribedAgain checks a client without registrations after a restart of the
// agent.
func TestCancellationIsSubscribedAgain(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	canceled := make(chan levels.Level, 1)
	client.OnCanceled(func(_ levels.Sequence, last levels.Level) { canceled <- last })
	if err := client.SubscribeCancellation(testContext(t)); err != nil {
		t.Fatal(err)
	}
	subscribed := make(chan levels.ClientID, 8)
	server.agent.setHook(func(call string, subject any) {
		if call == "SubscribeCancellation" {
			subscribed <- subject.(levels.ClientID)
		}
	})
	bus.Restart(t)
	who := receive(t, "the subscription", subscribed)
	server.NotifyCanceled(machine.NotifyCanceled{Clients: []levels.ClientID{who}, Sequence: levels.Promote, LastLevel: 4})
	if last := receive(t, "the cancellation", canceled); last != 4 {
		t.Fatalf("last level is %s", last)
	}
}

// waitRegistered waits until the agent has the registration again.
func waitRegistered(tb testing.TB, client *Client, component string) {
	tb.Helper()
	ctx := testContext(tb)
	err := client.retry(ctx, func() error {
		status, err := client.Status(ctx)
		if err == nil && slices.ContainsFunc(status.Registrations, func(r levels.Registration) bool { return r.Component == component }) {
			return nil
		}

		return errors.Join(levels.ErrTryAgain, err)
	})
	if err != nil {
		tb.Fatalf("%s is not registered again: %v", component, err)
	}
}

func TestStopSendsQueuedMessages(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	events, err := client.Events(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	server.agent.update(nil, machine.ReportMasterReady{Node: "n1", Term: 9})
	server.stop()
	if got := receive(t, "the last signal", events); got.Name != "MasterReady" || got.Fields["term"] != uint64(9) {
		t.Fatalf("got %v", got)
	}
	if got := receive(t, "the end", events); got.Name != EventAgentLost {
		t.Fatalf("got %v", got)
	}
	if server.result != nil {
		t.Fatal(server.result)
	}
}

func TestConnectWithoutABus(t *testing.T) {
	if _, err := Connect(testContext(t), ClientOptions{Address: "unix:path=/nonexistent/bus"}); !errors.Is(err, ErrNoBus) {
		t.Errorf("a missing bus gave %v", err)
	}
	if _, err := Connect(testContext(t), ClientOptions{Address: "nonsense"}); !errors.Is(err, ErrNoBus) || !strings.Contains(err.Error(), "unix:path=") {
		t.Errorf("nonsense gave %v", err)
	}
}
