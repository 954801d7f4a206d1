//go:build integration

package addresses_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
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
	a := &fixture.AddressCluster{Cluster: harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, More: harness.AddressText}, 2*time.Second)}
	a.Boot(t)
	a.HostAddress(t)
	before := a.WaitRoles()
	for _, node := range a.Members() {
		node.Run(t, "sh", "-ec", "echo 1 >/proc/sys/net/ipv6/conf/host0/forwarding; ip -6 address flush dev host0 scope link")
	}
	old := hardwareOf(a, before.Master)
	onSwitch(a, "sh", "-ec", fmt.Sprintf(`port=$(bridge fdb get %[1]s br br0 | cut -d' ' -f3); bridge link set dev $port neigh_suppress on
		for ip in %s %s; do ip neighbor replace $ip lladdr %[1]s dev br0 nud noarp extern_learn; done`, old, harness.SharedAddress, harness.SharedIPv6))

	a.Fault("the master is frozen")
	before.Master.Freeze(t)
	a.WriteRecord(history.Pause, before.Master.Name, "")
	after := a.WaitViceTakeover(before, a.Without(before.Master))
	a.WriteRecord(history.Resume, before.Master.Name, "")
	before.Master.Thaw(t)
	a.WaitRoles()
	awaitAddresses(a, "after the takeover", after.Master)

	master, client := harness.NodeOf(t, after.Master), harness.NodeOf(t, a.Without(before.Master, after.Master)[0])
	current := hardwareOf(a, after.Master)
	for ip, want := range map[string]string{harness.SharedAddress: current, harness.SharedIPv6: current + " router"} {
		client.Run(t, "ip", "neighbor", "replace", ip, "lladdr", old, "dev", "host0", "nud", "stale")
		harness.AwaitOutput(t, client.Node, want, "ip", "neighbor", "show", ip)
	}
	if text := master.Journal(t, "-u", "cssc-address@*"); strings.Contains(text, "another machine") {
		t.Errorf("the cache was taken for a machine:\n%s", text)
	}

	// The switch still answers the master's broadcast probes, so only the client's own announcements reveal it.
	client.Run(t, "sh", "-ec", fmt.Sprintf(`echo 1 | tee /proc/sys/net/ipv4/conf/host0/arp_notify /proc/sys/net/ipv6/conf/host0/ndisc_notify
		ip address add %s/32 dev host0; ip address add %s/128 dev host0 nodad`, harness.SharedAddress, harness.SharedIPv6))
	other := hardwareOf(a, client.Node)
	lab.Eventually(t, harness.SettleLimit, "the status to name the other machine for both addresses", func() error {
		client.Run(t, "ip", "link", "set", "host0", "address", other) // the kernel announces all addresses
		status, _, err := master.Exec("cssc", "status")
		if err == nil && strings.Count(status, "another machine, "+other) < 2 {
			err = fmt.Errorf("the status is %s", status)
		}

		return err
	})
}

func hardwareOf(a *fixture.AddressCluster, node *lab.Node) string {
	a.T.Helper()

	return strings.Fields(node.Run(a.T, "ip", "-br", "link", "show", "host0"))[2]
}

// onSwitch runs a command in the network namespace of the bridge.
func onSwitch(a *fixture.AddressCluster, argv ...string) {
	a.T.Helper()
	if output, err := a.Command(a.T.Context(), argv...).CombinedOutput(); err != nil {
		a.T.Fatalf("%q: %v: %s", argv, err, output)
	}
}
