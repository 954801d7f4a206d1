//go:build integration && trials

package postgresql_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLInAndOut
//
// Goal: a new machine is told to join. After the end of the replication, the master's database starts at boot, and a standby's does not.
func TestTrialPostgreSQLInAndOut(t *testing.T) {
	t.Parallel()
	d := database.New(t, database.Config{Suite: lab.Trixie})
	master, vice := d.Settle("at the beginning")
	requireRefusal(t, master, "cssc-postgresql leave", "first run this on each standby")
	vice.Run(t, "cssc-postgresql", "leave")
	awaitBadStatus(t, master, "if it is a new machine, run there: cssc-postgresql join")
	requireRefusal(t, master, "cssc switchover --yes", "join")
	joinStandby(t, master, vice)
	d.Settle("after the join")
	leaveAll(t, d, master, vice)
}

// TestTrialPostgreSQLStrictEnd
//
// Goal: the replication ends also in the strict mode, in which the last standby never leaves the in-sync set.
func TestTrialPostgreSQLStrictEnd(t *testing.T) {
	t.Parallel()
	d := database.New(t, database.Config{Suite: lab.Trixie, Options: "--mode strict"})
	master, vice := d.Settle("at the beginning")
	leaveAll(t, d, master, vice)
}

func leaveAll(t *testing.T, d *database.Database, master, vice *lab.Node) {
	vice.Run(t, "cssc-postgresql", "leave")
	harness.AwaitSuccess(t, master, "cssc-postgresql leave")
	d.AwaitQuery(master, "select count(*) from pg_replication_slots", "0")
	harness.AwaitSuccess(t, master, "cssc status --check")
	for _, node := range d.Servers {
		node.Run(t, "systemctl", "disable", "--now", "cssc-agent")
		node.PowerCut(t)
		node.Boot(t)
	}
	d.AwaitQuery(master, "select pg_is_in_recovery()", "f")
	master.Run(t, "ip", "address", "add", harness.SharedAddress+"/24", "dev", "host0")
	d.Writers.Await(t, "without the cluster")
	vice.Run(t, "sh", "-ec", "systemctl start postgresql; ! pgrep -x postgres")
}
