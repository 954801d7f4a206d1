//go:build integration

package integration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestWitnessVotesAndIsNeverMaster runs two nodes for services and a third that only votes. Either of the two
// may be lost. The witness gets no role even when it is the last node.
func TestWitnessVotesAndIsNeverMaster(t *testing.T) {
	t.Parallel()
	f := newStoppedCluster(t, lab.ClusterConfig{Size: 3, Witnesses: []string{"n3"}}, 2*time.Second)
	f.Boot(t)
	witness := f.Member(t, "n3")
	for range trials() {
		before, recorders := f.waitStable(), f.recorderProcesses()
		f.fault("witness isolated")
		f.Isolate(t, witness)
		f.sleepLeases(2)
		f.heal()
		f.requireUnchanged(before, recorders)

		f.fault("power cut of the master beside a witness")
		before.master.PowerCut(t)
		after := f.waitViceTakeover(before, f.without(before.master))

		f.fault("power cut of the other one")
		after.master.PowerCut(t)
		starts := f.countMasterships()
		f.waitHeadless(witness)
		f.sleepLeases(2)
		if got := f.countMasterships(); got != starts {
			t.Errorf("%d masterships began on the witness alone, want none", got-starts)
		}
		f.Boot(t, before.master, after.master)
		f.write(history.Heal, "-", "")
		f.waitRoles()
	}
}

// TestTwoNodesHold checks that without a third voter the master continues alone, and that the other node
// never promotes itself, whether it is isolated or the master dead. Only cssc failover can state that the
// other node is off.
func TestTwoNodesHold(t *testing.T) {
	t.Parallel()
	f := newTestCluster(t, 2, 2*time.Second)
	for range trials() {
		before := f.waitStable()
		f.fault("link of two nodes cut")
		f.Isolate(t, before.vice)
		f.sleepLeases(3)
		f.heal()
		f.requireSameMaster(before)

		f.fault("power cut of the vice of two")
		before.vice.PowerCut(t)
		f.sleepLeases(3)
		f.waitRoles(before.master)
		f.Boot(t, before.vice)
		f.requireSameMaster(before)

		f.fault("power cut of the master of two")
		before.master.PowerCut(t)
		starts := f.countMasterships()
		f.sleepLeases(4)
		if got := f.countMasterships(); got != starts {
			t.Errorf("%d masterships began without a person's word, want none", got-starts)
		}
		f.fault("a person says that it is off")
		before.vice.Run(t, "cssc", "failover", "--fenced", before.master.Name, "--yes")
		after := f.waitViceTakeover(before, f.without(before.master))
		f.Boot(t, before.master)
		f.write(history.Heal, "-", "")
		f.requireSameMaster(after)
	}
}

// TestFailoverIsRejectedWhileOtherNodeIsAlive checks that cssc failover is rejected while the agent receives
// messages of the other node.
func TestFailoverIsRejectedWhileOtherNodeIsAlive(t *testing.T) {
	t.Parallel()
	f := newTestCluster(t, 2, 2*time.Second)
	before, recorders := f.waitStable(), f.recorderProcesses()
	f.fault("failover against a living master")
	output, code, err := before.vice.Exec("cssc", "failover", "--fenced", before.master.Name, "--yes")
	if err != nil || code == 0 || !strings.Contains(output, before.master.Name) {
		t.Errorf("cssc failover against a living master: got status %d (%v)\n%s\nwant a refusal that names it", code, err, output)
	}
	f.requireUnchanged(before, recorders)
}
