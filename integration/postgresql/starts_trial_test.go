//go:build integration && trials

package postgresql_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLWouldNotStart checks that the status names what would prevent a start, and that the check harms no running server.
func TestTrialPostgreSQLWouldNotStart(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{},
		databaseCase{"files", breakNextStart},
		databaseCase{"missing-locale", createDatabaseWithoutLocale},
		databaseCase{"port-in-use", occupyPort},
		databaseCase{"broken-adapter", breakAdapter},
	)
}

// awaitAttention waits until the status of a node has a problem with the text.
func awaitAttention(t *testing.T, node *lab.Node, text string) {
	t.Helper()
	harness.AwaitSuccess(t, node, "cssc status; ! cssc status --check && cssc status | grep ^attention | grep -F -- '"+text+"'")
}

func breakNextStart(t *testing.T, d *database.Database, master, vice *lab.Node) {
	const startTime = "select pg_postmaster_start_time()"
	started := d.Query(master, startTime)
	alter := func(change string) string {
		return `su - postgres -c "psql -h /run/postgresql -c \"alter system ` + change + `\""; `
	}
	reset := alter("reset all")
	master.Run(t, "sh", "-ec", `install -o postgres -m 600 /etc/ssl/private/ssl-cert-snakeoil.key $0/server.key
		pg_conftool $1 main set ssl_key_file server.key; cssc-postgresql reload`, d.Data, d.Version)
	for _, c := range []struct{ mistake, cause, repair string }{
		{alter("set shared_preload_libraries = 'pg_stat_statements,auto_explain'"), "pg_stat_statements,auto_explain", reset},
		{"chown root $0/server.key", "private key file", "chown postgres $0/server.key"},
		{"chmod 755 $0", "has invalid permissions", "chmod 700 $0"},
		{alter("set shared_buffers = '7TB'"), "lower shared_buffers", reset},
		{alter("set max_connections = 2"), "must be less than", reset},
		{alter("set max_replication_slots = 0"), "max_replication_slots is 0", reset},
		{alter("set wal_level = minimal"), "WAL streaming", reset},
		{alter("set unix_socket_directories = '/run/absent'"), "could not create lock file", reset},
		{alter("set listen_addresses = '192.0.2.77'"), "could not bind", reset},
		{alter("set logging_collector = on") + alter("set log_directory = '/root'"), "could not open log file", reset},
	} {
		master.Run(t, "sh", "-ec", c.mistake, d.Data)
		requireRefusal(t, master, "cssc-postgresql reload", c.cause)
		awaitAttention(t, vice, c.cause)
		master.Run(t, "sh", "-ec", c.repair, d.Data)
	}
	master.Run(t, "sh", "-ec", alter("set logging_collector = on")+alter("set shared_preload_libraries = pg_stat_statements")+
		`if cssc-postgresql reload 2>&1 | grep .; then exit 1; fi; `+reset+"cssc-postgresql reload")
	harness.AwaitSuccess(t, vice, "cssc status --check")
	master.Run(t, "chown", "root", d.Data+"/server.key") // without a reload
	awaitAttention(t, vice, "private key file")
	master.Run(t, "chown", "postgres", d.Data+"/server.key")
	if now := d.Query(master, startTime); now != started {
		t.Errorf("the primary has restarted at %s", now)
	}
}

func createDatabaseWithoutLocale(t *testing.T, d *database.Database, master, vice *lab.Node) {
	const install = "cp -r /usr/lib/locale/C.utf8 /usr/lib/locale/xx_XX.utf8"
	master.Run(t, "sh", "-c", install)
	d.Query(master, "create database foreign_shop template template0 encoding 'UTF8' locale 'xx_XX.utf8'")
	awaitAttention(t, master, "the database foreign_shop admits no session")
	requireRefusal(t, master, "cssc switchover --yes", "xx_XX")
	vice.Run(t, "sh", "-c", install)
}

func occupyPort(t *testing.T, d *database.Database, master, vice *lab.Node) {
	copies := d.Copies(vice)
	vice.Run(t, "sh", "-ec", "systemctl stop "+database.Unit+"; systemd-run --unit=other --socket-property=ListenStream=5432 true; "+
		"systemctl start "+database.Unit)
	awaitReport(t, d, master, vice, "Address already in use")
	vice.Run(t, "systemctl", "stop", "other.socket")
	requireCopies(t, d, vice, copies)
}

// breakAdapter gives the master's adapter a configuration that it cannot read. The standby must take over, and all must say why.
func breakAdapter(t *testing.T, d *database.Database, master, vice *lab.Node) {
	repair := addLine(t, master, "/etc/cssc-postgresql/config.toml", "mistyped = 1")
	master.Run(t, "systemctl", "restart", database.Unit)
	d.AwaitQuery(vice, "select pg_is_in_recovery()", "f")
	for _, node := range d.Nodes() {
		harness.AwaitSuccess(t, node, "cssc status | grep 'unknown key.*mistyped'")
	}
	if restarts := strings.TrimSpace(master.Run(t, "systemctl", "show", "-P", "NRestarts", database.Unit)); restarts != "0" {
		t.Errorf("the unit has ended %s times", restarts)
	}
	repair()
}
