// Command trials runs what is too long for "make test-all", and records each result. It needs root.
//
//	trials [-only PATTERN] [-jobs N]  "make trials": every trial that has not passed at this commit
//	trials -release [-minutes N]      "make release-check": fresh seeds, the upgrade, the comparison, and the oldest trials
//
// The exit status is 0 if the verdict is good, 1 if it is not, and 2 if there is none. See docs/internals/releases.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cssc-ha/cssc/integration/lab"
)

// The paths are relative to the top of the repository.
const (
	recordFile = "integration/cmd/trials/record.txt"
	knownFile  = "integration/known-failures.txt"
	logFolder  = "build/trials"
	// currentFile is the record during a run. A change of recordFile would make the lab build everything again.
	currentFile = logFolder + "/record.txt"
)

func main() {
	isRelease := flag.Bool("release", false, "run the release check instead of all trials")
	minutes := flag.Int("minutes", 45, "the time after which the release check ends")
	only := flag.String("only", "", "run only the trials whose names match this regular expression")
	jobs := flag.Int("jobs", 1, "tests in containers that run at the same time; the release check runs one")
	flag.Parse()
	pattern, err := regexp.Compile(*only)
	if err != nil || *minutes < 1 || *jobs < 1 || flag.NArg() > 0 || *isRelease && *only != "" {
		fmt.Fprintln(os.Stderr, "trials: want -only REGEXP and -jobs of at least 1, or -release with -minutes of at least 1")
		os.Exit(2)
	}
	isGood, err := run(*isRelease, time.Duration(*minutes)*time.Minute, pattern, *jobs)
	if err != nil {
		fmt.Fprintln(os.Stderr, "trials:", err)
		os.Exit(2)
	}
	if !isGood {
		os.Exit(1)
	}
}

func run(isRelease bool, budget time.Duration, only *regexp.Regexp, jobs int) (isGood bool, err error) {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // nohup must keep working
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	defer stop()
	r, err := newRunner(ctx)
	if err != nil {
		return false, err
	}
	var v verdict
	if isRelease {
		v, err = r.checkRelease(ctx, budget)
	} else {
		v, err = r.runAll(ctx, only, jobs)
	}
	if err = errors.Join(err, r.record.save(recordFile)); err != nil {
		return false, err
	}
	if now, err := readCommit(ctx); err != nil || now != r.commit {
		v.commit.isDirty = true
	}
	fmt.Printf("\nThe results are in %s; commit it.\n%s", recordFile, v)

	return v.isGood(), nil
}

// runner runs trials at one commit.
type runner struct {
	commit commit
	// parts are those of every release check.
	trials, parts []trial
	record        record
	known         knownTrials
	// entering protects the record and the output from trials that end at the same time.
	entering sync.Mutex
}

func newRunner(ctx context.Context) (*runner, error) {
	top, err := lab.Repository()
	if err != nil {
		return nil, err
	}
	if err = errors.Join(os.Chdir(top), os.MkdirAll(top+"/"+logFolder, 0o755)); err != nil {
		return nil, err
	}
	r := &runner{parts: releaseParts()}
	if r.trials, err = listTrials(os.DirFS(".")); err != nil {
		return nil, err
	}

	return r, r.load(ctx)
}

// load reads the commit, the known failures and the record.
func (r *runner) load(ctx context.Context) (err error) {
	if r.commit, err = readCommit(ctx); err != nil {
		return err
	}
	if r.commit.isDirty {
		fmt.Println("The work tree has uncommitted changes, so no trial is skipped and the verdict cannot be good.")
	}
	if r.known, err = readKnownTrials(os.DirFS("."), r.trials); err != nil {
		return err
	}
	if r.record, err = loadRecord(slices.Concat(r.trials, r.parts), recordFile, currentFile); err != nil {
		return err
	}
	r.review(ctx)

	return nil
}

// review applies the commit to the record: it takes over the passes that still hold, and its list says which failures are known.
func (r *runner) review(ctx context.Context) {
	differences := map[string]difference{}
	for _, t := range slices.Concat(r.trials, r.parts) {
		last, hasRun := r.record[t.name]
		switch {
		case !hasRun:
			continue
		case last.result == passed && !r.commit.isDirty:
			if _, isRead := differences[last.commit]; !isRead {
				differences[last.commit] = r.commit.since(ctx, last.commit)
			}
			if differences[last.commit].keepsPass(t) {
				last.commit = r.commit.hash
			}
		case last.hasFailed() && r.known[t.name] == nil:
			last.result = failed
		case last.hasFailed() && !r.commit.isDirty:
			// An older log is that of another failure than the record has from another clone.
			if info, err := os.Stat(t.failureLog()); err == nil && !info.ModTime().Before(last.time) {
				log, _ := os.ReadFile(t.failureLog())
				last.result = r.known.classify(t.name, string(log))
			}
		}
		r.record[t.name] = last
	}
	r.record.sow(r.trials, r.commit)
	r.record.sow(r.parts, r.commit)
}

// runAll runs the matching trials that have not passed at this commit.
func (r *runner) runAll(ctx context.Context, only *regexp.Regexp, jobs int) (verdict, error) {
	matching := slices.DeleteFunc(slices.Clone(r.trials), func(t trial) bool { return !only.MatchString(t.name) })
	if len(matching) == 0 {
		return verdict{}, fmt.Errorf("no trial matches %q; docs/internals/testing.md explains their names", only)
	}
	queue := r.record.queue(matching, r.commit)
	fmt.Printf("Commit %s: %d of %d trials have passed, %d are left.\n", r.commit, len(matching)-len(queue), len(matching), len(queue))
	if err := r.runQueue(ctx, queue, jobs); err != nil {
		return verdict{}, err
	}
	v, err := r.judge(matching, nil)
	v.scope = fmt.Sprintf(" in %d of %d trials", len(matching), len(r.trials))

	return v, err
}

// runQueue runs the trials that can share the machine first, and then the others one at a time.
func (r *runner) runQueue(ctx context.Context, queue []trial, jobs int) error {
	var alone []trial
	group, shared := errgroup.WithContext(ctx)
	group.SetLimit(jobs)
	for _, t := range queue {
		if jobs > 1 && t.canShare {
			group.Go(func() error { return r.runTrial(shared, t, noLimit) })
		} else {
			alone = append(alone, t)
		}
	}
	err := group.Wait()
	for i := 0; err == nil && i < len(alone); i++ {
		err = r.runTrial(ctx, alone[i], noLimit)
	}

	return err
}

// checkRelease runs those parts of every release check that have not passed, and spends the rest of the budget on the rotation.
func (r *runner) checkRelease(ctx context.Context, budget time.Duration) (verdict, error) {
	end := time.Now().Add(budget - cleanupTime)
	fmt.Printf("Commit %s, seeds from %d, at most %.0f minutes.\n", r.commit, r.commit.seed(), budget.Minutes())
	upgrade := slices.IndexFunc(r.trials, func(t trial) bool { return t.name == upgradeTrial })
	if upgrade < 0 {
		return verdict{}, fmt.Errorf("the release check needs the test %s, which is not in integration", upgradeTrial)
	}
	parts := append([]trial{r.trials[upgrade]}, r.parts...)
	rotation := slices.Delete(slices.Clone(r.trials), upgrade, upgrade+1)
	var unfinished []string
	for _, t := range parts {
		if !r.commit.isDirty && r.record[t.name].hasPassedAt(r.commit) {
			fmt.Printf("%s has already passed.\n", t.name)
		} else if err := r.runTrial(ctx, t, time.Until(end)); err != nil {
			return verdict{}, err
		}
		if last := r.record[t.name]; last.result == cutOff || last.commit != r.commit.String() {
			unfinished = append(unfinished, t.name)
		}
	}
	queue, left := r.record.queue(rotation, r.commit), max(0, time.Until(end).Round(time.Second))
	fitting := slices.DeleteFunc(slices.Clone(queue), func(t trial) bool { return r.record[t.name].need() > left })
	fmt.Printf("%v are left for the rotation. Of %d trials, %d need more than that; they run with more MINUTES, or in: make trials\n",
		left, len(queue), len(queue)-len(fitting))
	for _, t := range fitting {
		if limit, fits := r.record[t.name].limit(time.Until(end)); fits {
			if err := r.runTrial(ctx, t, limit); err != nil {
				return verdict{}, err
			}
		}
	}

	return r.judge(append(parts, rotation...), unfinished)
}

// runTrial runs a trial and saves its result. An interrupted trial has none, unless it has failed before.
func (r *runner) runTrial(ctx context.Context, t trial, limit time.Duration) error {
	interrupted := errors.New("interrupted; the same command continues with the trials that are left")
	if ctx.Err() != nil {
		return interrupted
	}
	begin := time.Now()
	fmt.Printf("%s  %-52s begins\n", begin.Format(time.TimeOnly), t.name)
	result, err := execute(ctx, t, limit)
	r.entering.Lock()
	defer r.entering.Unlock()
	fmt.Printf("%s  %-52s ", time.Now().Format(time.TimeOnly), t.name)
	if result != failed && ctx.Err() != nil {
		fmt.Println("interrupted")

		return interrupted
	}
	if result == failed || err == nil {
		run := entry{result, r.commit.String(), t.seed, begin, time.Since(begin).Round(time.Second)}
		err = errors.Join(err, r.enter(context.WithoutCancel(ctx), t, run))
	}
	switch {
	case err != nil:
		return fmt.Errorf("run %s: %w", t.name, err)
	case ctx.Err() != nil:
		return interrupted
	default:
		return nil
	}
}

// enter prints a run, and saves it if it counts.
func (r *runner) enter(ctx context.Context, t trial, run entry) error {
	last, note := r.record[t.name], ""
	if run.result == failed && !r.commit.isDirty {
		log, _ := os.ReadFile(t.log()) // without one, the failure is new
		run.result = r.known.classify(t.name, string(log))
	} else if run.result == cutOff && last.hasHung(run.took) {
		run.result, note = failed, fmt.Sprintf(", without an end; its last run took %v", last.took)
	}
	fmt.Printf("%-7s %v%s\n", run.result, run.took, note)
	now, err := readCommit(ctx)
	switch {
	case last.result == failed && !r.commit.follows(ctx, last.commit):
		fmt.Printf("    its failure at %s counts until a later commit; log of this run: %s\n", last.commit, t.log())

		return nil
	case run.result == passed && (err != nil || now.isDirty || now != r.commit):
		return err // changes that may never be committed must repair no failure
	case run.hasFailed():
		fmt.Print(t.hint(t.failureLog()))
		err = errors.Join(err, os.Rename(t.log(), t.failureLog()))
	}
	r.record.add(t.name, run)

	return errors.Join(err, r.record.save(currentFile))
}

func (r *runner) judge(trials []trial, unfinished []string) (verdict, error) {
	v := r.record.judge(trials, r.commit, r.known)
	counts, err := countKnown(os.DirFS("."))
	v.unfinished, v.known = unfinished, counts

	return v, err
}
