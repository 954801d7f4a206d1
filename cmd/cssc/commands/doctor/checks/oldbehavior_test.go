package checks

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestOldBehaviorIsANote(t *testing.T) {
	t.Parallel()
	f := healthy()
	if got := oldBehavior(f); len(got) > 0 {
		t.Errorf("a new cluster gets %+v", got)
	}
	f.Agent.Value.Compat = levels.Compat{levels.CompatKeepStoppedUnits, levels.CompatUnlimitedARP}
	for command, files := range map[string]map[string]string{"cssc apply FILE": nil, "cssc config end-compat": {"compat-0.4.toml": "x"}} {
		f.Config.Value.CompatFiles = files
		got := oldBehavior(f)
		if len(got) != 1 || got[0].Verdict != Pass || !got[0].IsNote ||
			!strings.Contains(got[0].Text, "keep_stopped_units, unlimited_arp;") || !strings.HasSuffix(got[0].Text, command) {
			t.Errorf("got %+v, want a note with the keys and %q", got, command)
		}
	}
}
