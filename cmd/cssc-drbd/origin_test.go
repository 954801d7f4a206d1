package main

import (
	"path/filepath"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// TestOnlyARestoreChangesTheOrigin starts a new process for each step.
func TestOnlyARestoreChangesTheOrigin(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "data.voter")
	for _, step := range []struct {
		name, voter, boot   string
		hasLed, want, saves bool
	}{
		{name: "no voter yet"},
		{name: "the first voter", voter: "a"},
		{name: "a reboot or an accepted loss", voter: "a", boot: "1"},
		{name: "a status without a voter"},
		{name: "a restore", voter: "b", want: true},
		{name: "a kill before the save", voter: "b", want: true, saves: true},
		{name: "a kill after it", voter: "b"},
		{name: "a restored master", voter: "b", boot: "2", hasLed: true, want: true, saves: true},
		{name: "the same finding", voter: "b", boot: "2", hasLed: true},
		{name: "a restart of its agent", voter: "b", boot: "2"},
		{name: "its next restore", voter: "b", boot: "3", hasLed: true, want: true},
	} {
		o, err := loadOrigin(path)
		o.boot = step.boot
		got := o.isRestored(&levels.ReplicationView{Voter: step.voter, RestoredMaster: step.hasLed, AcceptedLosses: uint64(len(step.boot))})
		if err == nil && step.saves {
			err = o.save()
		}
		if got != step.want || err != nil {
			t.Fatalf("%s: restored is %t, error %v", step.name, got, err)
		}
	}
}
