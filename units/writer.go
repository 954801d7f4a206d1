package units

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
)

const (
	controlGroupRoot = "/sys/fs/cgroup"
	// maxWriterParts bounds the requests for one unit.
	maxWriterParts = 64
)

// Writer describes a unit together with its subunits, the service of a socket, and the units that a target starts. It leaves out the
// others, and the jobs of timers and paths.
func (s *System) Writer(ctx context.Context, unit string, others []string) (found serviceunit.Writer, _ error) {
	session, err := s.link.session(ctx)
	parts := []string{unit}
	for i := 0; err == nil && i < min(len(parts), maxWriterParts); i++ {
		var related []string
		related, err = session.addWriter(ctx, &found, parts[i], i > 0)
		for _, part := range related {
			if mayKill(part) && !strings.HasPrefix(part, "systemd-") && !slices.Contains(others, part) {
				parts = lists.AppendNew(parts, part)
			}
		}
	}
	slice := serviceunit.SliceFor(unit)
	isInSlice := func(group string) bool { return strings.Contains(group, "/"+slice+"/") }
	found.IsClient = slices.Contains(others, slice) && !slices.ContainsFunc(found.Groups, isInSlice)
	if err != nil {
		return found, fmt.Errorf("read the settings of %s: %w", unit, err)
	}

	return found, nil
}

// addWriter adds one unit, and returns its parts.
func (s *session) addWriter(ctx context.Context, w *serviceunit.Writer, unit string, isPart bool) (parts []string, _ error) {
	names := []string{"Unit.Id", "Unit.ActiveState", "Unit.SubState", "Unit.InactiveExitTimestamp", "Unit.ConsistsOf", "Unit.TriggeredBy"}
	switch unitType(unit) {
	case "service":
		names = append(names, "Service.Slice", "Service.User", "Service.ExecMainStartTimestamp", "Service.EnvironmentFiles",
			"Service.WorkingDirectory", "Service.StateDirectory", "Service.ReadWritePaths", "Service.BindPaths")
	case "socket":
		names = append(names, "Unit.Triggers")
	case "target":
		if !isPart { // a target of the system, such as network-online.target, starts nothing of this service
			names = append(names, "Unit.Wants", "Unit.Requires")
		}
	case "slice":
	default:
		return nil, nil
	}
	found, err := s.unitProperties(ctx, unit, names...)
	if err != nil || isPart && slices.ContainsFunc(value[[]string](found, "TriggeredBy"), serviceunit.StartsJobs) {
		return nil, err
	}
	switch id := value[string](found, "Id"); unitType(unit) {
	case "service":
		w.Groups = append(w.Groups, controlGroupRoot+sliceGroup(value[string](found, "Slice"))+"/"+escapeGroup(id))
		w.Users = lists.AppendNew(w.Users, cmp.Or(value[string](found, "User"), "0"))
		name, _, _ := strings.Cut(strings.TrimSuffix(id, ".service"), "@")
		w.Folders = append(w.Folders, "/var/lib/"+name, "/var/spool/"+name) // the only hint for many daemons of root
		w.Folders = append(w.Folders, writableFolders(found)...)
		w.ReadsTerm = w.ReadsTerm || slices.ContainsFunc(firstFields(found, "EnvironmentFiles"), func(file string) bool {
			return strings.HasSuffix(file, "/role.env")
		})
		noteRun(w, found)
	case "slice":
		w.Groups = append(w.Groups, controlGroupRoot+sliceGroup(id))
		noteRun(w, found)
	}

	return related(found, "ConsistsOf", "Triggers", "Wants", "Requires"), nil
}

// noteRun prefers the start of the main process, because what ExecStartPre= prepares is not the work of the service.
func noteRun(w *serviceunit.Writer, found propertyValues) {
	switch isActive := !slices.Contains([]string{"inactive", "failed"}, value[string](found, "ActiveState")); {
	case isActive && !w.IsActive:
		w.IsActive = true
		w.Started = time.Time{}
	case !isActive && w.IsActive:
		return
	}
	w.IsPreparing = w.IsPreparing || slices.Contains([]string{"condition", "start-pre"}, value[string](found, "SubState"))
	usec := max(value[uint64](found, "ExecMainStartTimestamp"), value[uint64](found, "InactiveExitTimestamp"))
	if started := time.UnixMicro(int64(usec)); usec != 0 && (w.Started.IsZero() || started.Before(w.Started)) { //nolint:gosec // a time of day
		w.Started = started
	}
}

func writableFolders(found propertyValues) []string {
	folders := lists.Map(value[[]string](found, "StateDirectory"), func(name string) string { return filepath.Join("/var/lib", name) })
	named := slices.Concat(value[[]string](found, "ReadWritePaths"), firstFields(found, "BindPaths"))
	for _, folder := range append(named, value[string](found, "WorkingDirectory")) {
		if folder = strings.TrimLeft(folder, "-+!"); filepath.IsAbs(folder) {
			folders = append(folders, filepath.Clean(folder))
		}
	}

	return folders
}

// firstFields returns the text with which each structure of a list begins.
func firstFields(found propertyValues, name string) []string {
	return lists.FilterMap(value[[][]any](found, name), func(fields []any) (string, bool) {
		text, isText := fields[0].(string)

		return text, isText
	})
}
