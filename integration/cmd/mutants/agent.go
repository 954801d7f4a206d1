package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

const (
	// allHistories is how many "make test-all" plays.
	allHistories = 2500
	// mustFind is how many of agentBugs the random histories must find.
	mustFind = 10
	// bugSwitch is the placeholder in the new text of agentBugs. bugVariable names the one that is switched on.
	bugSwitch   = "BUG"
	bugVariable = "CSSC_PLANTED_BUG"
	// playTimeout bounds one run of the random histories.
	playTimeout = 2 * time.Hour

	agentRow = "%-40s %-13s %-6s %6s %8s  %s\n"
)

// measureAgent builds the simulation once with all bugs, plays the random histories with each, and returns the exit status.
func measureAgent(ctx context.Context, p planted, bugs []mutant, out io.Writer) int {
	var binary string
	var err error
	if p.overlay, err = plantSwitched(p.dir, agentBugs()); err == nil { // any selection then gets the same build from the cache
		binary, err = p.buildTests(ctx, simulation)
	}
	if err != nil {
		say(out, "%v\n", err)

		return 2
	}
	play := func(bug string, first, count uint64) (string, error) {
		limited, cancel := context.WithTimeout(ctx, playTimeout)
		defer cancel()

		return commandWith(limited, []string{bugVariable + "=" + bug}, simulation, binary, append(p.historyFlags(first, count), "-stop")...)
	}

	return playBugs(bugs, p.most, play, out)
}

// plantSwitched writes an overlay with all bugs.
func plantSwitched(dir string, bugs []mutant) (string, error) {
	files := alteredFiles{}
	for _, m := range bugs {
		m.new = strings.ReplaceAll(m.new, bugSwitch, fmt.Sprintf("(plantedBug == %q)", m.name))
		path, err := files.alter(m)
		if err != nil {
			return "", err
		}
		files.addSwitch(path)
	}

	return files.write(dir)
}

// player plays random histories with a bug, or with none if that is empty, until one fails. It returns the output of the test.
type player func(bug string, first, count uint64) (string, error)

// playBugs prints the table, and returns the exit status.
func playBugs(bugs []mutant, histories uint64, play player, out io.Writer) int {
	say(out, agentRow, "planted bug", "area", "result", "seed", "time", "invariant")
	found, broken := 0, 0
	for _, m := range bugs {
		began := time.Now()
		f, err := search(m.name, histories, play)
		verdict, seed, by := "missed", "-", "-"
		switch {
		case err != nil:
			broken++
			verdict, by = "ERROR", err.Error()
		case f.seed != 0:
			found++
			verdict, seed = "found", fmt.Sprint(f.seed)
			by, _, _ = strings.Cut(f.text, ":")
		}
		area, _, _ := strings.Cut(m.name, "-")
		say(out, agentRow, m.name, area, verdict, seed, time.Since(began).Round(time.Second), by)
	}
	needed := min(mustFind, len(bugs))
	say(out, "\n%d of %d found in %d histories; at least %d must be\n", found, len(bugs), histories, needed)
	switch {
	case broken > 0:
		return 2
	case found < needed:
		return 1
	}

	return 0
}

// search returns the first history that fails with the bug and passes without it, or the zero value.
func search(bug string, histories uint64, play player) (failure, error) {
	for first := uint64(1); first <= histories; {
		f, err := play.firstFailure(bug, first, histories-first+1)
		if err != nil || f.seed == 0 {
			return failure{}, err
		}
		without, err := play.firstFailure("", f.seed, 1)
		if err != nil || without.seed == 0 {
			return f, err
		}
		first = max(first, f.seed) + 1
	}

	return failure{}, nil
}

// firstFailure returns the failure with the lowest seed, or the zero value. A run that fails without naming a seed is an error.
func (play player) firstFailure(bug string, first, count uint64) (failure, error) {
	out, err := play(bug, first, count)
	if err == nil {
		return failure{}, nil
	}
	found := failedSeeds(out)
	if len(found) == 0 {
		return failure{}, fmt.Errorf("simulate clusters: %w: %.300s", err, strings.Join(strings.Fields(out), " "))
	}

	return slices.MinFunc(found, func(a, b failure) int { return cmp.Compare(a.seed, b.seed) }), nil
}
