//go:build integration && trials

package addresses_test

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const virtualMAC = "00:00:5e:00:01:33"

// newEchoCluster boots three nodes that echo on port 7 of all their addresses.
func newEchoCluster(t *testing.T, more string) *fixture.AddressCluster {
	t.Helper()
	a := &fixture.AddressCluster{Cluster: harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, More: more}, 4*time.Second)}
	for _, node := range a.Members() {
		node.WriteFile(t, "/etc/systemd/system/echo.socket", "[Socket]\nListenStream=7\nAccept=yes\n")
		node.WriteFile(t, "/etc/systemd/system/echo@.service", "[Service]\nExecStart=-/bin/cat\nStandardInput=socket\n")
		node.WriteFile(t, "/etc/systemd/system/sockets.target.d/echo.conf", "[Unit]\nWants=echo.socket\n")
	}
	a.Boot(t)
	a.HostAddress(t)

	return a
}

func echo(conn net.Conn) error {
	_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
	_, err := conn.Write([]byte{0})
	if err == nil {
		_, err = io.ReadFull(conn, make([]byte, 1))
	}

	return err
}

func awaitEcho(a *fixture.AddressCluster, ip string) (conn net.Conn) {
	a.T.Helper()
	lab.Eventually(a.T, harness.SettleLimit, "an echo of "+ip, func() (err error) {
		if conn, err = a.DialTCP(net.JoinHostPort(ip, "7"), time.Second); err != nil {
			return err
		}

		return echo(conn)
	})
	a.T.Cleanup(func() { _ = conn.Close() })

	return conn
}

// onClient runs a script on the host of the bridge.
func onClient(a *fixture.AddressCluster, script string) string {
	a.T.Helper()
	output, err := a.Command(a.T.Context(), "sh", "-ec", script).CombinedOutput()
	if err != nil {
		a.T.Fatalf("%s: %v: %s", script, err, output)
	}

	return string(output)
}

// TestTrialListChanges
//
// Goal: an address and its connections outlast each change of the list around it, and its moves between lists and an entry of its own.
// Method: a client keeps a connection while the kernel's notifications are recorded. One new address is in use on the client.
func TestTrialListChanges(t *testing.T) {
	const kept, inUse = harness.SharedAddress, "192.0.2.130"
	a := newEchoCluster(t, "[limits]\narp_rate = 1000\n")
	roles := a.WaitRoles()
	master := roles.Master
	base := master.Run(t, "cssc", "config", "show")
	a.Expect(master, 0, "cssc address add --yes 192.0.2.120/24 "+kept+" 192.0.2.121 2001:db8::120/64 --interface host0",
		"and 3 more follow the master")
	conn, other := awaitEcho(a, kept), awaitEcho(a, "192.0.2.120")
	changes := fixture.MonitorAddress(harness.NodeOf(t, master), kept)
	requireKept := func(when string) {
		t.Helper()
		changes.RequireKept("after " + when)
		if err := echo(conn); err != nil {
			t.Fatalf("the connection after %s: %v", when, err)
		}
	}
	a.Expect(master, 0, "cssc address remove --yes 192.0.2.120")
	if err := echo(other); err == nil || !strings.Contains(err.Error(), "reset") {
		t.Errorf("the connection to the removed address: got %v, want a reset", err)
	}
	a.Expect(master, 0, "cssc address add --yes 192.0.2.122 --interface host0 && cssc address add --yes 192.0.2.121 --label host0:web")
	a.Expect(master, 0, "ip -o address show label host0:web; cssc address list",
		`192.0.2.121/32`, `192.0.2.122/24\s+running`, `2001:db8::120/64\s+running`)
	a.Expect(master, 0, "systemctl list-units 'cssc-address*@*' --no-legend | wc -l", `^1\s*$`)
	master.Run(t, "sh", "-c", "systemctl kill --signal=KILL "+holderUnit)
	requireKept("the commands")

	onClient(a, "ip address add "+inUse+"/32 dev br0")
	a.Expect(master, 0, "! cssc address add --yes --force "+inUse+" --interface host0", inUse+": it is used by another machine")
	requireKept("an address in use")
	harness.AwaitOutput(t, master, inUse+"/24\tfailed", "cssc", "address", "list")
	onClient(a, "ip address del "+inUse+"/32 dev br0")
	awaitEcho(a, inUse)

	for _, entries := range []string{
		"ip = 'KEPT'\n[[address]]\nips = ['192.0.2.121/24']", "ips = ['192.0.2.121/24', 'KEPT']",
		"ips = ['KEPT']\nlevel = 0\n[[address]]\nips = ['192.0.2.121/24']", "ips = ['192.0.2.121/24', 'KEPT']", "ip = 'KEPT'", "ips = ['KEPT']",
	} {
		text := strings.NewReplacer("KEPT", kept+"/24", "]]\n", "]]\ninterface = 'host0'\n").Replace("[[address]]\n" + entries + "\n")
		a.ExpectApply(master, 0, base+text, "--yes")
		requireKept(entries)
	}
	a.RequireSameMaster(roles)

	var many strings.Builder
	for i := range 100 {
		fmt.Fprintf(&many, " 192.0.2.%d", 140+i)
	}
	for _, step := range [][2]string{{"add --interface host0", "101"}, {"remove", "1"}} {
		begin := time.Now()
		a.Expect(master, 0, "cssc address "+step[0]+" --yes"+many.String()+" && ip -o address | grep -c /32", `(?m)^`+step[1]+`$`)
		t.Logf("%s of 100 addresses: %v", step[0], time.Since(begin))
		requireKept(step[0] + " of 100 addresses")
	}
}

// TestTrialVirtualMAC
//
// Goal: a client that never updates its neighbor table reaches each new master, and a former master leaves no trace.
// Method: the client first learns the MAC, and then gets permanent entries. The role is handed over, and then the master is frozen.
// The bridge must keep the MAC on the master's port, also after the client has asked the frozen node for its own address.
func TestTrialVirtualMAC(t *testing.T) {
	const single, listed, six = harness.SharedAddress, "192.0.2.120", "2001:db8::120"
	const mac = "interface = 'host0'\nmac = '" + virtualMAC + "'\n"
	const state = "ip -br link show type macvlan | wc -l; cd /proc/sys/net/ipv4/conf/host0; cat arp_ignore arp_announce"
	a := newEchoCluster(t, "[[address]]\nip = '"+single+"/24'\n"+mac+"[[address]]\nips = ['"+listed+"/24', '"+six+"/64']\n"+mac)
	onClient(a, "ip address add 2001:db8::fe/64 dev br0 nodad")
	a.WatchAddress(single)
	roles := a.WaitRoles()
	for _, ip := range []string{single, listed, six} {
		awaitEcho(a, ip)
		if entry := onClient(a, "ip neighbor show "+ip); !strings.Contains(entry, virtualMAC) {
			t.Errorf("the client has learned %s", entry)
		}
		onClient(a, "ip neighbor replace "+ip+" lladdr "+virtualMAC+" dev br0 nud permanent")
	}
	requireOn := func(master *lab.Node, others ...*lab.Node) {
		t.Helper()
		for _, ip := range []string{single, listed, six} {
			awaitEcho(a, ip)
		}
		own := strings.TrimSpace(master.Run(t, "cat", "/sys/class/net/host0/address"))
		ports := onClient(a, "bridge fdb show br br0 | grep -e "+virtualMAC+" -e "+own+" | cut -d' ' -f3 | uniq -c")
		if counts := strings.Fields(ports); len(counts) != 2 || counts[0] != "2" {
			t.Errorf("the bridge has the MAC and %s on the ports %q", master.Name, ports)
		}
		a.Expect(master, 0, state, `^1\n1\n2\s*$`)
		for _, node := range others {
			harness.AwaitOutput(t, node, "0\n0\n0", "sh", "-c", state)
		}
	}
	requireOn(roles.Master, a.Without(roles.Master)...)
	a.RequireNoProblems()

	a.Expect(roles.Master, 0, "cssc switchover --yes")
	roles = a.WaitRoles()
	requireOn(roles.Master, a.Without(roles.Master)...)

	frozen := roles.Master
	frozen.Freeze(t)
	a.WriteRecord(history.Pause, frozen.Name, "")
	after := a.WaitTakeover(roles, a.Without(frozen))
	requireOn(after.Master)
	onClient(a, "ip neighbor flush to "+frozen.Address)
	conn, err := a.DialTCP(frozen.Address+":7", 5*time.Second) // its kernel still answers
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close()
	if entry := onClient(a, "ip neighbor show "+frozen.Address); strings.Contains(entry, virtualMAC) {
		t.Errorf("the frozen node has answered with the virtual MAC: %s", entry)
	}
	requireOn(after.Master)
	a.WriteRecord(history.Resume, frozen.Name, "")
	frozen.Thaw(t)
	roles = a.WaitRoles()
	requireOn(roles.Master, a.Without(roles.Master)...)
	a.CheckAnswers(single)

	// A machine that has the address with the same MAC, such as one with keepalived, is a conflict.
	onClient(a, "ip link add other link br0 up address "+virtualMAC+" type macvlan; ip address add 192.0.2.130/32 dev other; "+
		"echo 1 >/proc/sys/net/ipv4/conf/br0/arp_ignore")
	a.Expect(roles.Master, 0, "! cssc address add --yes 192.0.2.130 --mac "+virtualMAC, "used by another machine, "+virtualMAC)
	onClient(a, "ip link del other")
	a.Expect(roles.Master, 0, "cssc address remove --yes "+single+" "+listed+" "+six+" >/dev/null 2>&1 && "+state, `^0\n0\n0\s*$`)
}
