//go:build integration && trials

package postgresql_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLClearText
//
// Goal: a new cluster replicates in clear text only by choice. An older one that does so fails the status, and keeps running.
func TestTrialPostgreSQLClearText(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{}, databaseCase{"by-choice", chooseClearText}, databaseCase{"upgraded", reportClearText})
}

const (
	adapterConfig   = "/etc/cssc-postgresql/config.toml"
	encryptionQuery = "select ssl from pg_stat_ssl join pg_stat_replication using (pid)"
)

func chooseClearText(t *testing.T, d *database.Database, master, vice *lab.Node) {
	d.AwaitQuery(master, encryptionQuery, "t")
	endReplication(t, master, vice)
	configure(t, d, "ssl", "off")
	requireRefusal(t, master, "cssc-postgresql init", "--sslmode disable")
	master.Run(t, "cssc-postgresql", "init", "--sslmode", "disable")
	joinStandby(t, master, vice)
	master, _ = d.Settle("in clear text")
	d.AwaitQuery(master, encryptionQuery, "f")
	harness.AwaitSuccess(t, master, "cssc status --check")
}

// reportClearText removes the choice, which leaves the file that 0.7 has written.
func reportClearText(t *testing.T, d *database.Database, master, vice *lab.Node) {
	const startQuery = "select pg_postmaster_start_time()"
	started := d.Query(master, startQuery)
	master.Run(t, "sed", "-i", "/^sslmode/d", adapterConfig)
	awaitReport(t, d, vice, master, "in clear text")
	requireRefusal(t, vice, "cssc status --check", "in clear text")
	d.AwaitWrites("beside the report")
	addLine(t, master, adapterConfig, `sslmode = "disable"`)
	harness.AwaitSuccess(t, vice, "cssc status --check")
	d.AwaitQuery(master, startQuery, started)
}
