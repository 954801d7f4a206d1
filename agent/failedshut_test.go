package agent

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestShutdownNamesWhatHasFailed fails a callback of n2. The node that has asked must learn of it, and only for that shutdown.
func TestShutdownNamesWhatHasFailed(t *testing.T) {
	for _, each := range []struct {
		kind          levels.OperationKind
		asker, target levels.NodeID
		want          string
	}{
		{levels.OperationShutdown, "n2", "n2", "callback app failed at shut"},
		{levels.OperationShutdown, "n1", "n2", "callback app failed at shut"},
		{levels.OperationShutdown, "n1", "n3", ""},
		{levels.OperationClusterShutdown, "n1", "", "on n2, callback app failed at shut"},
	} {
		runClusterTest(t, func(c *cluster) {
			c.waitPermits()
			c.nodes["n2"].register(":1.5", &component{name: "app", fails: 99}, "shut:2")
			id, err := c.requestOn(each.asker, each.target, machine.OperationRequested{Kind: each.kind, Mode: levels.ModeNoboot})
			if err != nil {
				c.t.Fatal(err)
			}
			if got := c.ends(each.asker, id, levels.ResultDone).Failures; !strings.HasPrefix(got, each.want) || (got == "") != (each.want == "") {
				c.t.Errorf("%+v: got %q", each, got)
			}
		})
	}
}
