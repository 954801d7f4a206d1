package election_test

import (
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// powersOffWithin runs until n2 begins a power-off. The device answers each question with "on".
func (p *smallCluster) powersOffWithin(limit time.Duration) bool {
	for end := p.now.Add(limit); ; p.run(pairTick) {
		switch attempt := p.machines["n2"].Attempt(); {
		case attempt.ID != 0 && !attempt.OnlyIfOff:
			return true
		case p.now >= end:
			return false
		case attempt.OnlyIfOff:
			p.mustStep("n2", election.AttemptEnded{Attempt: attempt})
		}
	}
}

func (p *smallCluster) setPort(port election.PortState) {
	p.mustStep("n2", election.ReadinessChanged{Readiness: election.Readiness{Up: true, Qualified: true}, Port: port})
}

// newRepluggedPair returns a pair with the default window, whose vice has had no carrier for ten seconds and still hears nothing.
func newRepluggedPair(t *testing.T, port election.PortState) *smallCluster {
	t.Helper()
	p := newFencedPair(t, 0)
	p.config.FenceWindow = time.Minute
	p.boot("n1")
	p.boot("n2")
	p.run(10 * pairLease)
	p.requireMaster("n1", pairLease)
	p.requireSuccession("n2", "")
	p.isCut = true
	p.mustStep("n2", election.ReadinessChanged{
		Readiness: election.Readiness{Up: true, Qualified: true, Faults: unreachable}, Port: election.PortDown,
	})
	p.powersOffWithin(10 * time.Second)
	p.setPort(port)

	return p
}

// Goal: without a verdict on its port, a replugged vice spares the master for DoubtDelay, says why, and then replaces it.
func TestRepluggedViceWaitsWithoutAVerdict(t *testing.T) {
	t.Parallel()
	for _, first := range []election.PortState{election.PortPending, election.PortUntested} {
		p := newRepluggedPair(t, first)
		isEarly := p.powersOffWithin(election.DoubtDelay / 2)
		p.setPort(election.PortUntested)
		if isEarly || p.powersOffWithin(election.DoubtDelay/2-pairTick) {
			t.Fatalf("port %d: it does not wait:\n%s", first, p.machines["n2"].Describe())
		}
		if why := p.machines["n2"].View().Why; !strings.Contains(why, "may not work yet") {
			t.Errorf("port %d: got %q, want the reason of the wait", first, why)
		}
		if !p.powersOffWithin(3 * pairTick) {
			t.Errorf("port %d: it waits without an end:\n%s", first, p.machines["n2"].Describe())
		}
	}
}

// Goal: a verdict ends that wait, but leaves the time for a renewal.
func TestVerdictEndsTheWaitOfARepluggedVice(t *testing.T) {
	t.Parallel()
	p := newRepluggedPair(t, election.PortPending)
	p.powersOffWithin(10 * time.Second)
	if p.setPort(election.PortTested); p.powersOffWithin(pairLease - pairTick) {
		t.Fatalf("it does not listen:\n%s", p.machines["n2"].Describe())
	}
	if !p.powersOffWithin(5 * time.Second) {
		t.Errorf("it still waits:\n%s", p.machines["n2"].Describe())
	}
}

// Goal: a renewal ends that wait too, unless the check still expects an answer: the renewal may have come over another network.
func TestRenewalEndsTheWaitOfARepluggedVice(t *testing.T) {
	t.Parallel()
	for port, waits := range map[election.PortState]bool{election.PortUntested: false, election.PortPending: true} {
		p := newRepluggedPair(t, port)
		p.isCut = false
		p.run(2 * pairLease)
		if p.isCut = true; p.powersOffWithin(2*pairLease) == waits {
			t.Errorf("port %d: want a wait: %t\n%s", port, waits, p.machines["n2"].Describe())
		}
	}
}

// Goal: during that wait the vice takes over from a master that the device reports as off.
func TestRepluggedViceReplacesAMasterThatIsOff(t *testing.T) {
	t.Parallel()
	p := newRepluggedPair(t, election.PortPending)
	p.run(5 * time.Second)
	p.confirmPowerOff()
	p.requireMaster("n2", pairLease)
}
