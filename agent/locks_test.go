package agent

import (
	"errors"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

var (
	lockRequest   = machine.OperationRequested{Kind: levels.OperationDisqualify, Force: true}
	unlockRequest = machine.OperationRequested{Kind: levels.OperationQualify}
)

// settledState returns the committed state after all nodes have had time to reconcile their entries.
func (c *cluster) settledState(id levels.NodeID) agreed.State {
	c.t.Helper()
	time.Sleep(5 * testLease)
	state, err := c.nodes[id].agent.loop.Register.Read(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}

	return state
}

func TestRemovalOfANodeDeletesItsLock(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.requireDoneOn("n1", "n2", lockRequest)
		c.requireDoneOn("n1", "n3", lockRequest)
		c.requireDoneOn("n1", "n3", machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot})
		c.nodes["n1"].waitStatus("n3 to have left", func(s *levels.Status) bool { return !s.Nodes[2].Alive })
		if _, err := c.apply("n1", tableOf("", "n1", "n2")); err != nil {
			c.t.Fatal(err)
		}
		if locks := c.settledState("n1").Locks; len(locks) != 1 || !locks["n2"].IsLocked {
			c.t.Errorf("the locks are %+v, want only that of n2", locks)
		}
	}, withFiles)
}

// TestLockIsSavedBeforeItIsDone requires that a lock survives a boot of its node, which starts no unit of a role, whatever that node's
// disk has kept.
func TestLockIsSavedBeforeItIsDone(t *testing.T) {
	for _, disk := range []string{"full", "replaced"} {
		t.Run(disk, func(t *testing.T) {
			runClusterTest(t, func(c *cluster) {
				c.waitPermits()
				w, h := c.nodes["n2"], c.machines()
				w.set(func() { w.fail.durable = disk == "full" })
				c.requireDoneOn("n2", "n2", lockRequest)
				c.requireDoneOn("n3", "n3", lockRequest) // so that n2 would be the vice
				h.cut("n2")
				starts := 0
				w.set(func() { w.fail.durable, starts = false, w.starts["second.service"] })
				if disk == "replaced" {
					if err := os.RemoveAll(w.dir + "/var"); err != nil {
						t.Fatal(err)
					}
				}
				h.boot("n2")
				if w.waitUp().Qualified || !c.settledState("n1").Locks["n2"].IsLocked {
					t.Error("the lock was done, and the node is not locked after its boot")
				}
				w.set(func() {
					if w.starts["second.service"] != starts {
						t.Error("the locked node has started the unit of the vice")
					}
				})
			})
		})
	}
}

// TestUnlockSurvivesAFullDisk is the same for an unlock.
func TestUnlockSurvivesAFullDisk(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		w, h := c.nodes["n2"], c.machines()
		c.requireDoneOn("n2", "n2", lockRequest)
		time.Sleep(time.Second)
		w.set(func() { w.fail.durable = true })
		c.requireDoneOn("n2", "n2", unlockRequest)
		h.cut("n2")
		w.set(func() { w.fail.durable = false })
		h.boot("n2")
		if c.settledState("n1").Locks["n2"].IsLocked || !w.waitUp().Qualified {
			t.Error("the unlock was done, and the node is locked after its boot")
		}
	})
}

// TestUnlockWithoutQuorumReachesTheState requires that the entry of the old lock does not undo such an unlock.
func TestUnlockWithoutQuorumReachesTheState(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.requireDoneOn("n3", "n3", lockRequest)
		time.Sleep(time.Second)
		c.network.isolate("n3")
		time.Sleep(3 * testLease)
		c.requireDoneOn("n3", "n3", unlockRequest)
		h := c.machines()
		h.cut("n3")
		c.network.heal()
		h.boot("n3")
		if c.settledState("n1").Locks["n3"].IsLocked || !c.nodes["n3"].waitUp().Qualified {
			t.Error("the node is locked again")
		}
	})
}

// TestLocksChangeWithoutMaster locks all nodes, which leaves a quorum and no master.
func TestLocksChangeWithoutMaster(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		for _, id := range []levels.NodeID{"n3", "n2", "n1"} {
			c.requireDoneOn(id, id, lockRequest)
		}
		if state := c.settledState("n3"); len(c.servingNodes()) > 0 || !state.Locks["n1"].IsLocked || state.Operation.Owner != "" {
			t.Fatalf("%v serve, the locks are %v, the operation is %v", c.servingNodes(), state.Locks, state.Operation)
		}
		c.requireDoneOn("n2", "n2", unlockRequest)
		c.waitRole("n2", levels.RoleMaster)
		if state := c.settledState("n3"); state.Locks["n2"].IsLocked || state.Operation.Owner != "" || c.journalHas("n2", "it has no permit") {
			t.Errorf("the locks are %v, the operation is %v", state.Locks, state.Operation)
		}
	})
}

// TestFailedLockLeavesNoEntry requires that a lock which does not take effect is withdrawn, and not carried out later.
func TestFailedLockLeavesNoEntry(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.nodes["n2"].register(":1.5", &component{name: "slow", takes: 10 * time.Second}, "demote:1")
		c.request("n2", lockRequest)
		c.request("n2", machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeReboot, Force: true})
		h := c.machines()
		h.run("n2 is back", func() bool { return len(h.down) == 1 && !h.off["n2"] })
		if c.settledState("n1").Locks["n2"].IsLocked || !c.nodes["n2"].waitUp().Qualified {
			t.Error("the lock that the shutdown has replaced is in effect")
		}
	})
}

// TestOneOfConcurrentOperationsBegins requests operations on all nodes at the same instant.
func TestOneOfConcurrentOperationsBegins(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		var requests sync.WaitGroup
		results := make(chan error, len(c.nodes))
		for id, w := range c.nodes {
			w.register(":1.5", &component{name: "slow", takes: time.Minute}, "disqualify:1")
			requests.Go(func() {
				_, err := c.requestOn(id, id, lockRequest)
				results <- err
			})
		}
		requests.Wait()
		begun := 0
		for range c.nodes {
			if err := <-results; err == nil {
				begun++
			} else if !errors.Is(err, levels.ErrOperationInProgress) {
				t.Error(err)
			}
		}
		if locks := c.settledState("n1").Locks; begun != 1 || len(locks) != 1 {
			t.Errorf("%d operations have begun, and the locks are %v; want one", begun, locks)
		}
	})
}

// TestSwitchoverNeedsDisksOfAQuorum requires that the master keeps its role if no successor could be elected, and says so.
func TestSwitchoverNeedsDisksOfAQuorum(t *testing.T) {
	runDiskTest(t, func(c *cluster, disks map[levels.NodeID]*testDisk) {
		for _, disk := range disks {
			disk.isReadOnly.Store(true)
		}
		if _, err := c.requestOn("n1", "n1", machine.OperationRequested{Kind: levels.OperationSwitchover}); err == nil {
			t.Error("the switchover has begun")
		}
		time.Sleep(time.Minute)
		if status := c.waitRole("n1", levels.RoleMaster); status.Term != 1 {
			t.Errorf("term %d, want 1", status.Term)
		}
		c.nodes["n1"].waitStatus("the way out", func(s *levels.Status) bool {
			return strings.Contains(strings.Join(levels.ProblemTexts(s.Diagnosis), "\n"), "switch this node off")
		})
	})
}

// TestMasterThatCannotSaveHandsOver requires that changes are refused, not left in doubt, and that a switchover ends that.
func TestMasterThatCannotSaveHandsOver(t *testing.T) {
	runDiskTest(t, func(c *cluster, disks map[levels.NodeID]*testDisk) {
		disks["n1"].isReadOnly.Store(true)
		c.requireDiskProblem("n1", levels.ProblemCannotVote, "read-only")
		if _, err := c.requestOn("n3", "n3", lockRequest); !errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), "writable on n1") {
			c.t.Errorf("a lock = %v, want it refused", err)
		}
		c.requireDoneOn("n1", "n1", machine.OperationRequested{Kind: levels.OperationSwitchover})
		c.waitRole("n2", levels.RoleMaster)
		c.requireDoneOn("n3", "n3", lockRequest)
	})
}

// TestLockOfOneNodeNeedsItsDisk checks a cluster of one, where no other node could remember the lock.
func TestLockOfOneNodeNeedsItsDisk(t *testing.T) {
	runTest(t, func(w *testEnv) {
		r := w.startAgent()
		defer r.end()
		w.waitUp()
		w.set(func() { w.fail.durable = true })
		_, _, err := r.agent.Operation(w.t.Context(), lockRequest)
		if !errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), "a reboot would forget the lock") {
			w.t.Errorf("the lock = %v, want it refused", err)
		}
		w.set(func() { w.fail.durable = false })
		time.Sleep(time.Minute)
		if durable, err := w.newStore().LoadDurable(); err != nil || !durable.Qualified || !w.waitUp().Qualified {
			w.t.Errorf("the refused lock is saved: %+v, %v", durable, err)
		}
	})
}

// TestLeftNodeOutlastsAColdStart requires that the cluster remembers which node has left gracefully, until it returns.
func TestLeftNodeOutlastsAColdStart(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		h := c.machines()
		h.powerOff("n3")
		h.cut("n1")
		h.cut("n2")
		c.network.mu.Lock()
		clear(c.network.gossipStates)
		clear(c.network.left)
		c.network.mu.Unlock()
		h.boot("n1", "n2")
		h.run("a master", func() bool { return len(c.servingNodes()) == 1 })
		if state, n3 := c.settledState("n1"), c.nodes["n2"].waitUp().Nodes[2]; len(state.Left) != 1 || !n3.State.HasLeft() {
			t.Errorf("%v have left, and n3 is %v (%s)", state.Left, n3.State, n3.Why)
		}
		h.boot("n3")
		if state := c.settledState("n1"); len(state.Left) > 0 {
			t.Errorf("%v have left, want none", state.Left)
		}
	})
}
