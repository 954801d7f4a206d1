package agreed_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

type voters map[election.NodeID]election.VoterID

func (v voters) identity(node election.NodeID) (election.Identity, bool) {
	return election.Identity{Node: node, Voter: v[node]}, v[node] != 0
}

func (v voters) change(state *agreed.State, verb levels.InSyncVerb, component string, nodes ...levels.NodeID) error {
	master, _ := v.identity("n1")

	return state.ChangeInSync(levels.InSyncChange{Verb: verb, Component: component, Nodes: nodes}, master, v.identity)
}

// admitted returns the nodes that the election admits after the state was encoded.
func (v voters) admitted(t *testing.T, state *agreed.State) []election.NodeID {
	t.Helper()
	data, err := state.Encode()
	if err != nil {
		t.Fatal(err)
	}

	return slices.DeleteFunc([]election.NodeID{"n1", "n2", "n3"}, func(node election.NodeID) bool {
		return !agreed.DecodeClauses(data).InSync.Admits(election.Identity{Node: node, Voter: v[node]})
	})
}

func TestOnlyMembersOfAllSetsAreAdmitted(t *testing.T) {
	t.Parallel()
	state, known := &agreed.State{}, voters{"n1": 1<<63 + 1, "n2": 2, "n3": 3}
	for _, step := range []struct {
		name string
		do   func() error
		want []election.NodeID
	}{
		{"no set", func() error { return nil }, []election.NodeID{"n1", "n2", "n3"}},
		{"a removal creates it", func() error { return known.change(state, levels.InSyncRemove, "db", "gone") }, []election.NodeID{"n1"}},
		{"add", func() error { return known.change(state, levels.InSyncAdd, "db", "n2", "n3") }, []election.NodeID{"n1", "n2", "n3"}},
		{"second set", func() error { return known.change(state, levels.InSyncAdd, "queue", "n2") }, []election.NodeID{"n1", "n2"}},
		{"reinstalled", func() error { known["n2"] = 22; return nil }, []election.NodeID{"n1"}},
		{"delete", func() error { return known.change(state, levels.InSyncDelete, "queue") }, []election.NodeID{"n1", "n3"}},
		{"accepted loss", func() error { state.InSync.Reset(election.Identity{Node: "n2", Voter: 22}); return nil }, []election.NodeID{"n2"}},
	} {
		err := step.do()
		if got := known.admitted(t, state); err != nil || !slices.Equal(got, step.want) {
			t.Fatalf("%s: got %v, %v, want %v", step.name, got, err, step.want)
		}
	}
	if got := state.InSync.Losses()["db"]; got != 1 {
		t.Errorf("%d accepted losses, want 1", got)
	}
}

func TestReplacedMemberIsDropped(t *testing.T) {
	t.Parallel()
	state, known := &agreed.State{}, voters{"n1": 1, "n2": 2, "n3": 3}
	isReplaced := func(set agreed.InSyncSet, node levels.NodeID) bool { return !set.Has(node, known.identity) }
	if err := known.change(state, levels.InSyncAdd, "db", "n2", "n3"); err != nil || state.InSync.HasMember(isReplaced) {
		t.Fatalf("got %v, %v", state.InSync, err)
	}
	known = voters{"n1": 1, "n2": 22} // n3 is silent
	if !state.InSync.HasMember(isReplaced) {
		t.Error("the new state file of n2 is not noticed")
	}
	state.InSync.DropReplaced(known.identity)
	if got := state.InSync["db"].Nodes(); !slices.Equal(got, []levels.NodeID{"n1", "n3"}) {
		t.Errorf("got %v, want n1 and n3", got)
	}
}

func TestRefusedChangesOfASet(t *testing.T) {
	t.Parallel()
	full, known := &agreed.State{}, voters{"n1": 1}
	for i := range levels.MaxInSyncSets {
		if err := known.change(full, levels.InSyncAdd, string(rune('A'+i))); err != nil {
			t.Fatal(err)
		}
	}
	for name, c := range map[string]struct{ got, want error }{
		"remove the master": {known.change(full, levels.InSyncRemove, "A", "n1"), levels.ErrInvalid},
		"add a silent node": {known.change(full, levels.InSyncAdd, "A", "n2"), levels.ErrTryAgain},
		"delete no set":     {known.change(full, levels.InSyncDelete, "db"), levels.ErrInvalid},
		"one set too many":  {known.change(full, levels.InSyncAdd, "db"), levels.ErrRefused},
	} {
		if !errors.Is(c.got, c.want) {
			t.Errorf("%s: got %v, want %v", name, c.got, c.want)
		}
	}
}
