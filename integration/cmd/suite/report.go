package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// report returns the end of a run: the failures, the time of each stage, the number of tests, and last the commands that repeat what
// has failed.
func report(all []outcome, took time.Duration) string {
	var causes, commands []string
	var sum outcome
	var passedTests, failedTests, skippedTests int
	table := []string{"", fmt.Sprintf("%-13s %-11s %6s %6s %6s", "STAGE", "RESULT", "TIME", "CPU", "TESTS")}
	for _, o := range all {
		r := o.results
		table = append(table, row(o.stage.name, o, r.passed+r.failed+r.skipped))
		sum.cpu += o.cpu
		passedTests, skippedTests = passedTests+r.passed, skippedTests+r.skipped
		failedTests += len(r.failures)
		for _, f := range r.failures {
			causes = append(causes, "", strings.TrimSpace(fmt.Sprintf("failed in %s: %s %s", o.stage.name, f.folder(), f.name)))
			causes = append(causes, f.messages...)
			if command := "  " + o.stage.repeat(f.folder(), f.toRepeat()); !slices.Contains(commands, command) {
				commands = append(commands, command)
			}
		}
	}
	sum.took = took
	table = append(table, row("together", sum, passedTests+failedTests+skippedTests), "",
		fmt.Sprintf("%d passed, %d failed, %d skipped", passedTests, failedTests, skippedTests))
	if len(commands) > 0 {
		commands = append([]string{"", "To repeat what has failed, run:"}, commands...)
	} else if slices.ContainsFunc(all, func(o outcome) bool { return o.verdict != passed }) {
		table = append(table, "The run was interrupted, so it has not passed.")
	}

	return strings.Join(slices.Concat(causes, table, commands), "\n")
}

func row(name string, o outcome, tests int) string {
	line := fmt.Sprintf("%-13s %-11s", name, o.verdict)
	if o.verdict != notRun {
		line += fmt.Sprintf(" %6s %6s", clock(o.took), clock(o.cpu))
	}
	if tests > 0 {
		line += fmt.Sprintf(" %6d", tests)
	}

	return strings.TrimRight(line, " ")
}

// clock returns minutes and seconds.
func clock(d time.Duration) string {
	seconds := int(d.Round(time.Second).Seconds())

	return fmt.Sprintf("%d:%02d", seconds/60, seconds%60)
}
