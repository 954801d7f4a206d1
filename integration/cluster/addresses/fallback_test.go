//go:build integration

package addresses_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestAddressFallsBackAndCanBeBound
//
// Goal: an address with fallback is on the vice or else on the master, never on both. A service below the level of the master's
// address binds it, and the kernel's setting for that does not stay.
// Method: two nodes and a witness, with an observer on the network. The role is handed over, and then the vice is cut off.
func TestAddressFallsBackAndCanBeBound(t *testing.T) {
	t.Parallel()
	a := newFallbackCluster(t)
	roles := a.WaitRoles()
	awaitOnlyOn(a, roles.Vice)

	roles.Master.Run(t, "cssc", "switchover", "--yes", "--reason", "test")
	roles = a.WaitRoles()
	awaitOnlyOn(a, roles.Vice)
	if answer := roles.Vice.Run(t, "bash", "-c", "cat </dev/tcp/"+harness.SharedAddress+"/9000"); !strings.Contains(answer, roles.Master.Name) {
		t.Errorf("the service answers %q, want the name of %s", answer, roles.Master.Name)
	}
	harness.AwaitOutput(t, roles.Master, "0", "cat", "/proc/sys/net/ipv4/ip_nonlocal_bind")

	a.Fault("the vice is cut off")
	a.Isolate(t, roles.Vice)
	awaitOnlyOn(a, roles.Master)
	a.HealNetwork()
	awaitOnlyOn(a, roles.Vice)
	if changes := a.CheckAnswers(harness.ViceAddress); changes < 4 {
		t.Errorf("the observer has seen only %d changes", changes)
	}
}

func newFallbackCluster(t *testing.T) *fixture.AddressCluster {
	t.Helper()
	const more = "[[address]]\nip = \"" + harness.SharedAddress + "/24\"\n[[address]]\nip = \"" + harness.ViceAddress + "/24\"\nrole = \"vice\"\nfallback = true\n"
	a := &fixture.AddressCluster{Cluster: harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, Witnesses: []string{"n3"}, More: more}, 2*time.Second)}
	for _, node := range a.Members() {
		harness.NodeOf(t, node).InstallUnit("proxy.service", "[Service]\nType=notify\nExecStart=/usr/bin/probe answer "+harness.SharedAddress+":9000\n"+
			"[Install]\nWantedBy=cssc-master-3.target\n")
	}
	a.Boot(t)
	a.HostAddress(t)
	a.WatchAddress(harness.ViceAddress)

	return a
}

// awaitOnlyOn waits until one node has the vice's address and no other.
func awaitOnlyOn(a *fixture.AddressCluster, holder *lab.Node) {
	a.T.Helper()
	const address = harness.ViceAddress
	began := time.Now()
	lab.Eventually(a.T, harness.SettleLimit, address+" on "+holder.Name, func() error {
		for _, node := range a.Members() {
			if list := node.Run(a.T, "ip", "-br", "address", "show", "dev", "host0"); strings.Contains(list, address+"/32") != (node == holder) {
				return fmt.Errorf("%s has %s", node.Name, list)
			}
		}

		return nil
	})
	a.T.Logf("%s is on %s after %v", address, holder.Name, time.Since(began).Round(time.Millisecond))
}
