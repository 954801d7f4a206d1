package election_test

import (
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Goal: after a boot a node neither stands nor votes for 2 s while another one is silent. A restart of its agent costs no such time.
func TestBootedNodeWaitsForASilentOne(t *testing.T) {
	t.Parallel()
	for locked, winner := range map[election.NodeID]election.NodeID{"n3": "n2", "n2": "n3"} {
		for knewMaster, early := range map[bool]election.NodeID{false: "", true: winner} {
			p := newSavingCluster(t, false, "n2", "n3")
			p.switchOff("n1")
			p.run(2 * pairTick)
			p.start("n2", election.Options{State: new(p.machines["n2"].State()), KnewMaster: knewMaster})
			p.lock(locked)
			p.requireMaster(early, 1900*time.Millisecond)
			p.requireMaster(winner, 2*pairLease)
		}
	}
}

// Goal: the wait ends as soon as all nodes have answered, and its time begins with the first contact.
func TestInquiryCountsFromTheFirstContact(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, false, "n2", "n3")
	p.switchOff("n1", "n2", "n3")
	p.isCut = true
	p.boot("n2")
	p.boot("n3")
	p.run(time.Minute)
	p.isCut = false
	p.lock("n3")
	p.requireMaster("", 1300*time.Millisecond)
	p.boot("n1")
	p.lock("n1")
	p.requireMaster("n2", 650*time.Millisecond)
}

// Goal: fenced voters that return together save the record of the remaining member, and elect nobody even if that falls silent.
func TestReturningVotersSaveTheNewerRecord(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, false, "n2", "n3")
	p.switchOff("n1", "n2")
	p.run(3 * pairLease)
	p.mustStep("n3", fenced("n1", "n2"))
	p.boot("n3")
	p.lock("n3")
	p.run(pairLease)
	p.stalled = "n3"
	p.boot("n1")
	p.boot("n2")
	p.requireMaster("", 1400*time.Millisecond)
	p.stalled, p.isLost = "", func(m election.Message) bool { return m.From == "n3" && m.Kind != election.KindReport }
	p.run(pairLease)
	p.stalled = "n3"
	p.requireMaster("", 10*pairLease)
	for _, id := range []election.NodeID{"n1", "n2"} {
		if got, want := p.machines[id].State().Record, p.machines["n3"].State().Record; got.RecordNumber != want.RecordNumber {
			t.Errorf("%s has the record %v, want %v", id, got.RecordNumber, want.RecordNumber)
		}
	}
}

// newSoleVoter returns the master n2, which has fenced n1 and does not reach it.
func newSoleVoter(t *testing.T) *smallCluster {
	t.Helper()
	p := newFencedPair(t, 0)
	p.takeOver("n1", "n2")

	return p
}

// Goal: a sole voter that was removed saves the record of a node that rejects it, gives up its lease, and never takes one again.
func TestRemovedSoleVoterRetires(t *testing.T) {
	t.Parallel()
	for _, isMaster := range []bool{false, true} {
		p := newSoleVoter(t)
		if !isMaster {
			p.boot("n2")
		}
		state := p.machines["n2"].State()
		rejection := election.Rejected{By: "n1", Cluster: state.Cluster, Record: state.Record.RecordNumber, Votes: []election.VoteShare{{ID: 1, Votes: 1}}}
		rejection.Record.Term += 100
		p.mustStep("n2", rejection)
		p.requireMaster("", 0)
		p.boot("n2")
		p.requireMaster("", time.Minute)
	}
}

// Goal: a sole voter does not time out while a listed node rejects it, even if that tells no record.
func TestRejectionProlongsTheInquiry(t *testing.T) {
	t.Parallel()
	p := newSoleVoter(t)
	p.boot("n2")
	for range 3 {
		p.mustStep("n2", election.Rejected{By: "n1"})
		p.requireMaster("", 30*time.Second)
	}
	p.requireMaster("n2", 6*time.Second)
}

// Goal: a sole voter that a listed node rejects elects no other node either, because that one may have been removed together with it.
func TestRejectedSoleVoterDoesNotVote(t *testing.T) {
	t.Parallel()
	for _, isRejected := range []bool{false, true} {
		p := newSoleVoter(t)
		p.boot("n2")
		if p.lock("n2"); isRejected {
			p.mustStep("n2", election.Rejected{By: "n1"})
		}
		p.run(10 * pairLease)
		state := p.machines["n2"].State()
		p.mustStep("n2", election.Received{Message: election.Message{
			Kind: election.KindVote, From: "n1", To: "n2", Voter: 1, Cluster: state.Cluster, Term: state.Term + 1,
			Round: 1, Serial: uint64(p.now), Lease: pairLease, Record: state.Record.RecordNumber, Stamp: state.Value.Stamp, Readiness: fit(),
		}})
		if hasVoted := p.machines["n2"].State().Vote.Node == "n1"; hasVoted == isRejected {
			t.Errorf("rejected %t: voted %t:\n%s", isRejected, hasVoted, p.machines["n2"].Describe())
		}
	}
}

// Goal: a node that learns after its boot that an operator has replaced its cluster neither stands nor votes, also after the next boot.
func TestNodeOfAReplacedClusterRetires(t *testing.T) {
	t.Parallel()
	const leaped = 1 << 31
	for _, c := range []struct {
		term       election.Term
		knewMaster bool
		isRetired  bool
	}{{leaped, false, true}, {leaped, true, false}, {50, false, false}} {
		for locked, winner := range map[election.NodeID]election.NodeID{"n1": "n2", "n2": "n1"} {
			p := newSavingCluster(t, false, "n2", "n3")
			p.switchOff("n3")
			p.start("n1", election.Options{State: new(p.machines["n1"].State()), KnewMaster: c.knewMaster})
			p.mustStep("n1", election.Rejected{By: "n3", Cluster: 99, Record: election.RecordNumber{Term: c.term, Version: 1}})
			p.boot("n1")
			if p.lock(locked); c.isRetired {
				winner = ""
			}
			p.requireMaster(winner, 5*pairLease)
			if why := p.machines["n1"].View().Why; strings.Contains(why, "then on n3: cssc merge") != c.isRetired {
				t.Errorf("%+v: n1 says %q", c, why)
			}
		}
	}
}

// Goal: the pause of a replaced cluster ends, because it would prevent the merge, and no master is left to resume it.
func TestPauseOfAReplacedClusterEnds(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, false, "n2")
	p.write(pauseMark)
	p.switchOff("n1")
	p.boot("n2")
	p.mustStep("n2", election.Rejected{By: "n1", Cluster: 99, Record: election.RecordNumber{Term: 1 << 31, Version: 1}})
	if n2 := p.machines["n2"]; n2.IsPaused() || !strings.Contains(n2.View().Why, "then on n1: cssc merge") {
		t.Errorf("n2 is paused: %t, and says %q", n2.IsPaused(), n2.View().Why)
	}
	p.requireMaster("", 5*pairLease)
}
