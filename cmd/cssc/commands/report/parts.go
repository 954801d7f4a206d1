package report

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/report/bundle"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
	"github.com/cssc-ha/cssc/units"
)

// maxStateFiles limits the number of state files per directory.
const maxStateFiles = 64

// secretKeys returns all keys in the keyring files of this node, even if the agent would reject the
// file.
func secretKeys() [][]byte {
	var keys [][]byte
	for _, path := range []string{configuredFiles().Security.Keyring, names.Keyring} {
		text, err := readRegular(path)
		if err != nil {
			continue
		}
		for scanner := bufio.NewScanner(bytes.NewReader(text)); scanner.Scan(); {
			if key, err := keyring.ParseKey(strings.TrimSpace(scanner.Text())); err == nil {
				keys = append(keys, key)
			}
		}
	}

	return keys
}

// filePart is the content of a file.
func filePart(name, path string) bundle.Part {
	return redactedPart(name, path, func(data []byte) ([]byte, error) { return data, nil })
}

// readRegular reads a regular file up to the size limit of a part. It does not open pipes or
// devices.
func readRegular(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s: not a regular file", path)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()

	return io.ReadAll(io.LimitReader(file, reportPart+1))
}

// systemParts lists data about the kernel and the distribution.
func systemParts() []bundle.Part {
	var parts []bundle.Part
	for _, path := range []string{
		"/etc/os-release", "/proc/version", "/proc/cmdline", "/proc/uptime", "/proc/loadavg", "/proc/meminfo",
		"/proc/pressure/cpu", "/proc/pressure/io", "/proc/pressure/memory", "/proc/net/dev", "/proc/net/snmp", "/proc/self/mounts",
		"/sys/devices/system/clocksource/clocksource0/current_clocksource",
	} {
		parts = append(parts, filePart("system/"+strings.ReplaceAll(strings.Trim(path, "/"), "/", "-"), path))
	}

	return append(parts, bundle.Part{
		Name: "system/interfaces.txt", Source: "the network interfaces", Limit: reportPartTimeout,
		Collect: func(context.Context) ([]byte, error) { return interfaceLines() },
	})
}

func interfaceLines() ([]byte, error) {
	cards, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	var lines bytes.Buffer
	for _, card := range cards {
		addresses, _ := card.Addrs() // an interface without readable addresses is listed without them
		fmt.Fprintf(&lines, "%s mtu=%d flags=%s addresses=%v\n", card.Name, card.MTU, card.Flags, addresses)
	}

	return lines.Bytes(), nil
}

// isReportedState reports whether a file of the agent belongs in a report, also as NAME.damaged-N. Any other may hold a secret.
func isReportedState(name string) bool {
	name, _, _ = strings.Cut(name, ".damaged-")

	return slices.Contains([]string{
		"snapshot.json", "events.log", "config.json", "previous-config.json", "standby.json", "machine.json", "lease", "vice-lease",
		"fence-right", "pause", "role.env", "generated-members", "guard-members", "guard-watchdog", "userspace",
		"vote.json", "vote.data", "vote.spare", "state.json", "configuration.json", "fencing.json", "alerts.json", "unreported.json",
		"history", "log", "log.1", "migration.json", "peers.json", "watchdog-armed", "watchdog-resets.json", "forced-reboot", "standalone",
	}, name)
}

// stateParts lists the agent's state files without keys, and a listing of its directories.
func stateParts() []bundle.Part {
	parts := []bundle.Part{{
		Name: "files.txt", Source: "the names, sizes and modes in " + strings.Join([]string{names.ConfigDir, names.StateDir, names.RunDir}, ", "),
		Limit: reportPartTimeout,
		Collect: func(context.Context) ([]byte, error) {
			return directoryLines(names.ConfigDir, names.StateDir, names.RunDir), nil
		},
	}}
	dirs := map[string]string{}
	for prefix, dir := range map[string]string{"state": names.StateDir, "run": names.RunDir} {
		groups, _ := filepath.Glob(names.DirOf("*", dir)) // the pattern is valid
		for _, path := range append(groups, dir) {
			dirs[prefix+strings.TrimPrefix(path, dir)+"/"] = path
		}
	}
	for prefix, dir := range dirs {
		entries, _ := os.ReadDir(dir) // files.txt contains the error
		entries = slices.DeleteFunc(entries, func(entry fs.DirEntry) bool { return !entry.Type().IsRegular() || !isReportedState(entry.Name()) })
		for _, entry := range lists.Head(entries, maxStateFiles) {
			parts = append(parts, statePart(prefix+entry.Name(), filepath.Join(dir, entry.Name())))
		}
	}
	slices.SortFunc(parts, func(x, y bundle.Part) int { return strings.Compare(x.Name, y.Name) })

	return parts
}

// directoryLines lists the files in the directories, one per line.
func directoryLines(dirs ...string) []byte {
	var lines bytes.Buffer
	for _, dir := range dirs {
		count := 0
		_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			count++
			if count > 10*maxStateFiles {
				return fs.SkipAll
			}
			if err != nil {
				fmt.Fprintf(&lines, "%s: %v\n", path, err)

				return nil
			}
			if info, err := entry.Info(); err == nil {
				fmt.Fprintf(&lines, "%s %9d %s %s\n", info.Mode(), info.Size(), info.ModTime().Format(time.RFC3339), path)
			}

			return nil
		}) // the function lists each error and returns none
	}

	return lines.Bytes()
}

// unitParts lists the properties and jobs of PID 1, and the files and properties of each unit. All
// parts share one connection, which lasts until ctx ends.
func unitParts(ctx context.Context, listed []string) []bundle.Part {
	system := cli.ConnectSystemd(ctx)
	part := func(name, source string, collect func(ctx context.Context) ([]byte, error)) bundle.Part {
		return bundle.Part{Name: name, Source: source, Limit: cli.SystemTimeout, Collect: collect}
	}
	parts := []bundle.Part{
		part("systemd/properties.txt", "systemctl show", func(ctx context.Context) ([]byte, error) {
			properties, err := system.ManagerProperties(ctx)

			return propertyLines(properties), err
		}),
		part("systemd/jobs.txt", "systemctl list-jobs", func(ctx context.Context) ([]byte, error) {
			jobs, err := system.Jobs(ctx)

			return []byte(strings.Join(append(jobs, ""), "\n")), err
		}),
	}
	for _, name := range listed {
		file := strings.ReplaceAll(name, "/", "_")
		parts = append(parts,
			part("units/"+file+".properties.txt", "systemctl show "+shell.Quote(name), func(ctx context.Context) ([]byte, error) {
				properties, err := system.UnitProperties(ctx, name)

				return propertyLines(properties), err
			}),
			part("units/"+file+".txt", "systemctl cat "+shell.Quote(name), func(ctx context.Context) ([]byte, error) {
				properties, err := system.UnitProperties(ctx, name)
				if err != nil {
					return nil, err
				}

				return unitFiles(properties)
			}),
		)
	}

	return parts
}

// propertyLines formats the properties, sorted, one per line. It quotes texts with blanks within lists, so that an argument with
// a line break stays in the line from which bundle.Secrets removes it.
func propertyLines(properties units.Properties) []byte {
	var lines bytes.Buffer
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		fmt.Fprintf(&lines, "%s=%s\n", name, propertyText(reflect.ValueOf(properties[name])))
	}

	return lines.Bytes()
}

func propertyText(value reflect.Value) string {
	for value.Kind() == reflect.Interface {
		value = value.Elem()
	}
	if value.Kind() != reflect.Slice {
		return fmt.Sprint(value)
	}
	parts := make([]string, value.Len())
	for i := range parts {
		parts[i] = propertyText(value.Index(i))
		if item := value.Index(i); reflect.TypeOf(item.Interface()) == reflect.TypeFor[string]() && strings.ContainsAny(parts[i], " \t\n\"'") {
			parts[i] = strconv.Quote(parts[i])
		}
	}

	return "[" + strings.Join(parts, " ") + "]"
}

// unitFiles returns the unit file and its drop-ins, each after its path.
func unitFiles(properties units.Properties) ([]byte, error) {
	paths, _ := properties["DropInPaths"].([]string)
	if path := properties.Text("FragmentPath"); path != "" {
		paths = append([]string{path}, paths...)
	}
	if len(paths) == 0 {
		return nil, fmt.Errorf("the unit has no file: %s", properties.Text("LoadState"))
	}
	var text bytes.Buffer
	for _, path := range paths {
		content, err := readRegular(path)
		fmt.Fprintf(&text, "# %s\n%s\n", path, content)
		if err != nil {
			fmt.Fprintf(&text, "# %v\n", err)
		}
	}

	return text.Bytes(), nil
}
