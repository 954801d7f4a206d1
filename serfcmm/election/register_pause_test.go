package election_test

import (
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

func pauseValue(term election.Term, serial uint64, data string) election.Value {
	return election.Value{Term: term, Serial: serial, Digest: election.DigestOf(data), Data: data}
}

// pausedVoter is n2, which has stored a pause of an hour for n1, the master of term 5.
type pausedVoter struct {
	election.FastMachine

	cluster election.Formed
}

// startPausedVoter starts n2 on the state, or with a new count if that is nil.
func startPausedVoter(state *election.State, boot uint64, now election.Instant) pausedVoter {
	cluster := election.Formed{Config: voterConfig(), Term: 5, Master: "n1"}
	if state == nil {
		state = cluster.State()
		state.Value = pauseValue(5, 2, "paused")
	}
	decode := func(data string) (clauses election.Clauses) {
		if data == "paused" {
			clauses.Pause = election.Pause{ID: 7, Master: cluster.ID("n1"), Length: time.Hour}
		}

		return clauses
	}

	return pausedVoter{cluster: cluster, FastMachine: election.NewFast(election.Options{
		KnewMaster: true,
		Config:     cluster.Config, State: state, Readiness: election.Readiness{Qualified: true, Up: true}, Now: now, Boot: boot, Decode: decode,
		FirstRound: 1, FirstSerial: 1,
	})}
}

// receiveFromPeer applies a message of n3.
func (v pausedVoter) receiveFromPeer(now election.Instant, message election.Message) election.Result {
	message.From, message.To, message.Round, message.Features = "n3", "n2", election.Round(now), election.Features

	return v.Step(now, election.Received{Message: v.cluster.Message(message)})
}

// Goal: a paused voter supports the master of the pause and no other node, not even itself, until its count has ended.
func TestPausedVoterSupportsOnlyItsMaster(t *testing.T) {
	t.Parallel()
	const inPause, afterPause = 10 * second, 3700 * second
	for _, c := range []struct {
		from election.NodeID
		at   election.Instant
		want election.Refusal
	}{{"n1", inPause, election.RefusalNone}, {"n3", inPause, election.RefusalPromised}, {"n3", afterPause, election.RefusalNone}} {
		voter, request := startPausedVoter(nil, 1, second), question(election.KindVote, c.from, 6)
		request.Record.Term, request.Stamp = 5, voter.Value().Stamp
		if got := replies(voter.Step(c.at, election.Received{Message: request})); len(got) != 1 || got[0].Refusal != c.want {
			t.Errorf("%s at %v: got %+v, want the refusal %v", c.from, c.at, got, c.want)
		}
	}
	voter := startPausedVoter(nil, 1, second)
	for _, message := range sent(voter.Step(inPause, election.CaretakerNeeded{Needed: true})) {
		if message.Kind != election.KindProbe {
			t.Errorf("the voter sends %+v", message)
		}
	}
}

// Goal: a restart of the agent does not prolong the count of a pause, and a boot does so by at most a minute.
func TestPauseIsCountedAcrossRestarts(t *testing.T) {
	t.Parallel()
	voter, now := startPausedVoter(nil, 1, second), second
	var saved *election.State
	for now < 600*second {
		result := voter.Step(now, election.Ticked{})
		if result.Persist != nil {
			saved = result.Persist
		}
		now = result.Wake
	}
	left := voter.PauseLeft(now)
	if got := startPausedVoter(saved, 1, now).PauseLeft(now); got != left || left < 50*time.Minute {
		t.Errorf("after a restart %v are left, before it %v", got, left)
	}
	if got := startPausedVoter(saved, 2, second).PauseLeft(second); got < left || got > left+time.Minute {
		t.Errorf("after a boot %v are left, before it %v", got, left)
	}
}

// Goal: an operator's statement about the master frees all voters, but not from a later term of that master.
func TestFailoverVoidsAPause(t *testing.T) {
	t.Parallel()
	voter := startPausedVoter(nil, 1, second)
	voter.receiveFromPeer(10*second, election.Message{Kind: election.KindProbe})
	result := voter.Step(10*second, election.FencingConfirmed{Nodes: []election.NodeID{"n1"}})
	messages := sent(voter.Step(12*second, election.Ticked{}))
	if result.Err != nil || voter.IsPaused() || !slices.ContainsFunc(messages, func(m election.Message) bool { return m.MasterIsOff }) {
		t.Errorf("got %v, paused %v and the messages %+v; want the statement passed on", result.Err, voter.IsPaused(), messages)
	}
	for term, wantsPause := range map[election.Term]bool{4: true, 5: false} {
		voter := startPausedVoter(nil, 1, second)
		record := election.RecordNumber{Term: term, Version: 1}
		voter.receiveFromPeer(10*second, election.Message{Kind: election.KindProbe, Record: record, MasterIsOff: true})
		if voter.IsPaused() != wantsPause {
			t.Errorf("after a statement about term %d: paused %v, want %v", term, voter.IsPaused(), wantsPause)
		}
	}
}

// Goal: a voter that has missed the master's next term and the resume gets both from another voter.
func TestMissedResumeIsFetched(t *testing.T) {
	t.Parallel()
	voter, resumed := startPausedVoter(nil, 1, second), pauseValue(6, 3, "resumed")
	result := voter.receiveFromPeer(10*second, election.Message{
		Kind: election.KindReport, Refusal: election.RefusalRecord, Record: election.RecordNumber{Term: 6, Version: 1}, Stamp: resumed.Stamp,
		Votes: []election.VoteShare{{ID: 1, Votes: 1}, {ID: 2, Votes: 1}, {ID: 3, Votes: 1}},
	})
	if !slices.ContainsFunc(result.Actions, func(a election.Action) bool { _, is := a.(election.FetchValue); return is }) || !voter.IsPaused() {
		t.Fatalf("got %+v, paused %v; want a fetch in the pause", result.Actions, voter.IsPaused())
	}
	if voter.Step(10*second, election.ValueFetched{Cluster: 1, Value: resumed}); voter.IsPaused() {
		t.Error("the voter is still paused")
	}
}

func (p *smallCluster) requireLongLease(want bool) {
	p.t.Helper()
	if left := p.machines["n1"].Lease().Until.Sub(p.now); left <= 0 || left > pairLease != want {
		p.t.Fatalf("the lease lasts for %v, want a long one: %t", left, want)
	}
}

// Goal: a master that waives its pause returns to the short lease at once, and frees its voters, so that they survive its loss.
func TestWaiverFreesTheVoters(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, false, "n2", "n3")
	p.write(pauseMark)
	p.failing, p.isCut = "n1", true
	p.run(2 * pairLease)
	p.requireRefusal("n1", election.PauseWaived{}, election.ErrPending)
	p.isCut = false
	p.run(pairLease)
	p.requireRefusal("n2", election.PauseWaived{}, election.ErrNotMaster)
	p.requireLongLease(true)
	p.mustStep("n1", election.PauseWaived{})
	p.requireLongLease(false)
	p.run(pairLease / 4)
	p.switchOff("n1")
	p.requireMaster("n2", 2*pairLease)
}

// Goal: a renewal without the pause frees a voter only if it is the newest one. The master's next process may rely on the pause again.
func TestLateWaiverFreesNoVoter(t *testing.T) {
	t.Parallel()
	voter := startPausedVoter(nil, 1, second)
	now := second
	renew := func(round election.Round, released election.Term, echo uint64) []election.Message {
		now += 10 * second // the voter forgets the silent master
		renewal := question(election.KindRenew, "n1", 5)
		renewal.Record = voter.State().Record.RecordNumber
		renewal.Votes = []election.VoteShare{{ID: 1, Votes: 1}, {ID: 2, Votes: 1}, {ID: 3, Votes: 1}}
		renewal.Stamp, renewal.Round, renewal.Released, renewal.Echo = voter.Value().Stamp, round, released, echo

		messages := sent(voter.Step(now, election.Received{Message: renewal}))

		return slices.DeleteFunc(messages, func(m election.Message) bool { return m.Kind != election.KindPromise })
	}
	answers := renew(1, 5, 0)
	if len(answers) == 0 || answers[0].Echo == 0 || !voter.IsPaused() {
		t.Fatalf("without the echo: got %+v, paused %t; want a request for it", answers, voter.IsPaused())
	}
	renew(3, 0, 0)
	if renew(2, 5, answers[0].Echo); !voter.IsPaused() {
		t.Error("a late renewal has ended the pause")
	}
	if renew(4, 5, answers[0].Echo); voter.IsPaused() {
		t.Error("the newest renewal has not ended the pause")
	}
}

// Goal: the voters change in a pause, and the lease is short from before their save until the new ones have answered.
func TestVotersChangeInAPause(t *testing.T) {
	t.Parallel()
	for _, before := range []time.Duration{0, time.Minute} { // then a save of the count hangs already
		p := newSavingCluster(t, false, "n2", "n3")
		p.write(pauseMark)
		p.requireLongLease(true)
		p.hanging = "n1"
		p.run(before)
		p.reinstall("n3")
		p.run(2 * pairLease)
		p.requireLongLease(false)
		p.hanging = ""
		p.run(2 * pairLease)
		p.requireLongLease(true)
		if view := p.machines["n3"].View(); !view.MayVote {
			t.Errorf("n3 has no vote in %v", view.Record)
		}
	}
}

// Goal: a master that was elected in a pause keeps a locked vice only as long as the pause, even without a new message of that node.
func TestLockedViceEndsWithThePause(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, false, "n2", "n3")
	p.write(pauseMark)
	p.lock("n2")
	term := p.machines["n1"].State().Term
	p.isLost = func(m election.Message) bool { return m.From == "n2" && p.machines["n1"].State().Term > term }
	p.boot("n1")
	for end := p.now.Add(5 * pairLease); p.machines["n1"].Lease().Term == 0 && p.now < end; {
		p.run(pairTick)
	}
	p.run(5 * pairTick)
	if vice := p.machines["n1"].View().Vice; vice != "n2" {
		t.Fatalf("in the pause: got the vice %q, want n2", vice)
	}
	value := p.machines["n1"].Value()
	p.mustStep("n1", election.Proposed{Base: value.Stamp, Data: "- 0"})
	p.run(pairLease * 3 / 4)
	if vice := p.machines["n1"].View().Vice; vice != "n3" {
		t.Errorf("after the pause: got the vice %q, want n3", vice)
	}
}
