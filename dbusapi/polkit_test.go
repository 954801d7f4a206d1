package dbusapi

import (
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// fakePolkit is a polkit authority on the private bus.
type fakePolkit struct {
	mu        sync.Mutex
	answer    func(action string, flags uint32) (authorized, challenge bool)
	requests  chan string
	details   map[string]string
	cancelled chan string
	hang      chan struct{}
	// component, if set, limits the answer yes to the requests with that detail.
	component string
}

// hold delays all replies until release.
func (p *fakePolkit) hold() (release func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	hang := make(chan struct{})
	p.hang = hang

	return func() { close(hang) }
}

type polkitSubject struct {
	Kind    string
	Details map[string]dbus.Variant
}

type polkitAnswer struct {
	Authorized, Challenge bool
	Details               map[string]string
}

// CheckAuthorization implements the method of polkit.
func (p *fakePolkit) CheckAuthorization(
	subject polkitSubject, action string, details map[string]string, flags uint32, id string,
) (polkitAnswer, *dbus.Error) {
	p.mu.Lock()
	p.details = details
	answer, hang, component := p.answer, p.hang, p.component
	p.mu.Unlock()
	p.requests <- action + " " + subject.Kind + " " + subject.Details["name"].Value().(string) + " " + id
	if hang != nil {
		<-hang
	}
	yes, challenge := answer(action, flags)
	yes = yes && (component == "" || details["component"] == component)

	return polkitAnswer{yes, challenge, map[string]string{}}, nil
}

// CancelCheckAuthorization implements the method of polkit.
func (p *fakePolkit) CancelCheckAuthorization(id string) *dbus.Error {
	p.cancelled <- id

	return nil
}

// unprivileged returns a bus whose server treats every caller as unprivileged.
func unprivileged(t *testing.T) (*testBus, *runningServer) {
	t.Helper()
	bus, server := start(t)
	server.privileged = func(uint32) bool { return false }

	return bus, server
}

func startPolkit(t *testing.T, bus *testBus, answer func(action string, flags uint32) (bool, bool)) *fakePolkit {
	t.Helper()
	p := &fakePolkit{answer: answer, requests: make(chan string, 100), cancelled: make(chan string, 10)}
	conn := bus.Connect(t)
	if err := conn.Export(p, polkitPath, polkitInterface); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.RequestName(polkitName, dbus.NameFlagDoNotQueue); err != nil {
		t.Fatal(err)
	}

	return p
}

// TestPolkitAllows checks action and details of each request, and that the call is performed.
func TestPolkitAllows(t *testing.T) {
	bus, _ := unprivileged(t)
	polkit := startPolkit(t, bus, func(string, uint32) (bool, bool) { return true, false })
	conn := bus.Connect(t)
	for _, row := range changing() {
		conn = bus.Connect(t) // a connection keeps its grants
		_, name, text := ask(t, conn, RootPath, ManagerInterface+"."+row.member, row.arguments...)
		if name == standardErrors+"AccessDenied" {
			t.Errorf("%s gave %s: %s", row.member, name, text)
		}
		want := "org.cssc.agent1." + row.action + " system-bus-name " + conn.Names()[0] + " "
		if got := receive(t, "a request to polkit", polkit.requests); !strings.HasPrefix(got, want) {
			t.Errorf("%s: polkit got %q, want %q", row.member, got, want)
		}
	}
	ask(t, conn, RootPath, ManagerInterface+".RequestOperation", "switchover", "", uint64(0), options("to", "n2"))
	polkit.mu.Lock()
	defer polkit.mu.Unlock()
	if got := polkit.details; got["operation"] != "switchover" || got["node"] != "n1" || got["to"] != "n2" {
		t.Errorf("details are %v", got)
	}
}

// TestPolkitChallenges checks that only callers with interaction get a password dialog.
func TestPolkitChallenges(t *testing.T) {
	bus, _ := unprivileged(t)
	startPolkit(t, bus, func(_ string, flags uint32) (bool, bool) {
		return flags == polkitInteraction, flags != polkitInteraction
	})
	quiet := bus.client(t)
	if err := quiet.Reload(testContext(t)); !errors.Is(err, ErrInteractionNeeded) {
		t.Errorf("without interaction: %v", err)
	}
	open, err := Connect(testContext(t), ClientOptions{Address: bus.address, Interactive: true})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = open.Close() }()
	if err = open.Reload(testContext(t)); err != nil {
		t.Errorf("with interaction: %v", err)
	}
}

func TestPolkitDenies(t *testing.T) {
	bus, _ := unprivileged(t)
	startPolkit(t, bus, func(string, uint32) (bool, bool) { return false, false })
	client := bus.client(t)
	if err := client.Reload(testContext(t)); !errors.Is(err, ErrAccessDenied) || !strings.Contains(err.Error(), "org.cssc.agent1.reload") {
		t.Errorf("a denied call gave %v", err)
	}
}

func TestRollingRebootWithAUnitNeedsApplyToo(t *testing.T) {
	bus, _ := unprivileged(t)
	startPolkit(t, bus, func(action string, _ uint32) (bool, bool) { return action == "org.cssc.agent1.rolling-reboot", false })
	for _, member := range []string{".RequestOperation", ".PlanOperation"} {
		conn := bus.Connect(t)
		if _, name, text := ask(t, conn, RootPath, ManagerInterface+member, "rolling-reboot", "", uint64(0), options()); name != "" {
			t.Errorf("%s without a unit: %s", member, text)
		}
		_, _, text := ask(t, conn, RootPath, ManagerInterface+member, "rolling-reboot", "", uint64(0), options("run", "a.service"))
		if !strings.Contains(text, "org.cssc.agent1.apply") {
			t.Errorf("%s with a unit: %q, want it denied", member, text)
		}
	}
}

// TestPolkitTimeout has a polkit that does not answer. Other calls must not be delayed, and the
// number of open requests is limited.
func TestPolkitTimeout(t *testing.T) {
	bus, _ := unprivileged(t)
	polkit := startPolkit(t, bus, func(string, uint32) (bool, bool) { return true, false })
	release := polkit.hold()
	defer release()
	conn := bus.Connect(t)
	answers := make(chan *dbus.Call, MaxAuthorizing+1)
	for range MaxAuthorizing + 1 {
		conn.Object(BusName, RootPath).Go(ManagerInterface+".Reload", 0, answers, uint64(0))
	}
	first, _ := receive(t, "a refusal", answers).Err.(dbus.Error) //nolint:errorlint // godbus returns it bare
	if first.Name != names.ErrorPrefix+"Busy" {
		t.Errorf("a request beyond the limit gave %s", first.Name)
	}
	if _, name, _ := ask(t, conn, RootPath, ManagerInterface+".GetStatus", uint64(0)); name != "" {
		t.Errorf("meanwhile: %s", name)
	}
	for range MaxAuthorizing {
		refused, _ := receive(t, "the timeout", answers).Err.(dbus.Error) //nolint:errorlint // godbus returns it bare
		if refused.Name != standardErrors+"AccessDenied" {
			t.Errorf("a hanging polkit gave %s", refused.Name)
		}
		receive(t, "the cancellation", polkit.cancelled)
	}
}

// TestPolkitCheckIsCanceledWithItsCaller checks that the request to polkit is canceled and the call
// is not performed.
func TestPolkitCheckIsCanceledWithItsCaller(t *testing.T) {
	bus, server := unprivileged(t)
	polkit := startPolkit(t, bus, func(string, uint32) (bool, bool) { return true, false })
	release := polkit.hold()
	server.agent.setHook(func(call string, _ any) { t.Errorf("the agent was called: %s", call) })
	caller := bus.Connect(t)
	message := &dbus.Message{
		Type: dbus.TypeMethodCall, Flags: dbus.FlagAllowInteractiveAuthorization, Body: []any{uint64(0)},
		Headers: map[dbus.HeaderField]dbus.Variant{
			dbus.FieldDestination: dbus.MakeVariant(BusName), dbus.FieldPath: dbus.MakeVariant(dbus.ObjectPath(RootPath)),
			dbus.FieldInterface: dbus.MakeVariant(ManagerInterface), dbus.FieldMember: dbus.MakeVariant("Reload"),
			dbus.FieldSignature: dbus.MakeVariant(dbus.SignatureOf(uint64(0))),
		},
	}
	caller.Send(message, make(chan *dbus.Call, 1))
	request := receive(t, "the request to polkit", polkit.requests)
	_ = caller.Close()
	if id := receive(t, "the cancellation", polkit.cancelled); !strings.HasSuffix(request, " "+id) {
		t.Errorf("canceled %q, the request was %q", id, request)
	}
	release()
	if _, name, _ := ask(t, bus.Connect(t), RootPath, ManagerInterface+".GetStatus", uint64(0)); name != "" {
		t.Errorf("afterwards: %s", name)
	}
}

// TestDoneNeedsNoAuthorization checks that the authorization of a registration also covers its
// answers.
func TestDoneNeedsNoAuthorization(t *testing.T) {
	bus, server := unprivileged(t)
	polkit := startPolkit(t, bus, func(action string, _ uint32) (bool, bool) { return action == "org.cssc.agent1.register", false })
	client := bus.client(t)
	calls := make(chan receivedCall, 1)
	register(t, client, calls)
	before := len(polkit.requests)
	server.agent.invoke("naming")
	if err := client.Done(testContext(t), receive(t, "the invocation", calls).call.Tag, nil); err != nil {
		t.Fatal(err)
	}
	if len(polkit.requests) != before {
		t.Errorf("polkit got %d more requests", len(polkit.requests)-before)
	}
	if done := receive(t, "Done", server.agent.done); done.Tag != levels.Tag(1000) {
		t.Errorf("done is %+v", done)
	}
}
