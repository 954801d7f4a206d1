//go:build integration

package operations_test

import (
	"fmt"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/terminal"
)

// delayFile is the prefix of a file name. With a node's name behind it, the file delays slow.service of that
// node.
const delayFile = "/lab/holding"

// startWatch starts cssc watch on a terminal of the node.
func startWatch(t *testing.T, node *lab.Node) *terminal.Terminal {
	t.Helper()

	return terminal.Start(t, node.Command(t.Context(), 0, "env", "TERM=xterm-256color", "cssc", "watch"))
}

// checkScreens follows a switchover on the screens of the old and the new master. Both show the runs of both
// nodes, level by level, with the active participants. Keys explain a node, and a restart of the agent shows
// as a lost and a new connection.
func checkScreens(c *harness.Cluster) {
	c.T.Helper()
	for _, node := range c.Members() {
		n := harness.NodeOf(c.T, node)
		wait := "/bin/sh -c 'while test -e " + delayFile + ".%H; do sleep 0.1; done'\n" // until the screens have shown it
		n.InstallUnit("slow.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart="+wait+"ExecStop="+wait+"[Install]\nWantedBy=cssc-master-3.target\n")
		harness.Shell(c.T, node, "systemctl daemon-reload; cssc sync")
	}
	before := c.WaitStable()
	old, heir := before.Master, before.Vice
	here, there := startWatch(c.T, old), startWatch(c.T, heir)
	for _, screen := range []*terminal.Terminal{here, there} {
		screen.WaitScreen(fmt.Sprintf(`(?s)^lab  master %s ready · vice %s · term \d+ · quorum 3 of 3.*NODE +ROLE.*── events ─`, old.Name, heir.Name))
	}
	c.Fault("switchover under a watch")
	c.TouchShared(delayFile + "." + old.Name)
	c.TouchShared(delayFile + "." + heir.Name)
	switchover := old.Background(c.T, "cssc", "switchover", "--yes")
	here.WaitScreen(`(?s)^demote level 8 .*levels  ✓ 0…7  ▸ 8  · 9…10, last.*slow\.service +member +running.*demote begins, run `)
	there.WaitScreen(fmt.Sprintf(`(?s)^%s  demote level 8 .*slow\.service +member +running`, old.Name))
	c.RemoveShared(delayFile + "." + old.Name)
	there.WaitScreen(`(?s)^promote level 3 .*slow\.service +member +running.*promote begins, run `)
	here.WaitScreen(fmt.Sprintf(`(?s)^%s  promote level 3 .*slow\.service +member +running`, heir.Name))
	c.RemoveShared(delayFile + "." + heir.Name)
	for _, screen := range []*terminal.Terminal{here, there} {
		screen.WaitScreen(fmt.Sprintf(`(?s)^lab  master %s ready · vice %s .*%s is master and ready, term %d`, heir.Name, old.Name, heir.Name, before.Term+1))
	}
	if output, code := switchover.Wait(c.T); code != 0 {
		c.T.Errorf("the switchover ends with status %d: %s", code, output)
	}
	c.WaitRoles()
	here.Type("g\r")
	here.WaitScreen(`(?s)^── explanation of n1 ─.*✓ node +n1 is up, init is complete`)
	here.Type("\x1b[B")
	here.WaitScreen(`(?s)^▸ n2 .*^── explanation of n2 ─.*✓ node +n2 is up, init is complete`)
	here.Type("e")
	old.Run(c.T, "systemctl", "stop", "cssc-agent.service")
	here.WaitScreen(`(?s)^cssc-agent is not running \(lost .*the agent of this node is not answering`)
	old.Run(c.T, "systemctl", "start", "cssc-agent.service")
	here.WaitScreen(`(?s)^lab  master .*the agent of this node is answering again`)
	here.Type("q")
	there.Type("\x03")
	here.WaitExit(0)
	there.WaitExit(0)
	c.WaitRoles()
}

// checkUnprivileged runs commands as the user nobody; their output names what only root can read.
func checkUnprivileged(c *harness.Cluster, node *lab.Node) {
	c.T.Helper()
	waitDoctorResultsAs(c, harness.Nobody, node, "what nobody may know", "agent pass ", "quorum pass quorum 3 of 3",
		"keys skip the keys not checked: this user may not read /etc/cssc/cssc.toml")
	output, code, err := node.ExecAs(c.T.Context(), harness.Nobody, "cssc", "report", "/tmp/nobody.tar.gz")
	if err != nil || code != 0 {
		c.T.Errorf("%s: a report as nobody ends with %d, %v: %s", node.Name, code, err, output)
	}
}
