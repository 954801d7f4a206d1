//go:build integration && trials

package addresses_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const routingTable = `[routing]
routes = ["198.51.100.0/24 via 192.0.2.254 src ` + harness.SharedAddress + `", "default via 192.0.2.253 table isp", "blackhole 2001:db8:9::/48"]
rules = ["from ` + harness.SharedAddress + ` table isp", "inet6 fwmark 2 table 7"]
`

// routingOf returns the number of cssc's routes and rules in the kernel of a node.
func routingOf(t *testing.T, node *lab.Node) int {
	t.Helper()

	return strings.Count(node.Run(t, "sh", "-ec", "ip -4 route show table all; ip -6 route show table all; ip -d -4 rule; ip -d -6 rule"), "proto 201")
}

func TestTrialRoutesFollowTheMaster(t *testing.T) {
	t.Parallel()
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, More: "[[address]]\nip = \"" + harness.SharedAddress + "/24\"\n"}, 2*time.Second)
	for _, node := range c.Members() {
		node.WriteFile(t, "/etc/iproute2/rt_tables.d/isp.conf", "100 isp\n")
	}
	c.Boot(t)
	awaitOnlyOn := func(master *lab.Node, count int) {
		t.Helper()
		lab.Eventually(t, harness.SettleLimit, fmt.Sprint(count, " routes and rules, only on ", master.Name), func() error {
			for _, node := range c.Members() {
				if got := routingOf(t, node); got != map[*lab.Node]int{master: count}[node] {
					return fmt.Errorf("%s has %d", node.Name, got)
				}
			}

			return nil
		})
	}
	apply := func(node *lab.Node, table string) {
		t.Helper()
		node.WriteFile(t, "/var/tmp/table.toml", table)
		node.Run(t, "sh", "-ec", "cssc config show | sed '/^.routing/,/^rules/d' | cat - /var/tmp/table.toml >/var/tmp/next.toml; cssc apply /var/tmp/next.toml --yes")
	}
	first := c.WaitStable().Master
	first.Run(t, "ip", "route", "add", "198.51.100.0/24", "via", "192.0.2.250")
	apply(first, routingTable)
	awaitOnlyOn(first, 5)
	harness.AwaitOutput(t, first, "via 192.0.2.254 dev host0 src "+harness.SharedAddress, "ip", "route", "get", "198.51.100.1")
	harness.AwaitOutput(t, first, "via 192.0.2.253", "ip", "route", "get", "203.0.113.1", "from", harness.SharedAddress)

	t.Log("what is deleted comes back, also after a crash")
	first.Run(t, "sh", "-ec", "ip route flush table 100; ip rule delete table 100")
	awaitOnlyOn(first, 5)
	harness.KillUnit(first, "cssc-routes.service")
	awaitOnlyOn(first, 5)

	t.Log("a switchover takes them along, and leaves the node's own route")
	first.Run(t, "cssc", "switchover", "--yes")
	second := c.WaitStable().Master
	awaitOnlyOn(second, 5)
	harness.AwaitOutput(t, first, "via 192.0.2.250", "ip", "route", "get", "198.51.100.1")

	t.Log("a route that the kernel refuses is reported, and the others stay")
	apply(second, strings.Replace(routingTable, "blackhole 2001:db8:9::/48", "10.0.0.0/8 via 10.9.9.9", 1))
	awaitOnlyOn(second, 4)
	c.WaitStatusText(second, "cannot add the route", "10.0.0.0/8 via 10.9.9.9", "its gateway is on no network of this node")

	t.Log("they end with the lease of a master whose agent hangs")
	second.Signal(t, "cssc-agent.service", "STOP")
	harness.AwaitSuccess(t, second, "! ip -d rule | grep 'proto 201'")
	second.Signal(t, "cssc-agent.service", "CONT")
	third := c.WaitStable().Master
	awaitOnlyOn(third, 4)

	t.Log("an IPv6 route gets its source back, and leaves although the kernel has merged it with the node's own")
	const addSource = "ip address add 2001:db8::7/128 dev host0 nodad"
	for _, node := range c.Members() {
		harness.Shell(t, node, addSource)
	}
	harness.Shell(t, third, "ip route add 2001:db8:8::/48 via fe80::2 dev host0")
	apply(third, `[routing]
routes = ["2001:db8:8::/48 via fe80::1 dev host0", "2001:db8:7::/48 via fe80::1 dev host0 src 2001:db8::7"]
rules = ["inet6 fwmark 2 table 7"]
`)
	harness.AwaitOutput(t, third, "src 2001:db8::7", "ip", "-6", "route")
	harness.Shell(t, third, "ip address delete 2001:db8::7/128 dev host0; "+addSource)
	harness.AwaitOutput(t, third, "src 2001:db8::7", "ip", "-6", "route")
	third.Run(t, "cssc", "switchover", "--yes")
	c.Expect(third, 0, "ip -6 route show 2001:db8:8::/48", `\A\S+ via fe80::2 `)

	apply(third, "")
	awaitOnlyOn(third, 0)
}
