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
	running  []*outcome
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
	second.Go(func() { isSecondGood = r.runLane(ctx, p.second, p.isNeeded, true) })
	isFirstGood := r.runLane(ctx, p.first, p.isNeeded, false)
	second.Wait()

	return isFirstGood && isSecondGood
}

func (r *runner) runLane(ctx context.Context, lane []stage, isNeeded, isLow bool) bool {
	isGood := true
	for _, s := range lane {
		if ctx.Err() != nil || isNeeded && !isGood {
			return false
		}
		o := &outcome{stage: s, results: &results{output: map[test]*strings.Builder{}}}
		r.mutex.Lock()
		r.running = append(r.running, o)
		r.mutex.Unlock()
		r.say(s.name, "begins: "+s.about)

		r.runStage(ctx, o, isLow)
		isGood = isGood && o.verdict == passed
		if o.verdict != passed && s.cleanup != "" {
			if output, err := s.process(context.WithoutCancel(ctx), strings.Fields(s.cleanup)).CombinedOutput(); err != nil {
				r.show(fmt.Sprintf("%sthe stage may have left processes behind (%v); as root, run: %s", output, err, s.cleanup))
			}
		}

		r.mutex.Lock()
		r.running, r.outcomes[s.name] = slices.DeleteFunc(r.running, func(other *outcome) bool { return other == o }), *o
		r.mutex.Unlock()
		r.say(s.name, fmt.Sprintf("%s after %s", o.verdict, clock(o.took)))
	}

	return isGood
}

// runStage completes the outcome.
func (r *runner) runStage(ctx context.Context, o *outcome, isLow bool) {
	s, begin, ended := o.stage, time.Now(), map[string]bool{}
	o.results.show, o.results.isInterrupted = r.show, func() bool { return ctx.Err() != nil }
	o.results.ended = func(name string) {
		ended[name] = true
		if i := slices.IndexFunc(stories(), func(one story) bool { return one.test == name }); i >= 0 {
			r.say(s.name, "  ok: "+stories()[i].subject)
		}
	}
	argv, err := s.argv(ctx, isLow)
	if err == nil {
		o.cpu, err = execute(ctx, s.process(ctx, argv), o.results)
	}
	if err == nil && s.hasTests() {
		err = checkComplete(s, ended)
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
	default:
		o.verdict = passed
	}
}

// execute runs the process, and returns the processor time of it and its children.
func execute(ctx context.Context, process *exec.Cmd, output io.Writer) (time.Duration, error) {
	process.Stdout, process.Stderr = output, output
	err := process.Run()
	if process.ProcessState == nil {
		return 0, err
	}
	if errors.Is(err, exec.ErrWaitDelay) {
		err = nil // the command has succeeded, and left a process with its output open
	}
	if ctx.Err() != nil {
		_ = syscall.Kill(-process.Process.Pid, syscall.SIGKILL) // those that have ignored the interrupt, if any
	}

	return process.ProcessState.UserTime() + process.ProcessState.SystemTime(), err
}

// checkComplete fails if a named test has not passed, because go test also succeeds if a pattern matches nothing.
func checkComplete(s stage, ended map[string]bool) error {
	for _, name := range s.run {
		if !s.isPart && !ended[name] {
			return fmt.Errorf("%s has not run; correct its name or package on the command line, or in integration/cmd/suite", name)
		}
	}
	if len(ended) == 0 {
		return errors.New("no test has run; check that the stage has tests in this package")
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
		if running, silence := r.progress(); silence >= progressInterval {
			r.say("", "still running: "+running)
		}
	}
}

// progress returns the stages that run, each with its oldest test, and the time since the last output.
func (r *runner) progress() (running string, silence time.Duration) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	var names []string
	for _, o := range r.running {
		name := o.stage.name
		if oldest, _ := o.results.oldest.Load().(string); oldest != "" {
			name += " (" + oldest + ")"
		}
		names = append(names, name)
	}

	return strings.Join(names, ", "), time.Since(r.shownAt)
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
