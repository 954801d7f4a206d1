//go:build integration && trials

package postgresql_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLHabits checks that what works with a single server works in the cluster too, or says why not.
func TestTrialPostgreSQLHabits(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{},
		databaseCase{"commands", useFamiliarCommands},
		databaseCase{"long-report", runLongReport},
		databaseCase{"unprotected-commits", reportUnprotectedCommits},
		databaseCase{"slot-and-unlogged-table", warnBeforeSwitchover},
		databaseCase{"archive-by-name", archiveByName},
	)
}

func useFamiliarCommands(t *testing.T, d *database.Database, master, _ *lab.Node) {
	for _, unit := range []string{"postgresql", "postgresql@" + d.Version + "-main"} {
		for _, verb := range []string{"stop", "restart"} {
			requireRefusal(t, master, "systemctl "+verb+" "+unit, "systemctl status "+unit)
		}
		master.Run(t, "sh", "-c", "systemctl status "+unit+" | grep 'systemctl restart cssc-postgresql'")
	}
	// The scripts of PostgreSQL's packages run these.
	master.Run(t, "sh", "-ec", "deb-systemd-invoke stop 'postgresql@"+d.Version+"-*'; systemctl daemon-reload; systemctl start postgresql")
	master.Run(t, "sh", "-c", "pg_lsclusters; ls -l /run/postgresql; pg_lsclusters | grep online")
	for _, verb := range []string{"stop", "restart"} {
		requireRefusal(t, master, "cssc service "+verb+" cssc-postgresql", "systemctl restart cssc-postgresql.service")
	}
	requireRefusal(t, master, "cssc service add postgresql --dry-run", "already runs this as cssc-postgresql")
}

// runLongReport holds up the replay for three times max_read_lag.
func runLongReport(t *testing.T, d *database.Database, master, vice *lab.Node) {
	master.Run(t, "cssc", "address", "add", database.ReaderAddress+"/24", "--role", "vice", "--fallback")
	d.Query(master, "create table report as select generate_series(1, 1000) number; grant select on report to shop")
	const client = "PGPASSWORD='change me' psql -XAt -v ON_ERROR_STOP=1 'host=" + database.ReaderAddress + " user=shop connect_timeout=2'"
	harness.AwaitSuccess(t, master, client+" -c 'select pg_is_in_recovery() from report limit 1' | grep t")
	report := master.Background(t, "timeout", "60", "sh", "-c", client+" -c 'begin isolation level repeatable read'"+
		strings.Repeat(" -c 'select pg_sleep(3), (select count(*) from report)'", 6)+" -c commit")
	d.AwaitQuery(vice, "select count(*) from pg_stat_activity where wait_event = 'PgSleep'", "1")
	d.Query(master, "update report set number = -number")
	d.Query(master, "vacuum report")
	awaitReport(t, d, master, vice, "the replay waits for a reader")
	if output, code := report.Wait(t); code != 0 {
		t.Errorf("the report has ended with the status %d:\n%s", code, output)
	}
}

// receiveLog starts pg_receivewal on a node. It ends with its connection.
func receiveLog(t *testing.T, d *database.Database, node *lab.Node, name string, args ...string) {
	t.Helper()
	node.Run(t, "install", "-d", "-o", "postgres", "/srv/"+name)
	node.Run(t, append([]string{
		"systemd-run", "--unit=" + name, "--uid=postgres", "/usr/lib/postgresql/" + d.Version + "/bin/pg_receivewal", "--no-loop", "-D", "/srv/" + name,
	}, args...)...)
}

func reportUnprotectedCommits(t *testing.T, d *database.Database, master, vice *lab.Node) {
	receiveLog(t, d, master, "namesake", "--synchronous", "-d", "application_name=cssc_"+vice.Name)
	awaitAttention(t, vice, "confirms commits in the name of a standby")
	master.Run(t, "systemctl", "stop", "namesake")

	d.Query(master, "create subscription feed connection 'host=/run/absent' publication news with (connect = false)")
	d.Query(master, "alter subscription feed enable")
	awaitAttention(t, vice, "ALTER SUBSCRIPTION feed SET (synchronous_commit = on)")
	d.Query(master, "alter subscription feed set (synchronous_commit = on)")
	harness.AwaitSuccess(t, vice, "cssc status --check")
	d.Query(master, "alter subscription feed disable")

	d.Query(master, "alter role shop in database postgres set synchronous_commit = local")
	awaitReport(t, d, vice, master, "synchronous_commit is below on for some sessions")
	d.Query(master, "alter role shop in database postgres reset all")

	vice.Run(t, "sh", "-ec", "pg_conftool $0 main set fsync off; pg_conftool $0 main set work_mem 5MB; cssc-postgresql reload", d.Version)
	d.AwaitQuery(vice, "select current_setting('work_mem'), current_setting('fsync')", "5MB|on")
}

func warnBeforeSwitchover(t *testing.T, d *database.Database, master, vice *lab.Node) {
	d.Query(master, "select pg_create_physical_replication_slot('barman'); create unlogged table cache ()")
	receiveLog(t, d, master, "barman", "--slot=barman")
	receiveLog(t, d, master, "other")
	for _, text := range []string{"drops the slot barman", "empties the unlogged tables in shop"} {
		harness.AwaitSuccess(t, vice, "cssc status | grep '"+text+"' && cssc switchover --dry-run | grep 'warning: postgresql: .*"+text+"'")
	}
	awaitReport(t, d, vice, master, "barman, pg_receivewal can get commits that a failover loses")
	master.Run(t, "cssc", "switchover", "--yes")
}

// archiveByName uses a command without %p, which works only after a new copy has removed the files from pg_wal.
func archiveByName(t *testing.T, d *database.Database, master, vice *lab.Node) {
	configure(t, d, "archive_command", "cp pg_wal/%f /lab/archive/%f")
	configure(t, d, "archive_mode", "on", vice, master)
	master, vice = d.Settle("with the archive")
	names := switchSegments(d, master)[:3]
	harness.AwaitSuccess(t, master, "cssc switchover --yes")
	awaitReport(t, d, vice, master, "archive_command fails for")
	d.Query(vice, "checkpoint")
	master.Run(t, "cssc-postgresql", "copy")
	master.Run(t, "test", "!", "-e", d.Data+"/pg_wal/"+names[0])
	master.Run(t, "install", "-d", "-o", "postgres", "/lab/archive")
	awaitArchived(t, d, names)
}

// TestTrialPostgreSQLHostNames lists the nodes by names, and then makes those unknown. The name server takes queries and never answers.
func TestTrialPostgreSQLHostNames(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{UsesHostNames: true}, databaseCase{"dead-name-server", silenceNameServer})
}

func silenceNameServer(t *testing.T, d *database.Database, master, vice *lab.Node) {
	for _, node := range d.Servers {
		node.WriteFile(t, "/etc/systemd/system/silent.socket", "[Socket]\nListenDatagram=127.0.0.1:53\n")
		node.WriteFile(t, "/etc/systemd/system/silent.service", "[Service]\nExecStart=sleep infinity\n")
		node.Run(t, "sh", "-ec", "systemctl start silent.socket; rm -f /etc/resolv.conf; echo nameserver 127.0.0.1 >/etc/resolv.conf; "+
			"sed -i /example/d /etc/hosts; ! grep -F .example "+settingsFile(d, "pg_hba.conf"))
	}
	harness.AwaitSuccess(t, master, "cssc switchover --yes")
	d.AwaitWrites("without a name server") // a client waits 2 s for a connection
	d.AwaitInSync(vice, master, true)
	d.AwaitQuery(vice, "select sync_state from pg_stat_replication", "sync")
	for _, node := range d.Servers {
		node.Run(t, "sh", "-c", `echo "$0" >>/etc/hosts`, database.HostNames)
	}
}
