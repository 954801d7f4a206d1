//go:build integration

package election_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// applyTiming applies the cluster's file with these settings in place of its lease.
func applyTiming(c *harness.Cluster, node *lab.Node, settings string) {
	c.T.Helper()
	node.WriteFile(c.T, "/etc/cluster.toml", strings.Replace(c.Text(), fmt.Sprintf("lease = %q", c.Lease), settings, 1))
	node.Run(c.T, "cssc", "apply", "/etc/cluster.toml", "--yes")
}

// TestLeaseSurvivesItsChange lengthens and shortens the lease, and isolates the master within the longer one. Then a voter
// restarts during a planned restart of the next master, which loses power afterwards. The history shows any overlap.
func TestLeaseSurvivesItsChange(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 3, 2*time.Second)
	before, recorders := f.WaitStable(), f.RecorderProcesses()
	f.Fault("a longer lease, whose kill margin exceeds the old lease, and a shorter one")
	applyTiming(f, before.Master, "profile = \"wide\"\ncease_after = \"5s\"\nkill_margin = \"4s\"")
	applyTiming(f, before.Master, `restart_grace = "10m"`)
	f.RequireUnchanged(before, recorders)
	f.Fault("master isolated within the longer lease")
	f.Isolate(t, before.Master)
	f.WaitRoles(f.Without(before.Master)...)
	f.HealNetwork()

	before = f.WaitStable()
	voter := f.Spares(before)[0]
	f.Fault("a voter restarts during a planned restart of the master")
	before.Master.Run(t, "systemctl", "stop", harness.AgentUnit)
	voter.Run(t, "systemctl", "restart", harness.AgentUnit)
	harness.AwaitOutput(t, voter, "promised that to "+before.Master.Name, "cssc", "explain")
	before.Master.Run(t, "systemctl", "start", harness.AgentUnit)
	f.RequireSameMaster(before)
	f.Fault("power cut of the master after its restart")
	before.Master.PowerCut(t)
	f.WaitTakeover(before, f.Without(before.Master))
}

// TestFencedSoleVoterWaits lets two nodes take over from each other in turn while their link is cut. Each term is higher than the
// last, and a fenced node that boots as the only voter of its record starts nothing before the link is back.
func TestFencedSoleVoterWaits(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 2, 2*time.Second)
	roles := f.WaitStable()
	f.Isolate(t, roles.Vice)
	for turn := range 3 {
		fenced, next := roles.Master, f.Without(roles.Master)[0]
		f.Fault("%s is fenced and boots behind the cut", fenced.Name)
		fenced.PowerCut(t)
		harness.AwaitOutput(t, next, "counts as off", "cssc", "failover", "--fenced", fenced.Name, "--yes")
		roles = f.WaitTakeover(roles, []*lab.Node{next})
		f.SleepLeases(1) // the terms of two failovers are ordered only if those are 2 s apart
		f.Boot(t, fenced)
		if turn > 0 { // it has taken over alone before
			harness.AwaitOutput(t, fenced, "is the only voter and waits", "cssc", "explain")
			harness.AwaitOutput(t, fenced, "is the only voter and waits", "cssc", "status")
		}
	}
	f.HealNetwork()
	f.RequireSameMaster(roles)
}
