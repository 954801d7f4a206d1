package election_test

import (
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// answeredMaster is the machine of n1, the master of three nodes. The others answer its requests at once.
type answeredMaster struct {
	t       *testing.T
	machine election.FastMachine
	formed  election.Formed
	now     election.Instant
	serial  uint64
	// readiness is that of the others. released are the releases that n1 has sent.
	readiness election.Readiness
	released  []election.Message
}

func newAnsweredMaster(t *testing.T, readiness election.Readiness) *answeredMaster {
	t.Helper()
	config := election.Config{Self: "n1", Lease: 2 * time.Second, DriftPermille: 10}
	for _, id := range []election.NodeID{"n1", "n2", "n3"} {
		config.Nodes = append(config.Nodes, election.Node{ID: id, Vote: true, Eligible: true})
	}
	a := &answeredMaster{
		t: t, formed: election.Formed{Config: config.DefaultTimes(), Term: 5, Master: "n1"}, now: 100 * second, serial: 1000, readiness: readiness,
	}
	a.machine = election.NewFast(election.Options{
		Config: a.formed.Config, State: a.formed.State(), Lease: election.Lease{Term: 5, From: a.now, Until: a.now.Add(time.Second)},
		Now: a.now, FirstRound: 10, Readiness: election.Readiness{Qualified: true, Up: true},
	})

	return a
}

// step applies an event, and then the answers of the nodes that answer.
func (a *answeredMaster) step(event election.Event, answering ...election.NodeID) {
	a.t.Helper()
	result := a.machine.Step(a.now, event)
	if result.Err != nil {
		a.t.Fatal(result.Err)
	}
	for _, message := range sent(result) {
		kind := election.KindPromise
		switch message.Kind {
		case election.KindRelease:
			a.released = append(a.released, message)

			continue
		case election.KindPreVote:
			kind = election.KindPreVoteReply
		case election.KindVote:
			kind = election.KindVoteReply
		case election.KindRenew:
		default:
			continue
		}
		if slices.Contains(answering, message.To) {
			a.serial++
			a.step(election.Received{Message: a.formed.Message(election.Message{
				Kind: kind, From: message.To, To: "n1", Term: message.Term, Round: message.Round, Record: message.Record, Serial: a.serial, Readiness: a.readiness,
			})}, answering...)
		}
	}
}

// Goal: a master that loses its lease names no successor of an earlier handover.
// Method: a handover to a node that never answers, another election, and the end of the lease.
func TestLostMasterNamesNoOldSuccessor(t *testing.T) {
	t.Parallel()
	a := newAnsweredMaster(t, election.Readiness{Qualified: true, Up: true})
	a.step(election.Ticked{})
	a.step(election.ServingChanged{})
	a.step(election.ReleaseRequested{To: "n2"})
	for a.machine.Lease().Term == 0 {
		if a.now += second / 10; a.now > 110*second {
			t.Fatal("n1 is not elected again within 10 s")
		}
		a.step(election.Ticked{}, "n3")
	}
	a.now += 3 * second
	a.step(election.Ticked{})
	a.released = nil
	a.step(election.ServingChanged{})
	a.step(election.Received{Message: a.formed.Message(election.Message{
		Kind: election.KindProbe, From: "n3", To: "n1", Term: 5, Round: 1, Serial: a.serial + 1, Readiness: a.readiness,
	})})
	if len(a.released) == 0 {
		t.Fatal("the lost term is not released")
	}
	for _, message := range a.released {
		if message.Target != "" {
			t.Errorf("the release of term %d names %s, want no successor", message.Term, message.Target)
		}
	}
}

// Goal: a vice that may hold no role any more is replaced, also during its init.
// Method: the node table changes while both others run their init.
func TestIneligibleViceIsReplaced(t *testing.T) {
	t.Parallel()
	a := newAnsweredMaster(t, election.Readiness{Qualified: true})
	run := func(seconds int) {
		for range 10 * seconds {
			a.step(election.Ticked{}, "n2", "n3")
			a.now += second / 10
		}
	}
	run(20)
	if vice := a.machine.View().Vice; vice != "n2" {
		t.Fatalf("the vice is %q, want n2", vice)
	}
	config := a.formed.Config
	config.Nodes = slices.Clone(config.Nodes)
	config.Nodes[1].Eligible = false
	a.step(election.Configured{Config: config})
	run(5)
	if vice := a.machine.View().Vice; vice != "n3" {
		t.Errorf("the vice is %q after n2 became ineligible, want n3", vice)
	}
}

// Goal: a node whose clock was set back while its agent restarted within a lease is not ignored until its clock has caught up.
// Method: the numbers of the messages of n2 and n3 begin again at 1, and the nodes are no longer qualified.
func TestClockSetBackIsNoticed(t *testing.T) {
	t.Parallel()
	a := newAnsweredMaster(t, election.Readiness{Qualified: true, Up: true})
	run := func(seconds int) {
		for range 10 * seconds {
			a.step(election.Ticked{}, "n2", "n3")
			a.now += second / 10
		}
	}
	run(5)
	a.serial, a.readiness = 1, election.Readiness{}
	run(5)
	if vice := a.machine.View().Vice; vice != "" {
		t.Errorf("%s is vice although it reports that it cannot be", vice)
	}
}

// Goal: within half a lease the master knows which node does not answer its renewals, and it forgets that with the next answer.
func TestMasterKnowsWhoDoesNotHearIt(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, false, "n2", "n3")
	require := func(want bool) {
		t.Helper()
		if n2, n3 := p.machines["n1"].IsUnheardBy("n2"), p.machines["n1"].IsUnheardBy("n3"); n2 != want || n3 {
			t.Errorf("got unheard by n2 %v and by n3 %v, want %v and false", n2, n3, want)
		}
	}
	require(false)
	p.switchOff("n2")
	p.run(pairLease / 2)
	require(true)
	p.boot("n2")
	p.run(pairLease)
	require(false)
}
