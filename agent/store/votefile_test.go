package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// voteIn returns a state of format 3, or of format 2 without data.
func voteIn(term election.Term, data string) *election.State {
	state := &election.State{Voter: 9, Cluster: 5, Term: term, Promised: election.Identity{Node: "n2", Voter: 4}, PromisedTerm: term}
	state.Record = election.Record{Term: 1, Version: 1, Voters: []election.Voter{{ID: 9, Node: "n1", Votes: 1}}}
	if data != "" {
		state.Value = election.Value{Term: 1, Serial: uint64(term), Digest: election.DigestOf(data), Data: data}
	}

	return state
}

func voteOptions(t *testing.T) Options {
	t.Helper()

	return Options{RunDir: t.TempDir(), StateDir: t.TempDir(), Incarnation: "boot-1", Machine: "here", Node: "n1"}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func requireVote(t *testing.T, options Options, want *election.State) {
	t.Helper()
	if got, err := New(options).LoadVote(); err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("LoadVote = %.200v, %v; want %.200v", got, err, want)
	}
}

func requireVoid(t *testing.T, options Options, cause string) {
	t.Helper()
	got, err := New(options).LoadVote()
	if damaged, ok := errors.AsType[*DamagedError](err); got != nil || !ok || !strings.Contains(damaged.Cause, cause) {
		t.Fatalf("LoadVote = %v, %v; want damage: %s", got, err, cause)
	}
}

// TestVoteChangesItsFormat saves through all formats, also from new processes.
func TestVoteChangesItsFormat(t *testing.T) {
	options := voteOptions(t)
	saved := New(options)
	for i, data := range []string{"", "", "a\nb\x00", strings.Repeat("x", 5000), "c", "d", "", "e", "f"} {
		if i%4 == 1 {
			saved = New(options)
		}
		state := voteIn(election.Term(i+1), data)
		must(t, saved.SaveVote(state))
		must(t, saved.ProbeVote())
		requireVote(t, options, state)
	}
}

func TestLargestVoteFits(t *testing.T) {
	options, state := voteOptions(t), voteIn(1, strings.Repeat("x", election.MaxValue))
	for i := range election.MaxNodes {
		state.Record.Voters = append(state.Record.Voters, election.Voter{ID: 1, Node: election.NodeID(fmt.Sprintf("%064d", i)), Votes: 2})
	}
	for range 2 {
		must(t, New(options).SaveVote(state))
		requireVote(t, options, state)
	}
}

// TestInterruptedMigration ends the first save of format 3 before vote.json is replaced.
func TestInterruptedMigration(t *testing.T) {
	options := voteOptions(t)
	saved := New(options)
	must(t, saved.SaveVote(voteIn(1, "")))
	spare := saved.vote.path(voteSpareName)
	must(t, os.Mkdir(spare, 0o700))
	if saved.SaveVote(voteIn(2, "a")) == nil {
		t.Fatal("SaveVote succeeded without vote.spare")
	}
	requireVote(t, options, voteIn(1, ""))
	must(t, os.Remove(spare))
	must(t, saved.SaveVote(voteIn(3, "b")))
	requireVote(t, options, voteIn(3, "b"))
}

// TestLostVoteFiles loses a file while no agent runs, which voids the vote, and while one runs, which restores it.
func TestLostVoteFiles(t *testing.T) {
	for name, spoil := range map[string]func(dir string) error{
		"vote.data is missing": func(dir string) error { return os.Remove(filepath.Join(dir, voteDataName)) },
		"slot 1":               func(dir string) error { return os.Truncate(filepath.Join(dir, voteDataName), slotSize) },
		"slot 0": func(dir string) error {
			return overwrite(filepath.Join(dir, voteDataName), 0, []byte("x"), 99, syncData)
		},
		"checksum": func(dir string) error { return overwrite(filepath.Join(dir, voteName), 0, []byte("x"), 20, syncData) },
	} {
		options := voteOptions(t)
		saved := New(options)
		for term := range election.Term(3) {
			must(t, saved.SaveVote(voteIn(term+1, "a")))
		}
		must(t, spoil(options.StateDir))
		must(t, saved.ProbeVote())
		requireVote(t, options, voteIn(3, "a"))
		must(t, spoil(options.StateDir))
		requireVoid(t, options, name)
		requireVote(t, options, nil)
		must(t, New(options).SaveVote(voteIn(1, "b")))
		requireVote(t, options, voteIn(1, "b"))
	}
}

func TestSaveAfterRemovalOfVoteJSON(t *testing.T) {
	options := voteOptions(t)
	saved := New(options)
	must(t, saved.SaveVote(voteIn(1, "a")))
	must(t, os.Remove(saved.votePath()))
	requireVote(t, options, nil)
	must(t, saved.SaveVote(voteIn(2, "a")))
	requireVote(t, options, voteIn(2, "a"))
}

func TestProbesBesideSaves(t *testing.T) {
	options := voteOptions(t)
	saved := New(options)
	var probes sync.WaitGroup
	probes.Go(func() {
		for range 20 {
			if err := saved.ProbeVote(); err != nil {
				t.Error(err)
			}
		}
	})
	for term := range election.Term(20) {
		must(t, saved.SaveVote(voteIn(term+1, strings.Repeat("a", int(term/5)))))
	}
	probes.Wait()
	requireVote(t, options, voteIn(20, "aaa"))
}

// TestNewMachineID keeps the vote if the ID changes within a boot, and voids it on a clone.
func TestNewMachineID(t *testing.T) {
	for _, test := range []struct {
		name, boot, node, writer string
		isKept                   bool
	}{
		{"in a running system", "boot-1", "n1", "here", true},
		{"a clone that boots with its own ID", "boot-2", "n1", "here", false},
		{"a running clone that gets its own name", "boot-1", "n4", "here", false},
		{"files copied into a running system", "boot-1", "n1", "elsewhere", false},
	} {
		t.Run(test.name, func(t *testing.T) {
			options := voteOptions(t)
			requireVote(t, options, nil)
			options.Machine = test.writer
			must(t, New(options).SaveVote(voteIn(1, "a")))
			options.Machine, options.Incarnation, options.Node = "new", test.boot, test.node
			if !test.isKept {
				requireVoid(t, options, "another machine")

				return
			}
			requireVote(t, options, voteIn(1, "a"))
			options.Incarnation = "boot-2"
			requireVote(t, options, voteIn(1, "a"))
		})
	}
}
