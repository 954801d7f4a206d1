package election_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Goal: after a slow save, a voter keeps its pre-vote as long for a candidate without a vote, whose disk may be as slow.
// Method: n4 has no vote, and n1 has one. The other of the two asks when the usual reservation has ended.
func TestPreVoteOutlastsTheSaveOfACandidate(t *testing.T) {
	t.Parallel()
	formed := election.Formed{Config: askedConfig()}
	stagger := formed.Config.Stagger
	for name, test := range map[string]struct {
		first, rival election.NodeID
		saveTime     time.Duration
		want         election.Refusal
	}{
		"a slow disk":             {"n4", "n1", 2 * stagger, election.RefusalPromised},
		"a fast disk":             {"n4", "n1", stagger / 4, election.RefusalNone},
		"a candidate with a vote": {"n1", "n4", 2 * stagger, election.RefusalNone},
	} {
		voter := election.New(election.Options{
			Config: formed.Config, State: formed.State(), KnewMaster: true, Now: 1, FirstRound: 1, FirstSerial: 1,
		})
		ask := func(at election.Instant, kind election.Kind, from election.NodeID, term election.Term) []election.Message {
			return replies(voter.Step(at, election.Received{Message: formed.Message(election.Message{
				Kind: kind, From: from, To: "n2", Term: term, Round: election.Round(term), Serial: uint64(term),
				Hash: "a", Lease: time.Second, Readiness: fit(),
			})}))
		}
		ask(second, election.KindVote, "n1", 6)
		voter.Step(second.Add(test.saveTime), election.Persisted{})
		later := second.Add(time.Minute)
		if got := ask(later, election.KindPreVote, test.first, 7); len(got) != 1 || got[0].Refusal != election.RefusalNone {
			t.Fatalf("%s: the first candidate got %+v", name, got)
		}
		if got := ask(later.Add(stagger+stagger/8), election.KindPreVote, test.rival, 7); len(got) != 1 || got[0].Refusal != test.want {
			t.Errorf("%s: the rival got %+v, want %v", name, got, test.want)
		}
	}
}

// Goal: a master has its value on disk. A candidate that gets a newer one gives up its ballot, although the votes then arrive.
func TestFetchedValueEndsTheBallot(t *testing.T) {
	t.Parallel()
	for _, isFetched := range []bool{false, true} {
		p := newSavingCluster(t, false, "n2", "n3")
		var vote election.Message
		p.isLost = func(message election.Message) bool {
			if message.Kind == election.KindVoteReply {
				vote = message
			}

			return message.Kind == election.KindVoteReply
		}
		p.switchOff("n1")
		for end := p.now.Add(10 * pairLease); vote.To == "" && p.now < end; {
			p.run(pairTick)
		}
		candidate := p.machines[vote.To]
		if value := candidate.Value(); isFetched {
			value.Serial++
			p.mustStep(vote.To, election.ValueFetched{Cluster: candidate.State().Cluster, Value: value})
		}
		if p.mustStep(vote.To, election.Received{Message: vote}); candidate.MayAct(p.now) == isFetched {
			t.Errorf("with a newer value: %t, the candidate is:\n%s", isFetched, candidate.Describe())
		}
	}
}
