package keepalived

import (
	"regexp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

var (
	// startPattern matches a command that starts services, with their names.
	startPattern = regexp.MustCompile(
		`\bsystemctl\s+(?:-\S+\s+)*(?:re)?start((?:[ \t]+[\w@.:"'$-]+)+)|(?:\bservice\s+|/etc/init\.d/)([\w@.-]+)\s+(?:re)?start\b`)
	commentPattern = regexp.MustCompile(`(?m)(^|\s)#.*`)
	// servicePattern leaves out options, variables, and the descriptor of a redirection.
	servicePattern = regexp.MustCompile(`^[A-Za-z][\w@.:-]*$`)
)

// startedUnits returns those that a script names in a command that starts them.
func startedUnits(text string) (units []string) {
	for _, match := range startPattern.FindAllStringSubmatch(commentPattern.ReplaceAllString(text, ""), -1) {
		for word := range strings.FieldsSeq(match[1] + match[2]) {
			unit := strings.TrimSuffix(strings.Trim(word, `"'`), ".service")
			if servicePattern.MatchString(unit) && unit != "keepalived" {
				units = lists.AppendNew(units, unit)
			}
		}
	}

	return units
}

// watchStartedUnits adds a check for each unit that a notify script may start on the master. A [[service]] would not do, because cssc
// would start it before the script has prepared it, as by mounting its disk. The check belongs to the address, so it runs only there.
func (t *translation) watchStartedUnits(r *router, s script) {
	if r.isVice || len(r.addresses) == 0 || len(s.command) == 0 {
		return
	}
	content, _ := t.scriptText(s.Place, s.command[0])
	for _, unit := range startedUnits(strings.Join(s.command, " ") + "\n" + content) {
		name := safeName(unit+" not failed", "")
		isListed := func(known config.Service) bool { return strings.TrimSuffix(known.Unit, ".service") == unit }
		if slices.Contains(t.entryNames, name) || slices.ContainsFunc(t.base.Config.Merged().Services, isListed) {
			continue
		}
		owner := t.UnitOf(r.addresses[0].ip)
		if owner == "" { // the report has the address as lost
			return
		}
		if t.add(s.Place, "the start of "+unit, "check", importer.F("name", t.unique(name)), importer.F("unit", owner),
			importer.F("command", config.NotFailedCommand(unit))) {
			t.Differsf(s.Place, "the script starts %s; unlike keepalived, cssc fails over if that unit fails on the master", unit)
		}
	}
}
