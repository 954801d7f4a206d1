package agent

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// TestUnlistedNodeIsToldSo removes n3 while it is off. It boots with its old file, and is then added again.
func TestUnlistedNodeIsToldSo(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		h, n3 := c.machines(), c.nodes["n3"]
		isRejected := func(s *levels.Status) bool { return hasDiagnosis(s, levels.ProblemNotListed, "") }
		h.cut("n3")
		time.Sleep(10 * testLease)
		c.mustApply("n1", tableOf("", "n1", "n2"))
		h.boot("n3")
		status := n3.waitStatus("both rejections", func(s *levels.Status) bool { return isRejected(s) && strings.Contains(s.Why, "n1, n2") })
		shown := fmt.Sprint(status.Why, status.Nodes, status.Diagnosis, diagnose.Explainer{}.Node(status, diagnose.FindNode(status.Nodes, "n3")))
		for text, isWanted := range map[string]bool{
			"not in the node table of n1, n2": true, "run on n1: cssc node add n3=n3:7946": true,
			"silent": false, "is unreachable": false, "voter reset": false, "--fenced": false,
		} {
			if strings.Contains(shown, text) != isWanted {
				c.t.Errorf("%q is wanted: %t, in %s", text, isWanted, shown)
			}
		}
		c.mustApply("n1", tableOf("", "n1", "n2", "n3"))
		n3.waitStatus("the admission", func(s *levels.Status) bool { return s.Master == "n1" && !isRejected(s) })
	}, withFiles, withTables)
}

// The last node cannot rotate its key, so it tells a node that has the key nothing but its removal.
func TestClusterOfOneOnlyTellsARemovedNode(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		h, n3 := c.machines(), c.nodes["n3"]
		h.cut("n2")
		h.cut("n3")
		c.nodes["n1"].waitStatus("no master", func(s *levels.Status) bool { return s.Headless })
		time.Sleep(10 * testLease)
		if err := c.confirmOff("n1", "n2,n3"); err != nil {
			c.t.Fatal(err)
		}
		term := c.waitRole("n1", levels.RoleMaster).Term
		c.mustApply("n1", tableOf("# a secret\n", "n1"))
		h.boot("n2", "n3")
		n3.waitStatus("the rejection", func(s *levels.Status) bool { return hasDiagnosis(s, levels.ProblemNotListed, "") })
		c.requireSingleMaster(time.Minute)
		if status := n3.agent.Status(); status.Master != "" || status.ConfigHash == c.nodes["n1"].agent.Status().ConfigHash ||
			c.waitRole("n1", levels.RoleMaster).Term != term {
			c.t.Errorf("n3 has the master %q and the configuration %s", status.Master, status.ConfigHash)
		}
	}, withFiles, withTables)
}
