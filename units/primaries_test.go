package units

import (
	"slices"
	"testing"
)

// TestAddPrimaries checks that a member of the master's targets stays one after its demote, and that a subunit goes with its service.
func TestAddPrimaries(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	running := map[string]any{"Slice": "system.slice", "MainPID": uint32(7)}
	f.target("cssc-init-0.target", map[string]*fakeUnit{
		"db.service":    {state: state{activeState: "active"}, typed: running},
		"store.service": {state: state{activeState: "active", consistsOf: []string{"part.service"}}, typed: running},
		"part.service":  {state: state{activeState: "active"}, typed: running},
	})
	got, err := newPrivateConn(t, f).AddPrimaries(limited(t), []MasterMember{{Unit: "db.service"}}, []string{"db.service", "store.service"})
	want := []MasterMember{
		{Unit: "db.service"},
		{Unit: "part.service", Group: "/system.slice/part.service", IsActive: true, Primary: "store.service"},
		{Unit: "store.service", Group: "/system.slice/store.service", IsActive: true, Primary: "store.service"},
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v\n%+v\nwant\n%+v", err, got, want)
	}
}

func TestEndedPrimariesAreThoseOfTheLastTerm(t *testing.T) {
	t.Parallel()
	files := RoleFiles{RunDir: t.TempDir()}
	for _, step := range []struct {
		term        uint64
		ended, want []string
	}{{7, []string{"a.service"}, []string{"a.service"}}, {7, nil, []string{"a.service"}}, {8, nil, nil}} {
		err := files.NoteEndedPrimaries(step.term, step.ended)
		if term, got := files.EndedPrimaries(); err != nil || term != step.term || !slices.Equal(got, step.want) {
			t.Errorf("got %d, %v, %v after %+v", term, got, err, step)
		}
	}
}
