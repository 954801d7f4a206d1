// Command compare plays scenarios against cssc, its last release and its rivals, and prints one table. "make compare" runs it, and
// docs/internals/compare.md describes it.
//
// Its arguments are folders, scenarios or rows. Without any, it plays all rows and replaces integration/compare/results.tsv.
// It fails if a row cannot be played, if cssc loses one that is no known loss, or if a figure is above its ceiling.
package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/integration/compare"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	folder  = "integration/compare"
	results = folder + "/results.tsv"
	losses  = folder + "/known-losses.txt"
	logs    = "build/compare"

	// usualSystems leaves the release out. It would add to the time and the load, and the ceilings show a regression more exactly.
	usualSystems = "cssc,rival"
)

type run struct {
	systems                  string
	jobs                     int
	isImportant, isOnlyShown bool
	// isFull means that all rows are played with the usual systems, so that the run is published.
	isFull bool

	judge compare.Judge
	// settingUp admits one row at a time, so that the machines that boot do not starve those that are measured.
	settingUp sync.Mutex

	mutex sync.Mutex
	table compare.Table
	// comments name the attempts that do not count.
	comments strings.Builder
	err      error
}

func main() {
	r := &run{table: compare.Table{}}
	flag.StringVar(&r.systems, "systems", usualSystems, "the systems that play, with commas between them: cssc, released, rival")
	flag.IntVar(&r.jobs, "jobs", 2*runtime.NumCPU(), "rows that are played at the same time")
	flag.BoolVar(&r.isImportant, "important", false, "only the rows of the release check")
	flag.BoolVar(&r.isOnlyShown, "show", false, "play nothing, and print the last full run")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := r.run(ctx, flag.Args())
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "compare:", err)
		os.Exit(1)
	}
}

func (r *run) run(ctx context.Context, names []string) error {
	rows, err := r.load(names)
	if err != nil {
		return err
	}
	r.isFull = len(names) == 0 && r.systems == usualSystems && !r.isImportant
	if r.isOnlyShown {
		r.table = r.judge.Published
	} else if err = r.playAll(ctx, rows); err != nil {
		return err
	}
	r.table.Print(os.Stdout, rows, r.judge)
	if r.isFull {
		fmt.Printf("\n%s\n%s\n", r.table.Summary(rows), r.table.Headline(rows))
	}
	fresh := slices.DeleteFunc(rows, func(row compare.Row) bool { return len(r.judge.NewLosses(row, r.table[row.String()])) == 0 })
	if len(fresh) > 0 {
		r.err = errors.Join(r.err, fmt.Errorf("cssc loses %v; see %s, and fix that or list it in %s", fresh, logs, losses))
	}

	return r.err
}

// load returns the selected rows.
func (r *run) load(names []string) ([]compare.Row, error) {
	top, err := lab.Repository()
	if err = errors.Join(err, os.Chdir(top)); err != nil {
		return nil, err
	}
	rows, err := compare.Load(os.DirFS(filepath.Join(folder, "scenarios")))
	if err != nil {
		return nil, err
	}
	if r.judge, err = readJudge(rows); err != nil {
		return nil, err
	}
	for _, name := range names {
		if !slices.ContainsFunc(rows, func(row compare.Row) bool { return row.IsSelectedBy(name) }) {
			return nil, fmt.Errorf("there is no folder, scenario or row %q; to list them: ls %s/scenarios/*", name, folder)
		}
	}
	for system := range strings.SplitSeq(r.systems, ",") {
		if !slices.Contains([]string{compare.Current, compare.Released, "rival"}, system) {
			return nil, fmt.Errorf("there is no system %q; choose among cssc, released and rival", system)
		}
	}

	return slices.DeleteFunc(rows, func(row compare.Row) bool {
		isNamed := len(names) == 0 || slices.ContainsFunc(names, row.IsSelectedBy)

		return !isNamed || r.isImportant && !row.IsImportant
	}), nil
}

func (r *run) selected(systems []string) []string {
	return slices.DeleteFunc(systems, func(system string) bool {
		if system == compare.Keepalived || system == compare.Pacemaker {
			system = "rival"
		}

		return !slices.Contains(strings.Split(r.systems, ","), system)
	})
}

func (r *run) playAll(ctx context.Context, rows []compare.Row) error {
	fmt.Fprintln(os.Stderr, "preparing the root file system and the versions of cssc")
	version, err := exec.CommandContext(ctx, "contrib/packages/version.sh").Output()
	if err = errors.Join(err, compare.Prepare(ctx, r.selected([]string{compare.Current, compare.Released}))); err != nil {
		return err
	}
	defer lab.RaiseOwnPriority()()
	var playing sync.WaitGroup
	free := make(chan struct{}, max(r.jobs, 1))
	for i, row := range rows {
		free <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		playing.Go(func() {
			r.play(ctx, row, fmt.Sprintf("%d/%d", i+1, len(rows)))
			<-free
		})
	}
	playing.Wait()
	if !r.isFull || ctx.Err() != nil {
		return ctx.Err()
	}
	data := bytes.NewBufferString(fmt.Sprintf("# make compare, %s, cssc %s, %d cores, %d rows at a time\n%s",
		time.Now().UTC().Format(time.DateOnly), bytes.TrimSpace(version), runtime.NumCPU(), r.jobs, &r.comments))
	r.table.WriteData(data, rows)

	return os.WriteFile(results, data.Bytes(), 0o644)
}

// play repeats a row once if the load of the machine may have spoiled it. The first attempt's logs stay. A full run repeats only a row
// that was not played as written, because second attempts after the losses of cssc would favor it in the published figures.
func (r *run) play(ctx context.Context, row compare.Row, position string) {
	for _, logFolder := range []string{logs, logs + "/repeated"} {
		r.settingUp.Lock()
		outcome, err := compare.Play(ctx, row, r.selected(row.Systems()), logFolder, r.settingUp.Unlock)
		hasFailed := err != nil || !r.isFull && len(r.judge.NewLosses(row, outcome)) > 0
		isRepeated := hasFailed && compare.MayBeNoise(compare.Losses(row, outcome)) && logFolder == logs && ctx.Err() == nil
		r.mutex.Lock()
		r.table[row.String()] = outcome
		summary := fmt.Sprintf("%s %q: %s", row, outcome, r.judge.Verdict(row, outcome))
		if isRepeated {
			fmt.Fprintln(&r.comments, "# repeated after", summary)
		} else {
			r.err = errors.Join(r.err, err)
		}
		if err != nil {
			fmt.Fprintf(&r.comments, "# %s was not played as written\n", row)
		}
		r.mutex.Unlock()
		fmt.Fprintln(os.Stderr, position, summary)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
		if !isRepeated {
			return
		}
	}
}

func readJudge(rows []compare.Row) (compare.Judge, error) {
	list, listErr := os.ReadFile(losses)
	data, dataErr := os.ReadFile(results)
	if err := errors.Join(listErr, dataErr); err != nil {
		return compare.Judge{}, err
	}
	known, listErr := compare.ParseKnown(string(list), rows)
	published, dataErr := compare.ParseData(string(data))

	return compare.Judge{Known: known, Published: published}, errors.Join(listErr, dataErr)
}
