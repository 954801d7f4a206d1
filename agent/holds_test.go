package agent

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// clientStatus returns the status of a node as a client reads it, without the fields that JSON lacks.
func (c *cluster) clientStatus(id levels.NodeID) *levels.Status {
	c.t.Helper()
	document, err := c.nodes[id].agent.NodeStatus(c.t.Context(), "")
	var status levels.Status
	if err == nil {
		err = json.Unmarshal([]byte(document), &status)
	}
	if err != nil {
		c.t.Fatal(err)
	}

	return &status
}

// requireHoldShown requires that every node names the hold of n2, the only successor, and that none promises a takeover.
func (c *cluster) requireHoldShown(kind levels.ProblemKind) {
	c.t.Helper()
	for id := range c.nodes {
		status := c.clientStatus(id)
		n2 := diagnose.FindNode(status.Nodes, "n2")
		if n2.Problem.Kind != kind {
			c.t.Errorf("%s shows %+v beside n2, want %s", id, n2.Problem, kind)
		}
		for _, reason := range (diagnose.Explainer{Duration: time.Duration.String}).Node(status, n2) {
			if reason.About == "role" && reason.Kind != kind || reason.About == "failover" && !reason.Bad {
				c.t.Errorf("%s explains n2 with %+v", id, reason)
			}
		}
		for _, problem := range status.Diagnosis {
			if strings.Contains(problem.Text, "only if no other node can") || slices.Contains(problem.Commands, "cssc apply /etc/cssc/cssc.toml") {
				c.t.Errorf("%s shows %q", id, problem.Text)
			}
		}
	}
}

func TestEveryNodeShowsAHold(t *testing.T) {
	table := func(more string) string { return tableOf(requireStopped+more, "n1", "n2", "n3") + "eligible = false\n" }
	for kind, cause := range map[levels.ProblemKind]func(*cluster){
		levels.ProblemGuardStopped: func(c *cluster) { c.nodes["n2"].stopGuard(true) },
		levels.ProblemConfigNotInstalled: func(c *cluster) {
			n2 := c.nodes["n2"]
			c.killAgent("n2")
			time.Sleep(10 * testLease)
			c.mustApply("n1", table("flap_limit = 7\n"))
			n2.set(func() { n2.readOnly = true })
			c.lives["n2"] = n2.startAgent()
		},
	} {
		t.Run(string(kind), func(t *testing.T) {
			runClusterTest(t, func(c *cluster) {
				c.waitHolder("n1")
				time.Sleep(5 * testLease)
				cause(c)
				time.Sleep(4 * repairTimeout)
				c.requireHoldShown(kind)
				_, _, err := c.nodes["n1"].agent.Operation(c.t.Context(), machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n2"})
				requireRefusal(t, "switchover", err, "n2 cannot take over: it takes no role: ")
				if text := err.Error(); strings.Contains(text, "cssc apply") || strings.Contains(text, "cssc sequence retry") {
					t.Errorf("the refusal names a command that does not help: %s", text)
				}
			}, func(c *cluster) {
				for _, w := range c.nodes {
					w.write(table(""))
				}
			})
		})
	}
}

func TestPausedMasterWithoutGuardNamesTheResume(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.pause(time.Hour)
		c.nodes["n1"].stopGuard(true)
		time.Sleep(4 * repairTimeout)
		for id := range c.nodes {
			why := c.clientStatus(id).Why
			if !strings.Contains(why, "cssc-guard") || !strings.HasSuffix(why, "cssc resume") || strings.Contains(why, "does not answer") {
				t.Errorf("%s says %q", id, why)
			}
		}
		if nodes := c.servingNodes(); len(nodes) > 0 {
			t.Errorf("%v serve in the pause", nodes)
		}
		c.resume("n3")
		c.waitRole("n2", levels.RoleMaster)
	})
}
