package main

import (
	"context"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// clone is a repository in the working directory. Its trials run the scripts of their names in build, if there are any.
type clone struct{ *testing.T }

func newClone(t *testing.T) clone {
	t.Helper()
	t.Chdir(t.TempDir())
	c := clone{t}
	c.run("git init -q; echo /build >.gitignore; mkdir -p integration/compare integration/cmd/trials " + logFolder + " " + knownHistories)
	c.commit("touch " + knownFile + "; echo row why >" + knownRows + "; printf '```console\\nn1# true\\n```\\n' >README.md")

	return c
}

func (c clone) run(script string) {
	c.Helper()
	if output, err := exec.CommandContext(c.Context(), "sh", "-ec", script).CombinedOutput(); err != nil {
		c.Fatalf("%s: %v\n%s", script, err, output)
	}
}

func (c clone) commit(script string) {
	c.Helper()
	c.run(script + "; git add -A; git -c user.name=test -c user.email=test@example.org -c commit.gpgsign=false commit -qm change")
}

func (c clone) newRunner() *runner {
	c.Helper()
	fake := func(name, comment string) trial {
		return trial{name: name, template: strings.ReplaceAll("echo @ >>build/ran; echo '--- PASS: @ (0s)'; test ! -e build/@ || . build/@ # ", "@", name) + comment}
	}
	r := &runner{trials: []trial{fake(upgradeTrial, ""), fake("a", ""), fake("b", "")}, parts: []trial{fake("rows", "./cmd/compare ")}}
	if err := r.load(c.Context()); err != nil {
		c.Fatal(err)
	}

	return r
}

// check runs a release check, and compares the trials that have run and the verdict.
func (c clone) check(wantRun string, wantGood bool) {
	c.Helper()
	c.run(": >build/ran")
	v, err := c.newRunner().checkRelease(c.Context(), time.Hour)
	text, _ := os.ReadFile("build/ran")
	ran := slices.Sorted(strings.FieldsSeq(strings.ReplaceAll(string(text), upgradeTrial, "upgrade")))
	if got := strings.Join(ran, " "); err != nil || got != wantRun || v.isGood() != wantGood {
		c.Fatalf("ran %q (%v), want %q and good: %v\n%s", got, err, wantRun, wantGood, v)
	}
}

func TestPassesOutlastKnownFailuresAndProse(t *testing.T) {
	c := newClone(t)
	c.run("echo 'echo too early; false' >build/a")
	c.check("a b rows upgrade", false)
	c.commit(`echo 'a "too early" why' >` + knownFile + "; echo more why >>" + knownRows + "; echo 1 >" + knownHistories + "/1.history; echo . >>README.md")
	c.check("a", true)
	c.commit(": >" + knownRows)
	c.check("a rows", true)
	c.commit("sed -i s/true/false/ README.md")
	c.check("a b rows upgrade", true)
	c.commit("touch code.go")
	c.check("a b rows upgrade", true)
	c.run("echo 'echo lost; false' >build/a")
	c.check("a", false)
	c.run("echo 'echo too early; false' >build/a")
	c.check("a", false)
}

func TestOnlyALaterCommitRepairsAFailure(t *testing.T) {
	c := newClone(t)
	c.commit("touch code.go; echo false >build/rows")
	c.check("a b rows upgrade", false)
	c.run("rm build/rows")
	c.check("rows", false)
	c.run("git checkout -q HEAD~")
	c.check("a b rows upgrade", false)
	c.run("git checkout -q -")
	c.commit("touch fix.go")
	c.check("a b rows upgrade", true)
}

func TestListedFailureIsKnownByItsLog(t *testing.T) {
	c := newClone(t)
	c.run("echo 'echo too early; false' >build/a")
	c.check("a b rows upgrade", false)
	for _, step := range []struct {
		list string
		want result
	}{{`a "lost" why`, failed}, {`a "too early" why`, excused}, {"", failed}} {
		c.commit("echo '" + step.list + "' >" + knownFile)
		r := c.newRunner()
		if err := r.record.save(currentFile); err != nil || r.record["a"].result != step.want {
			t.Errorf("%q: got %s (%v), want %s", step.list, r.record["a"].result, err, step.want)
		}
	}
}

func TestInterruptedCheckContinues(t *testing.T) {
	c := newClone(t)
	r := c.newRunner()
	ctx, cancel := context.WithCancel(t.Context())
	err := r.runTrial(ctx, r.parts[0], noLimit)
	cancel()
	if _, interruption := r.checkRelease(ctx, time.Hour); err != nil || interruption == nil {
		t.Fatalf("got %v and %v, want only an interruption", err, interruption)
	}
	c.check("a b upgrade", true)
}

func TestSkippedOrHungTestFails(t *testing.T) {
	c := newClone(t)
	c.check("a b rows upgrade", true)
	r := c.newRunner()
	if got, err := execute(t.Context(), trial{name: upgradeTrial, template: "echo no tests to run"}, noLimit); got != failed {
		t.Errorf("without a test: got %s (%v)", got, err)
	}
	c.run("touch " + r.trials[1].log())
	for name, took := range map[string]time.Duration{"a": firstLimit, "b": firstNeed} {
		err := r.enter(t.Context(), trial{name: name}, entry{cutOff, r.commit.hash, 1, time.Now(), took})
		if got := r.record[name].result; err != nil || (got == failed) != (took == firstLimit) {
			t.Errorf("cut off after %v: got %s (%v)", took, got, err)
		}
	}
}

// Each end of the pipe waits for the other, so the two trials pass only side by side.
func TestJobsShareTheMachine(t *testing.T) {
	c := newClone(t)
	c.run("mkfifo build/pipe; echo 'echo >build/pipe' >build/a; echo 'cat build/pipe >build/read' >build/b")
	c.run("echo 'test -s build/read' >build/" + upgradeTrial)
	r := c.newRunner()
	r.trials[1].canShare, r.trials[2].canShare = true, true
	if v, err := r.runAll(t.Context(), regexp.MustCompile(""), 2); err != nil || v.passed != 3 {
		t.Fatalf("want three passes, got %v\n%s", err, v)
	}
}
