package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
)

const module = "github.com/cssc-ha/cssc"

// record is one line of "go test -json"; see "go doc test2json".
type record struct {
	Action      string
	Package     string
	ImportPath  string // set instead of Package in build output
	FailedBuild string
	Test        string
	Output      string
}

// test is a package if the name is empty.
type test struct{ pkg, name string }

// folder returns the package as one types it.
func (t test) folder() string { return strings.Replace(t.pkg, module, ".", 1) }

// parent returns the name without its subtests. A subtest may depend on the ones before it, so it is repeated together with them.
func (t test) parent() string {
	name, _, _ := strings.Cut(t.name, "/")

	return name
}

// failure is a failed test with its last messages.
type failure struct {
	test

	messages []string
	// isUnfinished reports that the process has ended during the test. A goroutine of an earlier test may have been the cause.
	isUnfinished bool
}

// toRepeat returns the test that shows the failure again, or "" for the whole package.
func (f failure) toRepeat() string {
	if f.isUnfinished {
		return ""
	}

	return f.parent()
}

// results reads the output of one stage.
type results struct {
	// show gets the whole output of a test that has failed or was skipped, and ended each test that has passed.
	show  func(text string)
	ended func(name string)
	// isInterrupted ends the reading, because the interrupt itself makes tests fail.
	isInterrupted func() bool
	// oldest is the name of the test that has run for the longest time. Only this field may be read while the stage runs.
	oldest  atomic.Value
	running []test

	passed, failed, skipped int
	failures                []failure
	// other has the lines that are no record, such as all of a stage without Go tests.
	other   strings.Builder
	partial []byte
	output  map[test]*strings.Builder
}

var (
	// crashLine matches the start of a crash or a race.
	crashLine = regexp.MustCompile(`(?m)^(panic:|fatal error:|WARNING: DATA RACE).*(\n.*){0,20}`)
	// failureLine also matches a test's message. The end of the run repeats it for each failed test.
	failureLine = regexp.MustCompile(`(?m)^ +\w+\.go:\d+: .*(\n {8}.*){0,40}|` + crashLine.String())
)

// isNoCause reports whether a message is the end of a journal, which the lab prints for each node of a failed test, or names a seed.
func isNoCause(message string) bool {
	return strings.HasPrefix(strings.TrimSpace(message), "lab.go:") || strings.Contains(message, ": repeat with: ")
}

// isWaiting reports whether a parallel test has not begun. A crash leaves hundreds of those, which would hide its cause.
func isWaiting(output string) bool {
	return strings.Contains(output, "=== PAUSE") && !strings.Contains(output, "=== CONT")
}

const (
	repeated     = 4
	repeatedText = 4000
)

func (r *results) Write(data []byte) (int, error) {
	if r.isInterrupted() {
		return len(data), nil
	}
	r.partial = append(r.partial, data...)
	for {
		line, rest, isWhole := bytes.Cut(r.partial, []byte("\n"))
		if !isWhole {
			return len(data), nil
		}
		if one := (record{}); json.Unmarshal(line, &one) == nil && one.Action != "" {
			r.add(one)
		} else {
			r.other.WriteString(string(line) + "\n")
		}
		r.partial = rest
	}
}

// otherOutput returns what no test has printed.
func (r *results) otherOutput() string { return r.other.String() + string(r.partial) }

func (r *results) add(one record) {
	key := test{cmp.Or(one.Package, one.ImportPath), one.Test}
	r.track(one.Action, key)
	switch one.Action {
	case "start", "run", "output", "build-output":
		if r.output[key] == nil {
			r.output[key] = &strings.Builder{}
		}
		r.output[key].WriteString(one.Output)
	case "pass", "fail", "skip":
		if one.Test == "" {
			r.endPackage(one, key)
		} else {
			r.endTest(one, key)
		}
		delete(r.output, key)
	}
}

// track keeps the tests that run in the order of their beginnings, so that a test which hangs comes first.
func (r *results) track(action string, key test) {
	switch action {
	case "run", "cont":
		r.running = append(r.running, key)
	case "pause", "pass", "fail", "skip":
		r.running = slices.DeleteFunc(r.running, func(other test) bool { return other == key || key.name == "" && other.pkg == key.pkg })
	default:
		return
	}
	if len(r.running) == 0 {
		r.oldest.Store("")
	} else {
		r.oldest.Store(r.running[0].name)
	}
}

func (r *results) text(key test) string {
	if r.output[key] == nil {
		return ""
	}

	return r.output[key].String()
}

func (r *results) endTest(one record, key test) {
	switch one.Action {
	case "pass":
		r.passed++
		r.ended(key.name)
	case "skip":
		r.skipped++
		r.show(fmt.Sprintf("SKIP %s %s\n%s", key.folder(), key.name, r.text(key)))
	default:
		r.fail(failure{test: key}, r.text(key))
	}
}

// endPackage finds the failures that no test has reported: a failed build, a panic, a timeout or an exit.
func (r *results) endPackage(one record, key test) {
	if one.Action != "fail" {
		return
	}
	for _, other := range slices.SortedFunc(maps.Keys(r.output), func(a, b test) int { return cmp.Compare(a.name, b.name) }) {
		if other.pkg == key.pkg && other.name != "" && !isWaiting(r.text(other)) {
			r.fail(failure{test: other, isUnfinished: true}, r.text(other)+r.text(key))
		}
	}
	text := r.text(test{pkg: one.FailedBuild}) + r.text(key)
	if slices.ContainsFunc(r.failures, func(f failure) bool { return f.pkg == key.pkg }) {
		r.show(text)
	} else {
		r.fail(failure{test: key}, text)
	}
}

func (r *results) fail(f failure, output string) {
	r.failed++
	r.show(fmt.Sprintf("FAIL %s %s\n%s", f.folder(), f.name, output))
	messages := slices.DeleteFunc(failureLine.FindAllString(output, -1), isNoCause)
	if f.isUnfinished && !crashLine.MatchString(output) || f.name == "" && len(messages) == 0 {
		messages = []string{lastLines(output)}
	}
	for _, message := range messages[max(len(messages)-repeated, 0):] {
		f.messages = append(f.messages, message[:min(len(message), repeatedText)])
	}
	r.failures = append(r.failures, f)
}

// lastLines returns the end of a command's output, where the cause of its failure usually is.
func lastLines(output string) string {
	const most = 20
	lines := strings.Split(strings.TrimSpace(output), "\n")

	return strings.Join(lines[max(len(lines)-most, 0):], "\n")
}
