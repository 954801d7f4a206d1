//go:build integration && trials

package postgresql_test

import (
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLMemberTakesOver checks that a member can be promoted with all that was acknowledged, whatever its sessions do.
func TestTrialPostgreSQLMemberTakesOver(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{},
		databaseCase{"prepared-transaction", keepPreparedTransactions},
		databaseCase{"no-session", promoteWithoutSession},
		databaseCase{"long-reader", promoteBesideReader},
		databaseCase{"replaced-access-rules", replaceAccessRules},
	)
}

// keepPreparedTransactions prepares one before the checkpoint at which the rewound server begins, and one after it.
func keepPreparedTransactions(t *testing.T, d *database.Database, master, vice *lab.Node) {
	configure(t, d, "max_prepared_transactions", "5", vice, master)
	master, vice = d.Settle("with prepared transactions")
	d.Query(master, "begin; insert into numbers values (-1); prepare transaction 'early'")
	d.Query(master, "checkpoint")
	d.Query(master, "begin; insert into numbers values (-2); prepare transaction 'late'")
	cutPowerOfMaster(t, d, master, vice)
	vice.Run(t, "cssc", "switchover", "--yes")
	d.Settle("after the switchover")
	d.Query(master, "commit prepared 'early'")
	d.Query(master, "commit prepared 'late'")
	d.AwaitQuery(vice, "select count(*) from numbers where number < 0", "2")
}

// promoteWithoutSession restarts the standby during a transaction with more subtransactions than a snapshot holds.
func promoteWithoutSession(t *testing.T, d *database.Database, master, vice *lab.Node) {
	d.Query(master, "create table nested (number int)")
	d.KeepOpen(master, strings.Repeat("savepoint next; insert into nested values (1); ", 100)+"select")
	d.Query(master, "checkpoint")
	d.AwaitQuery(vice, "select pg_last_wal_replay_lsn() >= '"+d.Query(master, "select pg_current_wal_lsn()")+"'", "t")
	vice.Run(t, "systemctl", "restart", database.Unit)
	d.AwaitQuery(master, "select count(*) from pg_stat_replication where sync_state = 'sync' and backend_start > now() - interval '5s'", "1")
	d.AwaitInSync(master, vice, true)
	if _, err := d.TryQuery(vice, "select"); err == nil {
		t.Fatal("the standby admits a session")
	}
	master.PowerCut(t)
	d.AwaitWrites("after the power cut")
	master.Boot(t)
}

func promoteBesideReader(t *testing.T, d *database.Database, master, vice *lab.Node) {
	vice.Run(t, "sh", "-ec", "pg_conftool "+d.Version+" main set max_standby_streaming_delay -- -1; cssc-postgresql reload")
	d.AwaitQuery(vice, "show max_standby_streaming_delay", "-1")
	d.KeepOpen(vice, "select count(*) from nested")
	d.Query(master, "alter table nested add column more int")
	d.AwaitQuery(vice, "select wait_event_type from pg_stat_activity where backend_type = 'startup'", "Lock")
	master.PowerCut(t)
	d.AwaitWrites("after the power cut")
	master.Boot(t)
}

// replaceAccessRules does what configuration management does. The first time, the program cannot put its own rules back.
func replaceAccessRules(t *testing.T, d *database.Database, master, vice *lab.Node) {
	path := settingsFile(d, "pg_hba.conf")
	postmasters := func() (text string) {
		for _, node := range d.Servers {
			text += node.Run(t, "head", "-n", "1", d.Data+"/postmaster.pid")
		}

		return text
	}
	before := postmasters()
	for _, owner := range []string{"root", "postgres"} {
		for _, node := range d.Servers {
			//nolint:dupword // pg_hba.conf
			node.Run(t, "sh", "-ec", `chown "$1" "${0%/*}"; printf '%s\n' 'local all all scram-sha-256' 'host shop shop 192.0.2.0/24 scram-sha-256' >"$0"
				cssc-postgresql reload`, path, owner)
		}
		d.Hold(20*time.Second, "the same servers", func() bool { return postmasters() == before })
		d.AwaitWrites("with the new rules")
	}
	for _, node := range d.Servers {
		node.Run(t, "sh", "-ec", `sed -i '1i local all postgres peer' "$0"; cssc-postgresql reload`, path)
	}
	cutPowerOfMaster(t, d, master, vice)
}
