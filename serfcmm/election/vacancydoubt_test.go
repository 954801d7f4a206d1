package election_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

func withoutGateway() election.Readiness {
	readiness := fit()
	readiness.Faults = 1 << 6

	return readiness
}

func TestDoubtDelaysATakeoverAndEnds(t *testing.T) {
	t.Parallel()
	for name, interrupt := range map[string]election.Finding{"an answer": election.FoundOccupied, "a new carrier": election.FoundNoLink} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newTwins(t, provenMark)
			p.isCut = true
			p.probe(election.DoubtDelay-pairLease, election.FoundVacant, election.FoundDoubtful)
			p.probe(pairLease/2, election.FoundVacant, interrupt)
			p.probe(election.DoubtDelay-pairLease, election.FoundVacant, election.FoundDoubtful)
			p.requireMasters("n1")
			p.probe(2*pairLease, election.FoundVacant, election.FoundDoubtful)
			p.requireMasters("n1 n2")
		})
	}
}

func TestLastingDoubtDelaysATakeoverFromTheFirstSilence(t *testing.T) {
	t.Parallel()
	p := newTwins(t, provenMark)
	p.isCut, p.hasDoubt = true, true
	p.probe(2*election.DoubtDelay, election.FoundVacant, election.FoundOccupied)
	p.probe(3*pairLease, election.FoundVacant, election.FoundDoubtful)
	p.requireMasters("n1")
	p.probe(election.DoubtDelay, election.FoundVacant, election.FoundOccupied)
	p.probe(3*pairLease, election.FoundVacant, election.FoundDoubtful)
	p.requireMasters("n1 n2")
}

// receivePacket lets the next doubtful probe of n2 count a packet, and none for a time after it.
func (p *twins) receivePacket(quiet time.Duration) {
	for p.machines["n2"].AddressProbe() == 0 {
		p.run(pairTick)
	}
	p.isQuiet = false
	p.probe(pairTick, election.FoundVacant, election.FoundDoubtful)
	p.isQuiet = true
	p.probe(quiet, election.FoundVacant, election.FoundDoubtful)
}

func TestDoubtOfANodeThatReceivesNothingEndsWithTrafficOrAStatement(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(p *twins){
		"traffic": func(p *twins) {
			p.receivePacket(time.Second)
			p.receivePacket(0)
		},
		"statement": func(p *twins) { p.mustStep("n2", election.FencingConfirmed{Nodes: []election.NodeID{"n1"}}) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newTwins(t, provenMark)
			p.isCut = true
			p.receivePacket(time.Second) // the first probe counts those from before the silence
			for range 3 {
				p.receivePacket(30 * time.Second)
			}
			p.requireMasters("n1")
			end(p)
			p.probe(pairLease, election.FoundVacant, election.FoundDoubtful)
			p.requireMasters("n1 n2")
		})
	}
}

func TestDoubtThatHasEndedOrWasSharedDelaysNothing(t *testing.T) {
	t.Parallel()
	for _, isShared := range []bool{false, true} {
		p, last := newTwins(t, provenMark), election.FoundVacant
		if isShared {
			last = election.FoundDoubtful
			p.mustStep("n1", election.ReadinessChanged{Readiness: withoutGateway()})
		}
		p.mustStep("n2", election.ReadinessChanged{Readiness: withoutGateway()})
		p.run(pairLease)
		p.isCut, p.isQuiet = true, true
		p.probe(pairLease, election.FoundNoLink, election.FoundDoubtful)
		p.probe(pairLease, election.FoundNoLink, last)
		p.requireMasters("n2")
	}
}

func TestStatementOutweighsAnUnknownMachine(t *testing.T) {
	t.Parallel()
	p := newTwins(t, provenMark)
	p.isCut, p.hasStranger = true, true
	p.probe(3*pairLease, election.FoundNoLink, election.FoundOccupied)
	p.requireMasters("")
	p.mustStep("n2", election.FencingConfirmed{Nodes: []election.NodeID{"n1"}})
	p.probe(3*pairLease, election.FoundNoLink, election.FoundOccupied)
	p.requireMasters("n2")
}

// breakDisk makes the saves of n2 fail.
func (p *twins) breakDisk() {
	p.isSaving = map[election.NodeID]bool{}
	p.boot("n2")
	p.run(3 * pairLease)
	p.failing = "n2"
	p.mustStep("n2", election.ReadinessChanged{Readiness: fit(), CannotSave: true})
}

func (p *twins) release(id election.NodeID, request election.ReleaseRequested) {
	p.t.Helper()
	p.mustStep(id, election.ServingChanged{})
	p.mustStep(id, request)
}

func TestNodeWithoutADiskTakesOverAndHandsBack(t *testing.T) {
	t.Parallel()
	p := newTwins(t, provenMark)
	p.breakDisk()
	p.isCut = true
	p.probe(3*pairLease/2, election.FoundNoLink, election.FoundVacant)
	p.requireMasters("n2")
	p.isCut = false
	p.probe(time.Minute, election.FoundOccupied, election.FoundVacant)
	if p.requireMasters("n2"); !p.machines["n2"].HasHeir() {
		t.Error("n2 knows no heir")
	}
	p.release("n2", election.ReleaseRequested{To: "n1"})
	p.probe(2*pairLease, election.FoundVacant, election.FoundVacant)
	p.requireMasters("n1")
}

func TestNodeWithoutADiskAcceptsAStatement(t *testing.T) {
	t.Parallel()
	p := newTwins(t, "")
	p.breakDisk()
	p.isCut = true
	p.run(3 * pairLease)
	p.mustStep("n2", election.FencingConfirmed{Nodes: []election.NodeID{"n1"}})
	p.run(pairLease)
	p.requireMasters("n1 n2")
}

func TestMasterThatLetsGoReturnsOnlyIfNobodyTakesOver(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		prepare func(p *twins)
		second  election.Finding
		want    string
	}{
		{"closed port", func(p *twins) { p.isCut = true }, election.FoundVacant, "n2"},
		{"failed disk", (*twins).breakDisk, election.FoundVacant, "n2"},
		{"dead twin", func(p *twins) { p.isCut = true }, election.FoundNoLink, "n1"},
	} {
		p := newTwins(t, provenMark)
		c.prepare(p)
		p.probe(time.Minute, election.FoundDoubtful, election.FoundOccupied)
		if !p.machines["n1"].MayClaim("n2") {
			t.Errorf("%s: n2 may not claim the role", c.name)
		}
		p.release("n1", election.ReleaseRequested{LetsGo: true})
		p.probe(5*pairLease/2, election.FoundDoubtful, c.second)
		if c.want == "n2" {
			p.probe(pairLease, election.FoundOccupied, c.second)
		} else {
			p.requireMasters("")
			p.probe(pairLease, election.FoundDoubtful, c.second)
		}
		p.requireMasters(c.want)
	}
}

func TestNoNodeClaimsWithoutAProofOrInAPause(t *testing.T) {
	t.Parallel()
	for _, suffix := range []string{"", provenMark + pauseMark} {
		if newTwins(t, suffix).machines["n1"].MayClaim("n2") {
			t.Errorf("n2 may claim the role with %q", suffix)
		}
	}
}

func TestLockedNodeMayClaimOnceItIsSilent(t *testing.T) {
	t.Parallel()
	p := newTwins(t, provenMark)
	p.lock("n2")
	if p.run(pairLease); p.machines["n1"].MayClaim("n2") {
		t.Error("n2 may claim the role while it says that it is locked")
	}
	p.isCut = true
	if p.probe(3*pairLease, election.FoundVacant, election.FoundOccupied); !p.machines["n1"].MayClaim("n2") {
		t.Error("n2 may not claim the role, although it may have been unlocked unheard")
	}
}

// Goal: a node that receives nothing neither deposes the master, nor keeps the other one from following it.
func TestDeafNodeHoldsNobodyBack(t *testing.T) {
	t.Parallel()
	p := newTwins(t, provenMark)
	isForSecond := func(message election.Message) bool { return message.To == "n2" }
	p.isLost = isForSecond
	p.probe(10*pairLease, election.FoundVacant, election.FoundVacant)
	p.requireMasters("n1 n2")
	p.isLost = nil
	p.probe(pairLease/2, election.FoundVacant, election.FoundVacant)
	p.requireMasters("n2")
	p.probe(3*pairLease, election.FoundOccupied, election.FoundVacant)
	p.isLost = isForSecond
	p.probe(pairLease, election.FoundVacant, election.FoundDoubtful)
	p.release("n2", election.ReleaseRequested{LetsGo: true})
	p.probe(2*pairLease, election.FoundVacant, election.FoundDoubtful)
	p.requireMasters("n1")
}

func TestMasterWithoutADiskSurvivesARestartOfItsAgent(t *testing.T) {
	t.Parallel()
	p := newTwins(t, provenMark)
	p.breakDisk()
	saved := p.machines["n2"].State()
	p.isCut = true
	p.probe(2*pairLease, election.FoundNoLink, election.FoundVacant)
	held := p.machines["n2"].Lease()
	p.start("n2", election.Options{State: &saved, Lease: held, Serving: true, MinTerm: held.Term})
	p.run(3 * pairLease)
	if got := p.machines["n2"].Lease(); held.Term == 0 || got.Term != held.Term || got.Until != election.Forever {
		t.Errorf("the lease %+v follows %+v", got, held)
	}
}

func TestMasterWithoutALinkLeavesTheRoleToANodeWithoutADisk(t *testing.T) {
	t.Parallel()
	p := newTwins(t, provenMark)
	p.breakDisk()
	p.release("n1", election.ReleaseRequested{LetsGo: true})
	p.probe(3*pairLease, election.FoundNoLink, election.FoundVacant)
	p.requireMasters("n2")
}

func TestNodeWithoutADiskGivesWayOnlyToAReachableOne(t *testing.T) {
	t.Parallel()
	for want, first := range map[string]election.Readiness{"": fit(), "n2": withoutGateway()} {
		p := newTwins(t, provenMark)
		p.breakDisk()
		p.mustStep("n1", election.ReadinessChanged{Readiness: first})
		p.release("n1", election.ReleaseRequested{LetsGo: true})
		p.probe(3*pairLease/4, election.FoundNoLink, election.FoundVacant)
		p.requireMasters("")
		p.probe(3*pairLease/4, election.FoundNoLink, election.FoundVacant)
		p.requireMasters(want)
	}
}
