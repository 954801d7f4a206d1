//go:build integration && trials

package postgresql_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLFromPackages sets the database up with the Debian packages, and installs them again and purges one while clients write.
func TestTrialPostgreSQLFromPackages(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{UsesPackages: true},
		databaseCase{"upgrade", func(t *testing.T, d *database.Database, master, _ *lab.Node) {
			const startTime = "select pg_postmaster_start_time()"
			started := d.Query(master, startTime)
			master.Run(t, "sh", "-c", "echo 'APT::Get::ReInstall true;' >/etc/apt/apt.conf.d/reinstall")
			master.InstallPackages(t, lab.NewerVersion, database.Packages()...)
			d.Settle("after the upgrade")
			if now := d.Query(master, startTime); now != started {
				t.Errorf("the primary has restarted at %s", now)
			}
		}},
		databaseCase{"purge", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
			copies := d.Copies(vice)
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
