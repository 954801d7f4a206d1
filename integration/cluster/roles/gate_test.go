//go:build integration

package roles_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// The levels of init in these tests, and how long the report of a new master may take to reach a busy node.
const (
	gateTop  = 4
	newsTime = 2 * time.Second
	// The master's unit fails while this file is missing.
	repaired = "/lab/repaired"
)

// newGatedCluster creates three nodes and one that is neither eligible nor a voter, each with a callback and
// a unit at every level of init. The master's init fails at level 3, and on_member_failure keeps the role there.
func newGatedCluster(t *testing.T) *harness.Cluster {
	t.Helper()
	more := fmt.Sprintf("[role.master]\non_member_failure = \"report\"\n[sequence.init]\nlevels = %d\n", gateTop)
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 4, More: more}, harness.CalmLease)
	positions := []string{"promote:0"}
	for level := range gateTop + 1 {
		positions = append(positions, fmt.Sprintf("init:%d", level))
	}
	positions = append(positions, "init:last")
	for _, node := range f.Members() {
		gateVice(f, node, false)
		f.InstallAnswerer(node, positions...)
		for _, position := range positions[2:] {
			level := strings.TrimPrefix(position, "init:")
			installParticipant(harness.NodeOf(t, node), "u"+level, position, "cssc-init-"+level+".target", "")
		}
		installParticipant(harness.NodeOf(t, node), "database", "init:3", "cssc-master-3.target", "ExecStartPre=/usr/bin/test -e "+repaired)
	}

	return f
}

func gateVice(c *harness.Cluster, node *lab.Node, gated bool) {
	c.T.Helper()
	last := c.Members()[3]
	text := strings.Replace(c.Text(), "[cluster]\n", fmt.Sprintf("[cluster]\ngate_vice = %v\n", gated), 1)
	address := fmt.Sprintf("address = %q\n", last.Address)
	node.WriteFile(c.T, "/etc/cssc/cssc.toml", strings.Replace(text, address, address+"eligible = false\nvote = false\n", 1))
}

// TestGatesOfInit checks that the master starts each level first, and that the others start level N+1 after
// level N on the master and locally. It covers a vice with and without gate_vice, a spare, a node without a role,
// and one that joins late. A failed master delays the others, shows that, and is repaired. When it is lost,
// the vice starts again as master, and the others continue from their level.
func TestGatesOfInit(t *testing.T) {
	t.Parallel()
	f := newGatedCluster(t)

	t.Log("the master's init is held at level 3; the others have units at each level that run in every role")
	f.Boot(t)
	master, _ := waitFailedMaster(f)
	requireWaiting(f, master, 3, f.Without(master)...)
	f.TouchShared(repaired)
	master.Run(t, "cssc", "sequence", "retry", "init")
	now := f.WaitRoles()

	t.Log("a spare that joins late runs through")
	late := slices.DeleteFunc(f.Spares(now), func(n *lab.Node) bool { return n == f.Members()[3] })[0]
	late.PowerCut(t)
	f.Boot(t, late)
	f.WaitRoles()
	checkGates(f, history.Gates{Top: gateTop, Vice: true, GossipDelay: newsTime}, 5)

	t.Log("all of them again, with gate_vice")
	f.CutPower(t, f.Members()...)
	f.RemoveShared(repaired)
	f.RemoveShared(harness.LevelsFile)
	for _, node := range f.Members() {
		gateVice(f, node, true)
	}
	f.Boot(t)
	master, vice := waitFailedMaster(f)
	requireWaiting(f, master, 3, f.Without(master)...)
	f.TouchShared(repaired)
	cutPowerInInit(f, master, vice)
	f.Boot(t, master)
	f.WaitRoles()
	checkGates(f, history.Gates{Top: gateTop, Vice: true, GossipDelay: newsTime}, 7)
}

// waitFailedMaster waits for a master whose init has failed at a level, and a vice.
func waitFailedMaster(c *harness.Cluster) (master, vice *lab.Node) {
	c.T.Helper()
	lab.Eventually(c.T, harness.SettleLimit, "a master that is held, and a vice", func() error {
		var seen []lab.View
		for _, node := range c.Members() {
			view, err := node.View(c.T.Context())
			if err != nil {
				return err
			}
			seen = append(seen, view)
			if view.Role == "master" && view.Phase == "held" && view.Vice != "" {
				master, vice = node, c.Member(c.T, view.Vice)

				return nil
			}
		}

		return fmt.Errorf("the nodes are %+v", seen)
	})

	return master, vice
}

// requireWaiting checks that the gated nodes wait for the master, which has failed at the level, and that cssc
// status shows it with the reason on every node.
func requireWaiting(c *harness.Cluster, master *lab.Node, level int, gated ...*lab.Node) {
	c.T.Helper()
	why := fmt.Sprintf("the master %s has not reached init level %d", master.Name, level)
	for _, node := range gated {
		c.WaitView(node, "waiting", func(v lab.View) bool { return v.Phase == "waiting" && strings.Contains(v.Reason, why) })
		c.WaitStatusText(node, why)
		if at := harness.Find(levels(c), fmt.Sprintf("%s begin init:%d", node.Name, level+1), 0); at >= 0 {
			c.T.Errorf("%s has begun level %d while the master is held at %d", node.Name, level+1, level)
		}
	}
	c.WaitStatusText(master, "phase=held", "database.service", "cssc sequence retry init")
	for _, node := range c.Members() {
		c.WaitStatusText(node, "held: database", "one of its commands exited")
		if named, _, err := node.MasterReady(c.T.Context()); err != nil || named != "" {
			c.T.Errorf("MasterReady on %s while the master is held: got %q, %v; want TryAgain", node.Name, named, err)
		}
	}
}

// cutPowerInInit cuts the master's power while the others wait for it. The vice's init is canceled, its callback
// client is notified, and init starts again as master. The node without a role continues at its level.
func cutPowerInInit(c *harness.Cluster, master, vice *lab.Node) {
	c.T.Helper()
	c.Fault("power cut of the master in everybody's init")
	before := len(levels(c))
	master.PowerCut(c.T)
	after := c.WaitRoles(c.Without(master)...)
	c.RequireVice(harness.Roles{Master: master, Vice: vice}, after)
	steps := levels(c)[before:]
	canceled := harness.Find(steps, after.Master.Name+" canceled init", 0)
	again := harness.Find(steps, after.Master.Name+" begin init:0", 0)
	if canceled < 0 || again < canceled || !strings.Contains(steps[again], "role=master") {
		c.T.Errorf("the client of %s: got\n%s\nwant a cancellation, and then init:0 as the master", after.Master.Name, strings.Join(steps, "\n"))
	}
	other := c.Members()[3].Name
	if harness.Find(steps, other+" begin init:0", 0) >= 0 || harness.Find(steps, other+" canceled", 0) >= 0 || harness.Find(steps, other+" begin init:4", 0) < 0 {
		c.T.Errorf("%s, which takes no role: got\n%s\nwant it to continue at level 4", other, strings.Join(steps, "\n"))
	}
}

// checkGates checks the recorded levels, which must have at least this number of inits.
func checkGates(c *harness.Cluster, gates history.Gates, runs int) {
	c.T.Helper()
	report := history.CheckGates(steps(c), gates)
	c.T.Logf("%d inits, %d gated levels", report.Runs, report.Gated)
	if len(report.Violations) > 0 {
		c.T.Errorf("gates:\n%s\nin\n%s", strings.Join(report.Violations, "\n"), strings.Join(levels(c), "\n"))
	}
	if report.Runs < runs || report.Gated < gateTop*2 {
		c.T.Errorf("the judge saw %d inits with %d gated levels, want at least %d and %d", report.Runs, report.Gated, runs, gateTop*2)
	}
}
