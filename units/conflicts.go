package units

import (
	"context"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// Conflicts returns the units that a start of this one stops.
func (d *Driver) Conflicts(ctx context.Context, unit string) ([]string, error) {
	s, err := d.link.session(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the conflicts of %s: %w", unit, err)
	}

	return s.conflicts(ctx, []string{unit})
}

// conflicts leaves out shutdown.target, which nearly every unit names.
func (s *session) conflicts(ctx context.Context, units []string) (found []string, _ error) {
	states, err := s.readSome(ctx, units, func(string) []string { return []string{"Conflicts", "ConflictedBy"} })
	for _, st := range states {
		found = lists.AppendNew(found, st.conflicts...)
	}

	return slices.DeleteFunc(found, func(unit string) bool { return unit == "shutdown.target" }), err
}

// hasRunningConflict reports whether a start of the units must stop another unit. In the job mode "fail", systemd drops that stop
// without an error.
func (s *session) hasRunningConflict(ctx context.Context, units []string) bool {
	conflicts, _ := s.conflicts(ctx, units) // the start reports a unit or a bus that fails
	for _, st := range s.readSummary(ctx, conflicts) {
		if !st.inactive() {
			return true
		}
	}

	return false
}
