// Package scriptenv gives a script the environment that it has under keepalived.
package scriptenv

import (
	"os"
	"regexp"
	"slices"
	"strings"
)

// Umask keeps the files of a script private. That of keepalived is 0177, with which a script cannot use a directory that it creates.
const Umask = 0o077

// assignmentPattern matches a variable of an EnvironmentFile=. A value in quotes may have several lines.
var assignmentPattern = regexp.MustCompile(`(?m)^[ \t]*([A-Za-z_]\w*)[ \t]*=[ \t]*(?:'([^']*)'|"((?:[^"\\]|\\[\s\S])*)"|(.*))`)

// With returns what systemd gives every service, then the variables, and then those in the files of keepalived's unit.
// The last value of a name counts.
func With(variables ...string) []string {
	all := append(slices.DeleteFunc(os.Environ(), isOfOwnUnit), variables...)
	for _, path := range []string{"/etc/default/keepalived", "/etc/sysconfig/keepalived"} {
		text, _ := os.ReadFile(path) // each distribution has one of them at most
		all = append(all, parse(string(text))...)
	}

	return all
}

// isOfOwnUnit reports whether a variable is meant for this process, and would mislead a service that a script starts.
func isOfOwnUnit(variable string) bool {
	return slices.ContainsFunc([]string{
		"GOMAXPROCS=", "NOTIFY_SOCKET=", "WATCHDOG_", "RUNTIME_DIRECTORY=", "JOURNAL_STREAM=", "INVOCATION_ID=", "SYSTEMD_EXEC_PID=",
		"MEMORY_PRESSURE_",
	}, func(prefix string) bool { return strings.HasPrefix(variable, prefix) })
}

func parse(text string) (variables []string) {
	unescape := strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\$`, `$`, "\\`", "`", "\\\n", "").Replace
	for _, match := range assignmentPattern.FindAllStringSubmatch(text, -1) {
		variables = append(variables, match[1]+"="+match[2]+unescape(match[3])+strings.TrimSpace(match[4]))
	}

	return variables
}
