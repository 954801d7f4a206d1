package main

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// firstSeed returns the seed after which the simulator's plans have what the bug needs.
func (m mutant) firstSeed() uint64 {
	switch {
	case strings.HasPrefix(m.name, fencingPrefix):
		return firstFencingSeed
	case strings.HasPrefix(m.name, "pause-"):
		return firstPauseSeed
	default:
		return 0
	}
}

// runSimulator runs the saved plans of the election's simulator, and then histories, ten times as many each time, until one breaks.
func runSimulator(ctx context.Context, p planted, r *result) {
	if p.most == 0 {
		return
	}
	binary, base := filepath.Join(p.dir, "sim"), r.mutant.firstSeed()
	if out, err := command(ctx, "", "go", "build", "-overlay", p.overlay, "-o", binary, "./integration/cmd/sim"); err != nil {
		r.err = fmt.Errorf("build the simulator: %w: %s", err, firstLine(out))

		return
	}
	plans, _ := filepath.Glob(filepath.Join(election, "sim/testdata/*.plan")) // the pattern is valid
	for _, plan := range plans {
		if out, err := command(ctx, "", binary, "-whole", "-plan", plan); err != nil && strings.Contains(out, "\nplan, for ") {
			r.layer, r.by = "simulator", filepath.Base(plan)

			return
		}
	}
	for first, count := uint64(1), uint64(300); first <= p.most; first, count = first+count, count*10 {
		count = min(count, p.most-first+1)
		out, err := command(ctx, "", binary, "-enough", "1", fmt.Sprint("-first=", base+first), fmt.Sprint("-histories=", count))
		if r.histories = first + count - 1; err == nil {
			continue
		}
		if found := failedSeeds(out); len(found) > 0 {
			r.layer, r.by, r.histories = "simulator", found[0].text, found[0].seed-base
		} else {
			r.err = fmt.Errorf("play histories: %w: %s", err, firstLine(out))
		}

		return
	}
}

// runSimulation runs histories of whole clusters of the real agent, until one fails with the bug and passes without it.
func runSimulation(ctx context.Context, p planted, r *result) {
	const batch = 50
	if p.clusters == 0 {
		return
	}
	binary, err := p.buildTests(ctx, simulation)
	if r.err = err; err != nil {
		return
	}
	for first := uint64(1); first <= p.clusters; first += batch {
		out, err := command(ctx, simulation, binary, p.historyFlags(first, min(batch, p.clusters-first+1))...)
		found := failedSeeds(out)
		if err != nil && len(found) == 0 {
			r.err = fmt.Errorf("simulate clusters: %w: %s", err, firstLine(out))

			return
		}
		for _, f := range found {
			args := append([]string{"test", "-vet=off", "."}, p.historyFlags(f.seed, 1)...)
			if _, err := command(ctx, simulation, "go", args...); err == nil {
				r.layer, r.by, r.histories = "simulation", f.text, f.seed

				return
			}
		}
	}
}

// historyFlags select random histories of the simulation. A run with -record shrinks none.
func (p planted) historyFlags(first, count uint64) []string {
	return []string{
		"-test.run=^TestRandomHistories$", "-record=" + filepath.Join(p.dir, "record"),
		fmt.Sprint("-first=", first), fmt.Sprint("-histories=", count),
	}
}

// failure is a history that has broken an invariant or ended its process.
type failure struct {
	seed uint64
	text string
}

// failedSeeds returns the failures in the output of the simulator or the simulation.
func failedSeeds(out string) (found []failure) {
	for _, match := range regexp.MustCompile(`(?m)^(?:\s+\w+\.go:\d+: )?seed (\d+):? (.*)$`).FindAllStringSubmatch(out, -1) {
		if seed, err := strconv.ParseUint(match[1], 10, 64); err == nil {
			found = append(found, failure{seed, match[2]})
		}
	}

	return found
}
