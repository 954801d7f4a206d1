package agent

import (
	"slices"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/levels"
)

// withoutScripts removes the finished scripts from the ended units. The journal gets one warning for each run of a script.
func (l *loop) withoutScripts(ended []levels.Member) []levels.Member {
	rest := slices.DeleteFunc(slices.Clone(ended), func(member levels.Member) bool {
		if l.units.scripts[member.Unit] == member { // a new time limit does not change the result of an earlier run
			return true
		}
		if !l.machine.IsFinishedScript(member) {
			return false
		}
		if l.units.scripts == nil {
			l.units.scripts = map[string]levels.Member{}
		}
		l.units.scripts[member.Unit] = member
		l.journal.Log(journal.Problem, "problem", member.Unit+" states no Type= and exited with status 0, so it counts as a "+
			"finished script, but its level did not wait for it; set Type=oneshot, or Type=exec for a daemon: systemctl edit "+member.Unit)

		return true
	})
	for i := range rest {
		rest[i].ScriptTime = 0 // the view, with which they are compared, has none
	}

	return rest
}
