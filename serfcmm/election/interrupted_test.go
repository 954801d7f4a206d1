package election_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// operation is something that a pair does, and during which either node may fail.
type operation struct {
	name  string
	begin func(p *smallCluster)
	// leaves is a node that cannot serve until it has booted again.
	leaves election.NodeID
}

func (p *smallCluster) releaseTo(to election.NodeID) {
	p.t.Helper()
	p.mustStep("n1", election.ServingChanged{})
	p.mustStep("n1", election.ReleaseRequested{To: to})
}

func operations() []operation {
	return []operation{
		{name: "switchover", begin: func(p *smallCluster) { p.releaseTo("n2") }},
		{name: "release", begin: func(p *smallCluster) { p.releaseTo("") }},
		{name: "write", begin: func(p *smallCluster) {
			value := p.machines["n1"].Value()
			p.mustStep("n1", election.Proposed{Base: value.Stamp, Data: value.Data + " more"})
		}},
		{name: "restart of the master", begin: func(p *smallCluster) {
			m := p.machines["n1"]
			p.start("n1", election.Options{State: new(m.State()), Lease: m.Lease(), Serving: true, KnewMaster: true})
		}},
		{name: "restart of the vice", begin: func(p *smallCluster) {
			m := p.machines["n2"]
			p.start("n2", election.Options{State: new(m.State()), FenceRight: m.FenceRight(), KnewMaster: true})
		}},
		{name: "reboot of the master", leaves: "n1", begin: func(p *smallCluster) {
			p.mustStep("n1", election.ReadinessChanged{Readiness: election.Readiness{Up: true}, Leaving: true})
			p.releaseTo("n2")
		}},
		{name: "reboot of the vice", leaves: "n2", begin: func(p *smallCluster) {
			p.mustStep("n2", election.ReadinessChanged{Readiness: election.Readiness{Up: true}, Leaving: true})
		}},
	}
}

// interruption is the failure of one node after a number of the messages of an operation. A node that hangs keeps its power.
type interruption struct {
	operation

	lost, survivor election.NodeID
	hangs          bool
	hasWitness     bool
}

// play returns false if the operation has fewer messages.
func (c interruption) play(t *testing.T, messages int) bool {
	t.Helper()
	var p *smallCluster
	if c.hasWitness {
		p = newSavingCluster(t, false, "n2", "n3:witness")
	} else {
		p = newSavingCluster(t, true, "n2")
	}
	left, witnessAt := messages, p.now.Add(pairLease/5)
	p.isLost = func(m election.Message) bool {
		if left--; left < 0 {
			p.stalled = c.lost
		}

		return left < 0 && (m.From == c.lost || m.To == c.lost) || m.From == "n3" && p.now < witnessAt // it is the last to answer
	}
	c.begin(p)
	for range pairLease / 2 / pairTick {
		if left >= 0 {
			p.run(pairTick)
		}
	}
	if left >= 0 {
		return false
	}
	if c.leaves == c.survivor {
		p.boot(c.survivor)
	}
	limit := 6 * pairLease
	if c.hangs {
		limit += 2 * pairWindow
	}
	if m := p.machines[c.survivor]; !p.outlive(c, limit) {
		t.Errorf("after %d messages: no master within %v: %s\n%s", messages, limit, m.View().Why, m.Describe())
	}

	return true
}

// outlive plays the owner and the devices of the survivor, and reports whether that is master at the end.
func (p *smallCluster) outlive(c interruption, limit time.Duration) bool {
	m := p.machines[c.survivor]
	for range limit / (5 * pairTick) {
		p.run(5 * pairTick)
		if attempt := m.Attempt(); attempt.ID != 0 {
			p.mustStep(c.survivor, election.AttemptEnded{Attempt: attempt, IsConfirmed: !c.hangs || !attempt.OnlyIfOff})
		}
		if m.Serving() && !m.MayAct(p.now) {
			p.mustStep(c.survivor, election.ServingChanged{})
		}
	}

	return m.MayAct(p.now)
}

// Goal: with a witness or fence devices, the survivor becomes master, whatever was in progress when the other node failed.
// Method: either node fails after each single message of each operation.
func TestSurvivorServesWhateverWasInProgress(t *testing.T) {
	t.Parallel()
	for _, o := range operations() {
		for _, nodes := range [][2]election.NodeID{{"n1", "n2"}, {"n2", "n1"}} {
			for _, c := range []interruption{{hasWitness: true}, {}, {hangs: true}} {
				c.operation, c.lost, c.survivor = o, nodes[0], nodes[1]
				if !c.hasWitness && c.leaves == c.survivor {
					continue // it has been off, so the other node may have served alone
				}
				t.Run(fmt.Sprintf("%s without %s witness=%t hangs=%t", o.name, c.lost, c.hasWitness, c.hangs), func(t *testing.T) {
					t.Parallel()
					messages := 0
					for !t.Failed() && c.play(t, messages) {
						messages++
					}
					if messages == 0 {
						t.Error("the operation sends nothing")
					}
				})
			}
		}
	}
}

// Goal: if the link fails at any step of a switchover, the nodes never cut each other's power at the same time.
// Method: no device answers, so that each node tries for as long as it may.
func TestCutHandoverIsNoFenceRace(t *testing.T) {
	t.Parallel()
	for messages := range 30 {
		p := newSavingCluster(t, true, "n2")
		left := messages
		p.isLost = func(election.Message) bool { left--; return left < 0 }
		p.releaseTo("n2")
		for range 4 * pairWindow / (10 * pairTick) {
			p.run(10 * pairTick)
			var cutting []election.NodeID
			for id, m := range p.machines {
				if m.Serving() && !m.MayAct(p.now) {
					p.mustStep(id, election.ServingChanged{})
				}
				if attempt := m.Attempt(); attempt.OnlyIfOff {
					p.mustStep(id, election.AttemptEnded{Attempt: attempt})
				} else if attempt.ID != 0 {
					cutting = append(cutting, id)
				}
			}
			if len(cutting) > 1 {
				t.Fatalf("after %d messages: both nodes power the other one off", messages)
			}
		}
	}
}

// Goal: a last master that has been off or has resigned, or stands beside a third candidate, does not take over, and names the command.
func TestFallbackEndsWithItsProof(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"boot", "resignation", "third node", "time"} {
		others := []string{"n2"}
		if name == "third node" {
			others = append(others, "n3:spare")
		}
		p := newSavingCluster(t, true, others...)
		p.isLost = func(m election.Message) bool { return m.Kind != election.KindProbe }
		p.releaseTo("n2")
		switch name {
		case "boot":
			p.boot("n1")
		case "resignation":
			p.mustStep("n1", election.ReadinessChanged{Readiness: fit(), CannotSave: true})
			p.run(2 * pairLease)
			p.setFaults("n1", 0)
		case "time":
			p.switchOff("n2")
			p.run(2 * pairWindow)
		}
		p.switchOff("n2")
		p.run(3 * pairLease)
		if m := p.machines["n1"]; m.Attempt().ID != 0 || !strings.Contains(m.View().Why, "cssc failover --fenced n2") {
			t.Errorf("%s: got the attempt %+v and %q, want only the command", name, m.Attempt(), m.View().Why)
		}
	}
}

// Goal: a last master that may not cut the power yet says so, and gives its vote as soon as the other node is back.
func TestFallbackOnlyAsksWhileTheRightLasts(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, true, "n2")
	p.stalled = "n2"
	p.releaseTo("n2")
	p.run(3 * pairLease)
	m := p.machines["n1"]
	if why := m.View().Why; !m.Attempt().OnlyIfOff || !strings.Contains(why, "powers it off in 7s") || !strings.Contains(why, "--fenced n2") {
		t.Errorf("got the attempt %+v and %q, want a question, the time and the command", m.Attempt(), why)
	}
	p.stalled = ""
	p.run(2 * pairLease)
	if !m.MayAct(p.now) && !p.machines["n2"].MayAct(p.now) {
		t.Errorf("no master is elected while the device does not answer:\n%s", m.Describe())
	}
}

// Goal: the last master keeps its fallback if it learns of the election by another message than a renewal.
func TestFallbackOutlastsALostRenewal(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, true, "n2")
	p.isLost = func(m election.Message) bool { return m.Kind == election.KindRenew }
	p.releaseTo("n2")
	p.requireMaster("n2", pairLease/2)
	p.stalled = "n2"
	if !p.outlive(interruption{survivor: "n1"}, 6*pairLease) {
		t.Errorf("no master: %s", p.machines["n1"].View().Why)
	}
}

// Goal: a master that has given itself a vote does not inherit from a node that would boot as the sole voter.
func TestFallbackNeedsTheRecordOnBothDisks(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, true, "n2")
	p.mustStep("n2", election.ReadinessChanged{Readiness: fit(), Leaving: true})
	p.run(pairLease)
	p.requireVoters("n1", "n1")
	p.isLost = func(m election.Message) bool {
		if m.Kind == election.KindRenew && len(m.Votes) == 2 {
			p.isCut = true
		}

		return p.isCut
	}
	p.releaseTo("n2")
	p.setFaults("n2", 0)
	p.run(2 * pairLease)
	p.mustStep("n2", election.ServingChanged{})
	p.run(2 * pairLease)
	p.requireVoters("n1", "n1")
	p.requireVoters("n2", "n1 n2")
	if attempt := p.machines["n2"].Attempt(); attempt.ID != 0 {
		t.Errorf("n2 runs the attempt %+v", attempt)
	}
}
