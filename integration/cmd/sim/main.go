// Command sim runs simulated histories of clusters of election machines, or prints one of them. After
// "go run ./integration/cmd/sim":
//
//	-histories 100000 -first 1   many, as fast as possible
//	-seed 4711                   one, which is reduced and printed if it breaks
//	-plan FILE                   one from its text
//
// The exit status is 1 if an invariant broke, and 2 if the run could not start. Among many histories, a known failure does not count.
package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election/sim"
)

// knownFolder has the plans of the known failures.
const knownFolder = "serfcmm/election/sim/testdata/known"

// options are the flags.
type options struct {
	histories, first uint64
	seed             uint64
	plan             string
	whole, tell      bool
	enough           int
}

func main() {
	debug.SetGCPercent(1600) // few objects live long, so rare collections allow a third more histories
	os.Exit(run(os.Args[1:], os.Stdout))
}

func run(args []string, out io.Writer) int {
	var o options
	flags := flag.NewFlagSet("sim", flag.ContinueOnError)
	flags.Uint64Var(&o.histories, "histories", 100_000, "number of histories")
	flags.Uint64Var(&o.first, "first", 1, "the seed of the first one")
	flags.Uint64Var(&o.seed, "seed", 0, "run only this seed")
	flags.StringVar(&o.plan, "plan", "", "run only the plan in this file")
	flags.IntVar(&o.enough, "enough", 10, "end after this number of broken histories")
	flags.BoolVar(&o.whole, "whole", false, "do not reduce a broken history")
	flags.BoolVar(&o.tell, "tell", false, "print the history although nothing broke")
	if err := flags.Parse(args); err != nil {
		return 2
	}
	switch {
	case o.plan != "":
		text, err := os.ReadFile(o.plan)
		if err != nil {
			say(out, "sim: %v\n", err)

			return 2
		}
		plan, err := sim.ParsePlan(string(text))
		if err != nil {
			say(out, "sim: %v\n", err)

			return 2
		}

		return runPlan(plan, o, out)
	case o.seed != 0:
		return runPlan(sim.Generate(o.seed), o, out)
	}

	return runSeeds(o, out)
}

// runPlan runs a plan. A broken one is reduced and printed with its text, which can become a scenario in
// serfcmm/election/sim/testdata.
func runPlan(plan sim.Plan, o options, out io.Writer) int {
	var r sim.Runner
	outcome := r.Run(plan)
	if outcome.Violation == nil {
		if o.tell {
			r.Trace(plan, out)
		}
		say(out, "nothing broke: %d steps, %d masterships, all agreed %v after healing\n", outcome.Steps, outcome.Masters, outcome.Agreed)

		return 0
	}
	if !o.whole {
		plan = sim.Shrink(plan, outcome.Violation)
	}
	r.Trace(plan, out)
	say(out, "\nplan, for serfcmm/election/sim/testdata:\n%s", plan.String())

	return 1
}

// say writes to the terminal. Errors are ignored, because they could not be reported.
func say(out io.Writer, format string, args ...any) { _, _ = fmt.Fprintf(out, format, args...) }

func runSeeds(o options, out io.Writer) int {
	known, err := sim.KnownFailures(knownFolder)
	if err != nil {
		say(out, "sim: %v\n", err)

		return 2
	}
	began := time.Now()
	report := sim.Batch{First: o.first, Count: o.histories, Workers: runtime.GOMAXPROCS(0), MaxFailures: o.enough, Known: known}.Run()
	took := time.Since(began)
	say(out, "%d histories, %d steps, %d masterships in %v: %.0f histories/s on %d processors\n",
		report.Histories, report.Steps, report.Masters, took.Round(time.Millisecond), float64(report.Histories)/took.Seconds(), runtime.GOMAXPROCS(0))
	for _, failure := range report.Known {
		say(out, "known failure, seed %d: %v\n", failure.Seed, failure.Violation)
	}
	if len(report.Failures) == 0 {
		say(out, "sometimes:\n%s", report.Rare.String())

		return 0
	}
	for _, failure := range report.Failures {
		say(out, "seed %d: %v\n    repeat: go run ./integration/cmd/sim -seed %[1]d\n", failure.Seed, failure.Violation)
	}

	return 1
}
