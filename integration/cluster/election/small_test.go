//go:build integration

package election_test

import (
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestWitnessVotesAndIsNeverMaster runs two nodes for services and a third that only votes. Either of the two
// may be lost. The witness gets no role even when it is the last node.
func TestWitnessVotesAndIsNeverMaster(t *testing.T) {
	t.Parallel()
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, Witnesses: []string{"n3"}}, 2*time.Second)
	f.Boot(t)
	witness := f.Member(t, "n3")
	for range harness.Trials() {
		before, recorders := f.WaitStable(), f.RecorderProcesses()
		f.Fault("witness isolated")
		f.Isolate(t, witness)
		f.SleepLeases(2)
		f.HealNetwork()
		f.RequireUnchanged(before, recorders)

		f.Fault("power cut of the master beside a witness")
		before.Master.PowerCut(t)
		after := f.WaitViceTakeover(before, f.Without(before.Master))

		f.Fault("power cut of the other one")
		after.Master.PowerCut(t)
		starts := f.CountMasterships()
		waitHeadless(f, witness)
		f.SleepLeases(2)
		if got := f.CountMasterships(); got != starts {
			t.Errorf("%d masterships began on the witness alone, want none", got-starts)
		}
		f.Boot(t, before.Master, after.Master)
		f.WriteRecord(history.Heal, "-", "")
		f.WaitRoles()
	}
}

// TestTwoNodesHold checks that without a third voter the master continues alone, and that the other node
// never promotes itself, whether it is isolated or the master dead. Only cssc failover can state that the
// other node is off.
func TestTwoNodesHold(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 2, 2*time.Second)
	for range harness.Trials() {
		before := f.WaitStable()
		f.Fault("link of two nodes cut")
		f.Isolate(t, before.Vice)
		f.SleepLeases(3)
		f.HealNetwork()
		f.RequireSameMaster(before)

		f.Fault("power cut of the vice of two")
		before.Vice.PowerCut(t)
		f.SleepLeases(3)
		f.WaitRoles(before.Master)
		f.Boot(t, before.Vice)
		f.RequireSameMaster(before)

		f.Fault("power cut of the master of two")
		before.Master.PowerCut(t)
		starts := f.CountMasterships()
		f.SleepLeases(4)
		if got := f.CountMasterships(); got != starts {
			t.Errorf("%d masterships began without a person's word, want none", got-starts)
		}
		f.Fault("a person says that it is off")
		before.Vice.Run(t, "cssc", "failover", "--fenced", before.Master.Name, "--yes")
		after := f.WaitViceTakeover(before, f.Without(before.Master))
		f.Boot(t, before.Master)
		f.WriteRecord(history.Heal, "-", "")
		f.RequireSameMaster(after)
	}
}

// TestFailoverIsRejectedWhileOtherNodeIsAlive checks that cssc failover is rejected while the agent receives
// messages of the other node.
func TestFailoverIsRejectedWhileOtherNodeIsAlive(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 2, 2*time.Second)
	before, recorders := f.WaitStable(), f.RecorderProcesses()
	f.Fault("failover against a living master")
	output, code, err := before.Vice.Exec("cssc", "failover", "--fenced", before.Master.Name, "--yes")
	if err != nil || code == 0 || !strings.Contains(output, before.Master.Name) {
		t.Errorf("cssc failover against a living master: got status %d (%v)\n%s\nwant a refusal that names it", code, err, output)
	}
	f.RequireUnchanged(before, recorders)
}
