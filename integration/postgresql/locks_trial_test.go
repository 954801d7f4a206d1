//go:build integration && trials

package postgresql_test

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	lockClass = "begin; lock pg_class, pg_proc"
	// rewriteCatalogs also empties the caches of all sessions in the database, as vacuumdb --full does.
	rewriteCatalogs = "begin; cluster pg_proc using pg_proc_oid_index; cluster pg_type using pg_type_oid_index; commit; " + lockClass
	lockedState     = "a lock on a system catalog"
)

// TestTrialPostgreSQLWithLockedCatalogs
//
// Goal: a lock on a catalog is no outage while clients commit, and it hides no fault.
// Method: a transaction holds the lock in the database that cssc-postgresql uses. The standby replays it.
func TestTrialPostgreSQLWithLockedCatalogs(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{HasVolumes: true},
		databaseCase{"class", outlastLock(lockClass)},
		databaseCase{"roles", outlastLock("begin; lock pg_authid")},
		databaseCase{"rewrite", outlastLock(rewriteCatalogs)},
		databaseCase{"lost-standby", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
			defer holdLock(t, d, master, lockClass)()
			defer d.CutReplication(vice)()
			d.AwaitInSync(master, vice, false)
			d.AwaitWrites("without the standby")
		}},
		databaseCase{"waiting-commits", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
			defer lockOut(t, d, master)()
			master.Run(t, "cssc", "pause")
			defer master.Run(t, "cssc", "resume", "--yes")
			defer d.CutReplication(vice)()
			awaitBadStatus(t, master, noCommits)
		}},
		databaseCase{"switchover", func(t *testing.T, d *database.Database, master, _ *lab.Node) {
			lockOut(t, d, master)
			master.Run(t, "cssc", "switchover", "--yes")
		}},
		databaseCase{"dead-disk", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
			lockOut(t, d, master)
			// Each read now changes the access time, as the first one does after the server has written the file.
			master.Run(t, "touch", "-m", "--date=tomorrow", d.Data+"/postmaster.pid")
			serveSteadily(d)
			stallPrimary(t, d, master, vice)
		}},
		databaseCase{"hang", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
			lockOut(t, d, master)
			hangBesideStandby(t, d, master, vice)
		}},
	)
}

// holdLock uses no other session, which the lock might keep out.
func holdLock(t *testing.T, d *database.Database, node *lab.Node, statements string) (release func()) {
	t.Helper()
	node.Background(t, d.Client("psql", "-Xq", "-d", "postgres", "-v", "ON_ERROR_STOP=1", "-c", statements,
		"-c", "do 'begin perform pg_sleep(1000); end'")...)
	signalServer(t, node, "[local] DO", 0)

	return func() { database.Signal(node, "[local] DO", syscall.SIGTERM) }
}

// lockOut returns when a lock keeps cssc-postgresql from asking its server anything.
func lockOut(t *testing.T, d *database.Database, node *lab.Node) (release func()) {
	t.Helper()
	release = holdLock(t, d, node, lockClass)
	for _, server := range d.Servers {
		signalServer(t, server, "startup waiting", 0)
		signalServer(t, server, "postgres postgres [local] idle", syscall.SIGTERM) //nolint:dupword // the user and the database
	}
	harness.AwaitSuccess(t, node, "cssc insync list | grep '"+node.Name+".*"+lockedState+"'")

	return release
}

func outlastLock(statements string) func(*testing.T, *database.Database, *lab.Node, *lab.Node) {
	return func(t *testing.T, d *database.Database, master, vice *lab.Node) {
		starts := func() string { return d.Query(master, startTime) + ", " + d.Query(vice, startTime) }
		alarms := func() int {
			return strings.Count(master.Journal(t, "-u", database.Unit)+vice.Journal(t, "-u", database.Unit), "this node is unhealthy")
		}
		started, alarmed, since := starts(), alarms(), time.Now()
		release := holdLock(t, d, master, statements)
		d.Hold(hangTimeout+7*time.Second, "writes", func() bool { return d.Writers.LongestPause(since) < hangTimeout })
		t.Log(master.Run(t, "cssc", "insync", "list"))
		release()
		if alarms() != alarmed || starts() != started {
			t.Error("a node was unhealthy, or a server has restarted")
		}
	}
}
