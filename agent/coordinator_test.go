package agent

import (
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestCoordinatorPowerCut checks that a coordinator that loses its power reports the operation as failed after its
// boot.
func TestCoordinatorPowerCut(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		m := c.machines()
		if _, err := c.requestOn("n1", "", machine.OperationRequested{Kind: levels.OperationRollingReboot}); err != nil {
			t.Fatal(err)
		}
		m.run("the vice goes down", func() bool { return slices.Contains(m.down, "n2 reboot") })
		m.cut("n1")
		m.back["n1"] = time.Now().Add(5 * time.Second)
		m.run("n1 tells", func() bool {
			return len(m.off) == 0 && c.rolling().Result == levels.ResultFailed
		})
		view := c.rolling()
		if want := "the coordinator n1 was rebooted before the end; done: n3; in progress: n2; not begun: n1"; view.Error != want {
			t.Errorf("it ended %q, want %q", view.Error, want)
		}
	})
}

// TestClusterShutdownAfterRecentBoot checks that a shutdown of all nodes includes one whose gossip state is still that
// of its previous boot.
func TestClusterShutdownAfterRecentBoot(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		m := c.machines()
		c.network.late = 2 * time.Second
		m.cut("n3")
		delete(m.off, "n3")
		c.lives["n3"] = c.nodes["n3"].startAgent()
		c.waitRole("n3", levels.RoleSpare)
		c.nodes["n3"].register(":1.5", &component{name: "data", takes: 5 * time.Second}, "shut:0")
		if _, err := c.requestOn("n1", "", machine.OperationRequested{Kind: levels.OperationClusterShutdown, Mode: levels.ModePoweroff}); err != nil {
			t.Fatal(err)
		}
		m.run("all are off", func() bool { return len(m.down) == 3 })
		if m.down[0] != "n3 poweroff" {
			t.Errorf("down in the order %v, want n3 first", m.down)
		}
	})
}

// TestLostCoordinatorEndsWait checks that the node that has requested a rolling reboot reports the loss of its
// coordinator.
func TestLostCoordinatorEndsWait(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		m := c.machines()
		id, err := c.requestOn("n2", "", machine.OperationRequested{Kind: levels.OperationRollingReboot})
		if err != nil {
			t.Fatal(err)
		}
		m.run("the spare goes down", func() bool { return slices.Contains(m.down, "n3 reboot") })
		m.cut("n1")
		cut := time.Now()
		m.run("n2 tells", func() bool {
			status := c.nodes["n2"].agent.Status()

			return slices.ContainsFunc(status.Operations, func(o levels.OperationView) bool { return o.ID == id && o.Result == levels.ResultFailed })
		})
		if took := time.Since(cut); took > 2*lostAfter {
			t.Errorf("it ended %v after the loss, want no more than %v", took, 2*lostAfter)
		}
	})
}
