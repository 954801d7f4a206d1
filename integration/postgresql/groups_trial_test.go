//go:build integration && trials

package postgresql_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLInAGroup
//
// Goal: a database in a group keeps every acknowledged row, also in what the default group coordinates, and cannot enter a second group.
// Method: clients write all the time. Each case begins with the primary on n2, and the master of the default group on n1.
func TestTrialPostgreSQLInAGroup(t *testing.T) {
	d := database.New(t, database.Config{Suite: lab.Trixie, Group: "db"})
	n1, n2 := d.Servers[0], d.Servers[1]
	d.Settle("at the beginning")
	for _, c := range []databaseCase{
		{"second-group", refuseSecondGroup},
		{"switchover", func(t *testing.T, d *database.Database, _, _ *lab.Node) {
			harness.AwaitSuccess(t, n1, "cssc switchover --yes --group db")
			d.AwaitQuery(n1, "select pg_is_in_recovery()", "f")
		}},
		{"power-cut", cutPowerOfMaster},
		{"lock", func(t *testing.T, d *database.Database, _, _ *lab.Node) {
			defer d.Writers.StartAsynchronous()()
			harness.AwaitSuccess(t, n1, "cssc lock --yes n2")
			d.AwaitQuery(n1, "select pg_is_in_recovery()", "f")
			d.AwaitWrites("in the lock")
			n1.Run(t, "cssc", "unlock", "n2")
		}},
		{"rolling-reboot", func(t *testing.T, d *database.Database, _, _ *lab.Node) {
			defer d.Writers.StartAsynchronous()()
			(&databaseSequence{t: t, d: d}).rebootEach(n1, func(off *lab.Node) { d.AwaitWrites("without " + off.Name) })
		}},
		{"shutdown", func(t *testing.T, d *database.Database, _, _ *lab.Node) {
			defer d.Writers.StartAsynchronous()()
			(&databaseSequence{t: t, d: d}).restartWithout(n1, n2) // so the standby must have stayed in sync
		}},
		{"move", moveToDefaultGroup},
	} {
		if !t.Run(c.name, func(t *testing.T) {
			harness.AwaitSuccess(t, n1, "test -e /run/cssc/role/master || cssc switchover --yes --group default --to n1")
			harness.AwaitSuccess(t, n2, "test -e /run/cssc/groups/db/role/master || cssc switchover --yes --group db --to n2")
			own := d.In(t)
			own.Settle("before")
			begin := time.Now()
			c.play(t, own, n2, n1)
			own.Settle("at the end")
			t.Logf("the clients paused for %v", d.Writers.LongestPause(begin))
		}) {
			return
		}
	}
}

func refuseSecondGroup(t *testing.T, _ *database.Database, master, vice *lab.Node) {
	requireRefusal(t, vice, "cssc-postgresql init --group default", "the group db has the in-sync set postgresql")
	requireRefusal(t, vice, "cssc-postgresql init --group web", "has the group web")
	requireRefusal(t, master, "CSSC_GROUP=web cssc-postgresql copy", "cssc status --group db")
	requireRefusal(t, master, "systemctl stop postgresql", "refuse")
	harness.Shell(t, vice, "systemctl enable cssc-postgresql && test ! -L /etc/systemd/system/cssc-master-0.target.wants/"+database.Unit)
	harness.Shell(t, vice, `sed -i 's/"db"/"default"/' /etc/cssc-postgresql/config.toml && systemctl restart cssc-postgresql`)
	harness.AwaitOutput(t, vice, "but the unit runs in the group db", "cssc", "status", "--group", "db")
	harness.Shell(t, vice, `sed -i 's/"default"/"db"/' /etc/cssc-postgresql/config.toml`)
}

// moveToDefaultGroup follows cssc-postgresql(8).
func moveToDefaultGroup(t *testing.T, d *database.Database, master, vice *lab.Node) {
	harness.AwaitSuccess(t, master, "cssc switchover --yes --group default --to "+master.Name)
	harness.Shell(t, master, "cssc address remove --yes --group db 192.0.2.100")
	requireRefusal(t, d.Nodes()[2], "cssc group remove --yes db", "holds replicated data")
	for _, node := range []*lab.Node{vice, master} {
		node.Run(t, "systemctl", "disable", "--now", database.Unit, database.SpareUnit)
	}
	harness.AwaitSuccess(t, master, "cssc insync delete postgresql --yes --group db")
	requireRefusal(t, vice, "cssc-postgresql token | cssc-postgresql join", "the token is for the group db")
	master.Run(t, "cssc-postgresql", "init", "--group", "default")
	joinStandby(t, master, vice)
	harness.Shell(t, master, "cssc address add --yes --level 1 192.0.2.100/24 && cssc group remove --yes db")
	d.MovedTo("")
}
