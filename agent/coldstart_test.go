package agent

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

func allNodes() []levels.NodeID { return []levels.NodeID{"n1", "n2", "n3"} }

// startTogether boots three nodes at the same moment.
func (c *cluster) startTogether(prepare func(id levels.NodeID, w *testEnv)) {
	c.t.Helper()
	m := c.machines()
	for _, id := range allNodes() {
		m.cut(id)
	}
	time.Sleep(2 * testLease) // until all promises have expired
	for _, id := range allNodes() {
		delete(m.off, id)
		w := c.nodes[id]
		w.set(func() { prepare(id, w) })
		c.lives[id] = w.startAgent()
	}
}

// waitComplete waits until every node is up, and returns the master and the vice.
func (c *cluster) waitComplete() (master, vice levels.NodeID) {
	c.t.Helper()
	for limit := time.Now().Add(time.Minute); time.Now().Before(limit); time.Sleep(5 * time.Millisecond) {
		master, vice = "", ""
		up := 0
		for _, id := range allNodes() {
			status := c.nodes[id].agent.Status()
			if status == nil || status.State != levels.StateUp || status.Run != nil {
				continue
			}
			up++
			switch status.Role {
			case levels.RoleMaster:
				master = id
			case levels.RoleVice:
				vice = id
			default:
			}
		}
		if up == len(c.nodes) && master != "" && vice != "" {
			return master, vice
		}
	}
	for _, id := range allNodes() {
		c.nodes[id].set(func() { c.t.Logf("%s:\n%s", id, strings.Join(c.nodes[id].journal, "\n")) })
	}
	c.t.Fatal("the nodes do not come up together")

	return "", ""
}

// requireOneInit fails unless init has run once on each node since its boot, in its present role.
func (c *cluster) requireOneInit(boots map[levels.NodeID]int) {
	c.t.Helper()
	for _, id := range allNodes() {
		runs, err := c.nodes[id].newStore().History(50)
		slices.Reverse(runs) // the newest is the first one
		if err != nil || len(runs) != boots[id]+1 || runs[boots[id]].Sequence != levels.Init || runs[boots[id]].Outcome != "completed" {
			c.t.Errorf("%s: runs %+v, %v; want one more than %d, its init", id, runs, err, boots[id])
			c.nodes[id].set(func() { c.t.Logf("%s", strings.Join(c.nodes[id].journal, "\n")) })
		}
	}
}

func (c *cluster) runs() map[levels.NodeID]int {
	count := map[levels.NodeID]int{}
	for _, id := range allNodes() {
		runs, err := c.nodes[id].newStore().History(50)
		if err != nil {
			c.t.Fatal(err)
		}
		count[id] = len(runs)
	}

	return count
}

// TestInitRunsOnceOnEachNode checks that nodes that boot together run init once, in their final role. systemd is slow
// on some of them.
func TestInitRunsOnceOnEachNode(t *testing.T) {
	for name, slow := range map[string][]levels.NodeID{
		"all at once": nil, "one is late": {"n2"}, "the last is late": {"n3"}, "two are late": {"n2", "n3"}, "all are late": {"n1", "n2", "n3"},
	} {
		t.Run(name, func(t *testing.T) {
			runClusterTest(t, func(c *cluster) {
				c.waitPermits()
				before := c.runs()
				c.startTogether(func(id levels.NodeID, w *testEnv) { w.noLogind = slices.Contains(slow, id) })
				c.waitComplete()
				time.Sleep(2 * testLease)
				c.requireOneInit(before)
			})
		})
	}
}
