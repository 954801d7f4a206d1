//go:build integration && trials

package postgresql_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLFromPackages sets the database up with the Debian packages, and while clients write, installs them again, upgrades
// PostgreSQL, and removes a package.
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
		databaseCase{"minor upgrade", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
			started := d.Query(master, startTime)
			for _, node := range d.Servers { // the lab has no other version, so this does what dpkg would
				node.Run(t, "sh", "-ec", `export DPKG_MAINTSCRIPT_PACKAGE=postgresql-$0 DPKG_MAINTSCRIPT_NAME=postinst
					scripts=/var/lib/dpkg/info/postgresql-$0 program=/usr/lib/postgresql/$0/bin/postgres
					$scripts.prerm upgrade 99; cp $program $program.new; echo >>$program.new; mv $program.new $program
					$scripts.postinst configure 1; systemctl daemon-reload`, d.Version)
			}
			if d.Settle("after the upgrade"); d.Query(master, startTime) != started {
				t.Errorf("the primary has restarted")
			}
			followAdvice(t, d, master, vice)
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
