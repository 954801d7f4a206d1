package dbusapi

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/integration/privatebus"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

func (a *fakeAgent) Fence(_ context.Context, request levels.FenceRequest) (uint64, error) {
	return 1, a.recordCall("Fence", request)
}

func (*fakeAgent) FenceHistory(context.Context, levels.NodeID, int) ([]string, error) {
	return nil, nil
}

func (*fakeAgent) NodeLog(context.Context, levels.NodeID, int) ([]string, error) { return nil, nil }

func (a *fakeAgent) Migrate(_ context.Context, _ levels.NodeID, request, _ string) (string, error) {
	return "{}", a.recordCall("Migrate", request)
}

func (a *fakeAgent) StartService(_ context.Context, request levels.ServiceRequest) error {
	return a.recordCall("StartService", request)
}

func (a *fakeAgent) MergeNode(_ context.Context, request levels.MergeRequest) error {
	return a.recordCall("MergeNode", request)
}

// sampleCall has valid arguments, and the polkit action that it needs.
type sampleCall struct {
	member    string
	arguments []any
	action    string
}

// changing returns the calls of the Manager that need an authorization.
func changing() []sampleCall {
	none, zero := map[string]dbus.Variant{}, uint64(0)
	calls := []sampleCall{
		{"RegisterCallback", []any{"naming", "init", int32(1), none}, "register"},
		{"UnregisterCallback", []any{RegistrationPath(1)}, "register"},
		{"Done", []any{uint64(1), int32(0), ""}, "register"},
		{"ReportHealth", []any{"naming", true, ""}, "register"},
		{"SubscribeCancellation", []any{zero}, "register"},
		{"AddInSync", []any{"db", uint64(3), []string{"n2"}, zero}, "register"},
		{"RemoveInSync", []any{"db", uint64(3), []string{"n2"}, zero}, "register"},
		{"ReportReplicas", []any{"db", []replicaRow{}, zero}, "register"},
		{"ReportSetAside", []any{"db", []setAsideRow{}, zero}, "register"},
		{"ReportStandby", []any{"db", zero, zero}, "register"},
		{"SetCheckpoint", []any{"app", uint64(3), []byte("x"), zero}, "register"},
		{"GetCheckpoint", []any{"app", zero}, "register"},
		{"DeleteInSync", []any{"db", uint64(3), zero}, "failover"},
		{"PlanOperation", []any{"shutdown", "", zero, none}, "shutdown"},
		{"ListObstacles", []any{"shutdown", "", zero, none}, "shutdown"},
		{"Shutdown", []any{"noboot"}, "shutdown"},
		{"Switchover", []any{""}, "switchover"},
		{"Lock", []any{""}, "disqualify"},
		{"Unlock", []any{""}, "qualify"},
		{"Retry", []any{"init", zero}, "sequence"},
		{"Skip", []any{"init", zero}, "sequence"},
		{"Abort", []any{"init", zero}, "sequence"},
		{"Sync", []any{zero}, "sequence"},
		{"Reload", []any{zero}, "reload"},
		{"Keys", []any{"list", "", zero}, "keys"},
		{"Keys", []any{"rotate", "", zero}, "keys"},
		{"Keys", []any{"remove", "0123456789ab", zero}, "keys"},
		{"ResetVoter", []any{zero}, "voter"},
		{"Failover", []any{"n1", zero, none}, "failover"},
		{"Pause", []any{uint64(1e6), zero, none}, "pause"},
		{"Resume", []any{zero}, "pause"},
		{"ForgetCluster", []any{zero}, "voter"},
		{"MergeNode", []any{"n2", zero}, "voter"},
		{"Apply", []any{[]byte("x"), zero, none}, "apply"},
		{"ApplyConfiguration", []any{[]byte("x"), zero, none}, "apply"},
		{"PlanConfiguration", []any{[]byte("x"), zero, none}, "apply"},
		{"EndCompat", []any{zero}, "apply"},
		{"ConfigHistory", []any{zero}, "apply"},
		{"StartService", []any{"n2", "web.service", flagRestart, reasonOption("new certificates")}, "apply"},
		{"Migrate", []any{"n2", []byte("{}"), zero}, "apply"},
		{"Join", []any{"192.0.2.1", zero, none}, "apply"},
	}
	for _, operation := range []string{"disqualify", "qualify", "shutdown", "switchover", "start", "cluster-shutdown", "rolling-reboot"} {
		calls = append(calls, sampleCall{"RequestOperation", []any{operation, "", zero, none}, operation})
	}
	for _, action := range []string{"status", "test", "on"} {
		calls = append(calls, sampleCall{"Fence", []any{"n2", action, uint32(0), zero}, "fence"})
	}

	return calls
}

// reading returns the arguments of the methods that every user may call.
func reading() map[string][]any {
	const m, zero = ManagerInterface + ".", uint64(0)

	return map[string][]any{
		peerInterface + ".Ping": nil, peerInterface + ".GetMachineId": nil, introspectInterface + ".Introspect": nil,
		propertiesInterface + ".Get": {ManagerInterface, "Role"}, propertiesInterface + ".GetAll": {ManagerInterface},
		propertiesInterface + ".Set": {ManagerInterface, "Role", dbus.MakeVariant("vice")},
		m + "MasterReady":            nil, m + "GetConfig": {"channel"}, m + "GetStatus": {zero}, m + "GetInSync": {"db", zero},
		m + "GetPendingCallbacks": nil, m + "ListNodes": {zero}, m + "ListRegistrations": {zero}, m + "ListOperations": {zero},
		m + "ListMembers": {zero}, m + "History": {uint32(0), zero}, m + "NodeStatus": {"", zero}, m + "NodeHistory": {"", uint32(0), zero},
		m + "FenceHistory": {"", uint32(0), zero}, m + "Rollout": {uint64(1), zero}, m + "NodeLog": {"", uint32(0), zero},
	}
}

func TestEveryMethodHasASampleCall(t *testing.T) {
	served := New(Options{Backend: newFakeAgent()}).objects.methods
	samples := reading()
	policy, err := os.ReadFile("../contrib/dist/polkit-1/actions/org.cssc.agent1.policy")
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range changing() {
		samples[ManagerInterface+"."+row.member] = row.arguments
		if !strings.Contains(string(policy), `<action id="`+names.ActionPrefix+row.action+`">`) {
			t.Errorf("the policy lacks the action %s of %s", row.action, row.member)
		}
	}
	for name := range served {
		if _, isKnown := samples[name]; !isKnown {
			t.Errorf("no test calls %s as an ordinary user; add it to changing or reading", name)
		}
	}
}

// TestOrdinaryUserCanOnlyRead calls every method, without polkit and with one that denies everything.
func TestOrdinaryUserCanOnlyRead(t *testing.T) {
	for _, hasPolkit := range []bool{false, true} {
		bus, server := unprivileged(t)
		if hasPolkit {
			startPolkit(t, bus, func(string, uint32) (bool, bool) { return false, false })
		}
		conn := bus.Connect(t)
		server.agent.setHook(func(call string, _ any) { t.Errorf("polkit %v: the agent was called: %s", hasPolkit, call) })
		for _, row := range changing() {
			want := standardErrors + "AccessDenied"
			if hasPolkit && row.member == "SubscribeCancellation" {
				want = "" // it waits for a registration
			}
			for _, member := range []string{ManagerInterface + "." + row.member, row.member} {
				_, name, text := ask(t, conn, RootPath, member, row.arguments...)
				if name != want || !hasPolkit && !strings.Contains(text, "only root is authorized") {
					t.Errorf("polkit %v: %s gave %q: %s", hasPolkit, member, name, text)
				}
			}
		}
		if changes := len(server.agent.health); changes > 0 {
			t.Errorf("polkit %v: the agent got %d changes of in-sync sets", hasPolkit, changes)
		}
		server.agent.setHook(nil)
		for member, arguments := range reading() {
			if _, name, text := ask(t, conn, RootPath, member, arguments...); name != "" && name != standardErrors+"PropertyReadOnly" {
				t.Errorf("polkit %v: %s gave %s: %s", hasPolkit, member, name, text)
			}
		}
	}
}

func TestMethodWithoutPermissionIsDeniedToRoot(t *testing.T) {
	bus := startBus(t, privatebus.Open)
	server := bus.serve(t, newFakeAgent())
	server.objects.methods[ManagerInterface+".History"].permission = permission{}
	_, name, text := ask(t, bus.Connect(t), RootPath, ManagerInterface+".History", uint32(0), uint64(0))
	if name != standardErrors+"AccessDenied" {
		t.Errorf("got %q: %s", name, text)
	}
}

// TestOtherObjectsOnlyShow checks that no property is writable, and that only the Manager has methods.
func TestOtherObjectsOnlyShow(t *testing.T) {
	for name, text := range New(Options{Backend: newFakeAgent()}).objects.texts {
		var described struct {
			Methods    []struct{} `xml:"method"`
			Properties []struct {
				Name   string `xml:"name,attr"`
				Access string `xml:"access,attr"`
			} `xml:"property"`
		}
		if err := xml.Unmarshal([]byte(text), &described); err != nil || len(described.Properties) == 0 {
			t.Fatalf("%s has no properties: %v", name, err)
		}
		if name != ManagerInterface && len(described.Methods) > 0 {
			t.Errorf("%s has methods, which no test calls as an ordinary user", name)
		}
		for _, property := range described.Properties {
			if property.Access != "read" {
				t.Errorf("%s.%s is writable, but every user may call Set", name, property.Name)
			}
		}
	}
}

// withRuleFor returns a bus whose polkit allows only the action register for one component.
func withRuleFor(t *testing.T, component string) (*testBus, *runningServer) {
	t.Helper()
	bus, server := unprivileged(t)
	polkit := startPolkit(t, bus, func(action string, _ uint32) (bool, bool) { return action == names.ActionPrefix+"register", false })
	polkit.mu.Lock()
	defer polkit.mu.Unlock()
	polkit.component = component

	return bus, server
}

func TestRuleForOneComponentProtectsTheOthers(t *testing.T) {
	bus, server := withRuleFor(t, "naming")
	client, calls, ctx := bus.client(t), make(chan receivedCall, 1), testContext(t)
	var called list[string]
	server.agent.setHook(func(call string, _ any) { called.add(call) })
	register(t, client, calls)
	if got := called.all(); !slices.Equal(got, []string{"SubscribeCancellation", "Register"}) {
		t.Errorf("the agent got %v, want the subscription before the registration", got)
	}
	server.agent.invoke("naming")
	_, err := client.AddInSync(ctx, "naming", 3, "n2")
	err = errors.Join(err, client.ReportReplicas(ctx, "naming"), client.Done(ctx, receive(t, "the invocation", calls).call.Tag, nil))
	if err != nil {
		t.Errorf("the allowed component: %v", err)
	}
	_, added := client.AddInSync(ctx, "db", 3, "n2")
	_, removed := client.RemoveInSync(ctx, "db", 3, "n2")
	for what, err := range map[string]error{
		"add": added, "remove": removed, "report": client.ReportReplicas(ctx, "db"), "delete": client.DeleteInSync(ctx, "naming", 3),
		"register": client.Register(ctx, Registration{Component: "db", Sequence: levels.Init, Level: 1}, forwardCalls(calls)),
	} {
		if !errors.Is(err, ErrAccessDenied) {
			t.Errorf("%s gave %v, want a denial", what, err)
		}
	}
}

// TestRegistrantAnswersAfterRestartOfAgent has a registration that the running server has not authorized.
func TestRegistrantAnswersAfterRestartOfAgent(t *testing.T) {
	bus, server := withRuleFor(t, "naming")
	conn := bus.Connect(t)
	registration := levels.Registration{Component: "naming", Client: levels.ClientID(conn.Names()[0])}
	if _, err := server.agent.Register(testContext(t), registration); err != nil {
		t.Fatal(err)
	}
	done := []any{uint64(server.agent.invoke("naming")), int32(0), ""}
	if _, name, _ := ask(t, bus.Connect(t), RootPath, ManagerInterface+".Done", done...); name != standardErrors+"AccessDenied" {
		t.Errorf("another connection got %q", name)
	}
	if _, name, text := ask(t, conn, RootPath, ManagerInterface+".Done", done...); name != "" {
		t.Errorf("got %s: %s", name, text)
	}
}

// TestServiceCallsKeepTheirOrderDuringAuthorization sends more calls at once than may be authorized at a time, as libcssc does after
// it has reconnected.
func TestServiceCallsKeepTheirOrderDuringAuthorization(t *testing.T) {
	bus, server := unprivileged(t)
	startPolkit(t, bus, func(string, uint32) (bool, bool) { return true, false })
	object, answers := bus.Connect(t).Object(BusName, RootPath), make(chan *dbus.Call, 4*MaxAuthorizing)
	component := func(i int) string { return fmt.Sprint("c", i%2*i) } // every other call has a grant already
	for i := range cap(answers) {
		object.Go(ManagerInterface+".ReportReplicas", 0, answers, component(i), []replicaRow{}, uint64(0))
	}
	for i := range cap(answers) {
		if err := receive(t, "the reply", answers).Err; err != nil {
			t.Fatal(err)
		}
		if got := receive(t, "the report", server.agent.health); got != component(i)+" []" {
			t.Fatalf("call %d is %q", i, got)
		}
	}
}

func TestOneUserCannotUseUpTheAuthorizations(t *testing.T) {
	queue := newCallQueue()
	for range MaxAuthorizingAll {
		_ = queue.beginAuthorizing(&callerQueue{identity: identity{uid: 1000}}, false)
	}
	if err := queue.beginAuthorizing(&callerQueue{identity: identity{uid: 1001}}, false); err != nil {
		t.Error(err)
	}
}
