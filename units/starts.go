package units

import (
	"context"

	"github.com/cssc-ha/cssc/levels"
)

// Starts describes the last start of each service. It omits one that cannot be read.
func (d *Driver) Starts(ctx context.Context, units []string) map[string]levels.UnitStart {
	s, err := d.link.session(ctx)
	if err != nil {
		return nil
	}
	starts := map[string]levels.UnitStart{}
	for _, unit := range units {
		found, err := s.unitProperties(ctx, unit, "Unit.InactiveExitTimestampMonotonic", "Service.Type")
		if err != nil {
			continue
		}
		start := levels.UnitStart{IsOneshot: value[string](found, "Type") == "oneshot"}
		if at := stamp(found, "InactiveExitTimestampMonotonic"); at != 0 {
			start.At = at.instant()
		}
		starts[unit] = start
	}

	return starts
}
