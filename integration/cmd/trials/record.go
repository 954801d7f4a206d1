package main

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// result is the end of a run.
type result string

const (
	passed result = "passed"
	failed result = "failed"
	// excused is a failure that knownFile lists.
	excused result = "known"
	// cutOff is neither: the trial has reached its share of the budget.
	cutOff result = "cut-off"
)

// entry is the last run of a trial. The zero value stands for none.
type entry struct {
	result result
	commit string
	seed   uint64
	time   time.Time
	// took is a lower bound after a run that was cut off.
	took time.Duration
}

func (e entry) hasFailed() bool { return e.result == failed || e.result == excused }

// record has the entries by the names of their trials.
type record map[string]entry

const recordHeader = "# The last run of each trial: name, result, commit, seed, time, duration. \"make trials\" and \"make release-check\" write it.\n"

// add enters a run. One that was cut off repairs no failure, and leaves the trial in its place in the queue for one more attempt.
func (r record) add(name string, run entry) {
	if last := r[name]; run.result == cutOff {
		run.took = max(run.took, last.took)
		if last.result != cutOff {
			run.time = last.time
		}
		if last.hasFailed() {
			run.result, run.commit, run.seed = last.result, last.commit, last.seed
		}
	}
	r[name] = run
}

// merge enters the runs of a text, unless the record has later ones.
func (r record) merge(text string) error {
	for _, line := range dataLines(text) {
		fields := strings.Fields(line)
		if len(fields) != 6 || !slices.Contains([]result{passed, failed, excused, cutOff}, result(fields[1])) {
			return fmt.Errorf("line %q: want name, result, commit, seed, time and duration", line)
		}
		seed, seedErr := strconv.ParseUint(fields[3], 10, 64)
		at, timeErr := time.Parse(time.RFC3339, fields[4])
		took, err := time.ParseDuration(fields[5])
		if err = errors.Join(seedErr, timeErr, err); err != nil {
			return fmt.Errorf("line %q: %w", line, err)
		}
		if last := r[fields[0]]; at.After(last.time) || at.Equal(last.time) && took >= last.took {
			r[fields[0]] = entry{result(fields[1]), fields[2], seed, at, took}
		}
	}

	return nil
}

func (r record) String() string {
	var text strings.Builder
	text.WriteString(recordHeader)
	for _, name := range slices.Sorted(maps.Keys(r)) {
		e := r[name]
		fmt.Fprintf(&text, "%-52s %-7s %s %10d %s %v\n", name, e.result, e.commit, e.seed, e.time.UTC().Format(time.RFC3339), e.took)
	}

	return text.String()
}

// loadRecord merges those of the files that exist, and keeps only the entries of the trials.
func loadRecord(trials []trial, files ...string) (record, error) {
	r := record{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err == nil {
			err = r.merge(string(text))
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("read %s: %w; correct or delete the line", file, err)
		}
	}
	maps.DeleteFunc(r, func(name string, _ entry) bool { return !hasTrial(trials, name) })

	return r, nil
}

// save writes in place, so that the file keeps its owner under sudo.
func (r record) save(file string) error { return os.WriteFile(file, []byte(r.String()), 0o644) }

func hasTrial(trials []trial, name string) bool {
	return slices.ContainsFunc(trials, func(t trial) bool { return t.name == name })
}

// dataLines returns the lines that are neither empty nor comments.
func dataLines(text string) []string {
	var all []string
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			all = append(all, line)
		}
	}

	return all
}
