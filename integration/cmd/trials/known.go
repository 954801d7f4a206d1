package main

import (
	"errors"
	"fmt"
	"io/fs"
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

// countKnown counts the known failures of the simulation and of the comparison.
func countKnown(top fs.FS) (histories, rows int, err error) {
	files, globErr := fs.Glob(top, "internal/simulation/testdata/known/*.history")
	text, err := fs.ReadFile(top, "integration/compare/known-failures.txt")
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}

	return len(files), len(dataLines(string(text))), errors.Join(globErr, err)
}
