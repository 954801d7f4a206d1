// Command trials runs what is too long for CI, one trial after the other, and records each result. It needs root.
//
//	trials [-only PATTERN]        "make trials": every trial that has not passed at this commit
//	trials -release [-minutes N]  "make release-check": fresh seeds, the upgrade, the comparison, and the trials that have waited longest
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
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// The paths are relative to the top of the repository.
const (
	recordFile = "integration/cmd/trials/record.txt"
	knownFile  = "integration/cmd/trials/known-failures.txt"
	logFolder  = "build/trials"
	// currentFile is the record during a run. A change of recordFile would make the lab build everything again.
	currentFile = logFolder + "/record.txt"
)

func main() {
	isRelease := flag.Bool("release", false, "run the release check instead of all trials")
	minutes := flag.Int("minutes", 45, "the time after which the release check ends")
	only := flag.String("only", "", "run only the trials whose names match this regular expression")
	flag.Parse()
	pattern, err := regexp.Compile(*only)
	if err != nil || *minutes < 1 || flag.NArg() > 0 || *isRelease && *only != "" {
		fmt.Fprintln(os.Stderr, "trials: want -only REGEXP, or -release with -minutes of at least 1")
		os.Exit(2)
	}
	isGood, err := run(*isRelease, time.Duration(*minutes)*time.Minute, pattern)
	if err != nil {
		fmt.Fprintln(os.Stderr, "trials:", err)
		os.Exit(2)
	}
	if !isGood {
		os.Exit(1)
	}
}

func run(isRelease bool, budget time.Duration, only *regexp.Regexp) (isGood bool, err error) {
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
		v, err = r.runAll(ctx, only)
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
	known         map[string]string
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
	if r.commit, err = readCommit(ctx); err != nil {
		return nil, err
	}
	if r.commit.isDirty {
		fmt.Println("The work tree has uncommitted changes, so no trial is skipped and the verdict cannot be good.")
	}
	if r.trials, err = listTrials(os.DirFS(".")); err != nil {
		return nil, err
	}
	if r.known, err = readKnownTrials(os.DirFS("."), r.trials); err != nil {
		return nil, err
	}
	if r.record, err = loadRecord(slices.Concat(r.trials, r.parts), recordFile, currentFile); err != nil {
		return nil, err
	}
	r.record.sow(r.trials, r.commit)
	r.record.sow(r.parts, r.commit)

	return r, nil
}

// runAll runs the matching trials that have not passed at this commit.
func (r *runner) runAll(ctx context.Context, only *regexp.Regexp) (verdict, error) {
	matching := slices.DeleteFunc(slices.Clone(r.trials), func(t trial) bool { return !only.MatchString(t.name) })
	if len(matching) == 0 {
		return verdict{}, fmt.Errorf("no trial matches %q; docs/internals/testing.md explains their names", only)
	}
	queue := r.record.queue(matching, r.commit, r.known)
	fmt.Printf("Commit %s: %d of %d trials have passed, %d are left.\n", r.commit, len(matching)-len(queue), len(matching), len(queue))
	for _, t := range queue {
		if err := r.runTrial(ctx, t, noLimit); err != nil {
			return verdict{}, err
		}
	}
	if len(matching) < len(r.trials) {
		fmt.Printf("The verdict covers only %d of all %d trials.\n", len(matching), len(r.trials))
	}

	return r.judge(matching, nil)
}

// checkRelease runs the parts of every release check, and spends the rest of the budget on the rotation.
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
		if err := r.runTrial(ctx, t, time.Until(end)); err != nil {
			return verdict{}, err
		}
		if r.record[t.name].result == cutOff {
			unfinished = append(unfinished, t.name)
		}
	}
	queue, left := r.record.queue(rotation, r.commit, r.known), max(0, time.Until(end).Round(time.Second))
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

// runTrial runs a trial and saves its result. An interrupted trial has none.
func (r *runner) runTrial(ctx context.Context, t trial, limit time.Duration) error {
	begin := time.Now()
	fmt.Printf("%s  %-52s ", begin.Format(time.TimeOnly), t.name)
	result, err := execute(ctx, t, limit)
	if ctx.Err() != nil {
		fmt.Println("interrupted")

		return errors.New("interrupted; the same command continues with the trials that are left")
	}
	if err != nil {
		return fmt.Errorf("run %s: %w", t.name, err)
	}
	took := time.Since(begin).Round(time.Second)
	fmt.Printf("%-7s %v\n", result, took)
	if result == failed {
		fmt.Print(t.hint())
	}
	// A pass with changes that may never be committed must repair no failure.
	if now, gitErr := readCommit(ctx); result == passed && (now.isDirty || now != r.commit) || gitErr != nil {
		return gitErr
	}
	r.record.add(t.name, entry{result, r.commit.String(), t.seed, begin, took})

	return r.record.save(currentFile)
}

func (r *runner) judge(trials []trial, unfinished []string) (verdict, error) {
	v := r.record.judge(trials, r.commit, r.known)
	counts, err := countKnown(os.DirFS("."))
	v.unfinished, v.known = unfinished, counts

	return v, err
}
