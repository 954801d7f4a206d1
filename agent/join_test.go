package agent

import (
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestRepeatedJoinHasNoSteps(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		for _, id := range []levels.NodeID{"n1", "n3"} {
			if steps, err := c.nodes[id].agent.Join(c.t.Context(), levels.JoinRequest{Address: "n2:7946", By: "test"}); err != nil || len(steps) > 0 {
				t.Errorf("join on %s: got %q, %v; want no steps", id, steps, err)
			}
		}
	}, withFiles, withTables)
}
