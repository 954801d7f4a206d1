//go:build integration

package addresses_test

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// closedPort drops all traffic of the cluster, and no ARP.
const closedPort lab.Firewall = "meta l4proto { tcp, udp } th dport 7946 drop"

// twins is a pair with two_node = "available", whose master answers a connection with its name. It has no recorders, because they
// allow no second master.
type twins struct {
	*fixture.AddressCluster

	n1, n2 *lab.Node
}

func newStoppedTwins(t *testing.T) *twins {
	t.Helper()
	cluster := lab.NewCluster(t, lab.ClusterConfig{
		Size: 2, Mastership: "two_node = \"available\"\n",
		More: "[[address]]\nip = \"" + harness.SharedAddress + "/24\"\n[[service]]\nunit = \"answer.service\"\n",
	})
	for _, node := range cluster.Members() {
		node.Copy(t, lab.BuildProgram(t, "./integration/cmd/probe"), "/usr/bin/probe")
		node.WriteFile(t, "/etc/systemd/system/answer.service", "[Service]\nType=notify\nExecStart=/usr/bin/probe answer :9000\n")
	}
	cluster.HostAddress(t)
	a := &fixture.AddressCluster{Cluster: &harness.Cluster{Cluster: cluster, T: t, Lease: 2 * time.Second}}

	return &twins{a, cluster.Member(t, "n1"), cluster.Member(t, "n2")}
}

// awaitReady waits until the vice would take over, and returns the master and the vice.
func (p *twins) awaitReady() (master, vice *lab.Node) {
	p.T.Helper()
	lab.Eventually(p.T, harness.SettleLimit, "a vice that would take over", func() error {
		for _, node := range p.Members() {
			s, err := harness.Succession(node)
			if err != nil || !s.Ready {
				return fmt.Errorf("%s: %+v, %w", node.Name, s, err)
			}
			master, vice = p.Member(p.T, string(s.Master)), p.Member(p.T, string(s.Successor))
		}

		return p.checkOnlyOn(master)
	})

	return master, vice
}

func hasShared(t *testing.T, node *lab.Node) bool {
	t.Helper()

	return node.Running() && strings.Contains(node.Run(t, "ip", "-br", "address"), harness.SharedAddress+"/")
}

// checkOnlyOn returns an error unless the node answers a client, and the other one has neither the address nor the service.
func (p *twins) checkOnlyOn(node *lab.Node) error {
	if other := p.Without(node)[0]; hasShared(p.T, other) || other.Running() && harness.NodeOf(p.T, other).Active("answer.service") {
		return fmt.Errorf("%s has the address or the service", other.Name)
	}
	conn, err := p.DialTCP(harness.SharedAddress+":9000", time.Second/4)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	if name, err := io.ReadAll(conn); strings.TrimSpace(string(name)) != node.Name {
		return fmt.Errorf("the answer is %q: %w", name, err)
	}

	return nil
}

func (p *twins) awaitOnlyOn(node *lab.Node) {
	p.T.Helper()
	lab.Eventually(p.T, harness.SettleLimit, "the service on "+node.Name+" alone", func() error { return p.checkOnlyOn(node) })
}

func (p *twins) setFirewalls(rules lab.Firewall) {
	p.T.Helper()
	p.n1.SetFirewall(p.T, rules)
	p.n2.SetFirewall(p.T, rules)
}

// TestTwoNodesTakeOverAVacantAddress
//
// Goal: a firewall between two nodes causes no takeover, but a pulled cable behind it does. A node that boots alone serves, and changes
// the configuration only on the operator's word. The address outlasts a restart of the agent, but not its stop. No two machines ever
// answer for the address.
func TestTwoNodesTakeOverAVacantAddress(t *testing.T) {
	t.Parallel()
	p := newStoppedTwins(t)
	p.Boot(t)
	master, vice := p.awaitReady()
	p.WatchAddress(harness.SharedAddress)

	p.setFirewalls(closedPort)
	p.WaitStatusText(vice, "the master's address answers")
	p.awaitOnlyOn(master)
	master.PullCable(t, lab.First)
	p.awaitOnlyOn(vice)
	master.PlugCable(t, lab.First)
	p.WaitStatusText(master, "the master's address answers")
	p.awaitOnlyOn(vice)

	p.CutPower(t, master, vice)
	vice.Boot(t)
	p.awaitOnlyOn(vice)
	const change = "cssc address add " + harness.NextAddress + "/24"
	p.Expect(vice, 4, change, "needs both nodes")
	p.Expect(vice, 0, "cssc failover --yes --fenced "+master.Name)
	p.Expect(vice, 0, change)
	master.Boot(t)
	p.awaitReady()
	harness.AwaitOutput(t, master, harness.NextAddress, "cat", "/etc/cssc/cssc.toml")

	master, vice = p.awaitReady()
	before := harness.MainPIDs(t, master, "answer.service")
	master.Run(t, "systemctl", "restart", "cssc-agent")
	p.awaitReady()
	if after := harness.MainPIDs(t, master, "answer.service"); after != before {
		t.Errorf("after a restart of the agent the service is process %s, want %s still", after, before)
	}
	master.Run(t, "systemctl", "stop", "cssc-agent")
	if hasShared(t, master) {
		t.Errorf("%s has the address after the stop of its agent", master.Name)
	}
	p.awaitOnlyOn(vice)
	master.Run(t, "systemctl", "start", "cssc-agent")
	p.awaitReady()
	p.CheckAnswers(harness.SharedAddress)
}
