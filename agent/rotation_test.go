package agent

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

func keyedTable(nodes ...string) string {
	return strings.Replace(tableOf("", nodes...), "insecure = true", `keyring = "/etc/cssc/keyring"`, 1)
}

func withKeyedFiles(c *cluster) {
	for _, w := range c.nodes {
		w.write(keyedTable("n1", "n2", "n3"))
	}
}

// removeLast removes n3, whose agent has ended.
func (c keyCluster) removeLast(rotatesKeys bool) {
	c.t.Helper()
	c.killAgent("n3")
	c.files.set(func() { delete(c.files.rings, "n3") })
	time.Sleep(10 * testLease)
	c.applyAs("n2", keyedTable("n1", "n2"), levels.ApplyRequest{KeepKeys: !rotatesKeys})
	time.Sleep(10 * time.Second)
}

func (c keyCluster) requireRings(isRotated, isOwed bool) {
	c.t.Helper()
	for _, id := range []levels.NodeID{"n1", "n2"} {
		var ring []string
		c.files.set(func() { ring = c.files.rings[id] })
		if slices.Contains(ring, "a") == isRotated || c.hasKeyProblem(id) != isOwed {
			c.t.Errorf("%s has the keys %v and the problems %q", id, ring, c.lives[id].agent.Status().Problems)
		}
	}
}

func TestRemovalRotatesTheKeysUnlessTheyAreKept(t *testing.T) {
	for _, rotatesKeys := range []bool{true, false} {
		runKeyTest(t, []string{"a"}, func(c keyCluster) {
			c.removeLast(rotatesKeys)
			c.requireRings(rotatesKeys, false)
		}, withKeyedFiles)
	}
}

func TestPlanAnnouncesTheRotationForARunningNode(t *testing.T) {
	runKeyTest(t, []string{"a"}, func(c keyCluster) {
		request := levels.ApplyRequest{File: []byte(keyedTable("n1", "n2")), DryRun: true}
		plan, err := c.nodes["n2"].agent.PlanConfiguration(c.t.Context(), request)
		if got := plan.Nodes(levels.ConfigStepRotateKeys); err != nil || !slices.Equal(got, []levels.NodeID{"n3"}) {
			c.t.Errorf("the plan locks out %v: %q, %v", got, plan.Lines(), err)
		}
	}, withKeyedFiles)
}

func TestOwedRotationIsRepeated(t *testing.T) {
	runKeyTest(t, []string{"a"}, func(c keyCluster) {
		c.files.set(func() { c.files.fails = func(node levels.NodeID, _ []string) bool { return node == "n2" } })
		c.removeLast(true)
		c.requireRings(false, true)
		c.files.set(func() { c.files.fails = nil })
		time.Sleep(2 * maxKeyRetryDelay)
		c.requireRings(true, false)
	}, withKeyedFiles)
}

func TestInsecureClusterOwesNoRotation(t *testing.T) {
	runKeyTest(t, nil, func(c keyCluster) {
		c.removeLast(true)
		c.requireRings(true, false)
	}, withKeyedFiles)
}
