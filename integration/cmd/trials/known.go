package main

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"
)

// readKnownTrials returns the causes of the known failures by the names of their trials.
func readKnownTrials(top fs.FS, trials []trial) (map[string]string, error) {
	text, err := fs.ReadFile(top, knownFile)
	if err != nil {
		return nil, err
	}
	known := map[string]string{}
	for _, line := range dataLines(string(text)) {
		name := strings.Fields(line)[0]
		known[name] = strings.TrimSpace(strings.TrimPrefix(line, name))
		if known[name] == "" || !hasTrial(trials, name) {
			return nil, fmt.Errorf("%s: line %q: want the name of a trial, and the cause", knownFile, line)
		}
	}

	return known, nil
}

// knownCounts has the known failures of the simulations and of the comparison. unsafe counts those with lost data or a second master.
type knownCounts struct{ histories, rows, unsafe int }

func countKnown(top fs.FS) (knownCounts, error) {
	files, globErr := fs.Glob(top, "internal/simulation/testdata/known/*.history")
	plans, planErr := fs.Glob(top, "serfcmm/election/sim/testdata/known/*.plan")
	files = append(files, plans...)
	text, err := fs.ReadFile(top, "integration/compare/known-failures.txt")
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}

	counts := knownCounts{len(files), len(dataLines(string(text))), len(regexp.MustCompile(`(?m)^[^#\s]+ \S*\b(lost|two)=`).FindAll(text, -1))}
	for _, file := range files {
		history, readErr := fs.ReadFile(top, file)
		if err = errors.Join(err, readErr); regexp.MustCompile(`(?m)^(violates (nothing-lost|one-place)|# S\d)`).Match(history) {
			counts.unsafe++
		}
	}

	return counts, errors.Join(globErr, planErr, err)
}
