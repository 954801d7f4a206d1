package agent

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// TestReloadWithoutNodeTableIsRefused requires that the master keeps its role if its file has lost the table.
func TestReloadWithoutNodeTableIsRefused(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		w := c.nodes["n1"]
		w.write("")
		if err := w.agent.Reload(c.t.Context()); !errors.Is(err, levels.ErrInvalid) || !strings.Contains(err.Error(), "lists no node") {
			c.t.Errorf("Reload = %v, want it refused", err)
		}
		time.Sleep(5 * testLease)
		if !slices.Equal(c.servingNodes(), []levels.NodeID{"n1"}) {
			c.t.Errorf("%v serve, want n1", c.servingNodes())
		}
	}, withFiles)
}

// TestRestoredFileIsNamed boots a node with the file of an earlier generation, and follows the advice of its status.
func TestRestoredFileIsNamed(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		w, h := c.nodes["n3"], c.machines()
		path := filepath.Join(w.etc, "cssc.toml")
		old, err := os.ReadFile(path)
		c.mustApply("n1", fileWithRuns(71))
		c.holds("n3", "the new file", historyOf(71))
		time.Sleep(time.Second)
		h.cut("n3")
		if err := errors.Join(err, os.WriteFile(path, old, 0o600)); err != nil {
			c.t.Fatal(err)
		}
		h.boot("n3")
		w.waitStatus("the advice", func(s *levels.Status) bool {
			return strings.Contains(strings.Join(s.Problems, "; "), "the text of generation 1, which generation 2 has replaced")
		})
		w.waitUp()
		c.mustApply("n3", fileWithRuns(71))
		c.holds("n3", "the agreed file", historyOf(71))
	}, withFiles)
}

// TestFencedNodeKeepsItsNewerFile requires a copy of the text that only the fenced master of two nodes had.
func TestFencedNodeKeepsItsNewerFile(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		h := c.machines()
		h.powerOff("n3")
		c.mustApply("n1", tableOf("", "n1", "n2"))
		time.Sleep(10 * testLease)
		h.cut("n2")
		time.Sleep(10 * testLease)
		c.mustApply("n1", tableOf("[limits]\nhistory_runs = 71\n", "n1", "n2"))
		c.holds("n1", "the new file", historyOf(71))
		time.Sleep(time.Second)
		h.cut("n1")
		h.boot("n2")
		time.Sleep(10 * testLease)
		if err := c.nodes["n2"].agent.Failover(c.t.Context(), levels.FailoverRequest{Fenced: "n1", By: "test"}); err != nil {
			c.t.Fatal(err)
		}
		c.waitRole("n2", levels.RoleMaster) // else it may still learn the newer text
		h.boot("n1")
		c.nodes["n1"].waitStatus("the copy", func(s *levels.Status) bool {
			return slices.ContainsFunc(s.Diagnosis, func(p levels.Problem) bool { return p.Kind == levels.ProblemConfigEditSaved })
		})
	}, withFiles)
}

// TestRestartedMasterAdoptsNothingUnheard restarts the agent of a master of two with an edited file, before it hears its peer.
func TestRestartedMasterAdoptsNothingUnheard(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.machines().powerOff("n3")
		c.mustApply("n1", tableOf("", "n1", "n2"))
		before := c.settledState("n1").Configuration
		time.Sleep(time.Minute)
		c.lives["n1"].end()
		c.nodes["n1"].write(tableOf("[limits]\nhistory_runs = 71\n", "n1", "n2"))
		c.network.isolate("n1")
		c.lives["n1"] = c.nodes["n1"].startAgent()
		time.Sleep(2 * testLease)
		c.network.heal()
		time.Sleep(time.Minute)
		if after := c.settledState("n1").Configuration; after.Digest != before.Digest {
			c.t.Errorf("the cluster has adopted a text that only n1 has loaded:\n%s", after.Text)
		}
	}, withFiles)
}
