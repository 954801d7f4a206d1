//go:build integration && trials

package postgresql_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLStoppedByHand
//
// Goal: a server that PostgreSQL's own tools have stopped is treated like a stopped unit. After their restart it runs again, in its unit.
func TestTrialPostgreSQLStoppedByHand(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{},
		databaseCase{"standby", func(t *testing.T, d *database.Database, _, vice *lab.Node) {
			vice.Run(t, "pg_ctlcluster", d.Version, "main", "stop")
			startAfterStop(t, d, vice)
		}},
		databaseCase{"restart", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
			for _, node := range []*lab.Node{vice, master, master} {
				controlServer(t, d, node, "restart")
				harness.AwaitSuccess(t, node, "pgrep -x postgres -P $(systemctl show -P MainPID "+database.Unit+")")
				if now, _ := d.Settle("after the restart on " + node.Name); now != master {
					t.Fatalf("the role has moved to %s", now.Name)
				}
			}
		}},
		databaseCase{"paused", func(t *testing.T, d *database.Database, master, _ *lab.Node) {
			master.Run(t, "cssc", "pause")
			for _, mode := range []string{"smart", "immediate"} {
				controlServer(t, d, master, "stop -m "+mode)
				startAfterStop(t, d, master)
				d.AwaitWrites("after the start")
			}
			master.Run(t, "cssc", "resume", "--yes")
		}},
		databaseCase{"primary", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
			since := time.Now()
			controlServer(t, d, master, "stop")
			requireTakeover(t, d, vice, since)
			startAfterStop(t, d, master)
		}},
		databaseCase{"unit", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
			since := time.Now()
			master.Run(t, "systemctl", "stop", database.Unit)
			requireTakeover(t, d, vice, since)
			startAfterStop(t, d, master)
		}},
	)
}

func controlServer(t *testing.T, d *database.Database, node *lab.Node, arguments string) {
	t.Helper()
	harness.Shell(t, node, controlCommand(d, arguments))
}

func controlCommand(d *database.Database, arguments string) string {
	return fmt.Sprintf(`su - postgres -c "/usr/lib/postgresql/%s/bin/pg_ctl -D %s -l /tmp/log %s"`, d.Version, d.Data, arguments)
}

// startAfterStop requires that the stop lasts and is reported, and then ends it.
func startAfterStop(t *testing.T, d *database.Database, node *lab.Node) {
	t.Helper()
	d.Hold(8*time.Second, "a stopped server", func() bool { return database.Signal(node, "postgres: ", 0) == 0 })
	awaitBadStatus(t, node, database.Unit+" was stopped")
	node.Run(t, "systemctl", "start", database.Unit)
}
