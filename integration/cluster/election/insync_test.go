//go:build integration

package election_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// bothRolesUnit is a unit of both roles that leaves a child in its control group. The child needs a moment to end, and then leaves a
// mark. witnessUnit records the marks at the start of a mastership.
const (
	bothRolesUnit = `[Service]
ExecStart=sh -c '(trap "sleep 0.3; touch /lab/ended-%H; exit" TERM; while :; do sleep 0.1; done) & exec sleep infinity'
KillMode=process
[Install]
WantedBy=cssc-master-0.target cssc-vice-0.target
`
	witnessUnit = `[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -c 'ls /lab >/run/marks'
[Install]
WantedBy=cssc-master-0.target
`
)

const bothRolesText = "[[component]]\nname = \"store.service\"\nrestart_on_demote = true\n"

// requireRefusalWith fails unless the command is refused with the text.
func requireRefusalWith(c *harness.Cluster, node *lab.Node, text string, argv ...string) {
	c.T.Helper()
	if output, code, err := node.Exec(argv...); err != nil || code == 0 || !strings.Contains(output, text) {
		c.T.Fatalf("%s on %s: exit %d, %v, want a refusal with %q:\n%s", argv, node.Name, code, err, text, output)
	}
}

// changeSet adds or removes nodes as the service on the master does.
func changeSet(c *harness.Cluster, master *lab.Node, verb string, nodes ...string) {
	c.T.Helper()
	view, err := master.View(c.T.Context())
	if err != nil {
		c.T.Fatal(err)
	}
	master.Run(c.T, append([]string{"cssc", "insync", verb, "db", "--term", strconv.FormatUint(view.Term, 10)}, nodes...)...)
}

// TestOnlyNodesInSyncArePromoted lets the test be the replicated service of two nodes and a witness.
func TestOnlyNodesInSyncArePromoted(t *testing.T) {
	t.Parallel()
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, Witnesses: []string{"n3"}, More: bothRolesText}, 2*time.Second)
	for _, node := range c.Members()[:2] {
		for unit, text := range map[string]string{"store.service": bothRolesUnit, "witness.service": witnessUnit} {
			node.WriteFile(t, "/etc/systemd/system/"+unit, text)
			if err := lab.Enable(node, unit); err != nil {
				t.Fatal(err)
			}
		}
	}
	c.Boot(t)
	first := c.WaitStable()
	master, vice := first.Master, first.Vice

	changeSet(c, master, "add")
	requireRefusalWith(c, master, "not the master of term 99", "cssc", "insync", "add", "db", vice.Name, "--term", "99")
	requireRefusalWith(c, vice, "not the master", "cssc", "insync", "add", "db", vice.Name, "--term", "1")
	requireRefusalWith(c, master, "it is not in sync for db", "cssc", "switchover", "--yes", "--force")
	requireRefusalWith(c, master, "not in sync: "+vice.Name, "cssc", "reboot", "--rolling", "--dry-run", "--force")
	vice.Run(t, "cssc", "insync", "report", "db", "--lag", "1500", "--state", "copying", "--obstacle", "replay is paused")
	c.WaitStatusText(c.Member(t, "n3"), "in_sync=no lag_bytes=1500 state=copying", vice.Name+" is not in sync for db")

	changeSet(c, master, "add", vice.Name)
	harness.AwaitSuccess(t, master, "cssc insync list | grep paused")
	requireRefusalWith(c, master, "db reports: replay is paused", "cssc", "switchover", "--yes")
	vice.Run(t, "cssc", "insync", "report", "db", "--lag", "0")
	harness.AwaitSuccess(t, master, "cssc switchover --dry-run")
	switchOverWithRestart(c, master, vice)
	master, vice = vice, master

	changeSet(c, master, "remove", vice.Name)
	c.Fault("the power of %s, the only member, is cut", master.Name)
	c.CutPower(t, master)
	c.WaitStatusText(vice, "no master", "may be only on "+master.Name)
	requireRefusalWith(c, vice, "--accept-data-loss", "cssc", "failover", "--fenced", master.Name, "--yes")
	vice.Run(t, "cssc", "failover", "--accept-data-loss", "--yes")
	harness.AwaitSuccess(t, vice, `systemctl is-active cssc-master.target && test "$(cssc insync get db)" = `+vice.Name)
}

// switchOverWithRestart requires that the next master keeps its unit, and is promoted only after the last process of the old one.
func switchOverWithRestart(c *harness.Cluster, master, vice *lab.Node) {
	c.T.Helper()
	invocation := func(node *lab.Node) string {
		return node.Run(c.T, "systemctl", "show", "-P", "InvocationID", "store.service")
	}
	old, kept := invocation(master), invocation(vice)
	master.Run(c.T, "cssc", "switchover", "--yes")
	c.WaitStable()
	harness.AwaitSuccess(c.T, master, "systemctl is-active store.service")
	if invocation(master) == old || invocation(vice) != kept {
		c.T.Errorf("store.service was restarted on the old master: %t, on the new one: %t", invocation(master) != old, invocation(vice) != kept)
	}
	vice.Run(c.T, "grep", "ended-"+master.Name, "/run/marks")
}
