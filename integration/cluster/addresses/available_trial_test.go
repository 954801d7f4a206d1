//go:build integration && trials

package addresses_test

import (
	"fmt"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// split separates the nodes in every network, and waits until both have the address.
func (p *twins) split() {
	p.T.Helper()
	p.Disconnect(p.T, p.n1, p.n2)
	lab.Eventually(p.T, harness.SettleLimit, "the address on both nodes", func() error {
		if first, second := hasShared(p.T, p.n1), hasShared(p.T, p.n2); !first || !second {
			return fmt.Errorf("on n1: %t, on n2: %t", first, second)
		}

		return nil
	})
}

// TestTrialAvailableHealsASplit: one master remains, also if only the clients' network heals, and both nodes report the split.
func TestTrialAvailableHealsASplit(t *testing.T) {
	t.Parallel()
	p := newStoppedTwins(t)
	p.Boot(t)
	_, vice := p.awaitReady()
	p.split()
	p.Heal(t)
	p.awaitOnlyOn(vice)
	for _, node := range p.Members() {
		p.WaitStatusText(node, "both nodes were master for about")
		p.Expect(node, 0, "cssc log", "both nodes were master for about")
	}

	p.awaitReady()
	p.setFirewalls(closedPort)
	p.split()
	p.Heal(t)
	p.awaitOnlyOn(p.n1)
	p.WaitStatusText(p.n2, "n2 has given up")
	p.setFirewalls(lab.NoFirewall)
	p.awaitReady()
}

// TestTrialAvailableKeepsAChangeOfTheLowerTerm: the vice has taken over unheard and lost its power. Its higher term must not undo
// what the first master then acknowledges.
func TestTrialAvailableKeepsAChangeOfTheLowerTerm(t *testing.T) {
	t.Parallel()
	p := newStoppedTwins(t)
	p.Boot(t)
	master, vice := p.awaitReady()
	p.split()
	vice.PowerCut(t)
	p.Heal(t)
	p.Expect(master, 0, "cssc failover --yes --fenced "+vice.Name)
	p.Expect(master, 0, "cssc address add "+harness.NextAddress+"/24")
	vice.Boot(t)
	harness.AwaitOutput(t, vice, harness.NextAddress, "cat", "/etc/cssc/cssc.toml")
	master, _ = p.awaitReady()
	harness.AwaitOutput(t, master, harness.NextAddress+"/", "ip", "-br", "address")
}

// TestTrialAvailableNoticesABlindProbe: without ARP between the nodes, as in a cloud, the status says so and a cut causes no takeover.
func TestTrialAvailableNoticesABlindProbe(t *testing.T) {
	t.Parallel()
	p := newStoppedTwins(t)
	onSwitch(p.AddressCluster, "nft", "add table bridge cloud; add chain bridge cloud forward { type filter hook forward priority 0; }; "+
		"add rule bridge cloud forward arp saddr ip 0.0.0.0 drop")
	p.Boot(t)
	p.WaitStatusText(p.n2, "a probe proves nothing here")
	p.setFirewalls(closedPort)
	p.WaitStatusText(p.n2, "no automatic takeover")
	p.SleepLeases(3)
	p.awaitOnlyOn(p.n1)
}

// TestTrialAvailableFromThePage types the commands of docs/two-nodes.md, so that the nodes get their address while they run. A node that
// was removed afterwards must not take over.
func TestTrialAvailableFromThePage(t *testing.T) {
	t.Parallel()
	p := newStoppedTwins(t)
	for _, node := range p.Members() {
		fixture.Unconfigure(t, node)
	}
	p.Boot(t)
	token := fixture.FoundCluster(p.Cluster, p.n1, fixture.InitLine("web", p.n1, p.n2)+" --two-node available")
	p.Expect(p.n2, 0, "cssc join "+p.n1.Address+" --token "+token)
	p.Expect(p.n1, 0, "cssc address add "+harness.SharedAddress+"/24")
	p.Expect(p.n1, 0, "cssc service add answer")
	master, vice := p.awaitReady()
	master.PowerCut(t)
	p.awaitOnlyOn(vice)

	p.Expect(vice, 0, "cssc failover --yes --fenced "+master.Name)
	p.Expect(vice, 0, "cssc node remove --yes "+master.Name)
	master.Boot(t)
	p.WaitStatusText(master, "not in the node table")
	p.CutPower(t, master, vice)
	master.Boot(t)
	p.SleepLeases(3)
	if hasShared(t, master) {
		t.Errorf("%s has taken the address, although it was removed", master.Name)
	}
}
