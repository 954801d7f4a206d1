//go:build integration && trials

package postgresql_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

const (
	backupsPage    = "docs/postgresql-backups.md"
	restoreHeading = "Restore to a point in time"
	upgradeHeading = "A new major version"
	slowArchive    = "sleep 2; cp %p /lab/archive/%f"
)

// TestTrialPostgreSQLArchive checks that a change of the primary leaves no hole in a slow archive, and that a failing one is reported.
func TestTrialPostgreSQLArchive(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{},
		databaseCase{"switchover", switchOverWithSlowArchive},
		databaseCase{"failover", failOverWithSlowArchive},
		databaseCase{"failing-command", failArchive},
	)
}

// switchSegments returns the names of the files that it has completed.
func switchSegments(d *database.Database, primary *lab.Node) (names []string) {
	for range 12 {
		names = append(names, d.Query(primary, "select pg_walfile_name(pg_switch_wal()) from pg_logical_emit_message(true, 'test', '')"))
	}

	return names
}

func awaitArchived(t *testing.T, d *database.Database, names []string) {
	t.Helper()
	for _, name := range names {
		lab.Eventually(t, harness.SettleLimit, name+" in the archive", func() error {
			info, err := os.Stat(filepath.Join(d.Shared(), "archive", name))
			if err == nil && info.Size() != 16<<20 {
				err = fmt.Errorf("it has %d bytes", info.Size())
			}

			return err
		})
	}
}

func switchOverWithSlowArchive(t *testing.T, d *database.Database, master, vice *lab.Node) {
	master.Run(t, "install", "-d", "-o", "postgres", "/lab/archive")
	configure(t, d, "archive_command", slowArchive)
	configure(t, d, "archive_mode", "on", vice, master)
	master, vice = d.Settle("with the archive")
	names := switchSegments(d, master)
	master.Run(t, "rm", d.Data+"/pg_wal/archive_status/"+names[len(names)-1]+".ready") // as by an earlier crash
	master.Run(t, "cssc", "switchover", "--yes")
	awaitReport(t, d, vice, master, "log files to archive")
	awaitArchived(t, d, names)
	requireCleanStops(t, master)
}

func failOverWithSlowArchive(t *testing.T, d *database.Database, master, vice *lab.Node) {
	names := switchSegments(d, master)
	d.AwaitWrites("after the last file")
	master.PowerCut(t)
	if err := os.Remove(filepath.Join(master.Root(), d.Data, "pg_wal/archive_status", names[len(names)-1]+".ready")); err != nil {
		t.Fatal(err) // the server does not sync these files
	}
	d.AwaitWrites("after the power cut")
	master.Boot(t)
	awaitArchived(t, d, append(names, switchSegments(d, vice)[0]))
}

func failArchive(t *testing.T, d *database.Database, master, vice *lab.Node) {
	master.Run(t, "chown", "root", "/lab/archive")
	names := switchSegments(d, master)[:2]
	harness.AwaitSuccess(t, vice, "cssc status | grep '^attention.*the archiving of [0-9A-F]* fails'")
	master.Run(t, "cssc", "switchover", "--yes")
	awaitReport(t, d, vice, master, "archive_command fails for")
	master.Run(t, "chown", "postgres", "/lab/archive")
	awaitArchived(t, d, names)
}

// TestTrialPostgreSQLArchiveAfterACrash checks that a primary which restarts in place archives a file whose status the crash has lost.
func TestTrialPostgreSQLArchiveAfterACrash(t *testing.T) {
	t.Parallel()
	d := database.New(t, database.Config{Suite: lab.Bookworm})
	shareArchive(t, d)
	playCasesOn(t, d, databaseCase{"lost-status", func(t *testing.T, d *database.Database, master, _ *lab.Node) {
		signalServer(t, master, "archiver", syscall.SIGSTOP)
		name := d.Query(master, switchSegment)
		master.Run(t, "rm", d.Data+"/pg_wal/archive_status/"+name+".ready")
		signalServer(t, master, database.AllOfServer, syscall.SIGKILL)
		awaitArchived(t, d, []string{name})
	}})
}

// lockClientsOut lasts until "alter role shop login".
func lockClientsOut(d *database.Database, primary *lab.Node) {
	d.Query(primary, "alter role shop nologin")
	d.AwaitQuery(primary, "select count(pg_terminate_backend(pid)) from pg_stat_activity where usename = 'shop'", "0")
}

// TestTrialPostgreSQLIdleArchive checks that an idle primary with archive_timeout begins no file, and still notices a lost standby.
func TestTrialPostgreSQLIdleArchive(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{}, databaseCase{"idle", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
		configure(t, d, "archive_command", "true")
		configure(t, d, "autovacuum", "off")
		configure(t, d, "archive_timeout", "1s")
		configure(t, d, "archive_mode", "on", vice, master)
		master, vice = d.Settle("with the archive")
		lockClientsOut(d, master)
		const current = "select pg_walfile_name(pg_current_wal_insert_lsn())"
		var name string
		var since time.Time
		lab.Eventually(t, harness.SettleLimit, "one file for five timeouts", func() error {
			if now := d.Query(master, current); now != name {
				name, since = now, time.Now()
			}
			if time.Since(since) < 5*time.Second {
				return fmt.Errorf("%s is new", name)
			}

			return nil
		})
		vice.PowerCut(t)
		d.AwaitInSync(master, vice, false)
		d.Query(master, "alter role shop login")
		vice.Boot(t)
	}})
}

// TestTrialPostgreSQLRestore types the page. The restore must undo a mistake, with every row that was acknowledged before its target.
func TestTrialPostgreSQLRestore(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{Extra: lab.WithBackups},
		databaseCase{"point-in-time", restoreToPoint},
		databaseCase{"asynchronous-archiver", switchOverWithAsynchronousArchiver},
		databaseCase{"snapshot", adoptSnapshot},
		databaseCase{"accepted-loss", abandonTimeline},
	)
}

// awaitBackedUp completes a log file, and waits until pgBackRest has it.
func awaitBackedUp(t *testing.T, d *database.Database, primary *lab.Node) (name string) {
	t.Helper()
	name = d.Query(primary, "select pg_walfile_name(pg_switch_wal()) from pg_logical_emit_message(true, 'test', '')")
	harness.AwaitSuccess(t, primary, "ls /lab/backup/archive/main/*/*/"+name+"-*")

	return name
}

func switchOverWithAsynchronousArchiver(t *testing.T, d *database.Database, master, vice *lab.Node) {
	master.Run(t, "sed", "-i", "1a archive-async=y", "/etc/pgbackrest.conf")
	master.Run(t, "mv", "/lab/backup/archive", "/lab/backup/away")
	name := d.Query(master, "select pg_walfile_name(pg_switch_wal()) from pg_logical_emit_message(true, 'test', '')")
	master.Run(t, "cssc", "switchover", "--yes")
	master.Run(t, "mv", "-T", "/lab/backup/away", "/lab/backup/archive")
	harness.AwaitSuccess(t, vice, "ls /lab/backup/archive/main/*/*/"+name+"-*")
	master.Run(t, "sed", "-i", "/archive-async/d", "/etc/pgbackrest.conf")
}

// adoptSnapshot checks that old data are neither brought up to date from the archive, nor reuse the names of its files.
func adoptSnapshot(t *testing.T, d *database.Database, master, vice *lab.Node) {
	lockClientsOut(d, master)
	master.Run(t, "sh", "-ec", "cssc pause; systemctl stop cssc-postgresql; cp -a $0 $0.snapshot; systemctl start cssc-postgresql", d.Data)
	d.AwaitQuery(master, "create table undone (); select 1", "1")
	before := awaitBackedUp(t, d, master)
	master.Run(t, "sh", "-ec", "systemctl stop cssc-postgresql; rm -r $0; mv $0.snapshot $0; cssc-postgresql adopt; cssc resume --yes", d.Data)
	d.AwaitQuery(master, "select to_regclass('undone') is null", "t")
	d.Query(master, "alter role shop login")
	if after := awaitBackedUp(t, d, master); after[:8] <= before[:8] {
		t.Errorf("the file %s follows %s, want a later timeline", after, before)
	}
	d.RemoveKept(vice)
}

// abandonTimeline returns to a former primary. A restore from the backup before that must lead to its new timeline.
func abandonTimeline(t *testing.T, d *database.Database, master, vice *lab.Node) {
	master.Run(t, "su", "-", "postgres", "-c", backupCommand)
	master.PowerCut(t)
	d.AwaitWrites("after the power cut")
	awaitBackedUp(t, d, vice)
	vice.PowerCut(t)
	d.Writers.Forget()
	master.Boot(t)
	harness.AwaitSuccess(t, master, "cssc failover --accept-data-loss --yes")
	d.AwaitWrites("after the accepted loss")
	vice.Boot(t)
	d.RemoveKept(vice)
	d.Settle("with the standby")
	restoreAll(t, d, master, "")
}

func restoreToPoint(t *testing.T, d *database.Database, master, vice *lab.Node) {
	master.Run(t, "install", "-d", "-o", "postgres", "/lab/backup")
	reader := manual.Open(t, d.Lab, backupsPage, "both# apt-get install -y pgbackrest\n", "", "/srv/backup", "/lab/backup",
		"/17/main >", "/"+d.Version+"/main >", "pg_conftool 17", "pg_conftool "+d.Version,
		"n1# cssc-postgresql adopt\n", "n1# systemctl start cssc-postgresql\n"+
			"n1# timeout 60 sh -c 'until cssc status | grep \"a restored backup\"; do :; done'\nn1# cssc-postgresql adopt\n")
	reader.TypeUntil(restoreHeading)
	d.Query(master, "create table precious as select 'kept'")
	cutPowerOfMaster(t, d, master, vice)
	vice.Run(t, "cssc", "switchover", "--yes")
	d.Settle("on the third timeline")
	lockClientsOut(d, master)
	d.Query(master, "select pg_create_restore_point('good')")
	d.Query(master, "drop table precious; create table afterwards as select 'irreplaceable'")
	reader.TypeUntil(upgradeHeading)
	d.Query(master, "alter role shop login")
	rescueKept(t, d, vice, "irreplaceable")
	d.Settle("after the restore")
	d.AwaitQuery(vice, "select *, to_regclass('afterwards') is null from precious", "kept|t")
	cutPowerOfMaster(t, d, master, vice)
}

// TestTrialPostgreSQLUpgrade types the page, from 15 to 17.
func TestTrialPostgreSQLUpgrade(t *testing.T) {
	t.Parallel()
	d := database.New(t, database.Config{Suite: lab.Trixie, Extra: lab.WithTwoPostgreSQLs, Version: "15"})
	master, vice := d.Settle("at the beginning")
	reader := manual.Open(t, d.Lab, backupsPage)
	reader.SkipUntil(upgradeHeading)
	master.Run(t, "sh", "-ec", "pg_createcluster 17 empty --start-conf=disabled; cssc pause; systemctl stop cssc-postgresql")
	requireRefusal(t, master, "cssc-postgresql adopt --pg-version 17 --name empty", "empty database")
	master.Run(t, "sh", "-ec", "pg_dropcluster 17 empty; systemctl start cssc-postgresql; cssc resume --yes")
	d.Settle("after the refusal")
	reader.TypeRest()
	d.Version, d.Data = "17", strings.Replace(d.Data, "15", "17", 1)
	d.Settle("after the upgrade")
	d.AwaitQuery(vice, "select current_setting('server_version_num')::int / 10000", "17")
	cutPowerOfMaster(t, d, master, vice)
}
