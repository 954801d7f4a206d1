package agreed

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestReplaceNeedsTheCurrentBase(t *testing.T) {
	t.Parallel()
	applied := State{Configuration: Configuration{Generation: 7}}
	first := State{Configuration: Configuration{Generation: 7, IsAdopted: true}}
	later := State{Configuration: first.Configuration, History: []Configuration{{Generation: 6}}}
	for name, row := range map[string]struct {
		state  State
		change Replacement
		want   uint64
	}{
		"the first text":                   {State{}, Replacement{}, 1},
		"above an earlier release":         {State{}, Replacement{MinGeneration: 3001}, 3002},
		"the current base":                 {applied, Replacement{Base: 7, MinGeneration: 6}, 8},
		"a stale base":                     {applied, Replacement{Base: 6}, 0},
		"a base of another cluster":        {applied, Replacement{Base: 8}, 0},
		"no base after an apply":           {applied, Replacement{}, 0},
		"no base after the first adoption": {first, Replacement{}, 8},
		"no base after a later adoption":   {later, Replacement{}, 0},
	} {
		before := row.state.Configuration.Generation
		err := row.state.Replace(row.change)
		got := row.state.Configuration.Generation
		if row.want == 0 && (!errors.Is(err, levels.ErrRefused) || got != before) || row.want != 0 && (err != nil || got != row.want) {
			t.Errorf("%s: generation %d, %v; want %d", name, got, err, row.want)
		}
	}
}

func TestHistoryIsBounded(t *testing.T) {
	t.Parallel()
	for size, want := range map[int]int{1: maxHistory, 100 << 10: 2} {
		var state State
		for base := range uint64(30) {
			next := Configuration{Text: strings.Repeat("x", size), Changes: make([]string, 100)}
			if err := state.Replace(Replacement{Base: base, Next: next}); err != nil {
				t.Fatal(err)
			}
		}
		if len(state.History) != want || state.History[0].Generation != 29 || len(state.History[0].Changes) != maxChanges+1 {
			t.Errorf("texts of %d bytes: %d entries from generation %d, want %d from 29", size, len(state.History), state.History[0].Generation, want)
		}
	}
}

func TestReplaceFollowsTheNodes(t *testing.T) {
	t.Parallel()
	state := State{Removed: []levels.NodeID{"n1", "n3"}}
	for base, address := range []string{"a", "b", "c", "d", "e", "d"} {
		next := Configuration{Addresses: map[levels.NodeID][]string{"n1": {address}}}
		if err := state.Replace(Replacement{Base: uint64(base), Next: next, Removed: []levels.NodeID{"n2"}}); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := state.Configuration.Addresses, (map[levels.NodeID][]string{"n1": {"d", "e", "c", "b"}}); !reflect.DeepEqual(got, want) {
		t.Errorf("addresses %v, want %v", got, want)
	}
	if want := []levels.NodeID{"n2", "n3"}; !slices.Equal(state.Removed, want) {
		t.Errorf("removed %v, want %v", state.Removed, want)
	}
}

func TestMayAdopt(t *testing.T) {
	t.Parallel()
	state := State{Configuration: Configuration{Generation: 2, Digest: "agreed"}, History: []Configuration{{Generation: 1, Digest: "old"}}}
	for name, row := range map[string]struct {
		loaded Loaded
		want   bool
	}{
		"all have an edit":               {Loaded{Own: "edit", Others: []string{"edit", "edit"}}, true},
		"all have gone back by hand":     {Loaded{Own: "old", Others: []string{"old"}}, true},
		"one has not reloaded":           {Loaded{Own: "edit", Others: []string{"edit", "agreed"}}, false},
		"one is unknown":                 {Loaded{Own: "edit", Others: []string{""}}, false},
		"all have the agreed text":       {Loaded{Own: "agreed", Others: []string{"agreed"}}, false},
		"no files":                       {Loaded{}, false},
		"the master is about to install": {Loaded{Own: "edit", IsBehind: true}, false},
		"it cannot replace the old text": {Loaded{Own: "old", IsBehind: true, IsStuck: true}, false},
		"it cannot replace an edit":      {Loaded{Own: "edit", IsBehind: true, IsStuck: true}, true},
	} {
		if got := state.MayAdopt(row.loaded); got != row.want {
			t.Errorf("%s: MayAdopt = %v", name, got)
		}
	}
}

func TestStepLosesNoEdit(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		onDisk, loaded   string
		applied, adopted FileStep
	}{
		{"new", "old", FileLoad, FileLoad},
		{"new", "new", FileLoad, FileLoad},
		{"old", "old", FileReplace, FileReplace},
		{"old", "new", FileReplace, FileLeave},
		{"edit", "old", FileKeepEdit, FileKeepEdit},
		{"edit", "edit", FileKeepEdit, FileKeepEdit},
		{"edit", "new", FileKeepEdit, FileLeave},
	} {
		file := File{OnDisk: row.onDisk, Loaded: row.loaded, Unedited: []string{"old"}}
		applied, adopted := Configuration{Digest: "new"}, Configuration{Digest: "new", IsAdopted: true}
		if applied.Step(file) != row.applied || adopted.Step(file) != row.adopted {
			t.Errorf("%+v: steps %d and %d, want %d and %d", file, applied.Step(file), adopted.Step(file), row.applied, row.adopted)
		}
	}
}
