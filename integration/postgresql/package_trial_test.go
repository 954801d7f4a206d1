//go:build integration && trials

package postgresql_test

import (
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLFromPackages sets the database up with the Debian packages, and while clients write, installs them again, and
// removes a package.
func TestTrialPostgreSQLFromPackages(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{UsesPackages: true},
		databaseCase{"upgrade", func(t *testing.T, d *database.Database, master, _ *lab.Node) {
			started := d.Query(master, startTime)
			master.Run(t, "sh", "-c", "echo 'APT::Get::ReInstall true;' >/etc/apt/apt.conf.d/reinstall")
			master.InstallPackages(t, lab.NewerVersion, database.Packages()...)
			d.Settle("after the upgrade")
			if now := d.Query(master, startTime); now != started {
				t.Errorf("the primary has restarted at %s", now)
			}
			requireOutdated(t, d, master)
		}},
		databaseCase{"purge", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
			copies := d.Copies(vice)
			for _, node := range []*lab.Node{master, vice} {
				for _, removal := range [][]string{node.Apt("remove", "cssc-postgresql"), node.Apt("purge", "cssc-agent"), node.Apt("remove", "cssc")} {
					requireRefused(t, node, "cssc-postgresql is not removed", removal...)
				}
			}
			d.Settle("after the refusals")
			vice.Run(t, "systemctl", "disable", "--now", "cssc-postgresql", "cssc-postgresql-spare")
			vice.Run(t, vice.Apt("purge", "cssc-postgresql")...)
			d.AwaitInSync(master, vice, false)
			d.AwaitWrites("without the standby")
			if left := vice.Run(t, "find", "/etc", "/usr", "/var/lib", "-name", "cssc-postgresql*", "-not", "-path", "/var/lib/systemd/*"); left != "" {
				t.Errorf("left behind:\n%s", left)
			}
			vice.InstallPackages(t, lab.NewerVersion, "cssc-postgresql")
			vice.Run(t, "cssc-postgresql", "join", "--token", strings.TrimSpace(master.Run(t, "cssc-postgresql", "token")))
			if got := d.Copies(vice) - copies; got != 0 {
				t.Errorf("%d copies, want the data to stay in use", got)
			}
		}},
	)
}

// TestTrialPostgreSQLMinorUpgrade
//
// Goal: no server runs on with a replaced program under a green status. It restarts as under its package, unless the cluster is paused
// or the new program would not start.
// Method: the lab has no other version, so the test does what dpkg would.
func TestTrialPostgreSQLMinorUpgrade(t *testing.T) {
	t.Parallel()
	const noOldProgram = `! ls -l /proc/[0-9]*/exe 2>/dev/null | grep 'postgres (deleted)'`
	upgrade := func(t *testing.T, d *database.Database, node *lab.Node) {
		t.Helper()
		node.Run(t, "sh", "-ec", `export DPKG_MAINTSCRIPT_PACKAGE=postgresql-$0 DPKG_MAINTSCRIPT_NAME=postinst
			scripts=/var/lib/dpkg/info/postgresql-$0 program=/usr/lib/postgresql/$0/bin/postgres
			$scripts.prerm upgrade 99; cp $program $program.new; echo >>$program.new; mv $program.new $program
			$scripts.postinst configure 1; systemctl daemon-reload`, d.Version)
	}
	playDatabaseCases(t, database.Config{},
		databaseCase{"unattended", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
			defer d.Writers.StartAsynchronous()()
			since := time.Now()
			for _, node := range []*lab.Node{vice, master} {
				upgrade(t, d, node)
				harness.AwaitSuccess(t, node, noOldProgram)
				if now, _ := d.Settle("after the upgrade of " + node.Name); now != master {
					t.Errorf("the role has moved to %s", now.Name)
				}
			}
			t.Logf("no writes for %v", d.Writers.LongestPause(since))
		}},
		databaseCase{"paused", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
			started := d.Query(master, startTime)
			master.Run(t, "cssc", "pause")
			for _, node := range []*lab.Node{vice, master} {
				upgrade(t, d, node)
			}
			awaitReport(t, d, master, vice, "systemctl try-restart")
			awaitReport(t, d, master, master, "systemctl try-restart")
			awaitBadStatus(t, master, "systemctl try-restart")
			if d.Query(master, startTime) != started {
				t.Error("the primary has restarted in a pause")
			}
			master.Run(t, "cssc", "resume", "--yes")
			for _, node := range d.Servers {
				harness.AwaitSuccess(t, node, noOldProgram)
			}
		}},
		databaseCase{"would-not-start", func(t *testing.T, d *database.Database, master, _ *lab.Node) {
			started := d.Query(master, startTime)
			master.Run(t, "pg_conftool", d.Version, "main", "set", "shared_preload_libraries", "missing")
			upgrade(t, d, master)
			awaitBadStatus(t, master, "would not start")
			if d.AwaitWrites("after the upgrade"); d.Query(master, startTime) != started {
				t.Error("the primary has restarted")
			}
			master.Run(t, "pg_conftool", d.Version, "main", "remove", "shared_preload_libraries")
			harness.AwaitSuccess(t, master, noOldProgram)
		}},
	)
}
