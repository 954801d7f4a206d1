package election_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

const inSyncMark = " in-sync="

// decodeInSync reads a set such as " in-sync=13" at the end of the data. The digit 1 is the node n1 with the voter 1.
func decodeInSync(data string) (set election.InSync) {
	_, digits, isSet := strings.Cut(data, inSyncMark)
	for _, digit := range digits {
		set.Members = append(set.Members, election.Identity{Node: election.NodeID("n" + string(digit)), Voter: election.VoterID(digit - '0')})
	}
	set.IsSet = isSet

	return set
}

// newTrio returns the master n1 with two more voters, and the in-sync set of the digits.
func newTrio(t *testing.T, digits string) *smallCluster {
	t.Helper()
	p := &smallCluster{t: t, now: 1, machines: map[election.NodeID]*election.Machine{}, config: election.Config{
		Nodes: []election.Node{{ID: "n1", Vote: true, Eligible: true}, {ID: "n2", Vote: true, Eligible: true}, {ID: "n3", Vote: true, Eligible: true}},
		Lease: pairLease, DriftPermille: 10,
	}.DefaultTimes()}
	for i, node := range p.config.Nodes {
		p.start(node.ID, election.Options{NewVoter: election.VoterID(i + 1), NewCluster: election.ClusterID(i + 7)})
	}
	p.run(3 * pairLease)
	p.setInSync(digits)

	return p
}

// setInSync lets n1 propose the in-sync set of the digits, and runs for three leases.
func (p *smallCluster) setInSync(digits string) {
	p.t.Helper()
	p.suffix = inSyncMark + digits
	value := p.machines["n1"].Value()
	rest, _, _ := strings.Cut(value.Data, inSyncMark)
	p.mustStep("n1", election.Proposed{Base: value.Stamp, Data: rest + p.suffix})
	p.run(3 * pairLease)
}

// lockFirst boots n1 as a node that votes, but takes no role.
func (p *smallCluster) lockFirst() {
	p.boot("n1")
	p.mustStep("n1", election.ReadinessChanged{})
	p.run(5 * pairLease)
}

// Goal: only a member of the set is elected, and no loss is accepted while one can take over.
func TestOnlyAMemberIsElected(t *testing.T) {
	t.Parallel()
	for digits, want := range map[string]election.NodeID{"1": "", "12": "n2", "13": "n3"} {
		p := newTrio(t, digits)
		p.stalled = "n1"
		p.requireMaster(want, 10*pairLease)
	}
	p := newTrio(t, "13")
	p.stalled = "n1"
	p.machines["n3"].Step(p.now, election.ReadinessChanged{Readiness: election.Readiness{Qualified: true, Up: true}, Yielding: true})
	p.requireMaster("", 10*pairLease)
	if err := p.step("n2", election.FencingConfirmed{AcceptsDataLoss: true}); !errors.Is(err, election.ErrNotNeeded) {
		t.Errorf("an accepted loss beside a member: got %v, want ErrNotNeeded", err)
	}
}

// Goal: a node that is installed again has the name of a member, but not its data.
func TestReinstalledMemberIsNotElected(t *testing.T) {
	t.Parallel()
	p := newTrio(t, "12")
	p.start("n2", election.Options{NewVoter: 9, NewCluster: 9})
	p.requireMaster("n1", 10*pairLease)
	if identity, isKnown := p.machines["n1"].IdentityOf("n2"); !isKnown || identity.Voter != 9 {
		t.Errorf("the master knows n2 as %v, want the voter 9", identity)
	}
	p.stalled = "n1"
	p.requireMaster("", 10*pairLease)
	err := p.step("n2", election.FencingConfirmed{Nodes: []election.NodeID{"n1"}})
	if !errors.Is(err, election.ErrDataLoss) || !strings.Contains(err.Error(), "may be only on n1;") {
		t.Errorf("a statement without an accepted loss: got %v, want ErrDataLoss that names n1", err)
	}
}

// Goal: a handover to a node that is not in sync reaches a member instead, without the wait of one lease.
func TestHandoverGoesToAMember(t *testing.T) {
	t.Parallel()
	p := newTrio(t, "13")
	p.mustStep("n1", election.ServingChanged{})
	p.mustStep("n1", election.ReleaseRequested{To: "n2"})
	p.requireMaster("n3", 2*pairTick)
}

// Goal: a node that has missed the term in which it became a member learns of that without a master, although it sends no ballot.
func TestMemberLearnsOfItsAdditionFromAReport(t *testing.T) {
	t.Parallel()
	p := newTrio(t, "1")
	p.stalled = "n2"
	p.boot("n1")
	p.requireMaster("n1", 5*pairLease)
	p.setInSync("12")
	p.stalled = "n1"
	p.requireMaster("n2", 10*pairLease)
}

// Goal: a member without a majority may have been removed unheard. Only a successor with its right knows that it was not.
func TestFounderNeedsARightOrAnAcceptedLoss(t *testing.T) {
	t.Parallel()
	for _, hasRight := range []bool{true, false} {
		p := newFencedPair(t, 0)
		p.setInSync("12")
		p.stalled = "n1"
		p.boot("n1")
		if !hasRight {
			p.boot("n2")
		}
		p.run(3 * pairLease)
		statement := election.FencingConfirmed{Nodes: []election.NodeID{"n1"}, AcceptsDataLoss: !hasRight}
		if !hasRight {
			if err := p.step("n2", election.FencingConfirmed{Nodes: statement.Nodes}); !errors.Is(err, election.ErrDataLoss) {
				t.Fatalf("a statement without an accepted loss: got %v, want ErrDataLoss", err)
			}
		}
		p.mustStep("n2", statement)
		if p.requireMaster("n2", pairLease); p.machines["n2"].HasAcceptedLoss() == hasRight {
			t.Errorf("with a right %t, n2 reports an accepted loss: %[1]t", hasRight)
		}
	}
}

// Goal: the service continues without the successor only when that can no longer take over with the old set.
func TestRemovalOfTheSuccessorWaitsForItsRight(t *testing.T) {
	t.Parallel()
	p := newFencedPair(t, 0)
	p.setInSync("12")
	p.isCut = true
	p.setInSync("1")
	if value, err := p.machines["n1"].Read(); err == nil {
		t.Fatalf("the master reads %q while n2 may take over", value.Data)
	}
	p.run(pairWindow)
	if value, err := p.machines["n1"].Read(); err != nil || !strings.HasSuffix(value.Data, inSyncMark+"1") {
		t.Errorf("after the right: got %q and %v, want the set of n1 alone", value.Data, err)
	}
}

// Goal: while a member answers, a refusal points to that node before it offers a loss.
func TestRefusalNamesTheMemberThatAnswers(t *testing.T) {
	t.Parallel()
	p := newTrio(t, "1")
	p.lockFirst()
	err := p.step("n2", election.FencingConfirmed{})
	if !errors.Is(err, election.ErrDataLoss) || !strings.Contains(err.Error(), "cssc explain n1; only if") {
		t.Errorf("got %v, want ErrDataLoss that points to n1", err)
	}
}

// Goal: an accepted loss of data wins one election.
func TestAcceptedLossIsUsedOnce(t *testing.T) {
	t.Parallel()
	p := newTrio(t, "1")
	p.lockFirst()
	p.mustStep("n2", election.FencingConfirmed{AcceptsDataLoss: true})
	p.requireMaster("n2", 2*pairLease)
	p.mustStep("n2", election.ServingChanged{})
	p.mustStep("n2", election.ReleaseRequested{})
	p.requireMaster("", 5*pairLease)
}

// Goal: an accepted loss of data is for now. If no election follows, it promotes no node later.
func TestUnusedAcceptedLossExpires(t *testing.T) {
	t.Parallel()
	for cut, want := range map[time.Duration]bool{pairLease / 2: true, 10 * time.Minute: false} {
		p := newFencedPair(t, 0)
		p.setInSync("1")
		p.lockFirst()
		p.isCut = true
		p.mustStep("n2", election.FencingConfirmed{AcceptsDataLoss: true})
		p.run(cut)
		p.isCut = false
		if p.run(10 * pairLease); p.machines["n2"].HasAcceptedLoss() != want {
			t.Errorf("after a cut of %v, want n2 elected: %t\n%s", cut, want, p.machines["n2"].Describe())
		}
	}
}

// Goal: a sole voter that has booted takes a statement only with an accepted loss, because an operator may have continued elsewhere.
func TestSoleVoterMustAcceptALoss(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, true, "n2")
	p.write(inSyncMark + "12")
	p.takeOver("n1", "n2")
	p.switchOff("n1")
	p.boot("n2")
	p.requireMaster("", pairLease)
	statement := election.FencingConfirmed{Nodes: []election.NodeID{"n1"}}
	p.requireRefusal("n2", statement, election.ErrDataLoss)
	if why := p.machines["n2"].View().Why; !strings.Contains(why, "cssc failover --accept-data-loss --fenced n1") {
		t.Errorf("n2 says %q, want the command with the flag", why)
	}
	statement.AcceptsDataLoss = true
	p.mustStep("n2", statement)
	p.requireMaster("n2", pairLease)
}

// Goal: a master that has lost its state does not help to elect the node that it has fenced, even after a statement has fetched the
// record of that node. It can still go on with its own data.
func TestWipedMasterDoesNotElectTheNodeThatItHasFenced(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, true, "n2")
	p.write(inSyncMark + "1")
	p.write("2")
	p.takeOver("n1", "n2")
	p.reinstall("n2")
	p.isCut = false
	p.requireMaster("", 2*pairLease)
	statement := election.FencingConfirmed{AcceptsDataLoss: true}
	p.requireRefusal("n2", statement, election.ErrPending)
	p.requireMaster("", 5*pairLease)
	p.mustStep("n2", statement)
	p.requireMaster("n2", 2*pairLease)
}

// Goal: an accepted loss promotes the node of the statement, although it is in sync and another node would be elected first.
func TestAcceptedLossPromotesTheNamedNode(t *testing.T) {
	t.Parallel()
	p := newTrio(t, "123")
	p.switchOff("n1", "n2", "n3")
	p.boot("n2")
	p.boot("n3")
	p.run(pairLease)
	statement := fenced("n1")
	statement.AcceptsDataLoss = true
	p.mustStep("n3", statement)
	p.requireMaster("n3", 2*time.Second+3*pairLease)
}

// Goal: a node whose vote may have elected another one accepts no loss of data, because it could not keep that promise. If the candidate
// falls silent, it does.
func TestLossIsNotAcceptedAfterAVoteForAnotherNode(t *testing.T) {
	t.Parallel()
	p := newTrio(t, "1")
	p.switchOff("n1")
	p.run(5 * pairLease)
	p.isLost = func(message election.Message) bool { return message.Kind == election.KindVoteReply }
	statement := election.FencingConfirmed{AcceptsDataLoss: true}
	p.mustStep("n2", statement)
	for end := p.now.Add(2 * pairLease); p.machines["n3"].State().Vote.Node != "n2"; p.run(pairTick) {
		if p.now > end {
			t.Fatalf("n3 has not voted for n2:\n%s", p.machines["n3"].Describe())
		}
	}
	p.requireRefusal("n3", statement, election.ErrPending)
	p.isLost = nil
	p.switchOff("n2")
	p.lockFirst()
	p.mustStep("n3", statement)
	p.requireMaster("n3", 2*pairLease)
}
