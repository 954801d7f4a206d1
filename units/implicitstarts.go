package units

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"
)

// pathOptions maps the options whose paths a unit needs to the directory of relative paths. systemd starts every mount
// unit on such a path with the unit.
func pathOptions() map[string]string {
	options := map[string]string{
		"StateDirectory": "/var/lib", "CacheDirectory": "/var/cache", "LogsDirectory": "/var/log",
		"ConfigurationDirectory": "/etc", "RuntimeDirectory": "/run",
	}
	for _, option := range []string{
		"RequiresMountsFor", "WantsMountsFor", "WorkingDirectory", "RootDirectory", "RootImage", "Where", "What",
		"ListenStream", "ListenDatagram", "ListenSequentialPacket", "ListenFIFO",
		"PathExists", "PathExistsGlob", "PathChanged", "PathModified", "DirectoryNotEmpty",
	} {
		options[option] = "/"
	}

	return options
}

// mountsFor returns the mount units for the paths of an option. Without a base, the option has no paths.
func (t *tree) mountsFor(value, base string) []string {
	if base == "" {
		return nil
	}
	var mounts []string
	for _, path := range appendNames(nil, value) {
		path, _, _ = strings.Cut(strings.TrimPrefix(path, "-"), ":")
		if base != "/" {
			path = filepath.Join(base, path)
		}
		for ; filepath.IsAbs(path) && path != "/"; path = filepath.Dir(path) {
			if mount := unit.UnitNamePathEscape(path) + ".mount"; t.has(mount) {
				mounts = append(mounts, mount)
			}
		}
	}

	return mounts
}

// udevWants returns the units that udev starts when a device appears.
func (t *tree) udevWants() (out []startedUnit) {
	dirs := []string{"/etc/udev/rules.d", "/run/udev/rules.d", "/usr/local/lib/udev/rules.d", "/usr/lib/udev/rules.d", "/lib/udev/rules.d"}
	for _, file := range t.overlay("*.rules", dirs...) {
		for _, name := range wantedByRules(string(t.readText(file))) { // an unreadable one starts nothing
			out = append(out, startedUnit{starter{kind: startedByRule, by: filepath.Base(file), path: file}, t.canonical(name)})
		}
	}

	return out
}

// wantedByRules returns the units that ENV{SYSTEMD_WANTS}="…" or += names. Names with substitutions are skipped.
func wantedByRules(text string) []string {
	var units []string
	for line := range strings.Lines(text) {
		if strings.HasPrefix(strings.TrimSpace(line), "#") {
			continue
		}
		for _, assignment := range strings.Split(line, "ENV{SYSTEMD_WANTS}")[1:] {
			operator, rest, _ := strings.Cut(assignment, `"`)
			if operator = strings.TrimSpace(operator); operator != "=" && operator != "+=" && operator != ":=" {
				continue
			}
			value, _, _ := strings.Cut(rest, `"`)
			units = appendNames(units, value)
		}
	}

	return slices.DeleteFunc(units, func(name string) bool { return strings.Contains(name, "$") || !hasUnitType(name) })
}
