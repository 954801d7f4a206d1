package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// isPassedOn reports whether a variable is one for the server, and not one that describes this process or its user.
func isPassedOn(variable string) bool {
	return !regexp.MustCompile(`^(HOME|USER|LOGNAME|SHELL|NOTIFY_SOCKET|SYSTEMD_EXEC_PID|(WATCHDOG|MEMORY_PRESSURE|PG_OOM_ADJUST)_\w+)=`).
		MatchString(variable)
}

// takeEnvironment returns the unit's variables for the server. It removes those of libpq, which would also change this
// program's connections.
func takeEnvironment() []string {
	all := os.Environ()
	for _, variable := range all {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "PG") {
			_ = os.Unsetenv(name) // the name is valid
		}
	}

	return slices.DeleteFunc(all, func(variable string) bool { return !isPassedOn(variable) })
}

// addEnvironment gives a command the variables of the server: those of the unit, and those of Debian's file.
func (i *installation) addEnvironment(command *exec.Cmd) error {
	var text []byte
	if i.debianUnit() != "" {
		var err error
		text, err = asOwner(&i.owner, func() ([]byte, error) { return os.ReadFile(filepath.Join(filepath.Dir(i.ConfigFile), "environment")) })
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("read the server's environment: %w", err)
		}
	}
	command.Env = slices.Concat(command.Env, []string{"LC_ALL=", "PG_OOM_ADJUST_FILE=/proc/self/oom_score_adj"},
		i.environment, parseDebianEnvironment(string(text)))

	return nil
}

// prepareLikeServer gives a command the variables of the server, and sends its output to the journal.
func (i *installation) prepareLikeServer(command *exec.Cmd) error {
	command.Stdout = os.Stdout
	command.Stderr = os.Stderr

	return i.addEnvironment(command)
}

// parseDebianEnvironment reads lines in the syntax of postgresql.conf, and skips all others.
func parseDebianEnvironment(text string) []string {
	var variables []string
	pattern := regexp.MustCompile(`(?m)^[ \t]*(\w+)[ \t]*[= \t][ \t]*(?:'((?:[^'\\\n]|''|\\.)*)'|([^\s#'=]+))[ \t\r]*(?:#.*)?$`)
	for _, match := range pattern.FindAllStringSubmatch(text, -1) {
		value := regexp.MustCompile(`\\(.)|'(')`).ReplaceAllString(match[2], "$1$2")
		variables = append(variables, match[1]+"="+value+match[3])
	}

	return variables
}

// serviceProperty reads a property of a service as JSON, because systemctl prints values ambiguously.
func serviceProperty[Value any](ctx context.Context, unit, name string) (Value, error) {
	var reply struct {
		Data Value `json:"data"`
	}
	object := regexp.MustCompile(`[^A-Za-z0-9]`).ReplaceAllStringFunc(unit, func(text string) string { return fmt.Sprintf("_%x", text) })
	text, err := output(exec.CommandContext(ctx, "busctl", "--json=short", "get-property", "org.freedesktop.systemd1",
		"/org/freedesktop/systemd1/unit/"+object, "org.freedesktop.systemd1.Service", name))
	if err == nil {
		err = json.Unmarshal([]byte(text), &reply)
	}
	if err != nil {
		return reply.Data, fmt.Errorf("read %s= of %s: %w", name, unit, err)
	}

	return reply.Data, nil
}

// keepEnvironment gives the units the variables of the distribution's unit.
func (i *installation) keepEnvironment(ctx context.Context) error {
	unit := i.formerUnit(ctx)
	if unit == "" {
		return nil
	}
	variables, err := serviceProperty[[]string](ctx, unit, "Environment")
	if err != nil {
		return err
	}
	files, err := serviceProperty[[][2]any](ctx, unit, "EnvironmentFiles")
	if err != nil {
		return err
	}

	return writeDropIns("50-environment.conf", environmentSection(variables, files))
}

// environmentSection returns the lines for a unit. Each file is a path, and whether it may be missing.
func environmentSection(variables []string, files [][2]any) string {
	text := []byte("[Service]\n")
	for _, variable := range variables {
		if isPassedOn(variable) {
			text = fmt.Appendf(text, "Environment=%q\n", variable)
		}
	}
	for _, file := range files {
		text = fmt.Appendf(text, "EnvironmentFile=%s%s\n", map[any]string{true: "-"}[file[1]], file[0])
	}

	return string(text)
}

// writeDropIns writes a file for both units. systemd expands no specifier in its text.
func writeDropIns(name, text string) error {
	text = "# Written by cssc-postgresql(8).\n" + strings.ReplaceAll(text, "%", "%%")
	for _, unit := range []string{mainUnit, spareUnit} {
		if err := replaceFile(dropInPath(unit, name), []byte(text), publicMode, true); err != nil {
			return err
		}
	}

	return nil
}

func dropInPath(unit, name string) string { return unitDirectory + "/" + unit + ".d/" + name }
