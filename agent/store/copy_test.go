package store

import (
	"os"
	"reflect"
	"testing"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Goal: the marks are kept, and only a copy of the files counts as one. Without birth times, none does.
func TestCopiedVoteIsNoticed(t *testing.T) {
	t.Parallel()
	state := &election.State{
		Voter: 1, Cluster: 1, Term: 1, Saves: 7, Seen: []election.SeenMark{{Node: "n2", Voter: 1<<64 - 1, Saves: 9}},
		Record: election.Record{RecordNumber: election.RecordNumber{Term: 1, Version: 1}, Voters: []election.Voter{{ID: 1, Votes: 1}}},
		Value:  election.Value{Stamp: election.Stamp{Term: 1, Serial: 1, Digest: election.DigestOf("{}")}, Data: "{}"},
	}
	at := func(dir string) *Store { return New(Options{RunDir: t.TempDir(), StateDir: dir}) }
	original := at(t.TempDir())
	for _, knowsBirth := range []bool{false, true} { // the first save creates the file
		moved := at(t.TempDir())
		if err := original.SaveVote(state); err != nil {
			t.Fatal(err)
		}
		if err := os.CopyFS(moved.stateDir, os.DirFS(original.stateDir)); err != nil {
			t.Fatal(err)
		}
		if got, err := at(original.stateDir).LoadVote(); err != nil || !reflect.DeepEqual(got, state) {
			t.Errorf("the original is %+v (%v), want %+v", got, err, state)
		}
		want := knowsBirth && moved.vote.identify().Birth != original.vote.identify().Birth
		for range 2 { // a save does not make it an original
			got, err := moved.LoadVote()
			if err != nil || got.IsCopy != want || moved.SaveVote(got) != nil {
				t.Fatalf("the copy is %+v (%v), want IsCopy = %t", got, err, want)
			}
		}
	}
}

func TestUnknownBirthTimeMakesNoCopy(t *testing.T) {
	t.Parallel()
	known, unknown := dataFile{ID: 1, Birth: "born 1.0"}, dataFile{ID: 1}
	if known.isCopyOf(unknown) || unknown.isCopyOf(known) || unknown.isCopyOf(unknown) {
		t.Error("a file counts as a copy")
	}
}
