//go:build integration && trials

package postgresql_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLBehindPgBouncer checks that with the set-up of the page, a long query does not hold up a switchover.
func TestTrialPostgreSQLBehindPgBouncer(t *testing.T) {
	t.Parallel()
	const page, port, limit = "docs/postgresql.md", 6432, 15 * time.Second
	playDatabaseCases(t, database.Config{Extra: lab.WithPgBouncer},
		databaseCase{"long-query", func(t *testing.T, d *database.Database, master, _ *lab.Node) {
			for _, node := range d.Servers {
				harness.Shell(t, node, `cd /etc/pgbouncer; echo '"shop" "change me"' >userlist.txt
					sed -i -e 's/^.databases.$/&\nshop = host=127.0.0.1/' -e 's/^listen_addr.*/listen_addr = *\npool_mode = transaction/' pgbouncer.ini
					`+pageLine(t, page, "pgbouncer.service.d")+"; systemctl daemon-reload; systemctl restart pgbouncer")
			}
			harness.Shell(t, master, pageLine(t, page, "service add pgbouncer"))
			pooled := d.Writers.StartOn(t, port)
			master.Background(t, "psql", "-c", "select pg_sleep(1000)", "host=192.0.2.100 port=6432 user=shop password='change me'")
			d.AwaitQuery(master, "select count(*) > 0 from pg_stat_activity where wait_event = 'PgSleep'", "t")
			pooled.Await(t, "before the switchover")
			since := time.Now()
			master.Run(t, "cssc", "switchover", "--yes")
			pooled.Await(t, "after the switchover")
			pause := pooled.LongestPause(since)
			if t.Logf("no writes for %v", pause); pause > limit {
				t.Errorf("want writes within %v", limit)
			}
		}})
}
