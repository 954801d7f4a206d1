package election_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Goal: one of two voters goes on alone after the other has resigned, unless it could lose a value or meet a second master.
func TestInheritance(t *testing.T) {
	t.Parallel()
	missWrite := func(p *smallCluster) { p.losesValues = true; p.write(" more") }
	for name, c := range map[string]struct {
		isFenced bool
		third    []string
		change   func(*smallCluster)
		want     election.NodeID
	}{
		"a pair":                      {want: "n2"},
		"a third node":                {third: []string{"n3:spare"}},
		"a third node and the right":  {third: []string{"n3:spare"}, isFenced: true, want: "n2"},
		"another node table":          {change: func(p *smallCluster) { p.configure("n1", func(c *election.Config) { c.Hash = "b" }) }},
		"an older value":              {change: missWrite},
		"a fetched value":             {change: func(p *smallCluster) { missWrite(p); p.losesValues, p.isCut = false, true }, want: "n2"},
		"an heir that is locked":      {change: func(p *smallCluster) { p.lock("n2") }},
		"an heir that is not in sync": {change: func(p *smallCluster) { p.write(inSyncMark + "1") }},
		"an heir that cannot save": {change: func(p *smallCluster) {
			p.mustStep("n2", election.ReadinessChanged{Readiness: fit(), CannotSave: true})
		}},
		"a pause": {change: func(p *smallCluster) { p.write(pauseMark) }},
		"other voters in a failed save": {change: func(p *smallCluster) {
			p.failing = "n1"
			p.mustStep("n1", election.RemovalRequested{Nodes: []election.NodeID{"n2"}})
			p.run(pairLease)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newSavingCluster(t, c.isFenced, append([]string{"n2"}, c.third...)...)
			if c.change != nil {
				c.change(p)
			}
			value := p.machines["n1"].Value()
			p.giveUp()
			p.isCut = false
			if p.requireMaster(c.want, 4*pairLease); c.want == "" {
				p.requireVoters("n2", "n1:2 n2")
			} else if got := p.machines["n2"].Value(); got.Serial < value.Serial {
				t.Errorf("the heir has the value %v, want %v", got.Stamp, value.Stamp)
			}
		})
	}
}

// Goal: a master knows whether its resignation would leave the cluster with a master.
func TestHasHeir(t *testing.T) {
	t.Parallel()
	silent := newSavingCluster(t, false, "n2")
	silent.switchOff("n2")
	silent.run(pairLease)
	for p, want := range map[*smallCluster]bool{
		newSavingCluster(t, false, "n2"): true, newSavingCluster(t, true, "n2", "n3:spare"): true,
		newSavingCluster(t, false, "n2", "n3:spare"): false, newSavingCluster(t, false, "n2", "n3"): false, silent: false,
	} {
		if got := p.machines["n1"].HasHeir(); got != want {
			t.Errorf("got %t, want %t:\n%s", got, want, p.machines["n1"].Describe())
		}
	}
}

// newSuspicion returns n2, which has just been elected in place of the silent n1, and waits for that.
func newSuspicion(t *testing.T, isFenced bool, suspect election.Suspect) (*smallCluster, election.Suspect) {
	t.Helper()
	p := newSavingCluster(t, isFenced, "n2", "n3")
	suspect.Identity, suspect.Term = election.Identity{Node: "n1", Voter: 1}, p.machines["n1"].Lease().Term
	p.switchOff("n1")
	p.requireMaster("n2", 5*pairLease/4)
	p.mustStep("n2", election.SuspectsChanged{Suspects: []election.Suspect{suspect}})

	return p, suspect
}

func (p *smallCluster) requireEvidence(s election.Suspect, want election.Evidence) {
	p.t.Helper()
	if got := p.machines["n2"].Retirement(s.Identity, s.Term); got != want {
		p.t.Fatalf("%+v: got the evidence %q, want %q", s, got, want)
	}
}

// Goal: time retires a suspect only if it had a watchdog, and only after that has reset it.
func TestWatchdogRetiresASuspect(t *testing.T) {
	t.Parallel()
	for watchdog, want := range map[time.Duration]election.Evidence{0: election.EvidenceNone, 5 * time.Second: election.EvidenceWatchdog} {
		p, suspect := newSuspicion(t, false, election.Suspect{Watchdog: watchdog})
		p.run(4 * time.Second)
		p.requireEvidence(suspect, election.EvidenceNone)
		p.run(time.Second)
		p.requireEvidence(suspect, want)
	}
}

// Goal: evidence concerns one voter, and the terms up to one.
func TestEvidenceIsForOneVoterAndItsTerms(t *testing.T) {
	t.Parallel()
	p, suspect := newSuspicion(t, false, election.Suspect{})
	p.mustStep("n2", election.SuspectStopped{Suspect: suspect})
	p.requireEvidence(suspect, election.EvidenceRelease)
	p.requireEvidence(election.Suspect{Identity: suspect.Identity, Term: suspect.Term + 1}, election.EvidenceNone)
	p.requireEvidence(election.Suspect{Node: "n1", Voter: 11, Term: suspect.Term}, election.EvidenceNone)
}

// Goal: a vote proves that the earlier terms of its voter have ended. A refusal proves nothing, and a renewal refutes what was concluded.
func TestEvidenceOfMessages(t *testing.T) {
	t.Parallel()
	p := newProber()
	n1 := p.cluster.ID("n1")
	for _, c := range []struct {
		message election.Message
		want    election.Evidence
	}{
		{election.Message{Kind: election.KindVoteReply, Term: 6, Refusal: election.RefusalServing}, election.EvidenceNone},
		{election.Message{Kind: election.KindVoteReply, Term: 5}, election.EvidenceNone},
		{election.Message{Kind: election.KindVoteReply, Term: 6}, election.EvidenceRelease},
		{election.Message{Kind: election.KindRenew, Term: 5, Round: 1, Lease: time.Second}, election.EvidenceNone},
	} {
		c.message.From = "n1"
		if p.receive(c.message); p.Retirement(n1, 5) != c.want {
			t.Errorf("after %+v: got %q, want %q", c.message, p.Retirement(n1, 5), c.want)
		}
	}
}

// Goal: a new state file under the name of the successor ends its right at once, but proves nothing about its services.
func TestReplacedSuccessorLosesItsRight(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, true, "n2")
	p.reinstall("n2")
	p.run(3 * pairLease)
	p.requireSuccession("n1", "")
	if got := p.machines["n1"].Retirement(election.Identity{Node: "n2", Voter: 2}, 1); got == election.EvidenceReplacement {
		t.Errorf("got the evidence %q", got)
	}
}
