// Package scriptenv gives a script the environment that it has under keepalived.
package scriptenv

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/cssc-ha/cssc/internal/move/oldunits"
)

// Umask keeps the files of a script private. That of keepalived is 0177, with which a script cannot use a directory that it creates.
const Umask = 0o077

// assignmentPattern matches a variable of an EnvironmentFile=. A value in quotes may have several lines.
var assignmentPattern = regexp.MustCompile(`(?m)^[ \t]*([A-Za-z_]\w*)[ \t]*=[ \t]*(?:'([^']*)'|"((?:[^"\\]|\\[\s\S])*)"|(.*))`)

// wordPattern matches an assignment in Environment=, and quotedPattern a part of it in quotes.
var (
	wordPattern   = regexp.MustCompile(`(?:[^\s"']|` + quotedPattern.String() + `)+`)
	quotedPattern = regexp.MustCompile(`"((?:[^"\\]|\\.)*)"|'([^']*)'`)
)

// With returns what systemd gives every service, then the variables, and then those of keepalived's unit. The last value of a name counts.
func With(variables ...string) []string {
	return slices.Concat(slices.DeleteFunc(os.Environ(), isOfOwnUnit), variables, ofUnit("/"))
}

// ofUnit returns the variables of keepalived's unit below root. It reads files instead of asking systemd, because a check may run every
// second, and the package may be gone.
func ofUnit(root string) (variables []string) {
	files := []string{"/etc/default/keepalived", "/etc/sysconfig/keepalived"} // each distribution has one of them at most
	units := oldunits.OfKeepalived(root)
	name := units[len(units)-1]
	host, _ := os.Hostname()
	short, _, _ := strings.Cut(host, ".")
	expand := strings.NewReplacer("\\\n", " ", "%%", "%", "%H", host, "%l", short, "%n", name, "%N", strings.TrimSuffix(name, ".service"))
	for _, option := range optionsOf(root, name) {
		switch value := expand.Replace(option.Value); {
		case option.Name == "Environment" && value == "":
			variables = nil
		case option.Name == "Environment":
			for _, word := range wordPattern.FindAllString(value, -1) {
				variables = append(variables, unescape(quotedPattern.ReplaceAllString(word, "$1$2")))
			}
		case option.Name == "EnvironmentFile" && value == "":
			files = nil
		case option.Name == "EnvironmentFile":
			files = append(files, strings.TrimPrefix(value, "-"))
		}
	}
	for _, pattern := range files {
		paths, _ := filepath.Glob(filepath.Join(root, pattern))
		for _, path := range paths {
			text, _ := os.ReadFile(path) // the script says what it misses
			variables = append(variables, parse(string(text))...)
		}
	}

	return variables
}

// optionsOf returns the settings of a unit's file and of its drop-ins, in systemd's order.
func optionsOf(root, name string) (options []*unit.UnitOption) {
	paths := map[string]string{} // the unit's file has the empty key
	for _, dir := range []string{"lib", "usr/lib", "run", "etc"} {
		file := filepath.Join(root, dir, "systemd/system", name)
		if _, err := os.Stat(file); err == nil {
			paths[""] = file
		}
		dropIns, _ := filepath.Glob(file + ".d/*.conf")
		for _, path := range dropIns {
			paths[filepath.Base(path)] = path
		}
	}
	for _, key := range slices.Sorted(maps.Keys(paths)) {
		text, _ := os.ReadFile(paths[key])
		found, _ := unit.DeserializeOptions(bytes.NewReader(text))
		options = append(options, found...)
	}

	return options
}

// isOfOwnUnit reports whether a variable is meant for this process, and would mislead a service that a script starts.
func isOfOwnUnit(variable string) bool {
	return slices.ContainsFunc([]string{
		"GOMAXPROCS=", "NOTIFY_SOCKET=", "WATCHDOG_", "RUNTIME_DIRECTORY=", "JOURNAL_STREAM=", "INVOCATION_ID=", "SYSTEMD_EXEC_PID=",
		"MEMORY_PRESSURE_",
	}, func(prefix string) bool { return strings.HasPrefix(variable, prefix) })
}

func unescape(text string) string {
	return strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\$`, `$`, "\\`", "`", "\\\n", "").Replace(text)
}

func parse(text string) (variables []string) {
	for _, match := range assignmentPattern.FindAllStringSubmatch(text, -1) {
		variables = append(variables, match[1]+"="+match[2]+unescape(match[3])+strings.TrimSpace(match[4]))
	}

	return variables
}
