//go:build integration

package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestAddressBehindCaches
//
// Goal: a switch that answers from its cache blocks no takeover, a client with a wrong cache entry finds the master again, and a
// machine that really has the address is named. IPv6 needs no link-local address, and a router stays one.
// Method: the nodes forward IPv6 and lose their link-local addresses. The bridge suppresses ARP and neighbor discovery on the
// master's port, with entries that never expire, as in EVPN. The master is frozen. The third node plays the client.
func TestAddressBehindCaches(t *testing.T) {
	t.Parallel()
	a := &addressCluster{newStoppedCluster(t, lab.ClusterConfig{Size: 3, More: addressText}, 2*time.Second)}
	a.Boot(t)
	a.HostAddress(t)
	before := a.waitRoles()
	for _, node := range a.Members() {
		node.Run(t, "sh", "-ec", "echo 1 >/proc/sys/net/ipv6/conf/host0/forwarding; ip -6 address flush dev host0 scope link")
	}
	old := a.hardwareOf(before.master)
	a.onSwitch("sh", "-ec", fmt.Sprintf(`port=$(bridge fdb get %[1]s br br0 | cut -d' ' -f3); bridge link set dev $port neigh_suppress on
		for ip in %s %s; do ip neighbor replace $ip lladdr %[1]s dev br0 nud noarp extern_learn; done`, old, sharedAddress, sharedIPv6))

	a.fault("the master is frozen")
	before.master.Freeze(t)
	a.write(history.Pause, before.master.Name, "")
	after := a.waitViceTakeover(before, a.without(before.master))
	a.write(history.Resume, before.master.Name, "")
	before.master.Thaw(t)
	a.waitRoles()
	a.awaitAddresses("after the takeover", after.master)

	master, client := &testNode{after.master, t}, &testNode{a.without(before.master, after.master)[0], t}
	current := a.hardwareOf(after.master)
	for ip, want := range map[string]string{sharedAddress: current, sharedIPv6: current + " router"} {
		client.Run(t, "ip", "neighbor", "replace", ip, "lladdr", old, "dev", "host0", "nud", "stale")
		client.awaitOutput(want, "ip", "neighbor", "show", ip)
	}
	if text := master.Journal(t, "-u", "cssc-address@*"); strings.Contains(text, "another machine") {
		t.Errorf("the cache was taken for a machine:\n%s", text)
	}

	// The switch still answers the master's broadcast probes, so only the client's own announcements reveal it.
	client.Run(t, "sh", "-ec", fmt.Sprintf(`echo 1 | tee /proc/sys/net/ipv4/conf/host0/arp_notify /proc/sys/net/ipv6/conf/host0/ndisc_notify
		ip address add %s/32 dev host0; ip address add %s/128 dev host0 nodad`, sharedAddress, sharedIPv6))
	other := a.hardwareOf(client.Node)
	lab.Eventually(t, settleLimit, "the status to name the other machine for both addresses", func() error {
		client.Run(t, "ip", "link", "set", "host0", "address", other) // the kernel announces all addresses
		status, _, err := master.Exec("cssc", "status")
		if err == nil && strings.Count(status, "another machine, "+other) < 2 {
			err = fmt.Errorf("the status is %s", status)
		}

		return err
	})
}

func (a *addressCluster) hardwareOf(node *lab.Node) string {
	a.t.Helper()

	return strings.Fields(node.Run(a.t, "ip", "-br", "link", "show", "host0"))[2]
}

// onSwitch runs a command in the network namespace of the bridge.
func (a *addressCluster) onSwitch(argv ...string) {
	a.t.Helper()
	if output, err := a.Command(a.t.Context(), argv...).CombinedOutput(); err != nil {
		a.t.Fatalf("%q: %v: %s", argv, err, output)
	}
}
