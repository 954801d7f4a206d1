package election_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Goal: after FlapLimit takeovers a short cut costs no node its power, and a master that stays silent is still replaced.
func TestFlapLimitDelaysThePowerOff(t *testing.T) {
	t.Parallel()
	p := newFencedPair(t, 2)
	for _, nodes := range [][2]election.NodeID{{"n1", "n2"}, {"n2", "n1"}} {
		p.takeOver(nodes[0], nodes[1])
		p.isCut = false
		p.run(3 * pairLease)
	}
	p.requireSuccession("n1", "")
	p.isCut = true
	p.run(2 * pairLease)
	question := p.machines["n2"].Attempt()
	if !question.OnlyIfOff || !strings.Contains(p.machines["n2"].View().Why, "flap_limit") {
		t.Errorf("got the attempt %+v and %q, want a question to the device", question, p.machines["n2"].View().Why)
	}
	_ = p.step("n2", election.AttemptEnded{Attempt: question})
	p.run(pairWindow / 2)
	if attempt := p.machines["n2"].Attempt(); attempt.ID == 0 || attempt.OnlyIfOff {
		t.Errorf("after half of the window: got the attempt %+v, want a power-off", attempt)
	}
}

// Goal: a fenced node that boots behind the dead link neither leads nor fences, even after the wait of a sole voter, and says why.
func TestFencedNodeWaitsBehindDeadLink(t *testing.T) {
	t.Parallel()
	p := newFencedPair(t, 0)
	p.takeOver("n1", "n2")
	p.run(time.Minute)
	old := p.machines["n1"]
	if view := old.View(); view.Lease.Term != 0 || old.Attempt().ID != 0 || !strings.Contains(view.Why, "n1 has no permission to fence n2") {
		t.Errorf("got the attempt %v and %q:\n%s", old.Attempt(), view.Why, old.Describe())
	}
	p.requireSuccession("n2", "n1 does not answer")
}

// Goal: a power-off that is on its way hits no master that its sender has elected meanwhile.
func TestSuccessorGivesNoVoteDuringAnAttempt(t *testing.T) {
	t.Parallel()
	p := newFencedPair(t, 0)
	p.isCut = true
	p.run(pairLease + 2*pairTick)
	attempt := p.machines["n2"].Attempt()
	p.boot("n1")
	p.isCut = false
	p.run(3 * pairLease)
	hasMaster := func() bool { return p.machines["n1"].Lease().Term != 0 || p.machines["n2"].Lease().Term != 0 }
	if attempt.ID == 0 || hasMaster() {
		t.Fatalf("a master is elected during the attempt %v:\n%s", attempt, p.machines["n2"].Describe())
	}
	_ = p.step("n2", election.AttemptEnded{Attempt: attempt})
	if p.run(3 * pairLease); !hasMaster() {
		t.Errorf("no master is elected after the attempt:\n%s", p.machines["n2"].Describe())
	}
}

// Goal: a successor that was stalled itself listens before it fences, and still fences a master that is lost.
func TestStalledSuccessorListensFirst(t *testing.T) {
	t.Parallel()
	p := newFencedPair(t, 0)
	p.stalled = "n2"
	p.run(3 * pairLease)
	p.stalled, p.isCut = "", true
	if p.run(pairLease / 4); p.machines["n2"].Attempt().ID != 0 {
		t.Error("n2 powers off the master as soon as it continues")
	}
	if p.run(pairLease / 2); p.machines["n2"].Attempt().ID == 0 {
		t.Error("n2 does not power off the silent master")
	}
}

// Goal: the right outlasts a restart of the agent, but a confirmation does not.
func TestRestartedSuccessorFencesAgain(t *testing.T) {
	t.Parallel()
	p := newFencedPair(t, 0)
	p.isCut = true
	p.run(2 * pairLease)
	before := p.machines["n2"]
	p.start("n2", election.Options{State: new(before.State()), FenceRight: before.FenceRight()})
	p.run(2 * pairLease)
	_ = p.step("n2", election.AttemptEnded{Attempt: before.Attempt(), IsConfirmed: true})
	p.run(pairLease)
	if m := p.machines["n2"]; m.Lease().Term != 0 || m.Attempt().ID == 0 {
		t.Errorf("got the lease %v and the attempt %v, want only a new attempt", m.Lease(), m.Attempt())
	}
}

// Goal: with a silent successor a write is refused with the time left, until the window has passed or an operator has said that it is off.
func TestWriteWaitsForSilentSuccessor(t *testing.T) {
	t.Parallel()
	for _, isStated := range []bool{false, true} {
		p := newFencedPair(t, 0)
		p.stalled = "n2"
		p.run(2 * pairLease)
		write := func() error {
			value := p.machines["n1"].Value()

			return p.step("n1", election.Proposed{Base: value.Stamp, Data: value.Data + " more"})
		}
		if wait, ok := errors.AsType[*election.SuccessorError](write()); !ok || wait.Node != "n2" || wait.Left > pairWindow-pairLease {
			t.Fatalf("got %v, want the rest of the right of n2", wait)
		}
		if !isStated {
			p.run(pairWindow)
		} else if err := p.step("n1", election.FencingConfirmed{Nodes: []election.NodeID{"n2"}}); err != nil {
			t.Fatal(err)
		}
		if err := write(); err != nil {
			t.Errorf("with a statement %t: got %v, want no error", isStated, err)
		}
	}
}

// Goal: a device's report that the silent successor is off ends that wait, unless the successor has been heard since the question.
func TestReportOfADeviceEndsTheRight(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ isOff, hasReturned, waits bool }{
		"it is off":       {isOff: true},
		"it has power":    {waits: true},
		"it has returned": {isOff: true, hasReturned: true, waits: true},
	} {
		p := newFencedPair(t, 0)
		p.stalled = "n2"
		p.run(2 * pairLease)
		question := p.machines["n1"].Attempt()
		if question.Node != "n2" || !question.IsQuestion {
			t.Fatalf("%s: got the attempt %+v, want a question about n2", name, question)
		}
		if c.hasReturned {
			p.stalled = ""
			p.boot("n2")
			p.run(2 * pairLease)
			p.stalled = "n2"
			p.run(2 * pairLease)
		}
		p.mustStep("n1", election.AttemptEnded{Attempt: question, IsConfirmed: c.isOff})
		if wait := p.machines["n1"].SilentSuccessor(); (wait != nil) != c.waits || p.cutsPower("n1") {
			t.Errorf("%s: got the wait %v, and\n%s", name, wait, p.machines["n1"].Describe())
		}
	}
}

// Goal: both nodes say why the cluster cannot fail over.
func TestSuccessionNamesTheObstacle(t *testing.T) {
	t.Parallel()
	for why, event := range map[string]election.Event{
		"n2 may take no role":               election.ReadinessChanged{Readiness: election.Readiness{Up: true}},
		"n2 is not up":                      election.ReadinessChanged{Readiness: election.Readiness{Qualified: true}},
		"have not passed their check on n2": election.FenceDevicesChecked{IsFailing: true},
	} {
		p := newFencedPair(t, 0)
		_ = p.step("n2", event)
		p.run(pairLease)
		p.requireSuccession("n1", why)
		p.requireSuccession("n2", why)
	}
}

// Goal: a successor that would serve worse keeps its right, but takes over only from a master that is off already.
func TestUnfitSuccessorOnlyAsksTheDevice(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		master, successor uint8
		onlyIfOff         bool
	}{{0, 3, false}, {0, 4, true}, {4, 4, false}, {unreachable, unreachable, true}} {
		p := newSavingCluster(t, true, "n2")
		p.setFaults("n1", c.master)
		p.setFaults("n2", c.successor)
		p.run(pairLease)
		p.isCut = true
		p.run(2 * pairLease)
		if attempt := p.machines["n2"].Attempt(); attempt.OnlyIfOff != c.onlyIfOff {
			t.Errorf("%+v: got the attempt %+v", c, attempt)
		}
		p.confirmPowerOff()
		p.requireMaster("n2", pairLease)
	}
}

// Goal: a power-off is canceled when its sender becomes unfit.
func TestPowerOffBecomesAQuestion(t *testing.T) {
	t.Parallel()
	p := newFencedPair(t, 0)
	p.isCut = true
	p.run(2 * pairLease)
	before := p.machines["n2"].Attempt()
	p.setFaults("n2", unreachable)
	p.mustStep("n2", election.AttemptEnded{Attempt: before, IsConfirmed: true})
	p.requireMaster("n1", pairLease)
	if attempt := p.machines["n2"].Attempt(); !attempt.OnlyIfOff {
		t.Errorf("got the attempt %+v, want a question to the device", attempt)
	}
}

// Goal: a successor keeps its right during a back-off, and uses it afterwards.
func TestSuccessorKeepsItsRightInABackOff(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, true, "n2")
	p.mustStep("n2", election.ReadinessChanged{Readiness: election.Readiness{Up: true, InBackoff: true}})
	p.run(2 * pairWindow)
	p.switchOff("n1")
	if p.run(2 * pairLease); p.machines["n2"].Attempt().ID != 0 {
		t.Error("n2 powers off the master although it may take no role")
	}
	p.setFaults("n2", 0)
	p.run(pairLease)
	p.confirmPowerOff()
	p.requireMaster("n2", pairLease)
}

// Goal: a master that has lost its state file counts as silent, although its node answers.
func TestReplacedMasterIsPoweredOff(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, true, "n2")
	p.reinstall("n1")
	p.run(2 * pairLease)
	p.confirmPowerOff()
	p.requireMaster("n2", pairLease)
}

// Goal: a new master powers a suspect off after one lease, and only a confirmation retires that.
func TestSuspectIsPoweredOff(t *testing.T) {
	t.Parallel()
	p, suspect := newSuspicion(t, true, election.Suspect{})
	if p.run(pairLease / 2); p.machines["n2"].Attempt().ID != 0 {
		t.Error("n2 does not wait for the answer of n1")
	}
	p.run(pairLease)
	p.mustStep("n2", election.AttemptEnded{Attempt: p.machines["n2"].Attempt()})
	p.requireEvidence(suspect, election.EvidenceNone)
	p.run(6 * time.Second)
	p.confirmPowerOff()
	p.requireEvidence(suspect, election.EvidencePowerOff)
	if p.run(6 * time.Second); p.machines["n2"].Attempt().ID != 0 {
		t.Error("n2 powers off n1 again")
	}
}

// Goal: the device of a name that now belongs to another machine is not used.
func TestReplacedSuspectIsNotPoweredOff(t *testing.T) {
	t.Parallel()
	p, _ := newSuspicion(t, true, election.Suspect{IsReplaced: true})
	if p.run(3 * pairLease); p.machines["n2"].Attempt().ID != 0 {
		t.Errorf("got the attempt %+v", p.machines["n2"].Attempt())
	}
}

// Goal: a successor whose agent restarts still waits for the end of the master's planned restart.
func TestRestartedSuccessorKeepsItsPromise(t *testing.T) {
	t.Parallel()
	p := newFencedPair(t, 0)
	p.configure("n1", func(c *election.Config) { c.RestartGrace = 5 * pairLease })
	p.mustStep("n1", election.RestartRequested{})
	p.stalled = "n1"
	before := p.machines["n2"]
	p.start("n2", election.Options{State: new(before.State()), FenceRight: before.FenceRight()})
	if p.run(4 * pairLease); p.machines["n2"].Attempt().ID != 0 {
		t.Error("n2 powers off the master during its planned restart")
	}
	p.run(2 * pairLease)
	p.confirmPowerOff()
}

// Goal: a silent successor keeps its vote until its right has ended.
func TestSuccessorIsRemovedAfterItsRight(t *testing.T) {
	t.Parallel()
	p := newFencedPair(t, 0)
	p.stalled = "n2"
	p.mustStep("n1", election.RemovalRequested{Nodes: []election.NodeID{"n2"}})
	p.run(pairWindow / 2)
	p.requireVoters("n1", "n1:2 n2")
	p.run(pairWindow)
	p.requireVoters("n1", "n1")
}

// Goal: a successor does not take the wait for its own disk for a stall, and still notices a stall during that wait.
// Method: during a long save it runs only when it has asked to be woken, or not at all.
func TestSlowSaveIsNoStall(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		save      time.Duration
		isStalled bool
	}{{pairLease / 2, false}, {pairLease, false}, {3 * pairLease / 2, false}, {2 * pairLease, false}, {pairLease / 2, true}} {
		p := newSavingCluster(t, true, "n2")
		p.run(pairLease)
		p.isCut, p.hanging = true, "n2"
		for !p.isSaving["n2"] {
			p.run(pairTick)
		}
		n2, end := p.machines["n2"], p.now.Add(c.save)
		for !c.isStalled && p.now < end {
			p.now = min(end, n2.Step(p.now, election.Ticked{}).Wake)
		}
		p.now = end
		p.mustStep("n2", election.Persisted{})
		if attempt := n2.Attempt(); (attempt.ID == 0) != c.isStalled {
			t.Errorf("%+v: got the attempt %+v at the end of the save", c, attempt)
		}
	}
}

// Goal: a vice whose port may be dead leaves the master its power until the check has a verdict, and no longer than a check needs.
func TestPowerOffWaitsForTheVerdictOnThePort(t *testing.T) {
	t.Parallel()
	p := newFencedPair(t, 0)
	p.mustStep("n2", election.ReadinessChanged{Readiness: election.Readiness{Up: true, Qualified: true}, VerdictDelay: 5 * time.Second})
	p.isLost = func(election.Message) bool { return true }
	if p.run(pairLease + 4*time.Second); p.machines["n2"].Attempt().ID != 0 {
		t.Fatalf("it does not wait:\n%s", p.machines["n2"].Describe())
	}
	if p.run(2 * time.Second); p.machines["n2"].Attempt().ID == 0 {
		t.Errorf("it waits without an end:\n%s", p.machines["n2"].Describe())
	}
}

// Goal: a vice whose cable returns after a long time first listens for the master. If that stays silent, it is still powered off.
// Method: the repair comes just before the second time that the unfit vice would ask the fence device.
func TestRepairedViceListensBeforeAPowerOff(t *testing.T) {
	t.Parallel()
	p := newFencedPair(t, 0)
	n2, readiness := p.machines["n2"], election.Readiness{Up: true, Qualified: true, Faults: 64}
	p.mustStep("n2", election.ReadinessChanged{Readiness: readiness})
	if p.isLost = func(election.Message) bool { return true }; p.powersOffWithin(5*time.Second + pairLease/2) {
		t.Fatalf("the unfit vice powers off the master:\n%s", n2.Describe())
	}
	readiness.Faults = 0
	if p.mustStep("n2", election.ReadinessChanged{Readiness: readiness}); p.powersOffWithin(pairLease - pairTick) {
		t.Fatalf("it does not listen:\n%s", n2.Describe())
	}
	if !p.powersOffWithin(pairLease) {
		t.Errorf("it waits without an end:\n%s", n2.Describe())
	}
}

// Goal: the vice also listens if its question to the fence device has hung on the dead cable, and ends just after the repair.
func TestLateAnswerOfTheDeviceDoesNotEndTheListening(t *testing.T) {
	t.Parallel()
	p := newFencedPair(t, 0)
	n2 := p.machines["n2"]
	p.setFaults("n2", unreachable)
	p.isCut = true
	p.run(3 * pairLease)
	question := n2.Attempt()
	if !question.OnlyIfOff {
		t.Fatalf("got %+v, want a question", question)
	}
	p.setFaults("n2", 0)
	p.mustStep("n2", election.AttemptEnded{Attempt: question})
	if p.powersOffWithin(pairLease - pairTick) {
		t.Fatalf("it does not listen:\n%s", n2.Describe())
	}
	if !p.powersOffWithin(2 * pairTick) {
		t.Errorf("it does not power off the silent master:\n%s", n2.Describe())
	}
}

// Goal: a successor that votes gives up its right, because the next master does not know of it.
func TestVoteEndsTheRight(t *testing.T) {
	t.Parallel()
	p := newFencedPair(t, 0)
	n2 := p.machines["n2"]
	var request election.Message
	p.isLost = func(message election.Message) bool {
		if message.Kind == election.KindRenew {
			request = message
		}

		return false
	}
	if p.run(pairLease); !n2.FenceRight().Valid(p.now) {
		t.Fatalf("n2 has no right:\n%s", n2.Describe())
	}
	p.isCut = true
	request.Kind, request.Term = election.KindVote, request.Term+1
	if p.mustStep("n2", election.Received{Message: request}); n2.State().Term != request.Term || n2.FenceRight().Valid(p.now) {
		t.Errorf("want a vote in term %d and no right:\n%s", request.Term, n2.Describe())
	}
}
