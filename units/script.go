package units

import (
	"context"
	"time"
)

// cleanRunTime returns how long a simple service ran before it exited with status 0. It returns 0 for any other end.
func cleanRunTime(s *state, properties propertyValues) time.Duration {
	exit := stamp(properties, "ExecMainExitTimestampMonotonic")
	kind := value[string](properties, "Type")
	if kind != "simple" && kind != "exec" || value[string](properties, "Result") != "success" ||
		!hasExitedCleanly(properties) || exit < s.inactiveExit {
		return 0
	}

	return max(exit.since(s.inactiveExit), time.Microsecond)
}

// statedKeys returns the settings that the files of a service state. On the bus, systemd shows a default like a stated value. A file
// that the sandbox hides, such as one in /home, states nothing.
func (s *session) statedKeys(ctx context.Context, name string) (stated map[string]bool, err error) {
	files, err := s.unitProperties(ctx, name, "Unit.FragmentPath", "Unit.DropInPaths")
	stated = map[string]bool{}
	for _, path := range append(value[[]string](files, "DropInPaths"), value[string](files, "FragmentPath")) {
		for key := range settingsIn((&tree{}).read(path), "Service") {
			stated[key] = true
		}
	}

	return stated, err
}

// hasDefaultType reports whether no file of a service states Type=.
func (s *session) hasDefaultType(ctx context.Context, name string) bool {
	stated, err := s.statedKeys(ctx, name)

	return err == nil && !stated["Type"]
}

// hasExitedCleanly reports whether the main process of a service has exited with status 0.
func hasExitedCleanly(properties propertyValues) bool {
	return value[int32](properties, "ExecMainCode") == codeExited && value[int32](properties, "ExecMainStatus") == 0
}
