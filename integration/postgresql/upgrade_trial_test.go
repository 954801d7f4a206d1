//go:build integration && trials

package postgresql_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
	"github.com/cssc-ha/cssc/levels"
)

const (
	startTime = "select pg_postmaster_start_time()"
	installed = `dpkg-query -W -f '${db:Status-Status} ${Package} ${Version}\n' '*cssc*' | grep -v ^not-installed`
)

// TestTrialPostgreSQLUpgradeByThePages
//
// Goal: no apt command of the manual stops the primary, and the status names what is left to do.
// Method: clients write while the commands are typed on a cluster of the last release, up to this version and back. Each folder has all
// packages of its version.
func TestTrialPostgreSQLUpgradeByThePages(t *testing.T) {
	t.Parallel()
	install := pageLine(t, "docs/packages.md", "apt install")
	upgrade, downgrade := pageLine(t, "docs/upgrade.md", "./new/"), pageLine(t, "docs/upgrade.md", "./old/")
	playDatabaseCases(t, database.Config{UsesPackages: true, Release: lab.LastRelease},
		databaseCase{"upgrade", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
			for _, node := range d.Nodes() {
				copyPackages(t, node, lab.LastRelease, "old")
				copyPackages(t, node, lab.NewerVersion, "new")
				harness.Shell(t, node, `cd /var/tmp; mkdir build; ln -s ../new build/deb; echo '# edited' >/etc/cssc/compat.toml; cssc reload
					echo 'APT::Get::Assume-Yes true; APT::Install-Recommends false;' >/etc/apt/apt.conf.d/unattended`)
			}
			requireRefused(t, master, "remove is disabled", "sh", "-c", "cd /var/tmp; "+install)
			for _, node := range d.Nodes() {
				typeUnderLoad(t, d, master, node, upgrade)
				requireInstalled(t, node, lab.NewerVersion)
				harness.Shell(t, node, "grep -x '# edited' /etc/cssc/compat.toml")
			}
			followAdvice(t, d, master, vice)
		}},
		databaseCase{"downgrade", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
			for _, node := range []*lab.Node{master, vice, d.Nodes()[2]} {
				typeUnderLoad(t, d, master, node, downgrade)
				requireInstalled(t, node, lab.PackageVersion(lab.LastRelease))
			}
			vice.Run(t, "systemctl", "restart", database.Unit)
			d.Settle("after the restart of the standby")
			master.Run(t, "cssc", "switchover", "--yes")
		}},
	)
}

func pageLine(t *testing.T, page, text string) string {
	t.Helper()

	return strings.TrimPrefix(manual.Line(t, page, text), "sudo ")
}

func copyPackages(t *testing.T, node *lab.Node, version, into string) {
	t.Helper()
	folder, err := lab.Packages(lab.Deb, version)
	if err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob(filepath.Join(folder, "*.deb"))
	for _, file := range files {
		node.Copy(t, file, filepath.Join("/var/tmp", into, filepath.Base(file)))
	}
}

// typeUnderLoad runs commands on a node. The primary must keep its process and its role.
func typeUnderLoad(t *testing.T, d *database.Database, master, node *lab.Node, commands string) {
	t.Helper()
	started := d.Query(master, startTime)
	t.Logf("%s# %s\n%s", node.Name, commands, node.Run(t, "sh", "-ec", "cd /var/tmp; "+commands))
	if now, _ := d.Settle("after " + commands); now != master || d.Query(master, startTime) != started {
		t.Fatalf("%s on %s has stopped the primary", commands, node.Name)
	}
}

// requireInstalled checks that the node has the packages of the page and the further ones in one version, and no others.
func requireInstalled(t *testing.T, node *lab.Node, version string, further ...string) {
	t.Helper()
	var want string
	for _, name := range append(database.Packages(), further...) {
		want += fmt.Sprintf("installed %s %s-1~cssc1\n", name, version)
	}
	if got := node.Run(t, "sh", "-c", installed); strings.TrimSpace(got) != strings.TrimSpace(want) {
		t.Fatalf("%s has\n%s\nwant\n%s", node.Name, got, want)
	}
}

// requireRefused runs a command that must fail for the reason, and change neither a package nor the server's process.
func requireRefused(t *testing.T, node *lab.Node, reason string, argv ...string) {
	t.Helper()
	const state = installed + "; systemctl show -p MainPID -p UnitFileState " + database.Unit + " " + harness.AgentUnit
	before := node.Run(t, "sh", "-c", state)
	output, code, err := node.Exec(argv...)
	if after := node.Run(t, "sh", "-c", state); err != nil || code == 0 || !strings.Contains(output, reason) || after != before {
		t.Fatalf("%q on %s: status %d (%v), want it refused with %q:\n%s\nbefore:\n%s\nafter:\n%s", argv, node.Name, code, err, reason, output, before, after)
	}
}

// requireOutdated waits until the node reports one outdated program for each text, and no other.
func requireOutdated(t *testing.T, d *database.Database, node *lab.Node, texts ...string) (problems []levels.Problem) {
	t.Helper()
	lab.Eventually(t, time.Minute, fmt.Sprintf("%q on %s", texts, node.Name), func() error {
		status, err := d.Status(node)
		if err != nil {
			return err
		}
		problems = slices.DeleteFunc(status.Diagnosis, func(p levels.Problem) bool { return p.Kind != levels.ProblemProgramOutdated })
		if got := levels.ProblemTexts(problems); !slices.EqualFunc(got, texts, strings.Contains) {
			return fmt.Errorf("got %q", got)
		}

		return nil
	})

	return problems
}

// followAdvice types what the status names, on the standby first. Then no process has a replaced program, and no node says so.
func followAdvice(t *testing.T, d *database.Database, master, vice *lab.Node) {
	t.Helper()
	onVice := requireOutdated(t, d, vice, "run: systemctl restart "+database.Unit)[0]
	onMaster := requireOutdated(t, d, master, "run: cssc switchover")[0]
	doctor, _, _ := d.Nodes()[2].Exec("cssc", "doctor") // other checks may fail in a container
	for node, problem := range map[*lab.Node]levels.Problem{vice: onVice, master: onMaster} {
		if status := node.Run(t, "cssc", "status"); !strings.Contains(status, problem.Text) || !strings.Contains(doctor, "on "+node.Name+": "+problem.Text) {
			t.Errorf("want %q in the status of %s and from doctor:\n%s\n%s", problem.Text, node.Name, status, doctor)
		}
	}
	t.Log(doctor)
	harness.Shell(t, vice, onVice.Commands[0])
	d.Settle("after the restart of the standby")
	harness.Shell(t, master, onMaster.Commands[0]+" --yes")
	d.Settle("after the switchover")
	for _, node := range d.Nodes() {
		requireOutdated(t, d, node)
		harness.Shell(t, node, `! ls -l /proc/[0-9]*/exe 2>/dev/null | grep -F '(deleted)'`)
	}
}
