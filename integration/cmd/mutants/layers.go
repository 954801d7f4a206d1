package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// result is the outcome of one planted bug.
type result struct {
	mutant mutant
	// layer found the bug, with the test or invariant by; both are empty if it survives.
	layer, by string
	// histories is the number of simulated histories.
	histories uint64
	took      time.Duration
	err       error
}

// layer is a set of tests of one package.
type layer struct {
	name string
	args []string
}

func layerNames() []string {
	return []string{"scenarios", "tests", "explorer", "simulator", "simulation"}
}

const (
	election    = "serfcmm/election"
	simulation  = "internal/simulation"
	testTimeout = 5 * time.Minute
)

// runMutant plants one bug and runs the layers.
func runMutant(ctx context.Context, o options, m mutant) (r result) {
	r.mutant = m
	began := time.Now()
	defer func() { r.took = time.Since(began) }()
	dir, err := os.MkdirTemp("", "mutant-")
	if err != nil {
		r.err = err

		return r
	}
	defer func() { _ = os.RemoveAll(dir) }()
	overlay, err := plant(dir, m)
	if err != nil {
		r.err = err

		return r
	}
	for _, try := range stages(o, m) {
		if try(ctx, planted{o, dir, overlay}, &r); r.err != nil || r.layer != "" {
			break
		}
	}

	return r
}

// planted is a bug that the compiler gets by the overlay. Its programs are built into dir.
type planted struct {
	options

	dir, overlay string
}

// stage runs one or more layers, and enters what they find into the result.
type stage func(ctx context.Context, p planted, r *result)

// stages returns the stages that run the code with the bug, the fast ones first.
func stages(o options, m mutant) []stage {
	var tests, simulations []stage
	switch folder, _ := filepath.Split(m.file); folder {
	case watchdogDir, guardDir:
		return []stage{runOwnTests}
	case transportDir:
		return []stage{runTransportTests}
	case holderDir:
		tests, simulations = []stage{runOwnTests}, []stage{runSimulation}
	case roleDir:
		tests, simulations = []stage{runAgentTests}, []stage{runSimulation}
	default:
		tests, simulations = []stage{runTests}, []stage{runSimulator, runSimulation}
	}
	if o.simOnly {
		return simulations
	}

	return append(tests, simulations...)
}

// buildTests builds the tests of the package in the folder, and returns the program.
func (p planted) buildTests(ctx context.Context, folder string) (string, error) {
	binary := filepath.Join(p.dir, filepath.Base(folder)+".test")
	if out, err := command(ctx, "", "go", "test", "-c", "-vet=off", "-overlay", p.overlay, "-o", binary, "./"+folder); err != nil {
		return "", fmt.Errorf("build the tests: %w: %s", err, strings.TrimSpace(out))
	}

	return binary, nil
}

// runPackage runs the layers of the package in the folder, until one fails.
func (p planted) runPackage(ctx context.Context, r *result, folder string, list ...layer) {
	binary, err := p.buildTests(ctx, folder)
	if r.err = err; err != nil {
		return
	}
	runLayers(ctx, r, folder, binary, list...)
}

// runLayers runs the layers of a built package with the bug of the result switched on, until one fails.
func runLayers(ctx context.Context, r *result, folder, binary string, list ...layer) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(len(list))*testTimeout+time.Minute)
	defer cancel()
	for _, l := range list {
		args := append([]string{"-test.failfast", "-test.timeout", testTimeout.String()}, l.args...)
		if out, failed := commandWith(ctx, []string{bugVariable + "=" + r.mutant.name}, folder, binary, args...); failed != nil {
			r.layer, r.by = l.name, failedTest(out)

			return
		}
	}
}

// electionLayers returns the tests of the election, the fast ones first.
func electionLayers() []layer {
	return []layer{
		{"scenarios", []string{"-rapid.nofailfile", "-test.run", "Scenario"}},
		{"tests", []string{"-rapid.nofailfile", "-test.skip", "Scenario|Explore"}},
		{"explorer", []string{"-rapid.nofailfile", "-test.run", "Explore"}},
	}
}

// runTests runs the tests of the election.
func runTests(ctx context.Context, p planted, r *result) {
	if p.shared.has[r.mutant.name] {
		runLayers(ctx, r, election, p.shared.binary, electionLayers()...)
	} else {
		p.runPackage(ctx, r, election, electionLayers()...)
	}
}

// runOwnTests runs the tests of the package that has the bug.
func runOwnTests(ctx context.Context, p planted, r *result) {
	p.runPackage(ctx, r, filepath.Join(election, filepath.Dir(r.mutant.file)), layer{name: "tests"})
}

// runAgentTests runs the tests of the agent's loop and of its clusters.
func runAgentTests(ctx context.Context, p planted, r *result) {
	p.runPackage(ctx, r, "agent", layer{name: "tests"})
}

// command runs a program and returns all its output.
func command(ctx context.Context, dir, name string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, testTimeout+time.Minute)
	defer cancel()

	return commandWith(ctx, nil, dir, name, args...)
}

// commandWith is command without its time limit, and with additions to the environment.
func commandWith(ctx context.Context, env []string, dir, name string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), env...)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	err := cmd.Run()
	if ctx.Err() != nil {
		err = errors.Join(err, ctx.Err())
	}

	return out.String(), err
}

// failedTest returns the name of the first failed test, or the message that ended all.
func failedTest(out string) string {
	if failed := regexp.MustCompile(`(?m)^\s*--- FAIL: (\S+)`).FindStringSubmatch(out); failed != nil {
		return failed[1]
	}
	if panicked := regexp.MustCompile(`(?m)^panic: (.*)$`).FindStringSubmatch(out); panicked != nil {
		return "panic: " + panicked[1]
	}

	return firstLine(out)
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")

	return line
}
