package keepalived

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
)

const (
	// standInInterval is the interval of the stand-in's check, and electionTime how long a keepalived that starts leaves the address alone.
	standInInterval = 250 * time.Millisecond
	electionTime    = 3 * time.Second
)

// unitStatePattern matches what the stand-in cannot imitate: keepalived.service stays inactive, and has no process.
var unitStatePattern = regexp.MustCompile(
	`(?m)^[^#\n]*(systemctl\s[^#\n;|&]*\b(is-active|status|kill|reload)\s[^#\n;|&]*keepalived($|[^/])|` +
		`keepalived(\.service)?\s+(status|reload))`)

// mayAct reports whether a probe may start or stop something. Only a few common programs are known not to.
func (p *probe) mayAct() bool {
	command := p.command
	if p.kind != scriptProbe {
		return false
	}
	if slices.ContainsFunc(command, func(word string) bool { return strings.Contains(word, "keepalived") }) {
		return true // it may look for the process
	}
	switch filepath.Base(command[0]) {
	case "curl", "wget", "nc", "ping", "pgrep", "pidof", "test", "true", "false":
		return false
	case "killall", "pkill":
		return !slices.Contains(command, "-0")
	case "systemctl":
		return !slices.Contains(command, "is-active") && !slices.Contains(command, "status")
	default:
		return true
	}
}

// needStandIn records a script that may stop keepalived, and the time within which it does so again.
func (t *translation) needStandIn(turn time.Duration) {
	t.standInRise = max(t.standInRise, turn, electionTime)
}

// writeStandIn writes the check that fails when a script stops keepalived. It passes again only after each script has had a turn, so a
// script that keeps restarting keepalived keeps the address away.
func (t *translation) writeStandIn() {
	if slices.ContainsFunc(t.machines, (*machine).balances) {
		t.needStandIn(0)
	}
	if t.standInRise == 0 {
		return
	}
	t.add(t.machines[0].Place, "the process that scripts may stop", "check", importer.F("name", t.unique("keepalived")),
		importer.F("stand_in", "keepalived"), importer.F("interval", standInInterval),
		importer.F("rise", min(int(t.standInRise/standInInterval), 100)))
}
