package upgrade_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/upgrade"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

func convertVote(t *testing.T, state election.State, voters ...string) election.State {
	t.Helper()
	body := must(json.Marshal(map[string]any{"master_term": 6, "voters": voters}))(t)

	return must(upgrade.Vote(state, body, "n2"))(t)
}

// Goal: every release derives the same IDs from a list in any order, and keeps term, vote and promise. Method: golden values.
func TestVoteGetsARecord(t *testing.T) {
	t.Parallel()
	const cluster, first, second = 0x1fa463f03252b62f, 0xbc78b2bdf95a91d1, 0xbc6e40bdf9517b97
	stored := election.State{
		Voter: 9, Saves: 3, Term: 7, Vote: election.Identity{Node: "n2", Voter: 9}, Master: election.Identity{Node: "n1"},
		Promised: election.Identity{Node: "n3", Voter: 5}, PromisedTerm: 7, PromiseLength: time.Second,
	}
	want := election.State{
		Voter: second, Cluster: cluster, Term: 7,
		Vote: election.Identity{Node: "n2", Voter: second}, Master: election.Identity{Node: "n1", Voter: first},
		Promised: election.Identity{Node: "n3"}, PromisedTerm: 7, PromiseLength: time.Second,
		Record: election.Record{
			RecordNumber: election.RecordNumber{Term: 6, Version: 1},
			Voters:       []election.Voter{{ID: first, Node: "n1", Votes: 1}, {ID: second, Node: "n2", Votes: 1}},
		},
	}
	for _, voters := range [][]string{{"n1", "n2"}, {"n2", "n1"}} {
		if got := convertVote(t, stored, voters...); !reflect.DeepEqual(got, want) {
			t.Errorf("with the voters %v: got %+v, want %+v", voters, got, want)
		}
	}
	if got := convertVote(t, stored, "n1", "n2", "n3"); got.Cluster == cluster {
		t.Error("a list with other quorums gives the same cluster")
	}
}

// Goal: without a list, or with too long a one, a node has no vote and still knows the highest term.
func TestVoteWithoutAUsableList(t *testing.T) {
	t.Parallel()
	var many []string
	for i := range election.MaxVoters + 1 {
		many = append(many, fmt.Sprint("n", i))
	}
	master := election.Identity{Node: "n1"}
	want := election.State{Voter: 9, Term: 6, Vote: master, Master: master}
	for _, voters := range [][]string{nil, many} {
		if got := convertVote(t, election.State{Voter: 9, Term: 4, Master: master}, voters...); !reflect.DeepEqual(got, want) {
			t.Errorf("with %d voters: got %+v, want %+v", len(voters), got, want)
		}
	}
}

// bootedNodes are election machines on stored files, with one clock and links without delay.
type bootedNodes struct {
	t        *testing.T
	now      election.Instant
	nodes    []*node
	machines []*election.Machine
}

func (b *bootedNodes) step(i int, event election.Event) {
	result := b.machines[i].Step(b.now, event)
	for _, action := range result.Actions {
		if send, isSend := action.(election.Send); isSend {
			to := slices.IndexFunc(b.nodes, func(n *node) bool { return n.name == string(send.Message.To) })
			if to >= 0 {
				b.step(to, election.Received(send))
			}
		}
	}
	if result.Persist != nil {
		if err := b.nodes[i].SaveVote(result.Persist); err != nil {
			b.t.Fatal(err)
		}
		b.step(i, election.Persisted{})
	}
}

// elect boots the nodes, and returns the term of their only master.
func elect(t *testing.T, nodes []*node) (term election.Term) {
	t.Helper()
	b := &bootedNodes{t: t, now: 1, nodes: nodes}
	config := election.Config{Lease: 4 * time.Second, DriftPermille: 10}.DefaultTimes()
	for _, name := range []election.NodeID{"n1", "n2", "n3"} {
		config.Nodes = append(config.Nodes, election.Node{ID: name, Vote: true, Eligible: true})
	}
	for i, n := range nodes {
		config.Self = election.NodeID(n.name)
		b.machines = append(b.machines, election.New(election.Options{
			Config: config, State: must(n.LoadVote())(t), Now: b.now, Readiness: election.Readiness{Qualified: true, Up: true},
			NewVoter: election.VoterID(101 + 2*i), NewCluster: election.ClusterID(201 + i),
		}))
	}
	for end := b.now.Add(5 * config.Lease); b.now < end; b.now = b.now.Add(50 * time.Millisecond) {
		for i := range nodes {
			b.step(i, election.Ticked{})
		}
	}
	for i, machine := range b.machines {
		view := machine.View()
		if view.Master == "" || !view.MayVote || view.Record.String() != "n1 n2 n3" {
			t.Fatalf("%s has the master %q and the voters %v: %s", nodes[i].name, view.Master, view.Record, view.Why)
		}
		if machine.MayAct(b.now) {
			if term != 0 {
				t.Fatal("there are two masters")
			}
			term = machine.Lease().Term
		}
	}

	return term
}

// Goal: nodes that boot from the files of 0.1 elect a master in a later term, and again from the files that they then write.
// Method: all three nodes, and each two of them.
func TestVotesOfTheFirstReleaseElectAMaster(t *testing.T) {
	t.Parallel()
	for absent := range 4 {
		nodes := unpack(t, "0.1")
		stored := election.Term(nodes[0].reported.Term)
		if absent < len(nodes) {
			nodes = slices.Delete(nodes, absent, absent+1)
		}
		first := elect(t, nodes)
		if second := elect(t, nodes); first <= stored || second <= first {
			t.Errorf("without node %d: the terms are %d and %d, want them to rise from %d", absent+1, first, second, stored)
		}
	}
}
