package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/attach"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/doctor"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/doctor/checks"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/history"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/operate"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/report"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/status"
	"github.com/cssc-ha/cssc/cmd/cssc/configure"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

// TestAttachOutput covers every way to name a target, and compares the requests to systemd and the output.
func TestAttachOutput(t *testing.T) {
	t.Parallel()
	var out, complaints bytes.Buffer
	sys := clitest.NewApp(&out, &complaints)
	systemd := &clitest.Units{Warnings: []string{"web is also enabled in multi-user.target"}}
	sys.Units = systemd
	args := []string{
		"attach", "web", "--init", "3,last", "--shut", "0", "--role", "master", "--level", "2", "--ready",
	}
	if code := run(args, sys); code != cli.OK {
		t.Fatalf("exit status %d: %s", code, complaints.String())
	}
	want := "[init-3 init-last shut-0 master-2 ready]"
	if got := fmt.Sprint(systemd.Targets); got != want {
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
		sys := clitest.NewApp(&out, &complaints)
		sys.Units = &clitest.Units{Err: c.err}
		if code := run([]string{"attach", "web", "--init", "1"}, sys); code != c.code || !strings.HasPrefix(complaints.String(), c.text) {
			t.Errorf("%v: status %d, text %q; want %d, %q", c.err, code, complaints.String(), c.code, c.text)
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
	if code := run([]string{"verify", file}, clitest.NewApp(&out, &complaints)); code != cli.OK {
		t.Errorf("exit status %d: %s%s", code, out.String(), complaints.String())
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) > 0 {
		t.Errorf("left behind: %v %v", entries, err)
	}
}

// TestListsAreNeverNull checks nested lists, and that optional fields stay out.
func TestListsAreNeverNull(t *testing.T) {
	t.Parallel()
	for _, document := range []any{
		&levels.Status{},
		levels.Status{Run: &levels.RunView{}},
		[]levels.KeyView{{Key: "k"}},
		[]string(nil),
		status.ExplainDocument{Reasons: []diagnose.Reason{{}}},
		history.TransitionDocument{Runs: []cli.Record{{}}},
		attach.Document{},
		configure.Document{},
		migrate.Document{},
		migrate.DrillDocument{},
		operate.PlanDocument{},
		doctor.VerifyDocument{},
		doctor.Document{Results: []checks.Result{{}}},
		report.Document{},
	} {
		text, err := cli.Indented(document)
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
			*s = *clitest.ScenarioHeld()
		},
	} {
		seen, changed := clitest.ScenarioUp(), member
		change(seen, &changed)
		seen.Members = []levels.MemberView{changed}
		reasons := diagnose.Unit(seen, "db.service")
		if got := reasons[len(reasons)-1]; got.Text != want || len(got.Do) == 0 {
			t.Errorf("%+v, want %s", got, want)
		}
	}
}
