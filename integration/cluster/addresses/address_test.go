//go:build integration

package addresses_test

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const holderUnit = "cssc-address.service"

// awaitAddresses waits until the master has both of its addresses, the vice has that of the vice, and no other node has any.
func awaitAddresses(a *fixture.AddressCluster, when string, master *lab.Node) {
	a.T.Helper()
	awaitViceAddress(a, when)
	for _, node := range a.Members() {
		lab.Eventually(a.T, harness.SettleLimit, fmt.Sprintf("the addresses on %s %s", master.Name, when), func() error {
			list, _, err := node.Exec("ip", "-br", "address", "show", "dev", "host0")
			both := strings.Contains(list, harness.SharedAddress+"/32") && strings.Contains(list, harness.SharedIPv6+"/128")
			none := !strings.Contains(list, harness.SharedAddress) && !strings.Contains(list, harness.SharedIPv6)
			if err == nil && (node == master && !both || node != master && !none) {
				err = fmt.Errorf("%s has %s", node.Name, list)
			}

			return err
		})
	}
}

// awaitViceAddress waits until the vice has its address.
func awaitViceAddress(a *fixture.AddressCluster, when string) {
	a.T.Helper()
	lab.Eventually(a.T, harness.SettleLimit, "the address of the vice "+when, func() error {
		for _, node := range a.Members() {
			role := strings.TrimSpace(node.Run(a.T, "sh", "-c", "ls /run/cssc/role"))
			if list := node.Run(a.T, "ip", "-br", "address", "show", "dev", "host0"); strings.Contains(list, harness.ViceAddress+"/32") != (role == "vice") {
				return fmt.Errorf("%s has the role %q and %s", node.Name, role, list)
			}
		}

		return nil
	})
}

// TestAddressStaysOnOneNode
//
// Goal: the addresses of the master and the vice are on one node at most, whatever fails, and always return to the node with the role.
// Method: observers on the network ask every 10 ms who has the address. Meanwhile the holder restarts, the addresses are deleted,
// the interface goes down, the role is handed over, and the master loses its processes, its CPU time or its network.
// The nodes have both versions of systemd.
func TestAddressStaysOnOneNode(t *testing.T) {
	t.Parallel()
	a := &fixture.AddressCluster{Cluster: harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, More: harness.AddressText}, 2*time.Second)}
	a.Boot(t)
	a.HostAddress(t)
	a.WatchAddress(harness.SharedAddress)
	a.WatchAddress(harness.ViceAddress)
	roles := a.WaitRoles()
	awaitAddresses(a, "after the boot", roles.Master)

	changes := fixture.MonitorAddress(harness.NodeOf(t, roles.Master), harness.SharedAddress)
	for _, verb := range []string{"kill --signal=KILL", "restart", "stop"} {
		roles.Master.Run(t, "sh", "-c", "systemctl "+verb+" "+holderUnit+" || true") // the address units cancel a stop
		changes.RequireKept("after systemctl " + verb + " " + holderUnit)
	}
	for _, command := range []string{
		"ip address del " + harness.SharedAddress + "/32 dev host0; ip address del " + harness.SharedIPv6 + "/128 dev host0",
		`printf 'link set host0 %s\n' down up | ip -batch -`, // in one process, because a longer loss moves the master
		"systemctl restart 'cssc-address@*.service'",
		"systemctl kill --signal=KILL cssc-agent.service",
	} {
		roles.Master.Run(t, "sh", "-c", command)
		awaitAddresses(a, "after "+command, roles.Master)
		if after := a.WaitRoles(); after.Term != roles.Term {
			t.Errorf("%s has lost the role after %s", roles.Master.Name, command)
		}
	}
	if members := roles.Master.Run(t, "cssc", "members"); strings.Count(members, "cssc-address@") != 3 {
		t.Errorf("cssc members does not show the units of the addresses:\n%s", members)
	}

	roles = switchToDelayedUnit(a, roles)

	for _, fault := range []struct {
		name       string
		start, end func(master *lab.Node)
	}{
		{"is cut off", func(n *lab.Node) { a.Isolate(t, n) }, func(*lab.Node) { a.HealNetwork() }},
		{"is frozen", func(n *lab.Node) {
			n.Freeze(t)
			a.WriteRecord(history.Pause, n.Name, "")
		}, func(n *lab.Node) {
			a.WriteRecord(history.Resume, n.Name, "")
			n.Thaw(t)
		}},
		{"has a stopped agent, guard and address", func(n *lab.Node) {
			n.Run(t, "sh", "-c", "systemctl kill --signal=STOP cssc-agent.service cssc-guard.service "+holderUnit)
		}, func(*lab.Node) {}},
	} {
		a.Fault("the master %s", fault.name)
		fault.start(roles.Master)
		after := a.WaitTakeover(roles, a.Without(roles.Master))
		fault.end(roles.Master)
		roles = a.WaitRoles()
		awaitAddresses(a, "after the master "+fault.name, after.Master)
	}
	for _, node := range a.Members() {
		if other, _, _ := node.Exec("journalctl", "-q", "-u", "cssc-address@*", "--grep", "another machine"); other != "" {
			t.Errorf("%s has seen another user of an address:\n%s", node.Name, other)
		}
	}
	if master, vice := a.CheckAnswers(harness.SharedAddress), a.CheckAnswers(harness.ViceAddress); master < 8 || vice < 8 {
		t.Errorf("the observers have seen only %d and %d changes", master, vice)
	}
}

// switchToDelayedUnit hands over to a node on which a drop-in delays the unit of the address. The address must come once, after the delay.
func switchToDelayedUnit(a *fixture.AddressCluster, before harness.Roles) harness.Roles {
	t, next := a.T, harness.NodeOf(a.T, before.Vice)
	t.Helper()
	const dropIn = "/etc/systemd/system/cssc-address@" + harness.SharedAddress + ".service.d/delay.conf"
	next.WriteFile(t, dropIn, "[Service]\nExecStartPre=/bin/sleep 4\nExecStartPre=/bin/cp "+fixture.MonitorFile+" /run/before-start\n")
	next.Run(t, "systemctl", "daemon-reload")
	changes := fixture.MonitorAddress(next, harness.ViceAddress)
	changes.Address = harness.SharedAddress
	before.Master.Run(t, "cssc", "switchover", "--yes", "--reason", "test")
	after := a.WaitRoles()
	awaitAddresses(a, "after the switchover", after.Master)
	changes.RequireKept("after a delayed start")
	if text := next.ReadFile(t, "/run/before-start"); strings.Contains(text, harness.SharedAddress) {
		t.Errorf("the address was added before its unit had started:\n%s", text)
	}
	next.Run(t, "sh", "-c", "rm "+dropIn+"; systemctl daemon-reload")

	return after
}

// checkBareInterface gives the node addresses on an interface that has none of its own. Clients reach them while their units run.
// A masked unit adds no address, and a unit fails when its interface is removed.
func checkBareInterface(n *harness.Node, network *lab.Lab) {
	t := n.T
	t.Helper()
	const first, second, ipv6, masked = "198.51.100.100", "198.51.100.101", "2001:db8:1::100", "198.51.100.102"
	if output, err := network.Command(t.Context(), "ip", "address", "add", "2001:db8:1::1/64", "dev", lab.ClientBridge, "nodad").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	n.Run(t, "ip", "-4", "address", "flush", "dev", lab.ClientInterface)
	n.Run(t, "systemctl", "mask", "cssc-address@"+masked+".service")
	text := ""
	for _, ip := range []string{first + "/24", second + "/24", ipv6 + "/64", masked + "/24"} {
		text += fmt.Sprintf("[[address]]\nip = %q\ninterface = %q\n", ip, lab.ClientInterface)
	}
	n.WriteConfig(text)
	n.Run(t, "cssc", "reload")
	reach := func(ip string) {
		lab.Eventually(t, harness.SettleLimit, "an answer from "+ip, func() error {
			if _, err := network.DialTCP(net.JoinHostPort(ip, "9"), 200*time.Millisecond); !errors.Is(err, syscall.ECONNREFUSED) {
				return fmt.Errorf("got %w, want a refusal by the node", err)
			}

			return nil
		})
	}
	for _, ip := range []string{first, second, ipv6} {
		reach(ip)
		fixture.RequireUnitOwnsAddress(n, ip)
	}
	list := n.Run(t, "sh", "-ec", "systemctl kill --signal=STOP "+holderUnit+"; systemctl stop cssc-address@"+first+".service cssc-address@"+ipv6+
		".service; ip -br address; systemctl kill --signal=CONT "+holderUnit)
	if strings.Contains(list, first) || strings.Contains(list, ipv6) || strings.Contains(list, masked) {
		t.Errorf("a stopped or masked unit has its address while the holder is frozen:\n%s", list)
	}
	reach(second)
	harness.AwaitOutput(n.T, n.Node, "no route", "sh", "-c", "ip route get 2001:db8:1::1 >/dev/null 2>&1 || echo no route")
	checkLostAddress(n, second)
	n.Run(t, "ip", "link", "delete", lab.ClientInterface)
	harness.AwaitOutput(n.T, n.Node, second+": this node has no interface", "cssc", "status")
	harness.AwaitOutput(n.T, n.Node, "failed", "systemctl", "is-active", "cssc-address@"+second+".service")
}

// checkLostAddress takes the address from its active unit in several ways. The status must fail exactly while it is gone.
// At last the unit is masked while it is active, which must end the address.
func checkLostAddress(n *harness.Node, address string) {
	n.T.Helper()
	unit := "cssc-address@" + address + ".service"
	state := fmt.Sprintf("ip -br address | grep -q %s/ && printf held || printf gone; cssc status | grep -q '%s.*%s' && echo , reported || echo , fine",
		address, unit, `\(expired\|gone\)`)
	for _, fault := range [][2]string{
		{"systemctl mask --now " + holderUnit, "systemctl unmask " + holderUnit + "; systemctl start " + holderUnit},
		{"rm -r /run/cssc-address/*", "systemctl restart " + unit},
	} {
		n.Run(n.T, "sh", "-c", fault[0])
		harness.AwaitOutput(n.T, n.Node, "gone, reported", "sh", "-c", state)
		n.Run(n.T, "sh", "-ec", fault[1])
		harness.AwaitOutput(n.T, n.Node, "held, fine", "sh", "-c", state)
	}
	n.Run(n.T, "systemctl", "mask", "--now", unit)
	harness.AwaitOutput(n.T, n.Node, "gone", "sh", "-c", state)
	n.Run(n.T, "sh", "-ec", "systemctl unmask "+unit+"; systemctl start "+unit)
	harness.AwaitOutput(n.T, n.Node, "held, fine", "sh", "-c", state)
}

// TestAddressThatCannotBeTaken
//
// Goal: a cluster of one names why it cannot take an address, takes another one as soon as the configuration has it, and
// keeps it beside systemd-networkd, and beside another machine, which it names.
// Method: another machine on the network uses the first address, and later takes the last one. The second one is on no network of
// the node. At last the addresses move to an interface without an address, which is then removed.
func TestAddressThatCannotBeTaken(t *testing.T) {
	t.Parallel()
	for _, suite := range lab.Suites() {
		t.Run(suite, func(t *testing.T) {
			t.Parallel()
			network := lab.New(t)
			n := &harness.Node{Node: network.Node(t, lab.NodeConfig{Suite: suite, ClientNetwork: true}), T: t}
			n.Install(t)
			used := network.HostAddress(t)
			n.WriteConfig("[[address]]\nip = \"" + used + "/24\"\n")
			n.Boot(t)
			harness.AwaitOutput(n.T, n.Node, "is used by another machine", "cssc", "status")
			n.WriteConfig("[[address]]\nip = \"203.0.113.7/24\"\n")
			harness.AwaitOutput(n.T, n.Node, "no interface of this node has an address in the network 203.0.113.0/24", "cssc", "verify")
			n.WriteConfig("[[address]]\nip = \"" + harness.SharedAddress + "/24\"\n")
			n.Run(t, "cssc", "reload")
			harness.AwaitOutput(n.T, n.Node, harness.SharedAddress+"/32", "ip", "-br", "address")

			n.WriteConfig("[[address]]\nip = \"" + harness.NextAddress + "/24\"\n")
			n.Run(t, "cssc", "reload")
			harness.AwaitOutput(n.T, n.Node, harness.NextAddress+"/32", "ip", "-br", "address")
			if list := n.Run(t, "ip", "-br", "address"); strings.Contains(list, harness.SharedAddress) {
				t.Errorf("the removed address is still there: %s", list)
			}
			if output := n.Run(t, "cssc", "verify"); strings.Contains(output, "warning") {
				t.Errorf("cssc verify says: %s", output)
			}
			n.Run(t, "ip", "address", "replace", harness.NextAddress+"/32", "dev", "host0") // without a lifetime it would outlive the lease
			harness.AwaitOutput(n.T, n.Node, harness.NextAddress, "sh", "-c", "ip -o address show dev host0 | grep -v forever")
			startNetworkd(n) // version 252 may fail, and drop the node's own address; this one then gets its prefix
			for _, command := range []string{"reload", "reconfigure host0"} {
				n.Run(t, "sh", "-c", "networkctl "+command)
				harness.AwaitOutput(n.T, n.Node, "routable", "networkctl", "--no-legend", "list", "host0")
				harness.AwaitOutput(n.T, n.Node, harness.NextAddress+"/", "ip", "-br", "address")
			}
			takes := network.Command(t.Context(), "ip", "address", "add", harness.NextAddress+"/32", "dev", "br0")
			if output, err := takes.CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, output)
			}
			harness.AwaitOutput(n.T, n.Node, "another machine, 02:00:00:00:00:fe, uses it, too", "cssc", "status")
			harness.AwaitOutput(n.T, n.Node, "uses it, too", "journalctl", "-q", "-u", "cssc-address@"+harness.NextAddress)
			harness.AwaitOutput(n.T, n.Node, harness.NextAddress+"/", "ip", "-br", "address")
			checkBareInterface(n, network)
		})
	}
}

// startNetworkd lets systemd-networkd manage the interface, with the address that the node has. Version 252 often fails with ERANGE, or
// hangs, if it finds that address there at its start.
func startNetworkd(n *harness.Node) {
	n.T.Helper()
	n.WriteFile(n.T, "/etc/systemd/network/10-host0.network", "[Match]\nName=host0\n[Network]\nAddress="+n.Address+"/24\n")
	n.Run(n.T, "sh", "-c", "rm /etc/systemd/system/systemd-networkd.service /etc/systemd/system/systemd-networkd.socket; "+
		"systemctl daemon-reload; ip address delete "+n.Address+"/24 dev host0; systemctl start systemd-networkd.service")
	harness.AwaitOutput(n.T, n.Node, n.Address+"/24", "ip", "-br", "address")
	harness.AwaitOutput(n.T, n.Node, "routable", "networkctl", "--no-legend", "list", "host0")
}
