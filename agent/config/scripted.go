package config

import (
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// NotFailedCommand is the command of the check that an import adds for a unit which a notify script starts on the master.
func NotFailedCommand(unit string) []string {
	return []string{"/bin/sh", "-c", `! systemctl is-failed --quiet "$1"`, "check", unit}
}

// ScriptedUnits returns the services that have such a check and no [[service]].
func (c Config) ScriptedUnits() []string {
	return lists.Union(lists.FilterMap(c.Checks, func(check HealthCheck) (string, bool) {
		if len(check.Command) == 0 {
			return "", false
		}
		name := check.Command[len(check.Command)-1]
		unit := strings.TrimSuffix(name, ".service") + ".service"

		return unit, slices.Equal(check.Command, NotFailedCommand(name)) && len(ServicesOf(c.Services, unit)) == 0
	}))
}
