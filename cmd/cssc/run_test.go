package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/cmd/cssc/bundle"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/doctor"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/internal/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

// fakeSystem returns a system without bus, terminal and systemd.
func fakeSystem(out, complaints *bytes.Buffer) system {
	return system{
		in: strings.NewReader(""), out: out, err: complaints, getenv: func(string) string { return "" },
		size: func() (int, int) { return 0, 0 }, boot: bootClock, lease: new(lease.Clock).Now, now: time.Now,
		dial:       func(context.Context, string) (*connection, error) { return nil, dbusapi.ErrNoBus },
		attach:     func(context.Context, string, []levels.Target) ([]string, error) { return nil, nil },
		detach:     func(context.Context, string) error { return nil },
		inspect:    func(context.Context, string) (serviceunit.State, error) { return serviceunit.State{}, nil },
		attachable: func() []string { return []string{"db.service", "web.service"} },
		attached:   func() []string { return []string{"db.service"} },
		levels:     func() levels.Config { return levels.DefaultConfig("n1") },
		limits:     func(context.Context) systemLimits { return systemLimits{} },
		graph:      func(units.LevelRanges) []finding { return nil },
		host: func(context.Context, []levels.MemberView, string) (doctor.Host, doctor.Fact[[]doctor.Member]) {
			host := doctor.Host{}
			host.MarkUnknown("this is a test")

			return host, doctor.Fact[[]doctor.Member]{}
		},
	}
}

// TestAttachOutput covers every way to name a target, and compares the requests to systemd and the output.
func TestAttachOutput(t *testing.T) {
	t.Parallel()
	var out, complaints bytes.Buffer
	sys := fakeSystem(&out, &complaints)
	var asked []levels.Target
	sys.attach = func(_ context.Context, unit string, targets []levels.Target) ([]string, error) {
		asked = targets

		return []string{unit + " is also enabled in multi-user.target"}, nil
	}
	args := []string{
		"attach", "web", "--init", "3,last", "--shut", "0", "--role", "master", "--level", "2", "--ready",
	}
	if code := run(args, sys); code != cli.OK {
		t.Fatalf("exit status %d: %s", code, complaints.String())
	}
	want := "[init-3 init-last shut-0 master-2 ready]"
	if got := fmt.Sprint(asked); got != want {
		t.Errorf("attached to %s, want %s", got, want)
	}
	if got, want := out.String(), "web is attached to init-3, init-last, shut-0, master-2, ready\n"; !strings.HasPrefix(got, want) {
		t.Errorf("output %q, want it to begin with %q", got, want)
	}
	if got, want := complaints.String(), "warning: web is also enabled in multi-user.target\n"; got != want {
		t.Errorf("warnings %q, want %q", got, want)
	}
	out.Reset()
	if run([]string{"attach", "web", "--role", "spare", "--json"}, sys) != cli.OK ||
		!strings.Contains(out.String(), `"spare"`) || !strings.Contains(out.String(), `"warnings"`) {
		t.Errorf("JSON output %q", out.String())
	}
	out.Reset()
	if run([]string{"detach", "web"}, sys) != cli.OK || !strings.Contains(out.String(), "it was not stopped") {
		t.Errorf("detach says %q", out.String())
	}
}

// TestAttachRefusals checks the exit status and the text when systemd rejects a request.
func TestAttachRefusals(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		err  error
		code int
		text string
	}{
		{fmt.Errorf("attach web: %w: there is no such unit", levels.ErrInvalid), cli.Refused, "cssc: attach web: invalid argument: there is no such unit\n"},
		{units.ErrNoBus, cli.Unreachable, "cssc: attach web: "},
		{context.DeadlineExceeded, cli.Timeout, "cssc: attach web: "},
		{errors.New("disk full"), cli.Failed, "cssc: attach web: disk full\n"},
	} {
		var out, complaints bytes.Buffer
		sys := fakeSystem(&out, &complaints)
		sys.attach = func(context.Context, string, []levels.Target) ([]string, error) { return nil, c.err }
		if code := run([]string{"attach", "web", "--init", "1"}, sys); code != c.code || !strings.HasPrefix(complaints.String(), c.text) {
			t.Errorf("%v: status %d, text %q; want %d, %q", c.err, code, complaints.String(), c.code, c.text)
		}
	}
}

// TestVerifySystemChecksLimitsAndGraph covers the checks that need more than the file.
func TestVerifySystemChecksLimitsAndGraph(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat(names.ConfigDir); err == nil {
		t.Logf("%s exists here; its findings are mixed with those of the test", names.ConfigDir)
	}
	var out, complaints bytes.Buffer
	sys := fakeSystem(&out, &complaints)
	sys.limits = func(context.Context) systemLimits {
		return systemLimits{window: 5 * time.Second, stopTimeout: time.Second}
	}
	sys.graph = func(units.LevelRanges) []finding {
		return cli.Map([]units.Finding{{Kind: units.FindingCycle, Unit: "a.service", Text: "After=b.service, which is of level 5"}}, graphFinding)
	}
	if code := run([]string{"verify"}, sys); code != cli.Failed {
		t.Errorf("exit status %d, want %d", code, cli.Failed)
	}
	for _, want := range []string{
		"error: InhibitDelayMaxSec: logind waits 5s", "error: TimeoutStopSec: ",
		"warning: cycle: a.service: After=b.service, which is of level 5\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("verify says\n%s\nwithout %q", out.String(), want)
		}
	}
	out.Reset()
	sys.limits = func(context.Context) systemLimits { return systemLimits{unknown: "no logind"} }
	if run([]string{"verify"}, sys); !strings.Contains(out.String(), "warning: not checked, no logind\n") {
		t.Errorf("verify is silent about what it could not check: %s", out.String())
	}
}

// TestExitStatusOfEveryError covers every sentinel of the agent, the bus and the client, bare and wrapped.
func TestExitStatusOfEveryError(t *testing.T) {
	t.Parallel()
	table := map[error]int{
		dbusapi.ErrNoBus: cli.Unreachable, dbusapi.ErrNoAgent: cli.Unreachable,
		dbusapi.ErrAccessDenied: cli.Refused, dbusapi.ErrInteractionNeeded: cli.Refused, levels.ErrNoSuchNode: cli.Refused,
		dbusapi.ErrLimit: cli.Refused, dbusapi.ErrTimeout: cli.Timeout, dbusapi.ErrUnknownCall: cli.Failed,
		units.ErrNoBus: cli.Unreachable, levels.ErrInvalid: cli.Refused, levels.ErrAlreadyRegistered: cli.Refused,
		levels.ErrNoSuchRegistration: cli.Refused, levels.ErrNoSuchInvocation: cli.Refused, levels.ErrNotYours: cli.Refused,
		levels.ErrOperationInProgress: cli.Refused, levels.ErrRefused: cli.Refused, levels.ErrNotHeld: cli.Refused,
		levels.ErrTryAgain: cli.Refused, levels.ErrBusy: cli.Refused, context.DeadlineExceeded: cli.Timeout,
		errors.New("anything else"): cli.Failed, cli.Usagef("wrong"): cli.Usage,
	}
	for err, want := range table {
		for _, form := range []error{err, fmt.Errorf("around it: %w", err)} {
			if got, _ := cli.Classify(form); got != want {
				t.Errorf("%v: exit status %d, want %d", form, got, want)
			}
		}
	}
}

// TestLastLineIsTheReason writes standard error in parts of every size.
func TestLastLineIsTheReason(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                          "",
		"one\n":                     "one",
		"one\ntwo":                  "two",
		"one\ntwo\n\n  \n":          "two",
		"a\x1b[31mred\n":            "a [31mred",
		"broken \xff utf8\n":        "broken ? utf8",
		strings.Repeat("x", 5000):   strings.Repeat("x", maxReason),
		strings.Repeat("y\n", 5000): "y",
	} {
		for _, size := range []int{1, 3, 4096} {
			last := &lastLine{}
			for rest := []byte(text); len(rest) > 0; {
				n := min(size, len(rest))
				if written, err := last.Write(rest[:n]); written != n || err != nil {
					t.Fatalf("Write: %d, %v", written, err)
				}
				rest = rest[n:]
			}
			if got := last.String(); got != want {
				t.Errorf("%.20q in pieces of %d: %.40q, want %.40q", text, size, got, want)
			}
		}
	}
}

// TestDurationText has one case for each unit.
func TestDurationText(t *testing.T) {
	t.Parallel()
	for d, want := range map[time.Duration]string{
		-time.Second: "0s", 0: "0s", time.Microsecond: "1ms", 40 * time.Millisecond: "40ms", 1400 * time.Millisecond: "1.4s",
		12 * time.Second: "12s", 3*time.Minute + 5*time.Second: "3m 5s", 130 * time.Minute: "2h 10m", 76 * time.Hour: "3d 4h",
	} {
		if got := durationText(d); got != want {
			t.Errorf("span(%v) = %q, want %q", d, got, want)
		}
	}
}

// TestVerifyFileRemovesTemporaryFiles checks the directory of temporary files.
func TestVerifyFileRemovesTemporaryFiles(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	file := filepath.Join(t.TempDir(), "x.toml")
	if err := os.WriteFile(file, []byte("[cluster]\nname = \"a\"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var out, complaints bytes.Buffer
	if code := run([]string{"verify", file}, fakeSystem(&out, &complaints)); code != cli.OK {
		t.Errorf("exit status %d: %s%s", code, out.String(), complaints.String())
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) > 0 {
		t.Errorf("left behind: %v %v", entries, err)
	}
}

// TestPlainValuesRoundTrip checks random values of every kind. Each is one field without control characters,
// differs from an empty one, and can be parsed again.
func TestPlainValuesRoundTrip(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		value := rapid.OneOf(rapid.String(), rapid.StringOf(rapid.RuneFrom([]rune("a- \"'=\\\t\x1b\u202e\u0085é")))).Draw(t, "value")
		text := quoted(value)
		back := text
		switch {
		case text == "-":
			back = ""
		case strings.HasPrefix(text, `"`):
			var err error
			if back, err = strconv.Unquote(text); err != nil {
				t.Fatalf("quoted(%q) = %s: %v", value, text, err)
			}
		case strings.ContainsAny(text, " =\""):
			t.Fatalf("quoted(%q) = %s, which is not one word", value, text)
		}
		if back != value {
			t.Fatalf("quoted(%q) = %s, which reads back as %q", value, text, back)
		}
		if printable(text) != text {
			t.Fatalf("quoted(%q) = %q holds control characters", value, text)
		}
	})
}

// TestReportHidesArgumentsWithBlanks redacts the properties of a unit as they arrive from the bus.
func TestReportHidesArgumentsWithBlanks(t *testing.T) {
	t.Parallel()
	lines := propertyLines(units.Properties{
		"After":     []string{"a.service", "b.service"},
		"ExecStart": [][]any{{"/usr/bin/x", []string{"x", "--password", "hunter2 or 3", "--fast"}, false, uint64(5)}},
		"NRestarts": uint32(0),
	})
	got, _ := bundle.NewSecrets().Redact(lines)
	const want = "After=[a.service b.service]\nExecStart=[[/usr/bin/x [x --password \"[left out]\" --fast] false 5]]\nNRestarts=0\n"
	if string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestListsAreNeverNull checks nested lists, and that optional fields stay out.
func TestListsAreNeverNull(t *testing.T) {
	t.Parallel()
	for _, document := range []any{
		&levels.Status{},
		levels.Status{View: levels.View{Run: &levels.RunView{}}},
		[]levels.KeyView{{Key: "k"}},
		[]string(nil),
		explainDocument{Reasons: []diagnose.Reason{{}}},
		transitionDocument{Runs: []record{{}}},
		attachDocument{},
		applyDocument{},
		migrateDocument{},
		planDocument{},
		verifyDocument{},
		doctorDocument{Results: []doctor.Result{{}}},
		reportDocument{},
	} {
		text, err := indented(document)
		if err != nil || strings.Contains(text, "null") {
			t.Errorf("%T: %v\n%s", document, err, text)
		}
	}
}

// TestExplainedUnits checks what keeps a unit from starting.
func TestExplainedUnits(t *testing.T) {
	t.Parallel()
	member := levels.MemberView{Unit: "db.service", Target: levels.RoleTarget(levels.RoleMaster, 3), Outcome: levels.OutcomeWaiting}
	for want, change := range map[string]func(*levels.Status, *levels.MemberView){
		"n1 is vice: db.service runs only on a node that is master": func(s *levels.Status, _ *levels.MemberView) { s.Role = levels.RoleVice },
		"cssc-master-3.target was stopped outside the agent":        func(s *levels.Status, m *levels.MemberView) { s.LostTargets = []levels.Target{m.Target} },
		"it will not be restarted automatically":                    func(_ *levels.Status, m *levels.MemberView) { m.Outcome = levels.OutcomeFailed },
		"n1 is not in the cluster":                                  func(s *levels.Status, _ *levels.MemberView) { s.State = levels.StateDown },
		"its level is reached, but it has not been started":         func(*levels.Status, *levels.MemberView) {},
		"init is held at level 3: web.service failed: exit status 1": func(s *levels.Status, _ *levels.MemberView) {
			*s = *scenarioHeld()
		},
	} {
		status, changed := scenarioUp(), member
		change(status, &changed)
		status.Members = []levels.MemberView{changed}
		reasons := diagnose.Unit(status, "db.service")
		if got := reasons[len(reasons)-1]; got.Text != want || len(got.Do) == 0 {
			t.Errorf("%+v, want %s", got, want)
		}
	}
}
