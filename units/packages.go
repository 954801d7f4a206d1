package units

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/linux/packagelock"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/levels"
)

// describePackages adds what the package manager does to the units for which a member may have stopped. It reports whether that can change
// without a signal of systemd.
func (d *Driver) describePackages(ctx context.Context, s *session, member *levels.Member, units []string) bool {
	member.Packages = d.packages(lists.Map(units, func(unit string) packagelock.Unit { return s.readPackaged(ctx, unit) }))
	switch member.Packages {
	case levels.PackagesIdle, levels.PackagesUnchanged:
		return false
	case levels.PackagesUnconfigured:
		member.Reason += advice.PackageUnconfigured
	case levels.PackagesLocked, levels.PackagesChanging:
		member.Reason += advice.PackageManagerRuns
	}

	return true
}

// readPackaged reads what tells the packages of a unit. Only a service has programs.
func (s *session) readPackaged(ctx context.Context, unit string) packagelock.Unit {
	if addressunit.Is(unit) { // systemd would load a removed one again for each call
		return packagelock.Unit{Name: unit}
	}
	properties, _ := s.unitProperties(ctx, unit, "Unit.InactiveExitTimestampMonotonic", "Service.ExecStart")
	age := monotonicNow().since(stamp(properties, "InactiveExitTimestampMonotonic"))
	found := packagelock.Unit{Name: unit, StartedAt: time.Now().Add(-age)}
	for _, command := range value[[][]any](properties, "ExecStart") {
		if program, isText := command[0].(string); isText {
			found.Programs = append(found.Programs, program)
		}
	}

	return found
}
