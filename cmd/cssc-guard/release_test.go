package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/units"
)

// TestReleasedMemberListIsRead checks the format of the saved list, which guards of two releases pass to each other in an upgrade.
func TestReleasedMemberListIsRead(t *testing.T) {
	const saved = `[{"Unit":"db.service","Group":"/system.slice/db.service","Up":true,"Ending":true}]`
	file := filepath.Join(t.TempDir(), "members")
	if err := os.WriteFile(file, []byte(saved), 0o600); err != nil {
		t.Fatal(err)
	}
	list := newSystemdClient(file, func() int64 { return 1 }).members.Load()
	want := units.MasterMember{Unit: "db.service", Group: "/system.slice/db.service", IsActive: true, IsStopping: true}
	if !slices.Equal(list.members, []units.MasterMember{want}) {
		t.Errorf("read %+v, want %+v", list.members, want)
	}
	if text, err := json.Marshal(list.members); err != nil || string(text) != saved {
		t.Errorf("wrote %s, %v; want %s", text, err, saved)
	}
}
