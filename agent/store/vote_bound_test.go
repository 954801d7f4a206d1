package store

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

func TestVoteFileKeepsTheViceBound(t *testing.T) {
	saved := New(Options{RunDir: t.TempDir(), StateDir: t.TempDir()})
	if err := saved.SaveVote(&election.State{Voter: 1, ViceBound: time.Minute}); err != nil {
		t.Fatal(err)
	}
	if state, err := saved.LoadVote(); err != nil || state.ViceBound != time.Minute {
		t.Errorf("LoadVote = %+v, %v; want a bound of a minute", state, err)
	}
}

func TestVoteFileKeepsThatItsClusterIsReplaced(t *testing.T) {
	saved := New(Options{RunDir: t.TempDir(), StateDir: t.TempDir()})
	record := election.Record{Term: 1, Version: 1, Voters: []election.Voter{{ID: 1, Node: "n1", Votes: 1}}}
	if err := saved.SaveVote(&election.State{Voter: 1, Cluster: 1, Record: record, ReplacedBy: "n3", OutdatedBy: "n2"}); err != nil {
		t.Fatal(err)
	}
	if state, err := saved.LoadVote(); err != nil || state.ReplacedBy != "n3" || state.OutdatedBy != "n2" {
		t.Errorf("LoadVote = %+v, %v; want it replaced by n3", state, err)
	}
}
