//go:build integration && trials

package postgresql_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLEachFileSystem
//
// Goal: a tablespace that takes no writes on the primary moves the role, unless that would not help.
func TestTrialPostgreSQLEachFileSystem(t *testing.T) {
	t.Parallel()
	d := database.New(t, database.Config{Suite: lab.Trixie})
	master, _ := d.Settle("at the beginning")
	for _, name := range []string{"tables", "scratch"} {
		for _, node := range d.Servers {
			node.Run(t, "sh", "-ec", "mkdir $0; mount -t tmpfs -o size=20m,mode=700 tmpfs $0; chown postgres $0", "/srv/"+name)
		}
		d.Query(master, "create tablespace "+name+" location '/srv/"+name+"'")
	}
	d.Query(master, "create table far tablespace tables as select 1 n; checkpoint")
	playCasesOn(t, d,
		databaseCase{"full", loseWrites("! cat /dev/zero >/srv/tables/filler", "rm /srv/tables/filler")},
		databaseCase{"read-only", loseWrites("mount -o bind,ro /srv/tables /srv/tables", "umount -l /srv/tables")},
		databaseCase{"temporary", fillWithoutGain("scratch", false)},
		databaseCase{"full-everywhere", fillWithoutGain("tables", true)},
	)
}

func loseWrites(fault, repair string) func(*testing.T, *database.Database, *lab.Node, *lab.Node) {
	return func(t *testing.T, d *database.Database, master, vice *lab.Node) {
		copies := d.Copies(master)
		master.Run(t, "sh", "-c", fault)
		d.AwaitQuery(vice, "insert into far select generate_series(1, 1000); select 1", "1")
		awaitBadStatus(t, vice, "the file system of /srv/tables is")
		d.Hold(10*time.Second, "no copy", func() bool { return d.Copies(master) == copies })
		master.Run(t, "sh", "-c", repair)
		requireCopies(t, d, master, copies)
		awaitGreen(t, vice)
	}
}

func fillWithoutGain(name string, isEverywhere bool) func(*testing.T, *database.Database, *lab.Node, *lab.Node) {
	return func(t *testing.T, d *database.Database, master, vice *lab.Node) {
		nodes := []*lab.Node{master}
		if isEverywhere {
			nodes = []*lab.Node{vice, master}
		}
		for _, node := range nodes {
			node.Run(t, "sh", "-c", "! cat /dev/zero >$0", "/srv/"+name+"/filler")
			awaitBadStatus(t, master, "/srv/"+name+" is full")
		}
		d.Hold(20*time.Second, "the same primary", func() bool { return d.Query(master, "select pg_is_in_recovery()") == "f" })
		for index := range nodes {
			nodes[len(nodes)-1-index].Run(t, "rm", "/srv/"+name+"/filler")
		}
		awaitGreen(t, master)
	}
}

// TestTrialPostgreSQLPoweroffWithAStuckSession
//
// Goal: an asynchronous standby takes over from a primary that had to be killed in a shutdown, with all rows.
func TestTrialPostgreSQLPoweroffWithAStuckSession(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{Options: "--mode asynchronous"},
		databaseCase{"stuck", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
			const stuck = `create temporary table t (a text); copy t from program 'trap "" TERM INT; sleep 600'`
			master.Background(t, d.Client("psql", "-Xqc", stuck)...)
			d.AwaitQuery(master, "select count(*) from pg_stat_progress_copy", "1")
			master.Run(t, "systemctl", "poweroff")
			d.AwaitQuery(vice, "select pg_is_in_recovery()", "f")
			d.AwaitWrites("after the poweroff")
			master.WaitExitWithin(t, rebootLimit)
			master.Boot(t)
			d.RemoveKept(master)
		}})
}
