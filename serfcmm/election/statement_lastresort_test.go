package election_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Goal: the last resort is refused beside a master, is not named while a milder statement helps, and works all the same.
func TestLastResortNeedsNoMajority(t *testing.T) {
	t.Parallel()
	p, last := newSavingCluster(t, false, "n2", "n3"), election.FencingConfirmed{IsLastResort: true}
	p.write(pauseMark)
	p.requireRefusal("n2", last, election.ErrNotNeeded)
	p.switchOff("n1", "n3")
	p.run(4 * pairLease)
	before := p.machines["n2"].Describe()
	if way := p.machines["n2"].WayOut(); !strings.HasSuffix(way, "--fenced n1,n3") || p.machines["n2"].Describe() != before {
		t.Errorf("got %q, want the ordinary statement and an unchanged machine", way)
	}
	p.mustStep("n2", last)
	p.requireMaster("n2", pairLease)
	p.requireVoters("n2", "n2")
}

// Goal: the last resort ends the pause of a node that answers without its role, and the others get their votes back.
func TestLastResortEndsAPause(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, false, "n2", "n3")
	p.write(pauseMark)
	p.lock("n1")
	p.mustStep("n1", election.ServingChanged{})
	p.mustStep("n1", election.ReleaseRequested{})
	p.requireMaster("", 4*pairLease)
	p.mustStep("n2", election.FencingConfirmed{IsLastResort: true})
	p.requireMaster("n2", 3*pairLease)
	for id, m := range p.machines {
		if m.IsPaused() || !m.View().MayVote {
			t.Errorf("%s is paused or has no vote: %s", id, m.Describe())
		}
	}
}
