package alert

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

func TestFailoverIsReportedOnce(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 3)
	c.cutPower("n1")
	c.run(tick)
	c.elect("n3", true)
	elected := c.now
	got := c.want("n3: master-changed n3", "n3: node-lost n1")[0]
	if got.at != elected || got.PreviousMaster != "n1" || got.Term != 2 || got.IsPlanned {
		t.Errorf("got %+v at %d, want an unplanned change from n1 in term 2 at %d", got.Notice, got.at, elected)
	}
	c.boot("n1")
	c.want("n3: node-returned n1")
}

func TestTakeoverAfterFailedPromotesIsNoHandover(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 3)
	c.cutPower("n1")
	c.isNotReady = true
	c.elect("n2", true)
	c.run(tick)
	c.isNotReady = false
	c.elect("n2", false)
	if got := c.want("n2: master-changed n2", "n2: node-lost n1")[0]; got.IsPlanned || !strings.Contains(got.Text, "after the loss of n1") {
		t.Errorf("got %+v, want a takeover after the loss of n1", got.Notice)
	}
}

func TestSwitchoverCausesOneAlert(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 3)
	c.master = ""
	c.raise("n1", levels.ProblemMastershipLost, "stops its services")
	c.run(testDelay - tick)
	c.node("n1").problems, c.isNotReady = nil, true
	c.elect("n2", false)
	c.run(2 * time.Second)
	c.isNotReady = false
	ready := c.now
	if got := c.want("n2: master-changed n2")[0]; !got.IsPlanned || got.at != ready {
		t.Errorf("got %+v at %d, want a planned change at the end of promote, %d", got.Notice, got.at, ready)
	}
}

func TestMasterThatIsNeverReadyIsReported(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 3)
	c.isNotReady = true
	c.elect("n2", false)
	if got := c.want("n2: master-changed n2")[0]; !strings.Contains(got.Text, "not ready") {
		t.Errorf("got %q, want it to say that the master is not ready", got.Text)
	}
}

func TestLastNodeReportsTheLossOfQuorum(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 3)
	c.cutPower("n2")
	c.want("n1: node-lost n2")
	c.cutPower("n1")
	c.want("n3: master-lost", "n3: node-lost n1", "n3: problem-began no-quorum")
	c.boot("n2")
	c.run(tick)
	c.elect("n3", true)
	c.want("n3: master-changed n3", "n3: node-returned n2", "n3: problem-ended no-quorum")
}

func TestFirstLiveNodeReportsAMissingMaster(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 5)
	c.cutPower("n1")
	c.want("n2: master-lost", "n2: node-lost n1")
}

func TestBothSidesOfAPartitionReportItsEnd(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 3)
	c.node("n3").isCutOff = true
	c.want("n1: node-lost n3", "n3: master-lost", "n3: node-lost n1", "n3: node-lost n2", "n3: problem-began no-quorum")
	c.node("n3").isCutOff = false
	c.want("n1: node-returned n3", "n3: master-changed n1", "n3: node-returned n1", "n3: node-returned n2", "n3: problem-ended no-quorum")
}

func TestSuccessorReportsWhatADeadMasterCouldNot(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 5)
	c.cutPower("n5")
	c.run(testDelay - tick)
	c.cutPower("n1")
	c.elect("n2", true)
	c.want("n2: master-changed n2", "n2: node-lost n5", "n2: node-lost n1")
}

func TestReturnIsReportedOnceAfterASwitchover(t *testing.T) {
	t.Parallel()
	for _, successor := range []levels.NodeID{"n2", "n3"} {
		c := newTestCluster(t, 3)
		c.cutPower("n3")
		c.want("n1: node-lost n3")
		c.boot("n3")
		c.run(time.Second)
		c.elect(successor, false)
		c.want(fmt.Sprintf("%s: master-changed %[1]s", successor), "n1: node-returned n3")
	}
}

// The reporter of the loss is dead, and the new master has booted too recently to have followed it.
func TestReturnIsReportedByANodeThatKnowsTheLoss(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 5)
	c.cutPower("n2")
	c.cutPower("n3")
	c.want("n1: node-lost n2", "n1: node-lost n3")
	c.boot("n2")
	c.run(10 * time.Second)
	c.cutPower("n1")
	c.elect("n2", true)
	c.boot("n3")
	c.want("n1: node-returned n2", "n2: master-changed n2", "n2: node-lost n1", "n4: node-returned n3")
}

func TestOrderlyLeaveIsPlanned(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 3)
	c.node("n2").hasLeft = true
	c.want("n1: node-left n2")
	c.node("n2").hasLeft = false
	if got := c.want("n1: node-returned n2")[0]; !got.IsPlanned {
		t.Errorf("got %+v, want a planned return", got.Notice)
	}
}

func TestColdStartWaitsForSlowNodes(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 3)
	for _, n := range c.nodes {
		n.isDown = true
	}
	c.master = ""
	c.boot("n2")
	c.run(startupDelay / 2)
	c.boot("n3")
	c.run(tick)
	c.elect("n2", false)
	c.want("n2: master-changed n2", "n2: node-lost n1")
}

func TestNewAlertReportsProblemsButNotTheMaster(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 3)
	c.raise("n2", levels.ProblemDiskSlow, "slow")
	for _, n := range c.nodes {
		n.machine = New()
	}
	c.want("n2: problem-began n2 disk-slow")
}

func TestProblemsOfOneKindAreDistinct(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 3)
	n := c.node("n2")
	c.raise("n2", levels.ProblemTaskFailed, "first")
	c.want("n2: problem-began n2 task-failed")
	n.problems[0].Text = "first, reworded"
	c.want()
	n.problems = slices.Insert(n.problems, 0, levels.NewProblem(levels.ProblemTaskFailed, "second").WithNode("n2"))
	began := c.want("n2: problem-began n2 task-failed")[0]
	n.problems = n.problems[:1]
	if ended := c.want("n2: problem-ended n2 task-failed")[0]; began.Text != "second" || ended.Text != "solved: first" {
		t.Errorf("got %q and %q, want the beginning of the second problem and the end of the first", began.Text, ended.Text)
	}
}

func TestLiveNodeReportsItsOwnProblem(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 3)
	for _, n := range c.nodes {
		n.problems = []levels.Problem{
			levels.NewProblem(levels.ProblemStrayUnits, "stray").WithNode("n3"), levels.NewProblem(levels.ProblemNodeTooOld, "old"),
			levels.NewProblem(levels.ProblemAlertFailed, "failed").WithNode(n.name),
		}
	}
	c.want("n1: problem-began node-too-old", "n3: problem-began n3 stray-units")
}

func TestProblemIsNotSolvedByTheLossOfTheMaster(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 1)
	c.node("n1").problems = []levels.Problem{levels.NewProblem(levels.ProblemNoFailover, "no successor")}
	c.want("n1: problem-began no-failover")
	c.master, c.node("n1").problems = "", nil
	c.want("n1: master-lost")
	c.elect("n1", false)
	c.want("n1: master-changed n1", "n1: problem-ended no-failover")
}

func TestRestartRepeatsNothingAndReportsTheEnd(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 3)
	n := c.node("n1")
	c.cutPower("n3")
	c.raise("n1", levels.ProblemHeld, "held")
	c.raise("n1", levels.ProblemDiskSlow, "slow")
	c.want("n1: node-lost n3", "n1: problem-began n1 held", "n1: problem-began n1 disk-slow")
	n.problems = nil
	c.restore(n, true)
	c.run(restartDelay - tick)
	c.raise("n1", levels.ProblemDiskSlow, "slow")
	c.want("n1: problem-ended n1 held")
}

func TestRebootEndsAProblem(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 3)
	c.raise("n2", levels.ProblemHeld, "held")
	c.want("n2: problem-began n2 held")
	c.cutPower("n2")
	c.boot("n2")
	c.want("n2: problem-ended n2 held")
}

func TestRestartDuringADeliveryCausesASummary(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 1)
	n := c.node("n1")
	n.hangs = true
	c.raise("n1", levels.ProblemHeld, "held")
	c.raise("n1", levels.ProblemDiskSlow, "slow")
	c.want()
	n.hangs = false
	c.restore(n, true)
	if got := c.want("n1: problem-began n1 disk-slow", "n1: summary")[1]; got.Missed.Count != 1 || !strings.HasSuffix(got.Missed.Lines[0], "held") {
		t.Errorf("got %+v, want the event whose result is unknown", got.Missed)
	}
}

func TestFilter(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 3)
	c.filter.Events, c.filter.Severity = []string{"problem-began", "node-lost"}, levels.SeverityError
	c.raise("n2", levels.ProblemDiskSlow, "a warning")
	c.raise("n2", levels.ProblemHeld, "an error")
	c.cutPower("n3")
	c.want("n2: problem-began n2 held", "n1: node-lost n3")
	c.node("n2").problems = nil
	c.elect("n2", false)
	c.want()
}

func TestStormIsBoundedAndEndsWithTheTruth(t *testing.T) {
	t.Parallel()
	const flaps, minutes = 100, 20
	c := newTestCluster(t, 1)
	for range flaps {
		c.raise("n1", levels.ProblemHeld, "flaps")
		c.run(6 * time.Second)
		c.node("n1").problems = nil
		c.run(6 * time.Second)
	}
	c.raise("n1", levels.ProblemDiskSlow, "stays")
	c.run(2 * time.Minute)
	events := 0
	for _, one := range c.delivered[1:] {
		events += max(1, one.Missed.Count)
	}
	last := c.delivered[len(c.delivered)-1]
	if len(c.delivered) > maxBurst+minutes+3 || events != 2*flaps+1 {
		t.Errorf("%d alerts cover %d events, want about %d for %d", len(c.delivered), events, maxBurst+minutes, 2*flaps+1)
	}
	if !strings.HasSuffix(last.Text, "stays") || strings.Contains(last.Text, "flaps") {
		t.Errorf("the last alert is %q, want only the problem that stays", last.Text)
	}
}

func TestFailingAlertBacksOff(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 1)
	n := c.node("n1")
	n.isFailing = true
	c.raise("n1", levels.ProblemHeld, "held")
	c.raise("n1", levels.ProblemAlertFailed, "alert failed")
	c.run(3 * time.Hour)
	var delays []time.Duration
	for i := 2; i < len(c.attempts); i++ {
		delays = append(delays, c.attempts[i].at.Sub(c.attempts[i-1].at))
	}
	if got, want := fmt.Sprint(delays), "[30s 1m0s 2m0s 4m0s 8m0s 16m0s 32m0s 1h0m0s]"; got != want {
		t.Errorf("retries after %s, want %s", got, want)
	}
	n.isFailing = false
	n.machine.Retry()
	if got := c.want("n1: summary")[0]; got.Missed.Count != 1 {
		t.Errorf("got %+v, want the one event that has failed", got.Missed)
	}
}
