//go:build integration && trials

package addresses_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialSourceLeavesTheAgentItsOwnAddress
//
// Goal: with the key source, the last IPv6 address of a network is the source, also while systemd reloads. An agent that finds its own
// address by the source of its packets still takes that of the node. The key goes without an interruption.
// Method: the nodes are listed by names that each resolves to 127.0.1.1 for itself. The master's agent restarts.
func TestTrialSourceLeavesTheAgentItsOwnAddress(t *testing.T) {
	const (
		entry  = "[[address]]\nips = ['2001:db8::100/64', '2001:db8::200/64']\nsource = true\n"
		source = "ip route get 2001:db8::101 | grep "
	)
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, IPv6: true, More: entry}, 4*time.Second)
	c.Boot(t)
	master := c.WaitStable().Master
	harness.AwaitSuccess(t, master, source+"'src 2001:db8::200 '")
	c.Expect(master, 0, "for i in $(seq 30); do systemctl daemon-reload; "+source+"'src 2001:db8::200 ' || exit; done")

	harness.Shell(t, master, "systemctl restart "+harness.AgentUnit)
	harness.AwaitSuccess(t, master, "ss -Hlun sport 7946 | grep .")
	c.Expect(master, 0, "ss -Hlun sport 7946", `\[`+master.Address+`\]:7946`)
	if after := c.WaitStable(); after.Master != master {
		t.Fatalf("the role has moved from %s to %s", master.Name, after.Master.Name)
	}

	harness.Shell(t, master, "ip route add 2001:db8:9::/64 dev host0 src 2001:db8::200") // it loses its source with the address
	c.Expect(master, 0, "grep -v '^source' /etc/cssc/cssc.toml >/run/next.toml && cssc apply --yes /run/next.toml")
	harness.AwaitSuccess(t, master, source+"'src "+master.Address+" '")
	c.Expect(master, 0, "ip -6 route", "^2001:db8:9::/64 .*src 2001:db8::200 ")
}

// TestTrialWitnessIsReachedFromTheNodesOwnAddress
//
// Goal: a master whose virtual address is the source for the witness connects to it from the node's address.
// Method: the witness restarts.
func TestTrialWitnessIsReachedFromTheNodesOwnAddress(t *testing.T) {
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2, More: "[[address]]\nip = '192.0.2.100/25'\nsource = true\n"}, 4*time.Second)
	witness := c.Node(t, lab.NodeConfig{})
	witness.Install(t)
	c.Boot(t, append(c.Members(), witness)...)
	master := c.WaitStable().Master
	harness.Shell(t, witness, "systemctl start cssc-witness")
	harness.AwaitSuccess(t, master, "cssc witness add --yes w="+witness.Address)
	harness.Shell(t, witness, master.Run(t, "sh", "-c", "cssc witness token | grep -oE 'cssc-witness add --token [^ ]+'"))
	harness.AwaitSuccess(t, master, "ip route get "+witness.Address+" | grep 'src 192.0.2.100 '")
	harness.Shell(t, witness, "systemctl restart cssc-witness")
	harness.AwaitSuccess(t, witness, "ss -Htn state established dst "+master.Address+" | grep .")
}
