package units

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/migration"
)

// Foreign controls units that belong to no level, for a migration from another tool.
type Foreign struct{ System *System }

// Read returns the states of the units, in their order.
func (f Foreign) Read(ctx context.Context, units []string) ([]migration.Unit, error) {
	s, err := f.System.link.session(ctx)
	if err != nil || len(units) == 0 {
		return nil, err
	}
	states, err := s.readAll(ctx, units)
	if err != nil {
		return nil, err
	}
	found := make([]migration.Unit, len(units))
	for i, name := range units {
		st := states[name]
		file := ""
		if st.loadState == "loaded" { // the property UnitFileState is cached until the next reload
			if err := callManager(ctx, s, "GetUnitFileState", name).Store(&file); s.broken(err) {
				return nil, fmt.Errorf("read %s: %w", name, err)
			}
		}
		found[i] = migration.Unit{Name: name, IsActive: !st.down(), IsStopping: st.activeState == "deactivating", IsEnabled: file == "enabled"}
		isPlaceholder := file == "generated" && slices.Contains(st.wants, names.StandInUnit)
		found[i].IsMissing = st.loadState != "loaded" || isPlaceholder
	}

	return found, nil
}

// HasAddressUnit reports whether the unit of an address starts, runs or stops.
func (f Foreign) HasAddressUnit(ctx context.Context) (bool, error) {
	return f.hasUnit(ctx, names.AddressProgram+"@*", names.SharedPrefix+"*")
}

// HasResourceUnit reports whether the unit of a resource starts, runs or stops.
func (f Foreign) HasResourceUnit(ctx context.Context) (bool, error) {
	return f.hasUnit(ctx, names.ResourcePrefix+"*")
}

// Reload makes systemd read the unit files and their links again.
func (f Foreign) Reload(ctx context.Context) error {
	s, err := f.System.link.session(ctx)
	if err != nil {
		return err
	}

	return reload(ctx, s)
}

func (f Foreign) hasUnit(ctx context.Context, patterns ...string) (bool, error) {
	list, err := f.running(ctx, patterns...)

	return len(list) > 0, err
}

// running returns the rows of the units that start, run or stop. Each begins with the name.
func (f Foreign) running(ctx context.Context, patterns ...string) (list [][]any, _ error) {
	running := []string{"activating", "active", "deactivating"}
	err := callManager(ctx, f.System.link, "ListUnitsByPatterns", running, patterns).Store(&list)

	return list, err
}

// Enqueue requests a job, "start" or "stop", in place of any other. It does not wait.
func (f Foreign) Enqueue(ctx context.Context, unit, verb string) error {
	s, err := f.System.link.session(ctx)
	if err != nil {
		return err
	}
	if verb == "start" {
		s.resetStartLimits([]string{unit})
	}
	_, err = s.enqueue(ctx, unit, verb, "replace")

	return err
}

// RepeatHooks makes the hooks of all groups run the commands of their current state again.
func (f Foreign) RepeatHooks(ctx context.Context) error {
	list, err := f.running(ctx, names.HooksUnit, names.UnitOf("*", names.HooksUnit))
	for _, unit := range list {
		err = errors.Join(err, callManager(ctx, f.System.link, "KillUnit", unit[0], "main", int32(syscall.SIGUSR1)).Err)
	}

	return err
}

// SetEnabled enables or disables a unit so that a power cut does not undo it.
func (f Foreign) SetEnabled(ctx context.Context, unit string, isEnabled bool) error {
	verb := "disable"
	method := "DisableUnitFiles"
	args := []any{[]string{unit}, false}
	if isEnabled {
		verb = "enable"
		method = "EnableUnitFiles"
		args = append(args, false)
	}
	if err := callManager(ctx, f.System.link, method, args...).Err; err != nil {
		return fmt.Errorf("%s %s: %w", verb, unit, err)
	}
	wants, _ := filepath.Glob(systemFolder + "/*.wants") // the only error is a malformed pattern

	return errors.Join(lists.Map(append(wants, systemFolder), atomicfile.Sync)...)
}
