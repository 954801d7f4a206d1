package main

import (
	"path/filepath"
	"slices"
	"testing"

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
