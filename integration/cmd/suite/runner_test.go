package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// useModule changes into a module whose packages have these tests.
func useModule(t *testing.T, tests map[string]string) {
	t.Helper()
	t.Chdir(t.TempDir())
	files := map[string]string{"go.mod": "module " + module + "\ngo 1.27\n"}
	for name, text := range tests {
		files[name+"/x_test.go"] = "package x\nimport (\"os\"; \"testing\")\nvar _ = os.Exit\n" + text
	}
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func requireRun(ctx context.Context, t *testing.T, p plan, wantPass bool, patterns ...string) string {
	t.Helper()
	var out strings.Builder
	if hasPassed := newRunner(&out).run(ctx, p); hasPassed != wantPass {
		t.Errorf("passed: got %v, want %v\n%s", hasPassed, wantPass, &out)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(out.String()) {
			t.Errorf("got\n%s\nwant a match of %q", &out, pattern)
		}
	}

	return out.String()
}

const goodTests = `func TestGood(t *testing.T) { t.Log("a step"); t.Run("part", func(*testing.T) {}) }
func TestGoodToo(t *testing.T) { t.Skip("no device") }`

func TestPassingRunShowsOnlyStagesAndTimes(t *testing.T) {
	useModule(t, map[string]string{"good": goodTests, "bad": `func TestBad(t *testing.T) { t.Fail() }`})
	out := requireRun(t.Context(), t, plan{{
		first:  []stage{{name: "unit", about: "unit tests", packages: []string{"./..."}, except: []string{"./bad"}}},
		second: []stage{{name: "other", about: "a tool", command: "echo chatter"}},
	}}, true, `unit +begins: unit tests\n`, `other +ok after 0:\d\d\n`, `\nunit +ok +\d+:\d\d +\d+:\d\d +3\n`, `SKIP ./good TestGoodToo\n`,
		`\n2 passed, 0 failed, 1 skipped\n$`)
	if strings.Contains(out, "chatter") || strings.Contains(out, "a step") {
		t.Errorf("got\n%s\nwant nothing of what has passed", out)
	}
}

// TestEachKindOfFailureEndsWithItsCommand has a subtest, a failed build, a panic beside a waiting test, a kill, an exit and a tool.
func TestEachKindOfFailureEndsWithItsCommand(t *testing.T) {
	useModule(t, map[string]string{
		"bad":   `func TestBad(t *testing.T) { t.Run("part", func(t *testing.T) { t.Error("why\nsecond") }) }`,
		"build": `func TestBuild(t *testing.T) { missing() }`,
		"crash": "func TestWaits(t *testing.T) { t.Parallel() }\n" + `func TestCrashes(t *testing.T) { go panic("nil map"); select {} }`,
		"died":  `func TestDies(*testing.T) { p, _ := os.FindProcess(os.Getpid()); p.Kill(); select {} }`,
		"exit":  `func TestMain(*testing.M) { println("no bus"); os.Exit(1) }`,
	})
	out := requireRun(t.Context(), t, plan{{first: []stage{
		{name: "unit", packages: []string{"./..."}, flags: "-p 1"}, {name: "tool", command: "ls missing"}, {name: "later", command: "true"},
	}}}, false,
		`failed in unit: ./bad TestBad/part\n +x_test.go:4: why\n +second\n`, `failed in unit: ./build\n.*\n.*undefined: missing`,
		`failed in unit: ./crash TestCrashes\npanic: nil map`, `failed in unit: ./exit\nno bus`, `failed in tool:\nls: .*missing`, `\nlater +ok`,
		`failed in unit: ./died TestDies\n.*\nsignal: killed`,
		`0 passed, 7 failed, 0 skipped\n\nTo repeat what has failed, run:
  sudo make test STAGE=unit PACKAGE=./b.*
  sudo make test STAGE=unit PACKAGE=./b.*
  sudo make test STAGE=unit PACKAGE=./crash
  sudo make test STAGE=unit PACKAGE=./died
  sudo make test STAGE=unit PACKAGE=./exit
  sudo make test STAGE=tool\n$`, `PACKAGE=./bad TEST=TestBad\n`, `PACKAGE=./build\n`)
	if strings.Contains(out, "TestWaits") {
		t.Errorf("got\n%s\nwant nothing of the test that had not begun", out)
	}
}

func TestMissingTestFailsItsStage(t *testing.T) {
	useModule(t, map[string]string{"good": goodTests})
	whole := stage{name: "nodes", packages: []string{"./..."}, run: []string{"TestGood", "TestRenamed"}}
	requireRun(t.Context(), t, plan{{first: []stage{whole}}}, false, "TestRenamed has not run", `\n2 passed, 1 failed`)
	for test, wantPass := range map[string]bool{"": true, "TestGood/part": true, "TestGoo": false, "TestGood/other": false} {
		narrowed, err := whole.narrowed("good", test)
		if err != nil {
			t.Fatal(err)
		}
		requireRun(t.Context(), t, plan{{first: []stage{narrowed}}}, wantPass)
	}
}

func TestFailedPreparationEndsTheRun(t *testing.T) {
	requireRun(t.Context(), t, plan{
		{first: []stage{{name: "tools", command: "false"}, {name: "images", command: "true"}}, isNeeded: true},
		{first: []stage{{name: "unit", command: "true"}}},
	}, false, `\nimages +not run\nunit +not run\n`, `STAGE=tools\n$`)
}

// TestInterruptEndsAllProcessesAndIsNoPass interrupts a shell whose child ignores that, and holds a pipe open. The pipe ends only with the child.
func TestInterruptEndsAllProcessesAndIsNoPass(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("script", []byte("sleep infinity >pipe 2>&1 & wait"), 0o644); err != nil {
		t.Fatal(err)
	}
	requireRun(t.Context(), t, plan{{first: []stage{{name: "pipe", command: "mkfifo pipe"}}}}, true)
	ctx, interrupt := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() {
		pipe, err := os.Open("pipe")
		if interrupt(); err == nil {
			_, _ = pipe.Read(make([]byte, 1))
			err = pipe.Close()
		}
		ended <- err
	}()
	requireRun(ctx, t, plan{{first: []stage{{name: "unit", command: "sh script", cleanup: "rm pipe"}, {name: "nodes", command: "true"}}}}, false,
		`\nunit +interrupted`, `\nnodes +not run`, "has not passed.\n$")
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if _, err := os.Stat("pipe"); err == nil {
		t.Error("the cleanup has not run")
	}
}

func TestResultsAreNotCached(t *testing.T) {
	useModule(t, map[string]string{"child": "", "reads": ""})
	const text = `package x
import ("os/exec"; "testing")
func TestChild(t *testing.T) { if exec.Command("ls", "../child").Run() != nil { t.Fail() } }`
	if err := os.WriteFile("reads/x_test.go", []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	p := plan{{first: []stage{{name: "unit", packages: []string{"./reads"}}}}}
	requireRun(t.Context(), t, p, true)
	if err := os.RemoveAll("child"); err != nil {
		t.Fatal(err)
	}
	requireRun(t.Context(), t, p, false)
}

// TestProgressAndInterruptKeepWhatHasHappened has a test that hangs, one that waits for its turn, and one that has failed before.
func TestProgressAndInterruptKeepWhatHasHappened(t *testing.T) {
	t.Parallel()
	isInterrupted := false
	o := &outcome{stage: stage{name: "unit"}, verdict: interrupted, results: &results{
		output: map[test]*strings.Builder{}, show: func(string) {}, isInterrupted: func() bool { return isInterrupted },
	}}
	send := func(action, name string) {
		_, _ = fmt.Fprintf(o.results, `{"Action":%q,"Package":"p","Test":%q}`+"\n", action, name)
	}
	for _, step := range []string{"run TestWaits", "pause TestWaits", "run TestBad", "fail TestBad", "run TestHangs", "run TestLater"} {
		action, name, _ := strings.Cut(step, " ")
		send(action, name)
	}
	if got, _ := (&runner{running: []*outcome{o}}).progress(); got != "unit (TestHangs)" {
		t.Errorf("progress: got %q, want the test that hangs", got)
	}
	isInterrupted = true
	send("fail", "TestHangs")
	if got := report([]outcome{*o}, 0); !strings.HasSuffix(got, "run:\n  sudo make test STAGE=unit PACKAGE=p TEST=TestBad") {
		t.Errorf("got\n%s\nwant only the failure before the interrupt", got)
	}
}
