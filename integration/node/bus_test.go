//go:build integration

package node_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestAgentOnEachBus
//
// Goal: with dbus-daemon and dbus-broker, neither descriptors nor a reload of the bus disconnect the agent or a client, and
// they keep no descriptor. cssc doctor fails while the agent cannot identify callers.
// Method: each of their connections gets a call and a signal with a descriptor, and all get broadcasts that resemble those that
// they subscribe to. The sender is root, whom the policy restricts least. Then a policy denies the request for credentials.
func TestAgentOnEachBus(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.BootUp()
		n.Run(t, "systemd-run", "--unit=client", "--service-type=notify", "cssc", "run-callback",
			"--component", "client", "--shut", "0", "--", "true")
		connections := func() string {
			return n.Run(t, "sh", "-c", `busctl list --unique --no-legend | grep -E 'cssc-agent|client.service' | cut -d' ' -f1`)
		}
		before := connections()
		if len(strings.Fields(before)) != 4 {
			t.Fatalf("want three connections of the agent and one of the client, got %q", before)
		}
		sendDescriptors(n, strings.Fields(before))

		const policy = "/etc/dbus-1/system.d/no-credentials.conf"
		n.WriteFile(t, policy, `<busconfig><policy context="mandatory"><deny send_destination="org.freedesktop.DBus"
			send_interface="org.freedesktop.DBus" send_member="GetConnectionUnixProcessID"/></policy></busconfig>`)
		n.Run(t, "systemctl", "reload", "dbus.service")
		for _, uid := range []int{0, harness.Nobody} {
			if output, code, _ := n.ExecAs(t.Context(), uid, "cssc", "doctor"); code != 6 || !strings.Contains(output, "cannot serve operations") {
				t.Errorf("cssc doctor as user %d exits with %d:\n%s", uid, code, output)
			}
		}
		n.Run(t, "sh", "-ec", "rm "+policy+"; systemctl reload dbus.service")
		harness.AwaitOutput(n.T, n.Node, "identifies callers and serves operations", "cssc", "doctor")
		if output, _ := runAsNobody(n, "cssc", "doctor"); !strings.Contains(output, "operations not checked: this user") {
			t.Errorf("cssc doctor as nobody:\n%s", output)
		}
		if after := connections(); after != before {
			t.Errorf("the connections were %q and are %q", before, after)
		}
		if open, _, _ := n.Exec("ls", "-l", "/proc/"+n.MainPID(harness.AgentUnit)+"/fd"); !strings.Contains(open, "socket:") || strings.Contains(open, "unwanted") {
			t.Errorf("the descriptors of the agent:\n%s", open)
		}
	})
}

// sendDescriptors sends messages with the descriptor of a file named "unwanted" on the node's bus.
func sendDescriptors(n *harness.Node, destinations []string) {
	t := n.T
	file, err := os.CreateTemp(t.TempDir(), "unwanted")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	conn, err := dbus.Connect(fmt.Sprintf("unix:path=/proc/%d/root/run/dbus/system_bus_socket", n.PID()), dbus.WithContext(t.Context()))
	if err != nil {
		t.Fatal(err)
	}
	body := []any{dbusapi.BusName, ":1.1", "", dbus.UnixFD(file.Fd())}
	for _, name := range []string{"org.freedesktop.DBus.NameOwnerChanged", "org.freedesktop.login1.Manager.PrepareForShutdown"} {
		if err := conn.Emit("/org/freedesktop/DBus", name, body...); err != nil {
			t.Fatal(err)
		}
	}
	for _, to := range destinations {
		signal := &dbus.Message{Type: dbus.TypeSignal, Body: body, Headers: map[dbus.HeaderField]dbus.Variant{
			dbus.FieldDestination: dbus.MakeVariant(to), dbus.FieldPath: dbus.MakeVariant(dbus.ObjectPath("/")),
			dbus.FieldInterface: dbus.MakeVariant("org.example.Test"), dbus.FieldMember: dbus.MakeVariant("Test"),
			dbus.FieldSignature: dbus.MakeVariant(dbus.SignatureOf(body...)),
		}}
		if err := conn.Send(signal, nil).Err; err != nil {
			t.Fatal(err)
		}
		if conn.Object(to, dbusapi.RootPath).Call(dbusapi.ManagerInterface+".Sync", 0, body...).Err == nil {
			t.Errorf("%s has accepted a descriptor", to)
		}
	}
	if err := conn.BusObject().Call("org.freedesktop.DBus.GetId", 0).Err; err != nil {
		t.Fatalf("the bus has not accepted the messages: %v", err)
	}
}
