package checks

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/internal/advice"
	"github.com/cssc-ha/cssc/internal/compatfiles"
)

// oldBehavior names the behavior of earlier releases that is in force. It is no warning, so that --strict passes after an upgrade.
func oldBehavior(f Facts) []Result {
	c := f.Config.Value
	keys := c.Levels.Compat
	if f.Agent.ok() {
		keys = f.Agent.Value.Compat
	}
	files := compatfiles.Differing(c.CompatFiles, nil)
	if len(keys) == 0 && len(files) == 0 {
		return nil
	}
	what := "the settings in " + strings.Join(files, " and ")
	if len(keys) > 0 {
		what = strings.ReplaceAll(strings.Trim(fmt.Sprint(keys), "[]"), " ", ", ")
	}
	end := "to end it on all nodes: " + advice.EndCompat
	if f.Config.ok() && len(files) == 0 {
		end = "to end it, remove [compat] from cssc.toml and run: cssc apply FILE"
	}

	text := fmt.Sprintf("behavior of earlier releases is in force: %s; see [compat] in cssc.toml(5); %s", what, end)

	return []Result{{Verdict: Pass, IsNote: true, Text: text}}
}
