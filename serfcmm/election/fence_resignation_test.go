package election_test

import (
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// prober is n2 of three voters. It has no master, and has sent the probe that report answers with the resignation of n1.
type prober struct {
	election.FastMachine

	cluster election.Formed
	now     election.Instant
	report  election.Message
}

func newProber() *prober {
	p := &prober{cluster: election.Formed{Config: voterConfig(), Term: 5, Master: "n1"}, now: second}
	p.start(p.cluster.State())
	probe := sent(p.Step(p.now, election.Ticked{}))[0]
	p.report = election.Message{Kind: election.KindReport, From: "n1", Round: probe.Round, Resignation: election.ResignsUnsaved}

	return p
}

func (p *prober) start(state *election.State) {
	p.FastMachine = election.NewFast(election.Options{
		Config: p.cluster.Config, State: state, Now: p.now, FirstRound: election.Round(p.now), KnewMaster: true,
	})
}

func (p *prober) receive(message election.Message) []election.Message {
	p.now++
	message.To, message.Serial = "n2", uint64(p.now)

	return sent(p.Step(p.now, election.Received{Message: p.cluster.Message(message)}))
}

// win lets n3 elect this node.
func (p *prober) win() {
	p.now += second
	for requests := sent(p.Step(p.now, election.ReadinessChanged{Readiness: fit()})); len(requests) > 0; requests = requests[1:] {
		if r := requests[0]; r.To == "n3" && (r.Kind == election.KindPreVote || r.Kind == election.KindVote) {
			requests = append(requests, p.receive(election.Message{Kind: r.Kind + 1, From: "n3", Term: r.Term, Round: r.Round})...)
		}
	}
}

// Goal: a resignation counts only if its sender cannot have been elected, or have retired the receiver, since it was asked for.
func TestOnlyAFreshResignationCounts(t *testing.T) {
	t.Parallel()
	for since, change := range map[string]func(*prober){
		"nothing": func(*prober) {},
		"a vote": func(p *prober) {
			p.receive(election.Message{Kind: election.KindVote, From: "n1", Term: 6, Round: 1, Lease: time.Second, Readiness: fit()})
		},
		"its own resignation": func(p *prober) {
			p.Step(p.now, election.ReadinessChanged{CannotSave: true})
			p.receive(election.Message{Kind: election.KindProbe, From: "n1", Round: 1})
		},
		"its own mastership": func(p *prober) {
			p.win()
			p.Step(p.now, election.ServingChanged{})
			p.Step(p.now, election.ReleaseRequested{})
			p.report.Record = p.State().Record.RecordNumber
		},
		"a restart":              func(p *prober) { p.now += second; p.start(new(p.State())) },
		"a boot with low rounds": func(p *prober) { p.now = 1; p.start(new(p.State())) },
		"another record":         func(p *prober) { p.report.Record = election.RecordNumber{Term: 4, Version: 1} },
	} {
		p := newProber()
		change(p)
		p.receive(p.report)
		if got := p.Retirement(p.cluster.ID("n1"), 5); (got == election.EvidenceResignation) != (since == "nothing") {
			t.Errorf("after %s: got the evidence %q", since, got)
		}
	}
}

// Goal: a resignation ends no term that its sender has only in memory, and may use again after a restart.
func TestResignationEndsOnlyTheTermOfTheRecord(t *testing.T) {
	t.Parallel()
	p := newProber()
	p.report.Term = 6
	p.receive(p.report)
	if n1 := p.cluster.ID("n1"); p.Retirement(n1, 5) == election.EvidenceNone || p.Retirement(n1, 6) != election.EvidenceNone {
		t.Errorf("got %q for term 5 and %q for term 6", p.Retirement(n1, 5), p.Retirement(n1, 6))
	}
}

// Goal: a node that cannot save resigns only while it is neither master nor runs anything of the role, and ends its right with that.
func TestWhoResigns(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, true, "n2")
	answer := func(from, to election.NodeID) (got election.Resignation) {
		state := p.machines[to].State()
		probe := election.Message{
			Kind: election.KindProbe, From: to, To: from, Voter: state.Voter, Cluster: state.Cluster, Record: state.Record.RecordNumber,
		}
		for _, message := range sent(p.machines[from].Step(p.now, election.Received{Message: probe})) {
			got = max(got, message.Resignation)
		}

		return got
	}
	broken := election.ReadinessChanged{Readiness: fit(), CannotSave: true}
	p.mustStep("n1", broken)
	p.mustStep("n1", election.ServingChanged{})
	if got := answer("n1", "n2"); got != election.ResignsNot {
		t.Errorf("the master answers %v", got)
	}
	if got := answer("n2", "n1"); got != election.ResignsNot || p.machines["n2"].FenceRight().Term == 0 {
		t.Errorf("the sound successor answers %v, with the right %v", got, p.machines["n2"].FenceRight())
	}
	p.mustStep("n2", broken)
	if got := answer("n2", "n1"); got != election.ResignsUnsaved || p.machines["n2"].FenceRight().Term != 0 {
		t.Errorf("the broken successor answers %v, with the right %v", got, p.machines["n2"].FenceRight())
	}
	p.start("n1", election.Options{State: new(p.machines["n1"].State()), Serving: true})
	p.mustStep("n1", broken)
	if got := answer("n1", "n2"); got != election.ResignsNot {
		t.Errorf("a node whose services still run answers %v", got)
	}
}

// Goal: a master that cannot stop asks for its power-off, and only if a node that can perform it would serve better.
func TestStuckMasterIsPoweredOff(t *testing.T) {
	t.Parallel()
	for obstacle, change := range map[string]func(*smallCluster){
		"":                   func(*smallCluster) {},
		"a locked successor": func(p *smallCluster) { p.lock("n2") },
		"an unfit successor": func(p *smallCluster) { p.setFaults("n2", unreachable) },
		"a silent successor": func(p *smallCluster) { p.switchOff("n2") },
		"a pause":            func(p *smallCluster) { p.write(pauseMark) },
		"services that serve": func(p *smallCluster) {
			p.mustStep("n1", election.ProgressChanged{Progress: election.Progress{Ready: true}})
		},
		"no device": func(p *smallCluster) { p.configure("n1", func(c *election.Config) { c.Fenceable = c.Fenceable[1:] }) },
	} {
		t.Run(obstacle, func(t *testing.T) {
			t.Parallel()
			p := newSavingCluster(t, true, "n2")
			change(p)
			p.run(pairLease)
			p.mustStep("n1", election.ReadinessChanged{Readiness: fit(), CannotStop: true})
			if obstacle != "" {
				p.requireMaster("n1", 3*pairLease)

				return
			}
			p.requireMaster("", 3*pairLease)
			p.confirmPowerOff()
			p.requireMaster("n2", pairLease)
		})
	}
}

func TestSilentGatewayDoesNotProtectAStuckMaster(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, true, "n2")
	p.mustStep("n2", election.ReadinessChanged{Readiness: withoutGateway()})
	p.run(pairLease)
	p.mustStep("n1", election.ReadinessChanged{Readiness: withoutGateway(), CannotStop: true})
	p.requireMaster("", 3*pairLease)
	p.confirmPowerOff()
	p.requireMaster("n2", 2*pairLease)
}

// Goal: of three voters only the vice powers a stuck master off, and the confirmation lets the others elect at once.
func TestOneNodePowersOffAStuckMaster(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, true, "n2", "n3")
	p.mustStep("n1", election.ReadinessChanged{Readiness: fit(), CannotStop: true})
	p.requireMaster("", 3*pairLease/2)
	if attempt := p.machines["n3"].Attempt(); attempt.ID != 0 {
		t.Errorf("n3 runs the attempt %+v, too", attempt)
	}
	p.confirmPowerOff()
	p.requireMaster("n2", pairLease/2)
}

// Goal: a node that hears of the power-off of a stuck master does not cut its power again, even if the election takes longer.
func TestStuckMasterIsPoweredOffOnce(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, true, "n2", "n3")
	p.mustStep("n1", election.ReadinessChanged{Readiness: fit(), CannotStop: true})
	p.requireMaster("", 3*pairLease/2)
	p.isLost = func(m election.Message) bool { return m.Kind == election.KindPreVote }
	p.confirmPowerOff()
	if p.run(2 * pairLease); p.machines["n3"].Attempt().ID != 0 {
		t.Errorf("n3 runs the attempt %+v", p.machines["n3"].Attempt())
	}
}

// Goal: a stuck master that has waived its pause is powered off, although the others still have that pause.
func TestStuckMasterIsPoweredOffAfterItsWaiver(t *testing.T) {
	t.Parallel()
	for _, others := range [][]string{{"n2"}, {"n2", "n3"}} {
		p := newSavingCluster(t, true, others...)
		p.write(pauseMark)
		p.run(pairLease)
		p.failing = "n1"
		p.mustStep("n1", election.ReadinessChanged{Readiness: fit(), CannotSave: true, CannotStop: true})
		p.requireMaster("n1", 3*pairLease)
		p.mustStep("n1", election.PauseWaived{})
		p.requireMaster("", 3*pairLease/2)
		p.confirmPowerOff()
		p.requireMaster("n2", pairLease)
	}
}

// Goal: a voter that has resigned counts as missing, although none of its saves has failed yet.
func TestResignedVoterIsMissing(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, false, "n2", "n3")
	p.switchOff("n1")
	p.lock("n2")
	p.mustStep("n3", election.ReadinessChanged{CannotSave: true})
	p.requireMaster("", 3*pairLease)
	if way := p.machines["n2"].WayOut(); way != "" {
		t.Errorf("a locked node names %q, which it would refuse", way)
	}
	if why := p.machines["n2"].View().Why; !strings.Contains(why, "waiting for n1, n3") {
		t.Errorf("the reason is %q, want the votes of n1 and n3 to be missing", why)
	}
}
