//go:build integration

package callbacks_test

import (
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestTiersKeepOnePrimary
//
// Goal: no client meets two primaries, no status is green without one, the tiers keep their order, and no operator is needed.
// Method: the store cannot demote without a lease, so the agent must end it after the isolation. Only the guard can end the parts
// while the agent is stopped. The parts learn their first role, and that after a crash, by catching up.
func TestTiersKeepOnePrimary(t *testing.T) {
	t.Parallel()
	newApplication(t, "").play(
		event{fault: partOutage, part: "store"},
		event{fault: isolation},
		event{fault: busRestart, during: "demote", busyPart: "gate"},
		event{fault: partCrash, part: "front", onVice: true, during: "promote", busyPart: "logic"},
		event{fault: agentStop},
		event{fault: powerCut},
	)
}

// TestTiersInAGroup has the goal of TestTiersKeepOnePrimary.
func TestTiersInAGroup(t *testing.T) {
	t.Parallel()
	newApplication(t, "shop").play(
		event{fault: partOutage, part: "logic"},
		event{fault: switchover},
		event{fault: isolation},
		event{fault: agentStop},
		event{fault: powerCut},
	)
}

func TestSlowDemoteEndsWithTheLease(t *testing.T) {
	t.Parallel()
	a := newApplication(t, "")
	master, _ := a.awaitHealthy()
	_, release := a.hold(master, "front", "demote")
	a.Isolate(t, master)
	a.awaitServedWithout(master)
	release()
	a.HealNetwork()
	a.awaitHealthy()
}

// TestTimelyDemoteKeepsTheProcess also shows that a restart of the bus loses no demote call, because the agent would end that part.
func TestTimelyDemoteKeepsTheProcess(t *testing.T) {
	t.Parallel()
	a := newApplication(t, "")
	processes := func() (all []string) {
		for _, node := range a.Members() {
			all = append(all, harness.MainPIDs(t, node, parts()...))
		}

		return all
	}
	a.awaitHealthy()
	before := processes()
	for _, e := range []event{
		{fault: agentRestart},
		{fault: switchover},
		{fault: agentRestart, during: "demote", busyPart: "front"},
		{fault: busRestart, during: "demote", busyPart: "gate"},
	} {
		a.play(e)
		a.SleepLeases(1.5) // the guard acts when the former master's lease ends
		if after := processes(); !slices.Equal(after, before) {
			t.Fatalf("after the %v the parts have the processes %q, want %q", e, after, before)
		}
	}
}

func TestRestartedPartsCatchUp(t *testing.T) {
	t.Parallel()
	a := newApplication(t, "")
	master, _ := a.awaitHealthy()
	before := a.WaitRoles()
	for _, part := range parts() {
		await, release := a.hold(master, part, "init")
		master.Signal(t, part, "KILL")
		await()
		a.Expect(master, 6, "cssc status --check", part)
		release()
		a.awaitHealthy()
	}
	master.Run(t, "work", "store", plannedRestart)
	a.RequireSuccess(master, "cssc", "service", "restart", "store")
	a.awaitHealthy()
	a.RequireSameMaster(before)
}

func TestRefusedCatchUpFailsOver(t *testing.T) {
	t.Parallel()
	a := newApplication(t, "")
	master, _ := a.awaitHealthy()
	defer a.monitorStatus(reportDelay)()
	a.TouchShared("/lab/fail-" + master.Name + "-store-master")
	master.Signal(t, "store", "KILL")
	a.awaitServedWithout(master)
	a.awaitHealthy()
}
