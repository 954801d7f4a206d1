package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// progressInterval is the longest silence of a run.
const progressInterval = time.Minute

// verdict is how a stage has ended.
type verdict string

const (
	passed      verdict = "ok"
	failed      verdict = "FAILED"
	interrupted verdict = "interrupted"
	notRun      verdict = "not run"
)

// outcome is a stage that has ended.
type outcome struct {
	stage   stage
	verdict verdict
	results *results
	// took is the time on the wall, which a stage shares with the other lane.
	took, cpu time.Duration
}

// runner runs a plan, and writes what happens.
type runner struct {
	begin time.Time

	mutex    sync.Mutex
	into     io.Writer
	shownAt  time.Time
	running  []string
	outcomes map[string]outcome
}

func newRunner(into io.Writer) *runner {
	return &runner{begin: time.Now(), into: into, outcomes: map[string]outcome{}}
}

// run reports whether every stage has passed.
func (r *runner) run(ctx context.Context, p plan) bool {
	progressCtx, endProgress := context.WithCancel(ctx)
	var progress sync.WaitGroup
	progress.Go(func() { r.showProgress(progressCtx) })
	for _, one := range p {
		if !r.runPhase(ctx, one) && one.isNeeded {
			break
		}
	}
	endProgress()
	progress.Wait()
	var all []outcome
	for _, s := range p.stages() {
		ended, hasRun := r.outcomes[s.name]
		if !hasRun {
			ended = outcome{stage: s, verdict: notRun, results: &results{}}
		}
		all = append(all, ended)
	}
	r.show(report(all, time.Since(r.begin)))

	return !slices.ContainsFunc(all, func(o outcome) bool { return o.verdict != passed })
}

func (r *runner) runPhase(ctx context.Context, p phase) bool {
	var second sync.WaitGroup
	var isSecondGood bool
	second.Go(func() { isSecondGood = r.runLane(ctx, p.second, p.isNeeded, []string{"nice", "-n", "19"}) })
	isFirstGood := r.runLane(ctx, p.first, p.isNeeded, nil)
	second.Wait()

	return isFirstGood && isSecondGood
}

// runLane starts the command of each stage by prefix.
func (r *runner) runLane(ctx context.Context, lane []stage, isNeeded bool, prefix []string) bool {
	isGood := true
	for _, s := range lane {
		if ctx.Err() != nil || isNeeded && !isGood {
			return false
		}
		r.mutex.Lock()
		r.running = append(r.running, s.name)
		r.mutex.Unlock()
		r.say(s.name, "begins: "+s.about)

		o := r.runStage(ctx, s, prefix)
		isGood = isGood && o.verdict == passed

		r.mutex.Lock()
		r.running, r.outcomes[s.name] = slices.DeleteFunc(r.running, func(name string) bool { return name == s.name }), o
		r.mutex.Unlock()
		r.say(s.name, fmt.Sprintf("%s after %s", o.verdict, clock(o.took)))
	}

	return isGood
}

func (r *runner) runStage(ctx context.Context, s stage, prefix []string) outcome {
	begin, ended := time.Now(), map[string]bool{}
	o := outcome{stage: s, verdict: passed, results: &results{output: map[test]*strings.Builder{}}}
	o.results.show = func(text string) {
		if ctx.Err() == nil { // the interrupt itself makes tests fail
			r.show(text)
		}
	}
	o.results.ended = func(name string, seconds float64) {
		ended[name] = true
		if i := slices.IndexFunc(stories(), func(one story) bool { return one.test == name }); i >= 0 {
			r.say(s.name, fmt.Sprintf("  ok %3.0f s  %s", seconds, stories()[i].subject))
		}
	}
	argv, err := s.argv(ctx)
	if err == nil {
		process := s.process(ctx, slices.Concat(prefix, argv))
		process.Stdout, process.Stderr = o.results, o.results
		if err = process.Run(); errors.Is(err, exec.ErrWaitDelay) {
			err = nil // the command has succeeded, and left a process with its output open
		}
		if process.ProcessState != nil {
			if ctx.Err() != nil {
				_ = syscall.Kill(-process.Process.Pid, syscall.SIGKILL) // those that have ignored the interrupt, if any
			}
			o.cpu = process.ProcessState.UserTime() + process.ProcessState.SystemTime()
		}
	}
	if err == nil && s.hasTests() {
		err = checkComplete(s, ended, o.results)
	}
	switch o.took = time.Since(begin); {
	case ctx.Err() != nil:
		o.verdict = interrupted
	case len(o.results.failures) > 0:
		o.verdict = failed
		r.show(o.results.otherOutput())
	case err != nil:
		o.verdict = failed
		output := o.results.otherOutput() + err.Error()
		r.show(output)
		o.results.failures = []failure{{messages: []string{lastLines(output)}}}
	}

	return o
}

// checkComplete fails if a named test has not passed, because go test also succeeds if a pattern matches nothing.
func checkComplete(s stage, ended map[string]bool, r *results) error {
	if r.passed == 0 {
		return errors.New("no test has run; check the names in PACKAGE and TEST, and that the stage has this test")
	}
	for _, name := range s.run {
		if !s.isNarrowed && !ended[name] {
			return fmt.Errorf("%s has not run; if it has another name now, correct integration/cmd/suite", name)
		}
	}

	return nil
}

func (r *runner) showProgress(ctx context.Context) {
	for ticks := time.Tick(time.Second); ; {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
		}
		r.mutex.Lock()
		running, silence := strings.Join(r.running, ", "), time.Since(r.shownAt)
		r.mutex.Unlock()
		if silence >= progressInterval {
			r.say("", "still running: "+running)
		}
	}
}

// say writes a line with the time since the beginning of the run.
func (r *runner) say(name, text string) {
	r.show(fmt.Sprintf("%6s  %-13s %s", clock(time.Since(r.begin)), name, text))
}

func (r *runner) show(text string) {
	if text == "" {
		return
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.shownAt = time.Now()
	_, _ = io.WriteString(r.into, strings.TrimSuffix(text, "\n")+"\n")
}
