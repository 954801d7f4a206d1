package election_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Goal: a paused master without a quorum becomes the only voter in its own term, once the operator has named all silent nodes.
func TestPausedMasterGoesOnAlone(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, false, "n2", "n3")
	p.write(pauseMark)
	term := p.machines["n1"].Lease().Term
	p.switchOff("n3")
	p.run(2 * pairLease)
	p.switchOff("n2")
	p.run(2 * pairLease)
	p.requireRefusal("n1", fenced("n3"), election.ErrSilent)
	p.mustStep("n1", fenced("n2", "n3"))
	p.run(pairLease)
	p.requireVoters("n1", "n1")
	if lease := p.machines["n1"].Lease(); lease.Term != term || lease.Until != election.Forever {
		t.Errorf("got the lease %v, want term %d without an end", lease, term)
	}
}

// Goal: on a master a statement takes the vote of its silent successor, until that answers again.
func TestStatementRemovesTheSuccessor(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, true, "n2")
	p.switchOff("n2")
	p.run(2 * pairLease)
	p.mustStep("n1", fenced("n2"))
	p.run(2 * pairLease)
	p.requireVoters("n1", "n1")
	p.boot("n2")
	p.run(3 * pairLease)
	p.requireSuccession("n1", "")
}

// Goal: on a master a statement takes the vote of a dead node, also in a pause, so that the master survives the loss of the third voter.
// Both get their votes back when they return.
func TestStatementTakesAVote(t *testing.T) {
	t.Parallel()
	for _, isPaused := range []bool{false, true} {
		p := newSavingCluster(t, false, "n2", "n3:witness")
		if isPaused {
			p.write(pauseMark)
		}
		term := p.machines["n1"].Lease().Term
		p.switchOff("n2")
		p.run(2 * pairLease)
		p.mustStep("n1", fenced("n2"))
		p.run(pairLease)
		p.requireVoters("n1", "n1:2 n3")
		p.requireRefusal("n1", fenced("n2"), election.ErrNotNeeded)
		p.switchOff("n3")
		p.run(3 * pairLease)
		if lease := p.machines["n1"].Lease(); lease.Term != term || lease.Until != election.Forever {
			t.Errorf("paused %v: got the lease %v, want term %d without an end", isPaused, lease, term)
		}
		p.boot("n2")
		p.boot("n3")
		p.run(3 * pairLease)
		p.requireVoters("n1", "n1 n3 n2")
	}
}

// Goal: on a master a statement ends the wait for the suspect that it names, and for no other.
func TestStatementRetiresASuspect(t *testing.T) {
	t.Parallel()
	p, suspect := newSuspicion(t, false, election.Suspect{})
	p.requireRefusal("n2", fenced("n3"), election.ErrNotNeeded)
	p.requireEvidence(suspect, election.EvidenceNone)
	p.mustStep("n2", fenced("n1"))
	p.requireEvidence(suspect, election.EvidenceOperator)
}

// Goal: a statement is accepted for the master of a pause whose name now belongs to another voter, and the status offers it.
func TestStatementAboutAReplacedVoter(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, false, "n2", "n3")
	p.write(pauseMark)
	p.reinstall("n1")
	p.requireMaster("", 3*pairLease)
	if way := p.machines["n2"].WayOut(); !strings.HasSuffix(way, "cssc failover --fenced n1") {
		t.Errorf("got the way out %q", way)
	}
	p.mustStep("n2", fenced("n1"))
	p.requireMaster("n2", 2*pairLease)
}

// Goal: a node without a record takes record and value from a node that answers before it takes over, and only after a statement.
func TestStatementCatchesUpFirst(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, false, "n2", "n3:witness")
	p.write(" more")
	value := p.machines["n1"].Value()
	p.switchOff("n1")
	p.reinstall("n2")
	p.run(3 * pairLease)
	p.requireVoters("n2", "")
	p.requireRefusal("n2", fenced("n1"), election.ErrPending)
	p.run(pairLease)
	p.mustStep("n2", fenced("n1"))
	p.requireMaster("n2", pairLease)
	if got := p.machines["n2"].Value(); !got.IsSameWrite(value.Stamp) {
		t.Errorf("got the value %+v, want %+v", got, value)
	}
}

// Goal: a node that can get no cluster state takes over only if the operator accepts a loss of data.
func TestStatementWithoutAValueNeedsAcceptedLoss(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, false, "n2")
	p.switchOff("n1")
	p.reinstall("n2")
	p.run(3 * pairLease)
	statement := fenced("n1")
	p.requireRefusal("n2", statement, election.ErrDataLoss)
	statement.AcceptsDataLoss = true
	p.mustStep("n2", statement)
	p.requireMaster("n2", pairLease)
}
