package agent

import (
	"errors"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestMergeMovesAMasterWithAHigherTerm merges n2, which has led its own cluster in two terms, into the cluster of n1 in its first.
func TestMergeMovesAMasterWithAHigherTerm(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitRole("n2", levels.RoleMaster)
		c.request("n2", machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot})
		c.nodes["n2"].waitStatus("n2 to have left", func(s *levels.Status) bool { return s.Election == "away" })
		c.request("n2", machine.OperationRequested{Kind: levels.OperationStart})
		for _, id := range []levels.NodeID{"n1", "n2"} {
			c.waitRole(id, levels.RoleMaster)
			c.lives[id].end()
			c.has(id, "n1", "n2", "n3")
			c.lives[id] = c.nodes[id].startAgent()
		}
		n1, n2 := c.nodes["n1"], c.nodes["n2"]
		n1.waitStatus("two clusters", func(s *levels.Status) bool { return len(s.Clusters) == 2 && s.Master != "" })
		n2.waitStatus("term 2", func(s *levels.Status) bool { return s.Term == 2 })
		if err := n1.agent.MergeNode(t.Context(), levels.MergeRequest{Node: "n9"}); !errors.Is(err, levels.ErrNoSuchNode) {
			t.Errorf("an unknown node: got %v", err)
		}
		for _, isDryRun := range []bool{true, false} {
			if role := n2.agent.Status().Role; role != levels.RoleMaster {
				t.Fatalf("n2 is %v before the merge", role)
			}
			if err := n1.agent.MergeNode(c.t.Context(), levels.MergeRequest{Node: "n2", DryRun: isDryRun}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Second)
		}
		n2.waitStatus("n2 to follow n1", func(s *levels.Status) bool { return s.Master == "n1" && s.Term == 1 && s.State == levels.StateUp })
		c.lives["n2"].end()
		c.lives["n2"] = n2.startAgent()
		n2.waitStatus("n2 to follow n1 again", func(s *levels.Status) bool { return s.Master == "n1" && len(s.Clusters) == 0 })
		c.requireSingleMaster(time.Minute)
	}, func(c *cluster) {
		c.has("n1")
		c.has("n2")
	})
}

func TestMergeOfAPausedNodeIsRefused(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		for _, id := range []levels.NodeID{"n1", "n2"} {
			c.waitRole(id, levels.RoleMaster)
			c.lives[id].end()
			c.has(id, "n1", "n2", "n3")
			c.lives[id] = c.nodes[id].startAgent()
		}
		n1, n2 := c.nodes["n1"], c.nodes["n2"]
		for _, w := range []*testEnv{n1, n2} {
			w.waitStatus("two clusters", func(s *levels.Status) bool { return len(s.Clusters) == 2 && s.MasterReady })
		}
		if _, err := n2.agent.Pause(c.t.Context(), levels.PauseRequest{Length: time.Hour}); err != nil {
			c.t.Fatal(err)
		}
		for _, isDryRun := range []bool{true, false} {
			err := n1.agent.MergeNode(c.t.Context(), levels.MergeRequest{Node: "n2", DryRun: isDryRun})
			requireRefusal(c.t, "merge", err, "first run on n2: cssc resume")
		}
		c.resume("n2")
		if err := n1.agent.MergeNode(c.t.Context(), levels.MergeRequest{Node: "n2"}); err != nil {
			c.t.Fatal(err)
		}
		n2.waitStatus("n2 to follow n1", func(s *levels.Status) bool { return s.Master == "n1" && s.State == levels.StateUp })
	}, func(c *cluster) {
		c.has("n1")
		c.has("n2")
	})
}
