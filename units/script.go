package units

import (
	"bytes"
	"context"
	"os"
	"slices"
	"time"

	"github.com/godbus/dbus/v5"
)

// cleanRunTime returns how long a simple service ran before it exited with status 0. It returns 0 for any other end.
func cleanRunTime(s *state, properties map[string]dbus.Variant) time.Duration {
	exit := stamp(properties, "ExecMainExitTimestampMonotonic")
	if value[string](properties, "Type") != "simple" || value[string](properties, "Result") != "success" ||
		value[int32](properties, "ExecMainCode") != codeExited || value[int32](properties, "ExecMainStatus") != 0 || exit < s.inactiveExit {
		return 0
	}

	return time.Duration(max(exit-s.inactiveExit, 1)) * time.Microsecond
}

// hasDefaultType reports whether no file of a service states Type=. On the bus, systemd shows the default like a stated type.
func (s *session) hasDefaultType(ctx context.Context, name string) bool {
	files, err := s.unitProperties(ctx, name, "Unit.FragmentPath", "Unit.DropInPaths")
	paths := append(value[[]string](files, "DropInPaths"), value[string](files, "FragmentPath"))

	return err == nil && !slices.ContainsFunc(paths, statesType)
}

// statesType reports whether a unit file states Type=. A file that the agent's sandbox hides, such as one in /home, states nothing.
func statesType(path string) bool {
	text, _ := os.ReadFile(path)
	_, isStated := settingsIn(parseUnitFile(bytes.NewReader(text)), "Service")["Type"]

	return isStated
}
