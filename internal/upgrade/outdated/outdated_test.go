package outdated

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// TestScan gives the scanner one process in a directory like /proc. The file "PROGRAM (deleted)" stands for the old content.
func TestScan(t *testing.T) {
	t.Parallel()
	const database, disk = "system.slice/cssc-postgresql.service", `system.slice/system-cssc\x2ddrbd.slice/cssc-drbd@a.service`
	for _, c := range []struct {
		name, group, program, running, version string
		isChild                                bool
		want                                   string
	}{
		{name: "current", group: database, program: "cssc-postgresql"},
		{name: "replaced", group: database, program: "cssc-postgresql", running: "old", want: "cssc-postgresql.service"},
		{name: "installed again", group: database, program: "cssc-postgresql", running: "new"},
		{name: "package left behind", group: disk, program: "cssc-drbd", version: "1", want: "cssc-drbd@a.service 1"},
		{name: "minor upgrade", group: database, program: "postgres", running: "old", isChild: true, want: "cssc-postgresql.service"},
		{name: "another server", group: "system.slice/other.service", program: "postgres", running: "old"},
		{name: "callback", group: "system.slice/app.service", program: "cssc", running: "old", version: "1", want: "app.service"},
		{name: "command of a login", group: "system.slice/ssh.service", program: "cssc", running: "old", isChild: true},
		{name: "container", group: "machine.slice/a.service/payload/" + database, program: "cssc-postgresql", running: "old"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			proc, program := t.TempDir(), filepath.Join(t.TempDir(), c.program)
			link, main := program, map[bool]string{false: "7", true: "71"}[c.isChild]
			if c.running != "" {
				link += " (deleted)"
			}
			must(t, os.Mkdir(proc+"/7", 0o700), os.Mkdir(proc+"/8", 0o700), // the second one has just ended
				os.WriteFile(link, []byte(c.running), 0o600), os.WriteFile(program, []byte("new"), 0o600), os.Symlink(link, proc+"/7/exe"),
				os.WriteFile(proc+"/7/cgroup", []byte("0::/"+c.group+"\n"), 0o600),
				os.WriteFile(proc+"/7/environ", []byte("A=b\x00SYSTEMD_EXEC_PID="+main+"\x00"), 0o600))
			found, err := Scanner{Proc: proc, VersionOf: func(string) (string, error) { return c.version, nil }}.Scan()
			var got string
			for _, service := range found {
				got += strings.TrimSpace(service.Unit + " " + service.Version)
			}
			if err != nil || got != c.want {
				t.Errorf("got %q (%v), want %q", got, err, c.want)
			}
		})
	}
}

func TestWatchScansOnlyAfterAChange(t *testing.T) {
	t.Parallel()
	dir, process := t.TempDir(), exec.CommandContext(t.Context(), "sleep", "infinity")
	must(t, process.Start())
	var result []Service
	var failure error
	scans := 0
	w := Watch{Patterns: []string{dir + "/cssc-*"}, Scan: func(context.Context) ([]Service, error) {
		scans++

		return result, failure
	}}
	require := func(when string, wantScans int) {
		t.Helper()
		for range 2 {
			if got, err := w.Outdated(t.Context()); !errors.Is(err, failure) || !slices.Equal(got, result) {
				t.Fatalf("%s: got %v (%v), want %v (%v)", when, got, err, result, failure)
			}
		}
		if scans != wantScans {
			t.Fatalf("%s: %d scans, want %d", when, scans, wantScans)
		}
	}
	require("at the start", 1)
	must(t, os.WriteFile(dir+"/cssc-drbd", nil, 0o600))
	failure = errors.New("no bus")
	require("while the scan fails", 3)
	result, failure = []Service{{Unit: "a.service", PID: process.Process.Pid}}, nil
	require("after an upgrade", 4)
	must(t, process.Process.Kill())
	_ = process.Wait() // it reports the signal
	result = nil
	require("after the end of process "+strconv.Itoa(process.Process.Pid), 5)
}

func TestProblemsNameTheCommands(t *testing.T) {
	t.Parallel()
	services := []Service{
		{Unit: "cssc-agent.service"},
		{Unit: "cssc-drbd@a.service"},
		{Unit: "cssc-guard.service"},
		{Unit: "cssc-postgresql.service"},
		{Unit: "cssc-postgresql.service"},
	}
	for isMaster, want := range map[bool][]string{
		false: {"; run: systemctl restart cssc-drbd@a.service cssc-guard.service cssc-postgresql.service", "; run: systemctl restart cssc-agent.service"},
		true: {
			"; run: systemctl restart cssc-drbd@a.service cssc-guard.service", "; run: systemctl restart cssc-agent.service",
			"run: cssc switchover; then restart the units that the status still lists, because hooks and services of all nodes " +
				"keep running; or restart in place: systemctl restart cssc-postgresql.service",
		},
	} {
		if got := levels.ProblemTexts(Problems(services, isMaster)); !slices.EqualFunc(got, want, strings.HasSuffix) {
			t.Errorf("master: %t: got %q, want the endings %q", isMaster, got, want)
		}
	}
	got := Problems([]Service{{Unit: "cssc-drbd@a.service", Program: "/usr/sbin/cssc-drbd", Version: "0.4.0"}}, true)
	if len(got) != 1 || !strings.Contains(got[0].Text, "0.4.0, which is not the agent's; install the package cssc-drbd") {
		t.Errorf("got %v, want the package to install", got)
	}
}

func TestGuardOfAGroupRestartsOnAMaster(t *testing.T) {
	t.Parallel()
	got := Problems([]Service{{Unit: "cssc-guard@db.service"}}, true)
	if len(got) != 1 || !strings.HasSuffix(got[0].Text, "; run: systemctl restart cssc-guard@db.service") {
		t.Errorf("got %v, want a plain restart", got)
	}
}

func TestRoleInItsGroupDecidesForAService(t *testing.T) {
	t.Parallel()
	for role, want := range map[levels.Role]string{levels.RoleMaster: "cssc switchover --group db", levels.RoleVice: "systemctl restart a.service"} {
		db := &levels.Status{Group: "db", Role: role, Members: []levels.MemberView{{Unit: "a.service"}}}
		if got := Problems([]Service{{Unit: "a.service"}}, role != levels.RoleMaster, db); len(got) != 1 || got[0].Commands[0] != want {
			t.Errorf("%v: got %v, want %s", role, got, want)
		}
	}
}
