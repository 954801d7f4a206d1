package units

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/shell"
)

// The stop command of a oneshot service undoes work that no kill ends. If a kill has cut it short, it is owed. The failed unit is the
// record of that debt. systemd runs ExecStop= only after a start, so a transient service repeats it, and then resets the unit.

// owesStop reports whether a signal has ended the stop command of a oneshot service.
func (s *session) owesStop(ctx context.Context, unit string, st *state) bool {
	return st.activeState == "failed" && s.hasFailedToUndo(ctx, unit, "signal")
}

// repeatStop starts the owed command unless it runs, and returns what the operator must know.
func (s *session) repeatStop(ctx context.Context, unit string) (reason string) {
	repetition := receiptOf("stop of " + unit)
	properties, err := s.repetitionOf(ctx, unit)
	if err == nil {
		err = s.startTransientUnit(ctx, repetition, properties)
	}
	progress := "runs again as " + repetition
	if err != nil && !isRemote(err, systemdName+".UnitExists") {
		progress = "cannot run again: " + err.Error()
	}

	return fmt.Sprintf(advice.StopOwed, progress, shell.Quote(unit))
}

// repetitionOf returns a service that runs the stop commands of a unit with its identity, its environment and its limits on access.
func (s *session) repetitionOf(ctx context.Context, unit string) ([]unitProperty, error) {
	type command struct {
		Path             string
		Arguments, Flags []string
	}
	var found propertyValues
	var stops [][]any
	var files []struct {
		Path       string
		IsOptional bool
	}
	if err := s.call(ctx, unitObject(unit), propertiesGetAll, serviceInterface).Store(&found); err != nil {
		return nil, err
	}
	err := cmp.Or(found["ExecStopEx"].Store(&stops), found["EnvironmentFiles"].Store(&files))
	var commands []command
	for _, stop := range stops {
		var c command
		err = cmp.Or(err, dbus.Store(stop[:3], &c.Path, &c.Arguments, &c.Flags))
		commands = append(commands, c)
	}
	reset := command{"systemctl", []string{"systemctl", "reset-failed", "--", unit}, []string{"privileged", "no-env-expand"}}
	directory := value[string](found, "WorkingDirectory")
	if optional, isOptional := strings.CutPrefix(directory, "!"); isOptional { // systemd reads another prefix than it writes
		directory = "-" + optional
	}
	properties := []unitProperty{
		{"Description", "Owed stop command of " + unit},
		{"Type", "oneshot"},
		{"ExecStartEx", append(commands, reset)},
		{"Before", []string{unit}}, // a new start must not be undone
		{"TimeoutStartUSec", found["TimeoutStopUSec"].Value()},
		{"EnvironmentFiles", files},
		{"WorkingDirectory", directory},
		{"CollectMode", "inactive-or-failed"},
	}
	for name := range strings.FieldsSeq("User Group SupplementaryGroups DynamicUser Environment UMask RootDirectory NetworkNamespacePath " +
		"AmbientCapabilities CapabilityBoundingSet NoNewPrivileges ProtectSystem ProtectHome ReadWritePaths ReadOnlyPaths InaccessiblePaths") {
		properties = append(properties, unitProperty{name, found[name].Value()})
	}

	return properties, err
}
