package checks

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

func TestIgnoredKeysAreOneNote(t *testing.T) {
	t.Parallel()
	f := healthy()
	if got := ignoredKeys(f); len(got) > 0 {
		t.Errorf("a new cluster gets %+v", got)
	}
	f.Config.Value.IgnoredKeys = []string{"keep_stopped_units", "unlimited_arp"}
	group := f
	group.Group = "db"
	f.Groups = []Facts{group}
	got := lists.Filter(Examine(f), func(r Result) bool { return strings.Contains(r.Text, "keep_stopped_units, unlimited_arp") })
	if len(got) != 1 || got[0].Verdict != Pass || !got[0].IsNote {
		t.Errorf("got %+v, want one note with the keys", got)
	}
}
