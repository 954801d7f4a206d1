package store

import (
	"encoding/json"
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/releasetest"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// storedTypes returns one value of each type that is saved, by its name in the data of the release.
func storedTypes() map[string]any {
	values := map[string]any{
		"snapshot": snapshotRecord{}, "state": durableRecord{}, "config": configRecord{}, "history": HistoryEntry{},
	}
	for name, event := range eventNames() {
		values["event "+name] = event
	}

	return values
}

// TestStoredNamesMatchRelease compares every type that is saved, except the vote state.
func TestStoredNamesMatchRelease(t *testing.T) {
	releasetest.Compare(t, "testdata/e0a7443/values.jsonl", storedTypes())
}

// TestVoteFileOfTheRelease reads a voter's file of the release, and writes one that the release reads: the voters
// count by the node table until no node of that release is left.
func TestVoteFileOfTheRelease(t *testing.T) {
	type releaseVote struct {
		Format       int           `json:"format"`
		Term         uint64        `json:"term"`
		Vote         string        `json:"vote"`
		MasterTerm   uint64        `json:"master_term"`
		Master       string        `json:"master"`
		Promised     string        `json:"promised"`
		PromisedTerm uint64        `json:"promised_term"`
		Hold         time.Duration `json:"hold"`
		Voters       []string      `json:"voters"`
		Hash         string        `json:"hash"`
	}
	want := releaseVote{1, 7, "n2", 6, "n1", "n2", 7, 2 * time.Second, []string{"n1", "n2"}, ""}
	body, err := json.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	saved := New(Options{RunDir: t.TempDir(), StateDir: t.TempDir(), Machine: "here"})
	if err := os.WriteFile(saved.votePath(), appendRecord(nil, body), 0o600); err != nil {
		t.Fatal(err)
	}
	state, err := saved.LoadVote()
	if err != nil || state.Voter != 0 || state.Record.String() != "n1 n2" || state.Record.Term != 6 || state.Vote.Node != "n2" {
		t.Fatalf("LoadVote = %+v, %v", state, err)
	}
	state.Voter = 9
	if err := saved.SaveVote(state); err != nil {
		t.Fatal(err)
	}
	var got releaseVote
	if body, err = readRecordFile(saved.votePath(), voteFormat); err != nil || json.Unmarshal(body, &got) != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("the release reads %+v, %v; want %+v", got, err, want)
	}
	state.Record = election.Record{RecordNumber: election.RecordNumber{Term: 6, Version: 1}, Voters: []election.Voter{{ID: 9, Node: "n1", Votes: 2}}}
	state.Cluster = 5
	if err := saved.SaveVote(state); err != nil {
		t.Fatal(err)
	}
	if again, err := saved.LoadVote(); err != nil || !reflect.DeepEqual(again, state) {
		t.Errorf("LoadVote = %+v, %v; want %+v", again, err, state)
	}
	saved.machine, saved.incarnation = "another", "its boot"
	if again, err := saved.LoadVote(); again != nil || err == nil {
		t.Errorf("on another machine LoadVote = %+v, %v; want nothing and why", again, err)
	}
}
