// Command cssc-generator writes the level targets. systemd runs it before it starts any unit, and
// again at each daemon-reload. See systemd.generator(7) and cssc-generator(8).
package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/release"
	"github.com/cssc-ha/cssc/internal/linux/watchdog"
	"github.com/cssc-ha/cssc/internal/move/oldunits"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/units"
)

func main() {
	if slices.Equal(os.Args[1:], []string{"--version"}) {
		_, _ = fmt.Fprintln(os.Stdout, "cssc-generator", release.Version())

		return
	}
	debug.SetGCPercent(gcPercent)
	kernel, err := os.OpenFile("/dev/kmsg", os.O_WRONLY, 0)
	warn := io.Writer(os.Stderr)
	if err == nil {
		warn = io.MultiWriter(os.Stderr, kernelLogWriter{kernel})
	}
	os.Exit(run(os.Args[1:], "/", warn))
}

// gcPercent makes the garbage collector run rarely. Each boot waits for this short process, and its
// input is bounded.
const gcPercent = 800

// kernelLogWriter writes each message to the kernel log as a warning.
type kernelLogWriter struct{ out io.Writer }

func (k kernelLogWriter) Write(text []byte) (int, error) {
	_, _ = fmt.Fprintf(k.out, "<4>%s", text) // the message is also on stderr

	return len(text), nil
}

// run writes the units to the first of the three directories that systemd passes, overrides to the second, and placeholders to the
// third. An invalid configuration is not a failure: without the targets the boot could hang, so they get the default levels.
func run(args []string, root string, warn io.Writer) int {
	if len(args) != 3 {
		_, _ = fmt.Fprintln(warn, "cssc-generator: want three directories, see systemd.generator(7); this program is started by systemd")

		return 2
	}
	loaded, valid := configuration(root, warn)
	files, late := machineFiles(root, new(loaded.Merged()))
	var masks []string
	early := map[string]string{}
	for _, own := range loaded.WithGroups() {
		ofGroup, replacements, unneeded := groupFiles(root, own, activeconfig.Foreign(&loaded, own.Group), warn)
		maps.Copy(early, replacements)
		masks = append(masks, unneeded...)
		for name, text := range ofGroup { // a section may be repeated, so each group can add its dependencies to a file
			files[name] += text
		}
	}
	maps.Copy(early, units.MemberShadows(root, files))
	err := errors.Join(writeMasks(args[1], masks), writeFiles(args[1], early), writeFiles(args[0], files), writeFiles(args[2], late))
	for _, own := range loaded.WithGroups() {
		if err == nil && valid { // last, because it vouches for the others
			err = write(filepath.Join(args[0], activeconfig.Marker(own)), markerText)
		}
	}
	if err != nil {
		_, _ = fmt.Fprintf(warn, "cssc-generator: write unit: %v\n", err)

		return 1
	}

	return 0
}

// groupFiles returns the targets of one group, and what makes units their members.
func groupFiles(
	root string, loaded *config.Config, foreign map[string]string, warn io.Writer,
) (files, early map[string]string, masks []string) {
	addresses, resources, members := generatedUnits(loaded)
	listed := units.Listed(activeconfig.Services(loaded))
	listed.Foreign = foreign
	ranges := units.LevelRangesOf(loaded.Levels)
	installed := listed.Scan(root, members...)
	generated := units.Generate(ranges, installed)
	for _, finding := range generated.Findings {
		_, _ = fmt.Fprintf(warn, "cssc-generator: %s\n", finding)
	}
	files, masks = listed.Generate(root)
	maps.Copy(files, generated.Files)
	maps.Copy(files, units.RoleConditions(installed))
	maps.Copy(files, units.StopConditions(installed, listed.Stopped))
	maps.Copy(files, installed.UnlistedConditions())
	maps.Copy(files, installed.GenerateGroupVariable())
	maps.Copy(files, units.GenerateAddresses(addresses))
	maps.Copy(files, installed.GenerateAddressProcesses(addresses))
	maps.Copy(files, units.GenerateResources(resources))
	if activeconfig.NeedsGuard(loaded) {
		maps.Copy(files, units.GenerateGuard(ranges, installed, loaded.Mastership.Lease))
	}

	return files, installed.Replacements(), slices.Concat(masks, installed.IgnoredLinks())
}

// machineFiles returns what a node has once for all groups.
func machineFiles(root string, loaded *config.Config) (files, late map[string]string) {
	files = units.GenerateWaits(awaitedChecks(*loaded))
	maps.Copy(files, units.GenerateAddressSettings(loaded.ARPRate()))
	if _, err := os.Stat(filepath.Join(root, names.StateDir, names.MigrationName)); err == nil || loaded.HasStandIn() {
		maps.Copy(files, units.GenerateKeptServices(oldunits.OfKeepalived(root)))
	}
	maps.Copy(files, units.GenerateRetirement(oldunits.OfMove(root)))
	if loaded.HasStandIn() {
		var standIn map[string]string
		standIn, late = units.GenerateStandIn(root, oldunits.OfKeepalived(root))
		maps.Copy(files, standIn)
	}
	if usesWatchdog(root, loaded) {
		files[units.GuardDeviceDropIn] = units.GenerateGuardDevice()
	}

	return files, late
}

// generatedUnits returns the addresses and resources of this node, and their units as members of the targets.
func generatedUnits(loaded *config.Config) (addresses []units.Address, resources []units.Resource, members []units.GeneratedMember) {
	for _, r := range loaded.Resources {
		resources = append(resources, units.Resource{
			Unit: r.Unit(), Monitor: r.Monitor(), Target: r.Target, OrderOnly: !loaded.Levels.Eligible, Group: loaded.Group,
			IsIndependent: r.IsOfAllNodes() && loaded.Levels.Components[r.Unit()].OnFailure == levels.PolicyContinue,
		})
	}
	if loaded.Levels.Eligible {
		for _, a := range loaded.Addresses {
			addresses = append(addresses, units.Address{
				Unit: a.Unit(), IP: a.IP, Interface: a.Interface, Target: a.Target, Fallback: a.Fallback, Label: a.Label, MAC: a.MAC,
				Source: a.Source, Group: loaded.Group,
			})
			for _, target := range a.Targets() {
				members = lists.AppendNew(members, units.GeneratedMember{Unit: a.Unit(), Target: target})
			}
		}
		for _, r := range loaded.Resources {
			members = append(members,
				units.GeneratedMember{Unit: r.Unit(), Target: r.Target}, units.GeneratedMember{Unit: r.Monitor(), Target: r.Target})
		}
	}

	return addresses, resources, members
}

func writeFiles(dir string, files map[string]string) error {
	for name, text := range files {
		if err := write(filepath.Join(dir, name), text); err != nil {
			return err
		}
	}

	return nil
}

// writeMasks creates links to /dev/null.
func writeMasks(dir string, masks []string) error {
	for _, name := range masks {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.Symlink(os.DevNull, path); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}

	return nil
}

// awaitedChecks returns the names of the checks with wait = true, by their units.
func awaitedChecks(loaded config.Config) map[string][]string {
	awaited := map[string][]string{}
	for _, check := range loaded.Checks {
		if check.Wait {
			awaited[check.Unit] = append(awaited[check.Unit], check.Name)
		}
	}

	return awaited
}

const markerText = `# Made by cssc-generator: the name tells cssc-agent which configuration the generated units are for.
[Unit]
Description=Marker of the active configuration of cssc
Documentation=man:cssc-generator(8)
RefuseManualStart=yes
`

// configuration loads the active configuration. If there is none and the files are not valid, it returns the default levels,
// and the services that can be read: their links would start them on every node.
func configuration(root string, warn io.Writer) (loaded config.Config, valid bool) {
	loaded, err := activeconfig.Load(filepath.Join(root, names.RunDir), filepath.Join(root, names.ConfigDir))
	if err == nil {
		return loaded, true
	}
	for line := range strings.Lines(err.Error()) {
		_, _ = fmt.Fprintf(warn, "cssc-generator: %s\n", strings.TrimSpace(line))
	}
	_, _ = fmt.Fprintln(warn, "cssc-generator: the configuration is not valid, so the default levels apply; check it with cssc verify")

	return config.Config{Levels: machine.DefaultConfig(""), Services: config.SalvageServices(filepath.Join(root, names.ConfigDir))}, false
}

func write(path, text string) error {
	err := os.WriteFile(path, []byte(text), 0o644)
	if os.IsNotExist(err) {
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		err = os.WriteFile(path, []byte(text), 0o644)
	}

	return err
}

// usesWatchdog reports whether the guard needs a hardware watchdog. An armed one stays in use after its key has been removed.
func usesWatchdog(root string, c *config.Config) bool {
	return c.Mastership.Watchdog != "" && activeconfig.NeedsGuard(c) ||
		watchdog.Node{RunDir: filepath.Join(root, names.RunDir)}.LoadState().Device != ""
}
