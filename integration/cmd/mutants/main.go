// Command mutants plants bugs in serfcmm/election and the code around it, one at a time, and prints which layer
// of the tests finds each, and after what time. It changes no file of the tree: the compiler gets the altered
// file by an overlay.
//
// The fast layers come first: golden scenarios, tests and properties, the explorer, the election's simulator with a
// growing number of histories, and the simulation of whole clusters. The exit status is 1 if a bug survives all
// layers, and 2 if one could not be planted or built.
//
// With -agent it plants twelve plain bugs in the whole agent instead, and plays only the random histories of the
// simulation with each. The exit status is then 1 if they find fewer than ten, or miss one of a smaller selection.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

func main() { os.Exit(run(context.Background(), os.Args[1:], os.Stdout)) }

// options are the flags.
type options struct {
	only     *regexp.Regexp
	most     uint64
	clusters uint64
	parallel int
	list     bool
	simOnly  bool
	agent    bool
	// shared is no flag, and is set before the first bug runs.
	shared sharedTests
}

func parse(args []string, out io.Writer) (options, error) {
	var o options
	flags := flag.NewFlagSet("mutants", flag.ContinueOnError)
	flags.SetOutput(out)
	only := flags.String("only", "", "plant only the bugs whose names this pattern matches")
	flags.Uint64Var(&o.most, "histories", 300_000,
		fmt.Sprintf("maximum number of histories of the election's simulator; 0 skips it; with -agent, of the simulation (%d)", allHistories))
	flags.Uint64Var(&o.clusters, "clusters", 1000, "maximum number of histories of the simulation of whole clusters; 0 skips it")
	flags.IntVar(&o.parallel, "parallel", 2, "number of bugs to run at the same time")
	flags.BoolVar(&o.list, "list", false, "list the bugs, plant none")
	flags.BoolVar(&o.simOnly, "sim-only", false, "run only the simulator and the simulation")
	flags.BoolVar(&o.agent, "agent", false, "plant the bugs of the agent, and play the random histories of the simulation with each")
	if err := flags.Parse(args); err != nil {
		return o, fmt.Errorf("read the flags: %w", err)
	}
	hasHistories := false
	flags.Visit(func(f *flag.Flag) { hasHistories = hasHistories || f.Name == "histories" })
	if o.agent && !hasHistories {
		o.most = allHistories
	}
	var err error
	if o.only, err = regexp.Compile(*only); err != nil {
		return o, fmt.Errorf("read -only: %w", err)
	}

	return o, nil
}

func run(ctx context.Context, args []string, out io.Writer) int {
	o, err := parse(args, out)
	if err != nil {
		return 2
	}
	chosen := mutants()
	if o.agent {
		chosen = agentBugs()
	}
	if chosen = slices.DeleteFunc(chosen, func(m mutant) bool { return !o.only.MatchString(m.name) }); len(chosen) == 0 {
		say(out, "-only %s matches no bug; to see their names, use -list instead\n", o.only)

		return 2
	}
	if o.list {
		for _, m := range chosen {
			say(out, "%-36s %-13s %s\n", m.name, strings.TrimPrefix(m.file, "../../internal/"), m.why)
		}

		return 0
	}
	dir, err := os.MkdirTemp("", "mutant-")
	if err != nil {
		say(out, "%v\n", err)

		return 2
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if o.agent {
		return measureAgent(ctx, planted{options: o, dir: dir}, chosen, out)
	}

	return measureElection(ctx, o, dir, chosen, out)
}

// measureElection runs the layers with each bug, and returns the exit status.
func measureElection(ctx context.Context, o options, dir string, bugs []mutant, out io.Writer) int {
	if !o.simOnly {
		var err error
		if o.shared, err = buildShared(ctx, dir, bugs); err != nil {
			say(out, "%v\n", err)

			return 2
		}
	}

	return summary(all(ctx, o, bugs, out), out)
}

// say writes to the terminal. Errors are ignored, because they could not be reported.
func say(out io.Writer, format string, args ...any) { _, _ = fmt.Fprintf(out, format, args...) }

// all runs the bugs and prints a row for each at its end.
func all(ctx context.Context, o options, chosen []mutant, out io.Writer) []result {
	say(out, "%-36s %-10s %-44s %10s %8s\n", "planted bug", "layer", "found by", "histories", "after")
	var (
		lock    sync.Mutex
		wait    sync.WaitGroup
		results []result
	)
	queue := make(chan mutant) // closed below
	for range max(1, o.parallel) {
		wait.Go(func() {
			for m := range queue {
				r := runMutant(ctx, o, m)
				lock.Lock()
				results = append(results, r)
				say(out, "%s\n", r.row())
				lock.Unlock()
			}
		})
	}
	for _, m := range chosen {
		queue <- m
	}
	close(queue)
	wait.Wait()

	return results
}

// row returns the result as a line of the table.
func (r result) row() string {
	histories := ""
	if r.histories > 0 {
		histories = fmt.Sprint(r.histories)
	}
	layer, by := r.layer, r.by
	switch {
	case r.err != nil:
		layer, by = "ERROR", r.err.Error()
	case layer == "":
		layer, by = "SURVIVES", r.mutant.why
	}
	if len(by) > 44 && r.err == nil && r.layer != "" {
		by = by[:44]
	}

	return strings.TrimRight(fmt.Sprintf("%-36s %-10s %-44s %10s %7.1fs", r.mutant.name, layer, by, histories, r.took.Seconds()), " ")
}

func summary(results []result, out io.Writer) int {
	counts, survive, broken := map[string]int{}, 0, 0
	var slowest result
	for _, r := range results {
		switch {
		case r.err != nil:
			broken++
		case r.layer == "":
			survive++
		default:
			counts[r.layer]++
		}
		if r.took > slowest.took {
			slowest = r
		}
	}
	say(out, "\n%d planted", len(results))
	for _, layer := range layerNames() {
		say(out, ", %d found by %s", counts[layer], layer)
	}
	say(out, ", %d survive; the slowest took %v (%s)\n", survive, slowest.took.Round(time.Second), slowest.mutant.name)
	switch {
	case broken > 0:
		return 2
	case survive > 0:
		return 1
	}

	return 0
}
