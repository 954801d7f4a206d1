package dbusapi

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/integration/privatebus"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestClientMethodsCallTheAgent checks the request that each client method sends.
func TestClientMethodsCallTheAgent(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	var recorded list[string]
	server.agent.setHook(func(call string, subject any) { recorded.add(fmt.Sprintf("%s %+v", call, subject)) })
	ctx := testContext(t)
	steps, err := client.PlanOperation(ctx, OperationRequest{Kind: levels.OperationSwitchover, To: "n2", Force: true, Reason: "r"})
	if err != nil || len(steps) != 2 {
		t.Errorf("plan is %q, %v", steps, err)
	}
	if _, err = client.RequestOperation(ctx, OperationRequest{Kind: levels.OperationShutdown, Node: "n1", Mode: levels.ModeHalt, CallbacksOnly: true}); err != nil {
		t.Error(err)
	}
	if _, err = client.RequestOperation(ctx, OperationRequest{Kind: levels.OperationShutdown, Node: "n9"}); !errors.Is(err, levels.ErrNoSuchNode) {
		t.Errorf("another node gave %v", err)
	}
	if _, err = client.RequestOperation(ctx, OperationRequest{Kind: levels.OperationShutdown, Node: levels.NodeID(strings.Repeat("n", MaxNodeName+1))}); !errors.Is(err, levels.ErrNoSuchNode) {
		t.Errorf("a long name gave %v", err)
	}
	if text, err := client.NodeStatusText(ctx, "n2"); err != nil || text != `{"node":"n2"}` {
		t.Errorf("status of n2 is %s, %v", text, err)
	}
	if _, err = client.NodeStatusText(ctx, "n9"); !errors.Is(err, levels.ErrUnreachable) {
		t.Errorf("status of an unreachable node gave %v", err)
	}
	if there, err := client.NodeHistory(ctx, "n2", 2); err != nil || len(there) != 2 {
		t.Errorf("history of n2 is %q, %v", there, err)
	}
	records, err := client.History(ctx, 2)
	if err != nil || len(records) != 2 {
		t.Errorf("history is %q, %v", records, err)
	}
	err = errors.Join(client.Retry(ctx, levels.Init), client.Skip(ctx, levels.Shut), client.Abort(ctx, levels.Promote), client.Sync(ctx), client.Reload(ctx))
	if err != nil {
		t.Error(err)
	}
	views, err := client.Keys(ctx, levels.KeyRequest{Verb: levels.KeysRotate})
	if got := fmt.Sprintf("%+v", views); err != nil || got != "[{Key:0011223344aa Primary:true Nodes:[n1 n2] Missing:[]} {Key:ffeeddccbb99 Primary:false Nodes:[n1] Missing:[n2]}]" {
		t.Errorf("keys are %s, %v", got, err)
	}
	if err = errors.Join(client.ResetVoter(ctx), client.Failover(ctx, levels.FailoverRequest{Fenced: "n1", Reason: "r", Force: true})); err != nil {
		t.Error(err)
	}
	if err = client.Failover(ctx, levels.FailoverRequest{Fenced: "n9"}); !errors.Is(err, levels.ErrNoSuchNode) {
		t.Errorf("failover of an unknown node gave %v", err)
	}
	large := strings.Repeat("# a file that is longer than a call\n", 1000)
	if plan, err := client.Apply(ctx, levels.ApplyRequest{File: []byte(large), Reason: "r"}); err != nil || len(plan) != 1 {
		t.Errorf("Apply = %q, %v", plan, err)
	}
	if plan, err := client.Join(ctx, levels.JoinRequest{Address: "a", Keyring: "/k", DryRun: true}); err != nil || len(plan) != 1 {
		t.Errorf("Join = %q, %v", plan, err)
	}
	if err := client.ForgetCluster(ctx); err != nil {
		t.Error(err)
	}
	requests := server.agent.operations()
	by := requests[0].By
	if requests[0] != (machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n2", Force: true, Reason: "r", By: by, DryRun: true}) {
		t.Errorf("planned %+v", requests[0])
	}
	if requests[1] != (machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeHalt, CallbacksOnly: true, By: by}) {
		t.Errorf("requested %+v", requests[1])
	}
	if got := strings.Join(recorded.all()[3:], ", "); got != "NodeStatus n2, NodeHistory n2, History 2, History 2, Retry init, Skip shut, Abort promote, Sync <nil>, Reload <nil>, "+
		"Keys {Verb:rotate Key: By:"+by+"}, ResetVoter <nil>, Failover {Fenced:n1 Reason:r By:"+by+
		" AcceptsDataLoss:false Force:true IsLastResort:false}, "+
		"Apply "+large+" r false, Join a /k true, ForgetCluster <nil>" {
		t.Errorf("calls: %s", got)
	}
}

// TestWaitOperationSurvivesAgentRestart also covers unrelated events, unknown operations and a
// canceled context.
func TestWaitOperationSurvivesAgentRestart(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	id, err := client.RequestOperation(testContext(t), OperationRequest{Kind: levels.OperationDisqualify})
	if err != nil {
		t.Fatal(err)
	}
	type result struct {
		view levels.OperationView
		err  error
	}
	ended := make(chan result, 1)
	go func() {
		view, err := client.WaitOperation(testContext(t), id)
		ended <- result{view, err}
	}()
	// WaitOperation waits as soon as its subscription exists.
	for subscribed := false; !subscribed; {
		if _, err = client.Status(testContext(t)); err != nil {
			t.Fatal(err)
		}
		client.mu.Lock()
		subscribed = len(client.subscriptions) == 1
		client.mu.Unlock()
	}
	server.agent.update(nil, machine.ReportMasterReady{Node: "n1"})
	server.stop()
	bus.serve(t, server.agent)
	server.agent.finish(id, levels.ResultDone, "")
	if got := receive(t, "the end", ended); got.err != nil || got.view.Result != levels.ResultDone {
		t.Fatalf("it ended with %+v", got)
	}
	if _, err = client.WaitOperation(testContext(t), 99); err == nil || !strings.Contains(err.Error(), "no longer knows it") {
		t.Errorf("an unknown operation gave %v", err)
	}
	short, cancel := context.WithCancelCause(t.Context())
	running, err := client.RequestOperation(testContext(t), OperationRequest{Kind: levels.OperationQualify})
	if err != nil {
		t.Fatal(err)
	}
	reason := errors.New("enough")
	cancel(reason)
	if _, err = client.WaitOperation(short, running); !errors.Is(err, context.Canceled) && !errors.Is(err, reason) {
		t.Errorf("a canceled wait gave %v", err)
	}
}

// fakeSystemd returns the unit of any process.
type fakeSystemd struct{ requests chan uint32 }

// GetUnitByPID implements the method of systemd.
func (s *fakeSystemd) GetUnitByPID(pid uint32) (dbus.ObjectPath, *dbus.Error) {
	s.requests <- pid

	return "/org/freedesktop/systemd1/unit/my_2dservice_401_2eservice", nil
}

// TestTheUnitOfAClientIsKnown checks that the unit of a client is read once and stored with its registrations. While
// systemd cannot be asked, it is unknown, and the next registrations ask again, but not all of them.
func TestTheUnitOfAClientIsKnown(t *testing.T) {
	bus, server := start(t)
	client, impatient := bus.client(t), bus.client(t)
	want := map[string]string{}
	registerFor := func(c *Client, component, unit string) {
		t.Helper()
		want[component] = unit
		if err := c.Register(testContext(t), Registration{Component: component, Sequence: levels.Shut, Level: levels.Last}, nil); err != nil {
			t.Fatal(err)
		}
	}
	registerFor(client, "early", "")
	for i := range maxUnitTries {
		registerFor(impatient, fmt.Sprintf("impatient-%d", i), "")
	}
	systemd := &fakeSystemd{requests: make(chan uint32, 10)}
	conn := bus.Connect(t)
	if err := conn.Export(systemd, systemdPath, systemdManager); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.RequestName(systemdName, dbus.NameFlagDoNotQueue); err != nil {
		t.Fatal(err)
	}
	registerFor(impatient, "impatient", "")
	registerFor(client, "naming", "my-service@1.service")
	registerFor(client, "other", "my-service@1.service")
	got := map[string]string{}
	for _, r := range server.agent.now().Registrations {
		got[r.Component] = r.Unit
	}
	if !maps.Equal(got, want) {
		t.Errorf("units: got %v, want %v", got, want)
	}
	if len(systemd.requests) != 1 {
		t.Errorf("systemd got %d requests, want 1", len(systemd.requests))
	}
}

// TestUnitIsKnownSoonAfterRestartOfTheBus checks that a request waits for systemd, which returns to the bus a moment later.
func TestUnitIsKnownSoonAfterRestartOfTheBus(t *testing.T) {
	bus := privatebus.Start(t, privatebus.Open, "--systemd-activation")
	sent := make(chan bool, 1)
	conn := bus.Connect(t, dbus.WithOutgoingInterceptor(func(message *dbus.Message) {
		if message.Headers[dbus.FieldMember].Value() == "GetUnitByPID" {
			sent <- true
		}
	}))
	type result struct {
		unit string
		err  error
	}
	answers := make(chan result, 1)
	go func() {
		unit, err := (&session{conn: conn}).unitOf(testContext(t), 77)
		answers <- result{unit, err}
	}()
	receive(t, "the request", sent)
	if err := conn.BusObject().CallWithContext(testContext(t), driverName+".GetId", 0).Err; err != nil { // the bus has the request before
		t.Fatal(err)
	}
	systemd := bus.Connect(t)
	if err := systemd.Export(&fakeSystemd{requests: make(chan uint32, 1)}, systemdPath, systemdManager); err != nil {
		t.Fatal(err)
	}
	if _, err := systemd.RequestName(systemdName, dbus.NameFlagDoNotQueue); err != nil {
		t.Fatal(err)
	}
	if got := receive(t, "the unit", answers); got.unit != "my-service@1.service" || got.err != nil {
		t.Errorf("unit: got %q, %v", got.unit, got.err)
	}
}

// TestLongReasonsAreTruncated checks that no character is split.
func TestLongReasonsAreTruncated(t *testing.T) {
	for text, want := range map[string]string{"short": "short", "1234567890": "1234567890", "12345678901": "1234567…", "äöüäöü": "äöü…"} {
		if got := shorten(text, 10); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
	bus, server := start(t)
	client := bus.client(t)
	calls := make(chan receivedCall, 1)
	register(t, client, calls)
	server.agent.invoke("naming")
	tag := receive(t, "the invocation", calls).call.Tag
	if err := client.Done(testContext(t), tag, errors.New(strings.Repeat("ü\x1b", 2000))); err != nil {
		t.Fatal(err)
	}
	if done := receive(t, "Done", server.agent.done); len(done.Message) > MaxMessage || !strings.HasSuffix(done.Message, "…") {
		t.Errorf("message has %d bytes: %q", len(done.Message), done.Message)
	}
}

// TestFailureTextIsNeverRefused answers without a client library, because a refused answer would leave
// the callback open until its time limit.
func TestFailureTextIsNeverRefused(t *testing.T) {
	bus, server := start(t)
	conn := bus.Connect(t)
	for text, want := range map[string]string{
		"caf\uFFFD is full":               "caf\uFFFD is full",
		"line 1\r\nline 2\nline 3":        "line 1 line 2 line 3",
		"\x1b[31mred\u009b":               "?[31mred?",
		strings.Repeat("x", MaxMessage+1): strings.Repeat("x", MaxMessage-len("…")) + "…",
	} {
		if _, name, problem := ask(t, conn, RootPath, ManagerInterface+".RegisterCallback", "naming", "init", int32(3), options()); name != "" {
			t.Fatal(name, problem)
		}
		tag := server.agent.invoke("naming")
		if _, name, problem := ask(t, conn, RootPath, ManagerInterface+".Done", uint64(tag), StatusError, text); name != "" {
			t.Fatalf("%q: %s: %s", text, name, problem)
		}
		if done := receive(t, "Done", server.agent.done); done.Message != want {
			t.Errorf("%q became %q, want %q", text, done.Message, want)
		}
		server.agent.update(func(s *Status) { s.Registrations = nil })
	}
	if _, name, problem := ask(t, conn, RootPath, ManagerInterface+".RequestOperation", "disqualify", "", uint64(0), options("reason", "disk\n\uFFFD")); name != "" {
		t.Fatal(name, problem)
	}
	if got := server.agent.operations()[0].Reason; got != "disk \uFFFD" {
		t.Errorf("reason is %q", got)
	}
}

// TestClientReadsLargeReplies requests a history of more than the agent reads from its clients.
func TestClientReadsLargeReplies(t *testing.T) {
	bus, server := start(t)
	server.agent.history = slices.Repeat([]string{`{"text":"` + strings.Repeat("x", 16<<10) + `"}`}, 200)
	records, err := bus.client(t).History(testContext(t), 0)
	if err != nil || !slices.Equal(records, server.agent.history) {
		t.Errorf("%d records, %v", len(records), err)
	}
}

// TestClosedTagsAreBounded checks that only the newest tags are kept.
func TestClosedTagsAreBounded(t *testing.T) {
	a := newClosedTags()
	for tag := range levels.Tag(maxClosedTags + 10) {
		a.add(tag)
		a.add(tag)
	}
	if len(a.tags) != maxClosedTags || a.tags[9] || !a.tags[10] || !a.tags[maxClosedTags+9] {
		t.Errorf("%d tags are stored", len(a.tags))
	}
}
