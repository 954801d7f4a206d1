package main

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/units"
)

// TestPrimariesFollowTheAgent checks that a new primary is listed, and that one which has demoted is spared without another list.
func TestPrimariesFollowTheAgent(t *testing.T) {
	t.Parallel()
	files := units.RoleFiles{RunDir: t.TempDir()}
	w := &systemHost{systemd: newSystemdClient(filepath.Join(files.RunDir, "members"), func() int64 { return 1 })}
	w.systemd.members.Store(&memberList{since: 1, members: []units.MasterMember{
		{Unit: "db.service"}, {Unit: "store.service", Primary: "store.service"}, {Unit: "part.service", Primary: "store.service"},
	}})
	for _, step := range []struct {
		named, want []string
		needsList   bool
	}{
		{[]string{"store.service"}, []string{"db.service", "store.service", "part.service"}, true},
		{[]string{"store.service"}, []string{"db.service", "store.service", "part.service"}, false},
		{nil, []string{"db.service"}, false},
	} {
		if err := files.SetPrimaries(step.named); err != nil {
			t.Fatal(err)
		}
		got := unitNames(w.members().members)
		if needsList := w.systemd.listQueue.take().list; !slices.Equal(got, step.want) || needsList != step.needsList {
			t.Errorf("got %v and a new list %t, want %+v", got, needsList, step)
		}
	}
	if got := w.systemd.members.Load().ofTargets(); !slices.Equal(got, []string{"db.service"}) {
		t.Errorf("%v stay listed for the whole mastership, want only db.service", got)
	}
}

func TestGuardNotesOnlyWhatItHasEnded(t *testing.T) {
	t.Parallel()
	for stopAt, length := range map[int64]time.Duration{0: 2 * time.Second, 1600 * ms: 800 * time.Millisecond} {
		w, g := exitAgent(stopAt, false)
		if w.runGuard(g, length); !slices.Equal(w.ended, []string{"db.service"}) {
			t.Errorf("with an orderly stop at %d: got %v, want only the member with a process", stopAt, w.ended)
		}
	}
}
