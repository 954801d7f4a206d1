package dbusapi

import (
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/levels/machine"
)

// systemPolicy is the default policy of a system bus.
const systemPolicy = `  <policy context="default">
    <allow user="*"/>
    <deny own="*"/>
    <deny send_type="method_call"/>
    <allow send_type="signal"/>
    <allow send_requested_reply="true" send_type="method_return"/>
    <allow send_requested_reply="true" send_type="error"/>
    <allow receive_type="method_call"/>
    <allow receive_type="method_return"/>
    <allow receive_type="error"/>
    <allow receive_type="signal"/>
    <allow send_destination="org.freedesktop.DBus" send_interface="org.freedesktop.DBus"/>
  </policy>
  <include>%FILE%</include>
`

// startSystemBus starts a private bus with the installed policy.
func startSystemBus(t *testing.T) *testBus {
	t.Helper()
	file, err := filepath.Abs("../contrib/dist/dbus-1/system.d/org.cssc.Agent1.conf")
	if err != nil {
		t.Fatal(err)
	}

	return startBus(t, strings.ReplaceAll(systemPolicy, "%FILE%", file))
}

// connectAsNobody connects with that user ID if the test runs as root. Otherwise it uses the test's
// own, which is not root either.
func (b *testBus) connectAsNobody(t *testing.T, options ...dbus.ConnOption) *dbus.Conn {
	t.Helper()
	uid := nobodyUID
	if os.Geteuid() != 0 {
		uid = os.Geteuid()
	}
	var stream net.Conn
	done := make(chan error, 1)
	go func() {
		// The locked thread ends with the goroutine, so its user ID affects nothing else.
		runtime.LockOSThread()
		if _, _, code := syscall.RawSyscall(syscall.SYS_SETRESUID, ^uintptr(0), uintptr(uid), ^uintptr(0)); code != 0 {
			done <- code

			return
		}
		var err error
		stream, err = net.Dial("unix", strings.TrimPrefix(b.address, "unix:path=")) // on the thread with the other user ID
		done <- err
	}()
	if err := receive(t, "the connection", done); err != nil {
		t.Fatal(err)
	}
	conn, err := dbus.NewConn(stream, options...)
	if err == nil {
		err = conn.Auth([]dbus.Auth{dbus.AuthExternal(strconv.Itoa(uid))})
	}
	if err == nil {
		err = conn.Hello()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })

	return conn
}

const nobodyUID = 65534

// TestPolicyReservesTheBusName checks that an ordinary user can neither own the name nor send
// signals of the agent's interfaces or objects.
func TestPolicyReservesTheBusName(t *testing.T) {
	bus := startSystemBus(t)
	user := bus.connectAsNobody(t)
	reply, err := user.RequestName(BusName, dbus.NameFlagDoNotQueue)
	if refused, _ := err.(dbus.Error); refused.Name != standardErrors+"AccessDenied" { //nolint:errorlint // godbus returns it bare
		t.Errorf("owning the name gave %v %v", reply, err)
	}
	var arrived list[string]
	receiver := bus.connectAsNobody(t, dbus.WithIncomingInterceptor(func(message *dbus.Message) {
		if message.Type == dbus.TypeSignal {
			arrived.add(message.Headers[dbus.FieldMember].Value().(string))
		}
	}))
	if err = receiver.AddMatchSignal(dbus.WithMatchSender(user.Names()[0])); err != nil {
		t.Fatal(err)
	}
	info := options()
	for _, destination := range []string{"", receiver.Names()[0]} {
		for _, iface := range []string{ManagerInterface, NodeInterface, OperationInterface, RegistrationInterface} {
			user.Send(signalMessage(destination, "/x", iface, "Callback", uint64(1), info), nil)
		}
		user.Send(signalMessage(destination, RootPath, propertiesInterface, "PropertiesChanged", ManagerInterface, info, []string{}), nil)
		user.Send(signalMessage(destination, RootPath, "org.example.Any", "Any", uint64(1)), nil)
		// An allowed signal follows, so that the test need not wait for rejected ones.
		user.Send(signalMessage(destination, "/x", "org.example.Any", "Allowed", uint64(1)), nil)
	}
	for len(arrived.all()) < 3 { // NameAcquired and the two allowed signals
		if err = user.BusObject().CallWithContext(testContext(t), driverName+".GetId", 0).Err; err == nil {
			err = receiver.BusObject().CallWithContext(testContext(t), driverName+".GetId", 0).Err
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if got := strings.Join(arrived.all(), ","); got != "NameAcquired,Allowed,Allowed" {
		t.Errorf("arrived: %s", got)
	}
}

// TestPolicyLetsUsersReadButNotEavesdrop checks that an ordinary user can read, cannot change
// anything, and receives no messages to others.
func TestPolicyLetsUsersReadButNotEavesdrop(t *testing.T) {
	bus := startSystemBus(t)
	if os.Geteuid() != 0 {
		server := New(Options{Backend: newFakeAgent(), Address: bus.address})
		if _, err := server.serve(testContext(t)); err == nil || !strings.Contains(err.Error(), "not allowed to own") {
			t.Fatalf("serving without being root gave %v", err)
		}

		return
	}
	server := bus.serve(t, newFakeAgent())
	var overheard atomic.Int32
	broadcasts := make(chan string, 10)
	user := bus.connectAsNobody(t, dbus.WithIncomingInterceptor(func(message *dbus.Message) {
		member, _ := message.Headers[dbus.FieldMember].Value().(string)
		switch {
		case message.Type == dbus.TypeMethodCall, member == "Callback":
			overheard.Add(1)
		case member == "MasterReady":
			broadcasts <- member
		}
	}))
	for _, rule := range []string{
		"eavesdrop='true',destination='" + BusName + "'", "eavesdrop='true',sender='" + BusName + "'", "sender='" + BusName + "'",
	} {
		// The bus may refuse the rule or ignore it.
		_ = user.BusObject().Call(driverName+".AddMatch", 0, rule).Err
	}
	if err := user.BusObject().Call("org.freedesktop.DBus.Monitoring.BecomeMonitor", 0, []string{}, uint32(0)).Err; err == nil {
		t.Error("an ordinary user may monitor")
	}
	if _, name, text := ask(t, user, RootPath, ManagerInterface+".GetStatus", uint64(0)); name != "" {
		t.Errorf("reading gave %s: %s", name, text)
	}
	for _, row := range changing() {
		if _, name, text := ask(t, user, RootPath, ManagerInterface+"."+row.member, row.arguments...); name != standardErrors+"AccessDenied" {
			t.Errorf("%s gave %s: %s", row.member, name, text)
		}
	}
	client := bus.client(t)
	calls := make(chan receivedCall, 1)
	register(t, client, calls)
	server.agent.invoke("naming")
	if err := client.Done(testContext(t), receive(t, "the invocation", calls).call.Tag, nil); err != nil {
		t.Fatal(err)
	}
	server.agent.update(nil, machine.ReportMasterReady{Node: "n1"})
	receive(t, "the broadcast", broadcasts)
	if count := overheard.Load(); count != 0 {
		t.Errorf("%d messages to others were received", count)
	}
}
