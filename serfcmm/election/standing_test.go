package election_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Goal: a node that has lost its state file neither votes nor promises until a master sends it the record,
// and has no vote until the master adds it.
// Method: requests for votes, and renewals without and with a record.
func TestLostStateFileHasNoVote(t *testing.T) {
	t.Parallel()
	machine := election.NewFast(election.Options{
		Config: voterConfig(), Readiness: election.Readiness{Qualified: true, Up: true}, Now: second, FirstRound: 1, FirstSerial: 1,
		NewVoter: 22, NewCluster: 23,
	})
	answer := func(at election.Instant, message election.Message) election.Refusal {
		for _, reply := range sent(machine.Step(at, election.Received{Message: message})) {
			if reply.Kind == election.KindVoteReply || reply.Kind == election.KindPromise {
				return reply.Refusal
			}
		}

		return election.RefusalAway
	}
	for _, at := range []election.Instant{1, 10, 3600} {
		if got := answer(at*second, question(election.KindVote, "n1", 9)); got != election.RefusalUnproven {
			t.Errorf("after %d s a vote is answered with %v, want unproven", at, got)
		}
	}
	table := question(election.KindRenew, "n1", 9)
	table.Record.Version, table.Votes = 0, nil
	if got := answer(3601*second, table); got != election.RefusalAway {
		t.Errorf("a renewal without voters is answered with %v, want no answer", got)
	}
	renewal := question(election.KindRenew, "n1", 9)
	renewal.Round, renewal.Serial = 2, 2
	if got := answer(3602*second, renewal); got != election.RefusalNone || machine.View().MayVote {
		t.Errorf("a renewal with the voters is answered with %v, and it has a vote: %v; want a promise and none", got, machine.View().MayVote)
	}
	renewal.Round, renewal.Serial, renewal.Record.Version = 3, 3, 2
	renewal.Votes = append(renewal.Votes[:1:1], election.VoteShare{ID: 22, Votes: 1})
	if got := answer(3603*second, renewal); got != election.RefusalNone || !machine.View().MayVote {
		t.Errorf("a renewal that gives it a vote is answered with %v, and it has one: %v", got, machine.View().MayVote)
	}
}

// Goal: a candidate without a majority releases its voters.
func TestFailedCandidateReleasesItsVoters(t *testing.T) {
	t.Parallel()
	machine := newVoter(t)
	now, kinds := election.Instant(1), map[election.Kind]int{}
	for kinds[election.KindRelease] == 0 && now < 20*second {
		result := machine.Step(now, election.Ticked{})
		for _, message := range sent(result) {
			kinds[message.Kind]++
			if message.Kind == election.KindPreVote && message.To == "n1" {
				answer := question(election.KindPreVoteReply, "n1", message.Term)
				answer.Round = message.Round
				for _, next := range sent(machine.Step(now, election.Received{Message: answer})) {
					kinds[next.Kind]++
				}
			}
		}
		now = now.Add(10 * time.Millisecond)
	}
	if kinds[election.KindVote] != 2 || kinds[election.KindRelease] != 2 {
		t.Errorf("sent %v, want votes asked of two, and the same two released", kinds)
	}
}

// Goal: a node that is a quorum by itself is master only after its term is on disk.
func TestElectionWaitsForSavedTerm(t *testing.T) {
	t.Parallel()
	config := voterConfig()
	config.Nodes = []election.Node{{ID: "n1", Eligible: true}, {ID: "n2", Vote: true, Eligible: true}}
	state := election.Formed{Config: config}.State()
	state.Term = 5
	machine := election.NewFast(election.Options{
		Config: config, State: state,
		Readiness: election.Readiness{Qualified: true, Up: true}, Now: 1, FirstRound: 1, FirstSerial: 1,
	})
	now, written := election.Instant(1), 0
	for ; written == 0 && now < 40*second; now = now.Add(10 * time.Millisecond) {
		if result := machine.Machine.Step(now, election.Ticked{}); result.Persist != nil && result.Persist.Term <= 5 {
			machine.Step(now, election.Persisted{})
		} else if result.Persist != nil {
			written++
			if machine.MayAct(now) {
				t.Error("it acts in a term that is not on disk")
			}
			machine.Step(now, election.PersistFailed{})
		}
	}
	if written == 0 {
		t.Fatal("it never stands")
	}
	if machine.Step(now, election.Ticked{}); machine.MayAct(now) {
		t.Error("it acts in a term that could not be written")
	}
	for ; !machine.MayAct(now) && now < 60*second; now = now.Add(10 * time.Millisecond) {
		machine.Step(now, election.Ticked{})
	}
	if !machine.MayAct(now) {
		t.Error("it is never elected, although its state can be written again")
	}
}
