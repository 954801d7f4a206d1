//go:build integration

package configuration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const activeText = "[[address]]\nip = \"" + harness.SharedAddress + "/24\"\n" +
	"[[resource]]\nname = \"odd\"\nagent = \"ocf:cssc:Odd\"\nparameters = { place = \"/run/odd\" }\n"

// newActiveCluster boots two nodes and a witness with activeText.
func newActiveCluster(t *testing.T) *harness.Cluster {
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, Witnesses: []string{"n3"}, More: activeText}, 2*time.Second)
	for _, node := range c.Members() {
		node.WriteScript(t, "/usr/lib/ocf/resource.d/cssc/Odd", fixture.OddAgent)
	}
	c.Boot(t)

	return c
}

// awaitWork waits until the node is master, and has the resource and the address that no other node has.
func awaitWork(c *harness.Cluster, master *lab.Node, when string) {
	c.T.Helper()
	lab.Eventually(c.T, harness.SettleLimit, "the master's work on "+master.Name+" alone "+when, func() error {
		for _, node := range c.Members() {
			want := map[bool]string{true: "0 1\n", false: "1 0\n"}[node == master]
			got, _, err := node.Exec("sh", "-c", "test -e /run/odd; echo $? $(ip -o address show to "+harness.SharedAddress+" | wc -l)")
			if err != nil || got != want {
				return fmt.Errorf("status of the resource and number of addresses on %s: %s, %w", node.Name, got, err)
			}
		}

		return c.CheckMaster(master)
	})
}

// switchTo repeats a switchover until the master accepts it.
func switchTo(c *harness.Cluster, from, to *lab.Node, when string) {
	c.T.Helper()
	harness.AwaitSuccess(c.T, from, "cssc switchover --yes --to "+to.Name)
	awaitWork(c, to, when)
}

// TestNodesFollowTheActiveConfiguration
//
// Goal: only what the agent has loaded counts, a demote stops all that the role has started, and a node without a guard has no role.
// Method: two nodes and a witness with a service, an address and a resource. One node gives the resource another role. Files are
// broken or replaced before a daemon-reload or a boot. A unit leaves its target. The witness becomes eligible, and its guard is
// stopped and masked.
func TestNodesFollowTheActiveConfiguration(t *testing.T) {
	t.Parallel()
	c := newActiveCluster(t)
	roles := c.WaitStable()
	first, second, witness := roles.Master, roles.Vice, c.Member(t, "n3")
	write := func(node *lab.Node, text string) { node.WriteFile(t, "/etc/cssc/cssc.toml", text) }

	write(second, c.Text()+"role = \"vice\"\n")
	harness.Shell(t, second, "systemctl reload cssc-agent")
	c.WaitStatusText(second, "cssc-resource@odd.service has not stopped")
	awaitWork(c, first, "while the vice wants the resource, too")
	write(second, c.Text())
	harness.Shell(t, second, "systemctl reload cssc-agent")

	write(first, c.Text()+"bogus=1\n")
	write(second, strings.Replace(c.Text(), activeText, "", 1))
	harness.Shell(t, first, "systemctl daemon-reload; ! systemctl reload cssc-agent")
	harness.Shell(t, second, "systemctl daemon-reload")
	switchTo(c, first, second, "from a broken file to an old one")
	harness.Shell(t, second, "systemctl disable lead.service")
	switchTo(c, second, first, "after a unit has left its target")

	harness.Shell(t, second, "systemctl enable lead.service")
	write(second, "bogus=1\n")
	second.PowerCut(t)
	second.PowerOn(t)
	harness.AwaitSuccess(t, second, "journalctl -b -u cssc-agent | grep bogus")
	write(second, c.Text())
	switchTo(c, first, second, "after a boot with a broken file")
	harness.Shell(t, second, "pgrep -x cssc-guard")

	for _, node := range c.Members() {
		write(node, strings.Replace(c.Text(), "eligible = false\n", "", 1))
		harness.Shell(t, node, "systemctl reload cssc-agent")
	}
	switchTo(c, second, witness, "after it has become eligible")
	before, recorders := c.WaitStable(), c.RecorderProcesses()
	// The agent's start may replace the stop job, so that a systemctl that waits for it would fail.
	harness.Shell(t, witness, "pgrep -x cssc-guard >/run/old-guard; systemctl stop --no-block cssc-guard")
	harness.AwaitSuccess(t, witness, "pgrep -x cssc-guard | grep -vxFf /run/old-guard")
	c.RequireUnchanged(before, recorders)
	harness.Shell(t, witness, "systemctl mask --now cssc-guard")
	after := c.WaitRoles(first, second)
	awaitWork(c, after.Master, "after the guard of the master was masked")
	c.WaitStatusText(after.Master, "cssc-guard.service does not run")
}

// TestGuardAndAgentRestartDuringAStop
//
// Goal: systemd restarts both although a stop job of a member is pending, so that the master keeps the others from starting.
// Method: the stop of a resource fails in a switchover. Guard and agent are killed, and later restarted as by an upgrade.
func TestGuardAndAgentRestartDuringAStop(t *testing.T) {
	t.Parallel()
	c := newActiveCluster(t)
	master := c.WaitStable().Master
	master.WriteFile(t, "/etc/odd/stop", "exit 1\n")
	master.Run(t, "cssc", "switchover", "--yes", "--no-wait")
	harness.AwaitSuccess(t, master, "test $(systemctl is-active cssc-resource@odd) = deactivating")
	for _, restart := range []string{"pkill -KILL -x 'cssc-(guard|agent)'", "timeout 30 systemctl restart cssc-guard cssc-agent"} {
		harness.Shell(t, master, restart)
		c.SleepLeases(2)
		harness.AwaitSuccess(t, master, "pgrep -x cssc-guard && pgrep -x cssc-agent")
		for _, node := range c.Without(master) {
			node.Run(t, "test", "!", "-e", "/run/odd")
		}
	}
	master.Run(t, "rm", "/etc/odd/stop")
	awaitWork(c, c.WaitRoles().Master, "after the stop has succeeded")
}
