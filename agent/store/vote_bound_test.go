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
