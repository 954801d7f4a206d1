package election_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// besideVersion1 boots n2 and n3, which know n1 as the master of term 5.
func besideVersion1(t *testing.T) *smallCluster {
	t.Helper()
	p := &smallCluster{t: t, now: 1, machines: map[election.NodeID]*election.Machine{}, config: election.Config{
		Nodes: []election.Node{
			{ID: "n1", Vote: true, Eligible: true}, {ID: "n2", Vote: true, Eligible: true}, {ID: "n3", Vote: true, Eligible: true},
		},
		Lease: pairLease, DriftPermille: 10,
	}.DefaultTimes()}
	for _, node := range p.config.Nodes {
		formed := election.Formed{Config: p.config, Term: 5, Master: "n1"}
		formed.Config.Self = node.ID
		p.start(node.ID, election.Options{State: formed.State()})
	}
	p.off = []election.NodeID{"n1"}
	p.isLost = func(message election.Message) bool {
		if message.Kind == election.KindPromise && message.To == "n1" {
			t.Errorf("%s answers a renewal of version 1", message.From)
		}

		return false
	}

	return p
}

// renewInVersion1 lets n1 renew at the receivers for the given time.
func (p *smallCluster) renewInVersion1(term election.Term, length time.Duration, receivers ...election.NodeID) {
	for end := p.now.Add(length); p.now < end; p.run(pairLease / 4) {
		for _, to := range receivers {
			_ = p.step(to, election.Received{Message: election.Message{
				Kind: election.KindRenew, IsVersion1: true, From: "n1", To: to, Term: term, Round: election.Round(p.now), Lease: pairLease,
			}})
		}
	}
}

func (p *smallCluster) hasUpgradedMaster() bool {
	return p.machines["n2"].MayAct(p.now) || p.machines["n3"].MayAct(p.now)
}

// Goal: a master of version 1 that needs no answers gets no rival, even if only one of the two other voters hears it.
func TestMasterOfVersion1GetsNoRival(t *testing.T) {
	t.Parallel()
	for _, receivers := range [][]election.NodeID{{"n2", "n3"}, {"n2"}, {"n3"}} {
		p := besideVersion1(t)
		p.renewInVersion1(5, 10*pairLease, receivers...)
		if view := p.machines[receivers[0]].View(); view.Term != 5 || !strings.Contains(view.Why, "n1 is the master") {
			t.Fatalf("while %v hear n1: term %d, and %q; want no election", receivers, view.Term, view.Why)
		}
		if err := p.step(receivers[0], election.FencingConfirmed{IsLastResort: true}); !errors.Is(err, election.ErrNotNeeded) {
			t.Errorf("the last resort beside that master: %v, want ErrNotNeeded", err)
		}
		p.run(3 * pairLease)
		if !p.hasUpgradedMaster() {
			t.Errorf("no master after %v no longer hear n1", receivers)
		}
	}
}

// Goal: a master yields to one of version 1, which cannot hear it, but not to the replay of an earlier term.
func TestMasterYieldsToALaterTermOfVersion1(t *testing.T) {
	t.Parallel()
	p := besideVersion1(t)
	p.renewInVersion1(4, 10*pairLease, "n2", "n3")
	if !p.hasUpgradedMaster() {
		t.Fatal("renewals of an earlier term prevent the election")
	}
	p.renewInVersion1(9, pairTick, "n2", "n3")
	if p.hasUpgradedMaster() {
		t.Error("the master continues beside one of a later term")
	}
}
