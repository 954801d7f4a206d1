package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

// stage is a command, or a call of "go test" if it has packages.
type stage struct {
	name, about string
	// command, flags and arguments are words with spaces between them. No shell reads them.
	command string
	// cleanup is a command that follows a stage which has not passed.
	cleanup string

	flags, arguments string
	// packages and except are patterns of the go command.
	packages, except []string
	// run and skip are whole names of tests.
	run, skip []string
	// needsRoot includes the tests with the build tag integration.
	needsRoot, isRace bool
	// isPart reports that the user has chosen one package, which has only some of the tests in run.
	isPart bool
}

const (
	// packageTimeout is the limit of one package's tests. With a low priority, they may wait for most of a run.
	packageTimeout, lowTimeout = "25m", "90m"
	// grace is the time that the processes of a stage get to end after an interrupt.
	grace = 10 * time.Second
)

func (s stage) hasTests() bool { return len(s.packages) > 0 }

func (s stage) tags() []string {
	if s.needsRoot {
		return []string{"-tags", "integration"}
	}

	return nil
}

// narrowed returns the stage with only this package and test. Either may be empty.
func (s stage) narrowed(pkg, test string) (stage, error) {
	if !s.hasTests() && pkg+test != "" {
		return s, fmt.Errorf("the stage %s has no Go tests; leave out PACKAGE and TEST", s.name)
	}
	s.isPart = pkg != "" && test == ""
	if pkg != "" {
		s.packages, s.except = []string{"./" + strings.TrimPrefix(pkg, "./")}, nil
	}
	if test != "" {
		s.run, s.skip = []string{test}, nil
	}

	return s, nil
}

// repeat returns the command that runs the stage again, or one package or test of it.
func (s stage) repeat(pkg, test string) string {
	command := "sudo make test STAGE=" + s.name
	if pkg != "" {
		command += " PACKAGE=" + pkg
	}
	if test != "" {
		command += " TEST=" + test
	}

	return command
}

// argv returns the command line of the stage.
func (s stage) argv(ctx context.Context, isLow bool) ([]string, error) {
	var argv []string
	timeout := packageTimeout
	if isLow {
		argv, timeout = []string{"nice", "-n", "19"}, lowTimeout
	}
	if !s.hasTests() {
		return append(argv, strings.Fields(s.command)...), nil
	}
	// Go's cache of results does not see the files that a child process reads, such as the sources of libcssc and the Python package.
	argv = slices.Concat(argv, []string{"go", "test", "-json", "-count=1", "-timeout", timeout}, s.tags(), strings.Fields(s.flags))
	if s.isRace {
		argv = append(argv, "-race")
	}
	if len(s.run) > 0 {
		argv = append(argv, "-run", wholeNames(s.run))
	}
	if len(s.skip) > 0 {
		argv = append(argv, "-skip", wholeNames(s.skip))
	}
	packages, err := s.listPackages(ctx)

	return slices.Concat(argv, packages, strings.Fields(s.arguments)), err
}

// wholeNames returns a pattern for -run or -skip. go test matches each part of a subtest's name by itself.
func wholeNames(names []string) string {
	var patterns []string
	for _, name := range names {
		patterns = append(patterns, "^"+strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^")+"$")
	}

	return strings.Join(patterns, "|")
}

func (s stage) listPackages(ctx context.Context) ([]string, error) {
	if len(s.except) == 0 {
		return s.packages, nil
	}
	var lists [2][]string
	for i, patterns := range [][]string{s.packages, s.except} {
		var complaints bytes.Buffer
		list := s.process(ctx, slices.Concat([]string{"go", "list", "-e"}, s.tags(), patterns))
		list.Stderr = &complaints
		output, err := list.Output()
		if err != nil {
			return nil, fmt.Errorf("list the packages: %w\n%s", err, &complaints)
		}
		lists[i] = strings.Fields(string(output))
	}

	return slices.DeleteFunc(lists[0], func(pkg string) bool { return slices.Contains(lists[1], pkg) }), nil
}

// process returns a process in a group of its own, which the end of ctx interrupts as a whole.
func (s stage) process(ctx context.Context, argv []string) *exec.Cmd {
	process := exec.CommandContext(ctx, argv[0], argv[1:]...)
	// The variables of the make that has started this program would override those of each make below it.
	process.Env = append(os.Environ(), "MAKEFLAGS=", "MAKELEVEL=")
	if s.isRace {
		// Without this option, every process that a test starts waits for a second before it exits.
		process.Env = append(process.Env, "CGO_ENABLED=1", "GORACE=atexit_sleep_ms=0")
	}
	process.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	process.Cancel = func() error { return syscall.Kill(-process.Process.Pid, syscall.SIGINT) }
	process.WaitDelay = grace

	return process
}
