package main

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
)

// The places of the histories, plans and rows that knownFile lists.
const (
	knownHistories = "internal/simulation/testdata/known"
	knownPlans     = "serfcmm/election/sim/testdata/known"
	knownRows      = "integration/compare/known-losses.txt"
)

// knownTrials has the texts of the known failures by the names of their trials.
type knownTrials map[string][]string

func readKnownTrials(top fs.FS, trials []trial) (knownTrials, error) {
	text, err := fs.ReadFile(top, knownFile)
	if err != nil {
		return nil, err
	}
	known, format := knownTrials{}, regexp.MustCompile(`^(\S+)\s+"(.*?\S.*?)"\s+[^"]+$`)
	for _, line := range dataLines(string(text)) {
		if regexp.MustCompile(`^([\[(]|(history|plan|row|cell):)`).MatchString(line) {
			continue
		}
		match := format.FindStringSubmatch(line)
		if match == nil || !hasTrial(trials, match[1]) {
			return nil, fmt.Errorf("%s: line %q: want the name of a trial, a text of its failure in double quotes, and the cause without any",
				knownFile, line)
		}
		known[match[1]] = append(known[match[1]], match[2])
	}

	return known, nil
}

// failurePattern matches the line of a failed test, with its name, and that of a failed seed of a search on real nodes.
const failurePattern = `(?m)^\s*--- FAIL: (\S+)|FAILED, see `

// classify returns the result of a failed run. It is excused if the log has a line with a known text for each failed test or seed.
func (k knownTrials) classify(name, log string) result {
	failures, lines := 0, 0
	for _, match := range regexp.MustCompile(failurePattern).FindAllStringSubmatch(log, -1) {
		if isParent := strings.Contains(log, "--- FAIL: "+match[1]+"/"); !isParent {
			failures++
		}
	}
	for line := range strings.Lines(log) {
		if slices.ContainsFunc(k[name], func(text string) bool { return strings.Contains(line, text) }) {
			lines++
		}
	}
	if lines < max(failures, 1) {
		return failed
	}

	return excused
}

// knownCounts has the known failures of the simulations, the comparison and the table of behavior. unsafe counts those with lost data or a
// second master.
type knownCounts struct{ histories, rows, cells, unsafe int }

func countKnown(top fs.FS) (knownCounts, error) {
	files, globErr := fs.Glob(top, knownHistories+"/*.history")
	plans, planErr := fs.Glob(top, knownPlans+"/*.plan")
	files = append(files, plans...)
	text, err := fs.ReadFile(top, knownRows)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}

	countRows := func(ceilings string) int {
		return len(regexp.MustCompile(`(?m)^[^#\s]+\s+failure\s+`+ceilings).FindAll(text, -1))
	}
	list, listErr := fs.ReadFile(top, knownFile)
	counts := knownCounts{len(files), countRows(""), strings.Count(string(list), "\ncell:"), countRows(`\S*\b(lost|two)=`)}
	for _, file := range files {
		history, readErr := fs.ReadFile(top, file)
		if err = errors.Join(err, readErr); regexp.MustCompile(`(?m)^(violates (nothing-lost|one-place)|# S\d)`).Match(history) {
			counts.unsafe++
		}
	}

	return counts, errors.Join(globErr, planErr, listErr, err)
}
