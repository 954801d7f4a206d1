package election_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// asked is a request to the voter n2. n1 to n3 vote; n1, n2 and n4 are eligible. By default the request is
// granted.
type asked struct {
	state    election.State
	message  election.Message
	standing election.Readiness
}

// Goal: a voter rejects a request for the right reason, and grants it otherwise.
// Method: a request that is granted, changed in one respect at a time.
func TestRefusals(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change func(*asked)
		want   election.Refusal
		// silent means that the request is dropped without a reply.
		silent bool
	}{
		"granted":                   {change: func(*asked) {}},
		"not qualified":             {change: func(a *asked) { a.message.Readiness.Qualified = false }, want: election.RefusalCandidate},
		"an older term":             {change: func(a *asked) { a.message.Term = 4 }, want: election.RefusalTerm},
		"a term that was held":      {change: func(a *asked) { a.message.Term, a.state.Record.Term, a.message.Record.Term = 5, 5, 5 }, want: election.RefusalTerm},
		"a vote for another":        {change: func(a *asked) { a.message.Term = 5 }, want: election.RefusalVoted},
		"a vote for the same":       {change: func(a *asked) { a.message.Term, a.state.Vote = 5, id("n1") }},
		"a vote for its old file":   {change: func(a *asked) { a.message.Term, a.state.Vote = 5, election.Identity{Node: "n1", Voter: 11} }, want: election.RefusalVoted},
		"a promise to another":      {change: func(a *asked) { a.promised("n4") }, want: election.RefusalPromised},
		"a promise to the same":     {change: func(a *asked) { a.promised("n1") }},
		"a promise to its old file": {change: func(a *asked) { a.promised("n1"); a.state.Promised.Voter = 11 }, want: election.RefusalPromised},
		"a promise to its name":     {change: func(a *asked) { a.promised("n1"); a.state.Promised.Voter = 0 }},
		"the word of a release":     {change: func(a *asked) { a.promised("n4"); a.message.Released, a.message.Master = 5, "n4" }},
		"of another master":         {change: func(a *asked) { a.promised("n4"); a.message.Released, a.message.Master = 5, "n3" }, want: election.RefusalPromised},
		"of another term":           {change: func(a *asked) { a.promised("n4"); a.message.Released, a.message.Master = 4, "n4" }, want: election.RefusalPromised},
		"of a later term":           {change: func(a *asked) { a.promised("n4"); a.message.Released, a.message.Master = 6, "n4" }, want: election.RefusalPromised},
		"without a record":          {change: func(a *asked) { a.state.Record = election.Record{} }, want: election.RefusalUnproven},
		"an older record":           {change: func(a *asked) { a.state.Record.Version = 2 }, want: election.RefusalRecord},
		"a record of an older term": {change: func(a *asked) { a.state.Record.Term, a.message.Record.Version = 1, 7 }, want: election.RefusalRecord},
		"a newer record":            {change: func(a *asked) { a.message.Record.Version = 2 }},
		"another configuration":     {change: func(a *asked) { a.message.Hash = "b" }},
		"version 1":                 {change: func(a *asked) { a.message.IsVersion1 = true }, silent: true},
		"another cluster":           {change: func(a *asked) { a.message.Cluster = 2 }, silent: true},
		"no cluster yet":            {change: func(a *asked) { a.message.Cluster = 0 }},
		"a lease without an end":    {change: func(a *asked) { a.message.Lease = election.Endless }, silent: true},
		"an unlisted node":          {change: func(a *asked) { a.message.From = "n9" }, silent: true},
		"for another node":          {change: func(a *asked) { a.message.To = "n3" }, silent: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := asked{
				standing: election.Readiness{Qualified: true, Up: true},
				state:    *election.Formed{Config: askedConfig()}.State(),
				message: election.Formed{Config: askedConfig()}.Message(election.Message{
					Kind: election.KindVote, From: "n1", Term: 6, Round: 7, Serial: 1, Hash: "a", Lease: time.Second,
					Readiness: election.Readiness{Qualified: true, Up: true},
				}),
			}
			a.state.Term, a.state.Vote = 5, id("n4")
			test.change(&a)
			answers := a.ask()
			if test.silent {
				if len(answers) != 0 {
					t.Fatalf("got %+v, want no answer", answers)
				}

				return
			}
			if len(answers) != 1 || answers[0].Refusal != test.want || answers[0].Round != 7 {
				t.Errorf("got %+v, want one answer: %v", answers, test.want)
			}
		})
	}
}

func (a *asked) promised(to election.NodeID) {
	a.state.Promised, a.state.PromisedTerm, a.state.PromiseLength = id(to), 5, time.Minute
}

func askedConfig() election.Config {
	return election.Config{
		Self: "n2", Hash: "a", Lease: time.Second, DriftPermille: 10,
		Nodes: []election.Node{
			{ID: "n1", Vote: true, Eligible: true}, {ID: "n2", Vote: true, Eligible: true}, {ID: "n3", Vote: true}, {ID: "n4", Eligible: true},
		},
	}.DefaultTimes()
}

// id returns the identity of a node.
func id(node election.NodeID) election.Identity {
	return election.Formed{Config: askedConfig()}.ID(node)
}

// ask sends the request to a new machine long after its start, and returns the replies.
func (a *asked) ask() []election.Message {
	if a.message.To == "" {
		a.message.To = "n2"
	}
	state := a.state
	machine := election.NewFast(election.Options{
		Config: askedConfig(), State: &state, Readiness: a.standing, KnewMaster: true, Now: 1, FirstRound: 1, FirstSerial: 1,
	})
	var answers []election.Message
	for _, action := range machine.Step(2, election.Received{Message: a.message}).Actions {
		if send, ok := action.(election.Send); ok && send.Message.Kind == election.KindVoteReply {
			answers = append(answers, send.Message)
		}
	}

	return answers
}

// Goal: invalid records are ignored. Method: a valid renewal, then renewals with invalid votes.
func TestInvalidRecordsAreIgnored(t *testing.T) {
	t.Parallel()
	type votes = []election.VoteShare
	many := votes{}
	for i := range election.MaxVoters + 1 {
		many = append(many, election.VoteShare{ID: election.VoterID(i + 1), Votes: 1})
	}
	for name, test := range map[string]struct {
		votes   votes
		cluster election.ClusterID
		stored  bool
	}{
		"a record":             {votes{{ID: 1, Votes: 2}, {ID: 2, Votes: 1}}, 1, true},
		"no voters":            {votes{}, 1, false},
		"a voter without vote": {votes{{ID: 1, Votes: 1}, {ID: 2, Votes: 0}}, 1, false},
		"three votes":          {votes{{ID: 1, Votes: 3}}, 1, false},
		"a voter twice":        {votes{{ID: 1, Votes: 1}, {ID: 1, Votes: 1}}, 1, false},
		"a voter without name": {votes{{ID: 0, Votes: 1}}, 1, false},
		"too many voters":      {many, 1, false},
		"no cluster":           {votes{{ID: 1, Votes: 1}}, 0, false},
	} {
		machine := newVoter(t)
		renewal := question(election.KindRenew, "n1", 6)
		renewal.Votes, renewal.Cluster = test.votes, test.cluster
		machine.Step(2*second, election.Received{Message: renewal})
		if got := machine.View().Record.Term == 6; got != test.stored {
			t.Errorf("%s: stored %v, want %v", name, got, test.stored)
		}
	}
}

// Goal: a pre-vote does not change the saved state, and does not prevent a vote in an older term.
func TestPreVoteChangesNothing(t *testing.T) {
	t.Parallel()
	r := newVoter(t)
	result := r.Step(2*second, election.Received{Message: question(election.KindPreVote, "n3", 9)})
	if result.Persist != nil {
		t.Errorf("a pre-vote changes the state: %+v", *result.Persist)
	}
	if got := replies(result); len(got) != 1 || got[0].Refusal != election.RefusalNone {
		t.Fatalf("pre-vote: got %+v, want one granted", got)
	}
	result = r.Step(3*second, election.Received{Message: question(election.KindVote, "n1", 6)})
	if got := replies(result); len(got) != 1 || got[0].Refusal != election.RefusalNone {
		t.Errorf("vote in a lower term than that of the pre-vote: got %+v, want one granted", got)
	}
}

// Goal: a node that is not qualified is no candidate until it is qualified again.
func TestUnqualifiedNodeIsNoCandidate(t *testing.T) {
	t.Parallel()
	r := newVoter(t)
	r.Step(second, election.ReadinessChanged{Readiness: election.Readiness{Up: true}})
	asks := func(result election.Result) (n int) {
		for _, message := range sent(result) {
			if message.Kind == election.KindPreVote || message.Kind == election.KindVote {
				n++
			}
		}

		return n
	}
	for at := election.Instant(1); at < 60; at++ {
		if n := asks(r.Step(at*second, election.Ticked{})); n != 0 {
			t.Fatalf("after %d s an unqualified node sends %d requests for votes", at, n)
		}
	}
	r.Step(60*second, election.ReadinessChanged{Readiness: election.Readiness{Qualified: true, Up: true}})
	if n := asks(r.Step(61*second, election.Ticked{})); n == 0 {
		if n = asks(r.Step(62*second, election.Ticked{})); n == 0 {
			t.Error("a qualified node is no candidate")
		}
	}
}

// Goal: a late renewal and release of an older term do not end a promise for a newer one.
// Method: a restarted voter, which has forgotten the release, votes for the same node in the next term.
// Then both messages arrive.
func TestLateRenewalOfAnOlderTerm(t *testing.T) {
	t.Parallel()
	machine := newVoter(t)
	vote := question(election.KindVote, "n1", 7)
	if got := replies(machine.Step(2*second, election.Received{Message: vote})); len(got) != 1 || got[0].Refusal != election.RefusalNone {
		t.Fatalf("got %+v, want a vote", got)
	}
	machine.Step(2*second+1, election.Received{Message: question(election.KindRenew, "n1", 6)})
	machine.Step(2*second+2, election.Received{Message: question(election.KindRelease, "n1", 6)})
	other := question(election.KindVote, "n3", 8)
	other.Record.Term = 6
	result := machine.Step(2*second+3, election.Received{Message: other})
	if got := replies(result); len(got) != 1 || got[0].Refusal != election.RefusalPromised {
		t.Errorf("got %+v, want one refusal for the promise in term 7", got)
	}
}

// Goal: only a newer renewal gives back the long promise for a planned restart. An older one may be a delayed one of the restart before.
// Method: the voter leaves and joins again, because it drops all older renewals as long as it follows the master.
func TestLateRenewalKeepsTheLongPromise(t *testing.T) {
	t.Parallel()
	for round, want := range map[election.Round]election.Refusal{4: election.RefusalPromised, 6: election.RefusalNone} {
		machine := newVoter(t)
		long, back := question(election.KindRenew, "n1", 7), question(election.KindRenew, "n1", 7)
		long.Round, long.Lease = 5, 20*time.Second
		back.Round, back.Released = round, back.Term
		machine.Step(2*second, election.Received{Message: long})
		machine.Step(2*second+1, election.LeaveRequested{})
		machine.Step(2*second+2, election.JoinRequested{})
		machine.Step(2*second+3, election.Received{Message: back})
		other := question(election.KindVote, "n3", 8)
		other.Record.Term = 7
		if got := replies(machine.Step(12*second, election.Received{Message: other})); len(got) != 1 || got[0].Refusal != want {
			t.Errorf("after round %d: got %+v, want the refusal %v", round, got, want)
		}
	}
}

// Goal: the lease is no longer valid at the exact time of its end, both in MayAct and in Step.
func TestMasterStopsAtTheEndOfItsLease(t *testing.T) {
	t.Parallel()
	config := voterConfig()
	lease := election.Lease{Term: 5, From: second, Until: 2 * second}
	machine := election.NewFast(election.Options{
		KnewMaster: true,
		Config:     config, State: election.Formed{Config: config, Term: 5, Master: "n2"}.State(),
		Lease: lease, Serving: true, Readiness: election.Readiness{Qualified: true, Up: true}, Now: second,
	})
	if !machine.MayAct(2*second - 1) {
		t.Error("just before the end of its lease the master may not act")
	}
	if machine.MayAct(2 * second) {
		t.Error("at the end of its lease the master may act")
	}
	result := machine.Step(2*second, election.Ticked{})
	killed := false
	for _, action := range result.Actions {
		_, kill := action.(election.KillMembers)
		killed = killed || kill
	}
	if machine.Lease().Term != 0 || !killed {
		t.Errorf("a step at the end of the lease: still lease %+v, members killed %v", machine.Lease(), killed)
	}
}

const second = election.Instant(time.Second)

func voterConfig() election.Config {
	return election.Config{
		Self: "n2", Hash: "a", Lease: time.Second, DriftPermille: 10,
		Nodes: []election.Node{{ID: "n1", Vote: true, Eligible: true}, {ID: "n2", Vote: true, Eligible: true}, {ID: "n3", Vote: true, Eligible: true}},
	}.DefaultTimes()
}

// newVoter returns a voter that voted in term 5 long ago.
func newVoter(t *testing.T) election.FastMachine {
	t.Helper()

	state := election.Formed{Config: voterConfig()}.State()
	state.Term, state.Vote = 5, id("n1")

	return election.NewFast(election.Options{
		KnewMaster: true,
		Config:     voterConfig(), State: state,
		Readiness: election.Readiness{Qualified: true, Up: true}, Now: 1, FirstRound: 1, FirstSerial: 1,
	})
}

func question(kind election.Kind, from election.NodeID, term election.Term) election.Message {
	return election.Formed{Config: voterConfig()}.Message(election.Message{
		Kind: kind, From: from, To: "n2", Term: term, Round: 1, Serial: 1, Hash: "a", Lease: time.Second,
		Readiness: election.Readiness{Qualified: true, Up: true},
	})
}

func sent(result election.Result) []election.Message {
	var messages []election.Message
	for _, action := range result.Actions {
		if send, ok := action.(election.Send); ok {
			messages = append(messages, send.Message)
		}
	}

	return messages
}

func replies(result election.Result) []election.Message {
	var messages []election.Message
	for _, message := range sent(result) {
		if message.Kind == election.KindPreVoteReply || message.Kind == election.KindVoteReply {
			messages = append(messages, message)
		}
	}

	return messages
}
