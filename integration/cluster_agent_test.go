//go:build integration

package integration_test

import (
	"errors"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	agentUnit = "cssc-agent.service"
	guardUnit = "cssc-guard.service"
	agentFile = "/usr/sbin/cssc-agent"
)

// TestAgentRestartWithinLeaseChangesNothing kills and restarts the agent on each role's node, and on all
// nodes at the same time. Master, vice, term and the service processes stay.
func TestAgentRestartWithinLeaseChangesNothing(t *testing.T) {
	// Three agents start on two processors, which takes long.
	f := newTestCluster(t, 3, 4*time.Second)
	before, recorders := f.waitStable(), f.recorderProcesses()
	for range trials() {
		for _, node := range f.Members() {
			f.fault("agent of %s killed", node.Name)
			node.Signal(t, agentUnit, "KILL")
			f.requireUnchanged(before, recorders)
		}
		f.fault("agents of all nodes killed")
		for _, node := range f.Members() {
			node.Signal(t, agentUnit, "KILL")
		}
		f.requireUnchanged(before, recorders)
		for _, node := range f.Members() {
			f.fault("agent of %s restarted", node.Name)
			node.Run(t, "systemctl", "restart", agentUnit)
			f.requireUnchanged(before, recorders)
		}
	}
}

// TestFailedAgentLosesRole removes the agent's program and kills the agent. The guard ends the master's
// services at the end of the lease, and the vice takes over. With the program restored, the node rejoins.
func TestFailedAgentLosesRole(t *testing.T) {
	t.Parallel()
	f := newTestCluster(t, 3, 2*time.Second)
	for range trials() {
		before := f.waitStable()
		old := before.master
		f.fault("agent of the master killed for good")
		old.Run(t, "mv", agentFile, agentFile+".away")
		old.Signal(t, agentUnit, "KILL")
		f.waitViceTakeover(before, f.without(old))
		if (&testNode{old, t}).active(history.Lead + ".service") {
			t.Errorf("the recorder on %s is still active without its agent", old.Name)
		}
		old.Run(t, "mv", agentFile+".away", agentFile)
		f.write(history.Heal, "-", "")
		f.waitRoles()
	}
}

// TestStoppedAgentOfTheMaster stops the agent by SIGSTOP. A stop for part of the lease changes nothing,
// though from half of it the master may begin to cease. After a longer one the guard has ended the master's
// services in time, another node is master, and the resumed agent notices that before it acts.
func TestStoppedAgentOfTheMaster(t *testing.T) {
	t.Parallel()
	f := newTestCluster(t, 3, 2*time.Second)
	for range trials() {
		for _, leases := range stopsInLeases() {
			before, recorders := f.waitStable(), f.recorderProcesses()
			f.fault("agent of the master stopped for %v leases", leases)
			before.master.Signal(t, agentUnit, "STOP")
			f.sleepLeases(leases)
			before.master.Signal(t, agentUnit, "CONT")
			f.write(history.Heal, "-", "")
			f.changedIfLong(leases, before, recorders)
		}
	}
}

// stopsInLeases returns how long processes are stopped, in leases.
func stopsInLeases() []float64 { return []float64{0.25, 0.5, 1, 2, 3} }

// changedIfLong checks the cluster after the master was stopped: a short stop keeps the term, a long one
// changes it. In between, the time since the last renewal decides.
func (t *testCluster) changedIfLong(leases float64, before clusterRoles, recorders []string) {
	t.t.Helper()
	switch after := t.waitRoles(); {
	case leases < 0.5:
		t.requireUnchanged(before, recorders)
	case leases >= 1 && after.term <= before.term:
		t.t.Errorf("stopped for %v leases: %s leads in term %d, before it %s in term %d; want a higher term",
			leases, after.master.Name, after.term, before.master.Name, before.term)
	}
}

// TestGuardRestartChangesNothing kills the guard. The agent continues, and the restarted guard ends the
// services when the agent dies permanently.
func TestGuardRestartChangesNothing(t *testing.T) {
	t.Parallel()
	f := newTestCluster(t, 3, 2*time.Second)
	before, recorders := f.waitStable(), f.recorderProcesses()
	f.fault("guard of the master killed")
	before.master.Signal(t, guardUnit, "KILL")
	lab.Eventually(t, settleLimit, "the guard to be back", func() error {
		if !(&testNode{before.master, t}).active(guardUnit) {
			return errors.New("it is not active")
		}

		return nil
	})
	f.requireUnchanged(before, recorders)
	f.fault("then its agent stopped")
	before.master.Signal(t, agentUnit, "STOP")
	f.waitViceTakeover(before, f.without(before.master))
	before.master.Signal(t, agentUnit, "CONT")
	f.waitRoles()
}

// TestPlannedHandoversDoNotWaitForTheLease locks the master, and reboots its node. The vice becomes master as
// soon as the old master's services have stopped, long before the lease ends. The node returns without
// another change.
func TestPlannedHandoversDoNotWaitForTheLease(t *testing.T) {
	f := newTestCluster(t, 3, 4*time.Second)
	for range trials() {
		before := f.waitStable()
		f.fault("master locked")
		before.master.Run(t, "cssc", "lock", "--yes")
		after := f.waitViceTakeover(before, f.without(before.master))
		before.master.Run(t, "cssc", "unlock")
		f.write(history.Heal, "-", "")
		f.requireSameMaster(after)

		before = f.waitStable()
		f.fault("master's node rebooted")
		before.master.Reboot(t)
		after = f.waitViceTakeover(before, f.Members()) // it may have returned already and be the vice
		f.write(history.Heal, "-", "")
		f.requireSameMaster(after)
	}
	for _, change := range history.Changes(f.records()) {
		if change.Gap > f.lease/2 {
			t.Errorf("%s: %v without a master, want it far below the lease of %v", change.Fault, change.Gap, f.lease)
		}
	}
}
