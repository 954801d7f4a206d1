// Command behavior plays kinds of service against single events, and compares the results with integration/behavior/table.txt.
// "make behavior" runs it, and docs/internals/behavior.md describes it.
//
// With two names of earlier runs as arguments, it plays nothing and prints the cells in which they differ.
// It fails if a cell cannot be played, or if the work tree differs from the committed table.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"regexp"
	"runtime"
	"slices"
	"syscall"

	"github.com/cssc-ha/cssc/integration/behavior"
	"github.com/cssc-ha/cssc/integration/lab"
)

type options struct {
	version  behavior.Version
	only     string
	jobs     int
	rewrites bool
}

func main() {
	var o options
	flag.StringVar(&o.version.Release, "release", behavior.Current, "the release that sets up each cluster")
	flag.StringVar(&o.version.UpgradedTo, "upgrade", "", "upgrade each cluster to this release, or to "+behavior.Current+", before the event")
	flag.StringVar(&o.only, "only", "", "only the cells whose names match this regular expression")
	flag.IntVar(&o.jobs, "jobs", 0, "cells that are played at the same time (default 16 for each core, and at most 48)")
	flag.BoolVar(&o.rewrites, "rewrite", false, "write the results into the committed table")
	flag.Parse()
	if o.jobs <= 0 {
		o.jobs = min(16*runtime.NumCPU(), 48)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, o, flag.Args())
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "behavior:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options, args []string) error {
	top, topErr := lab.Repository()
	all, cellsErr := behavior.Cells()
	only, onlyErr := regexp.Compile(o.only)
	if err := errors.Join(topErr, os.Chdir(top), cellsErr, onlyErr, o.version.Check()); err != nil {
		return err
	}
	cells := slices.DeleteFunc(slices.Clone(all), func(cell behavior.Cell) bool { return !only.MatchString(cell.Name) })
	isCurrent := o.version == behavior.Version{Release: behavior.Current}
	switch {
	case len(args) == 2:
		return compareRuns(args[0], args[1], only)
	case len(args) > 0:
		return errors.New("name two runs to compare, such as: 0.7 0.7-to-current")
	case len(cells) == 0:
		return fmt.Errorf("no cell matches %q; %s has their names", o.only, tablePath(committed))
	case o.rewrites && !isCurrent:
		return errors.New("only a new cluster of the work tree can rewrite the table")
	}
	expected, err := readTable(committed)
	if err != nil {
		return err
	}
	played, err := playAll(ctx, o, cells)
	if ctx.Err() != nil || len(played) == 0 {
		return errors.Join(err, ctx.Err())
	}
	fmt.Print(played.Text(cells))
	err = errors.Join(err, writeTable(o.version.String(), played, cells), printRules(o.version, played))
	isSame := printDifferences(committed, expected, o.version.String(), played)
	switch {
	case o.rewrites:
		maps.Copy(expected, played)

		return errors.Join(err, writeTable(committed, expected, all))
	case isCurrent && !isSame:
		return errors.Join(err, errors.New("the table differs; if that is meant, add REWRITE=yes, and give each cell's reason in the commit"))
	}

	return err
}
