//go:build integration && trials

package postgresql_test

import (
	"fmt"
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLCloneOnTheSameTimeline
//
// Goal: no file of the archive replaces the log of a standby, in any mode. The archive gets the history of a timeline that is older than it.
// Method: a backup is started without a restore. Its stop archives the file that the primary is still writing.
func TestTrialPostgreSQLCloneOnTheSameTimeline(t *testing.T) {
	t.Parallel()
	for name, config := range map[string]database.Config{
		"synchronous":  {Suite: lab.Bookworm, HasWitness: true},
		"asynchronous": {Suite: lab.Trixie, HasWitness: true, Options: asynchronous},
	} {
		t.Run(name, func(t *testing.T) {
			d := database.New(t, config)
			master, _ := d.Settle("before the switchover")
			master.Run(t, "cssc", "switchover", "--yes")
			shareArchive(t, d)
			master, vice := d.Settle("with the archive")
			harness.AwaitSuccess(t, master, fmt.Sprintf("test -e /lab/archive/%08X.history", timelineOf(t, d, master)))
			_, end := startBackup(t, d, master, "")
			end("fast")
			d.AwaitWrites("after the clone")
			lockClientsOut(d, master) // so that an asynchronous standby has every row
			d.AwaitQuery(vice, "select rolcanlogin from pg_roles where rolname = 'shop'", "f")
			master.PowerCut(t)
			d.AwaitQuery(vice, "select pg_is_in_recovery()", "f")
			d.Query(vice, "alter role shop login")
			d.AwaitWrites("after the power cut")
			d.MayKeep = []*lab.Node{master}
			master.Boot(t)
			d.Settle("after the return")
		})
	}
}

// TestTrialPostgreSQLFailoverReplaysTheArchive
//
// Goal: an asynchronous standby takes the commits that it lacks from the archive, before it is promoted.
func TestTrialPostgreSQLFailoverReplaysTheArchive(t *testing.T) {
	t.Parallel()
	d := database.New(t, database.Config{Suite: lab.Bookworm, HasWitness: true, Options: asynchronous})
	shareArchive(t, d)
	master, vice := d.Settle("with the archive")
	fallBehind(d, master, vice)
	d.AwaitQuery(master, "select last_archived_wal >= '"+d.Query(master, switchSegment)+"' from pg_stat_archiver", "t")
	master.PowerCut(t)
	d.AwaitQuery(vice, "select pg_is_in_recovery()", "f")
	if rows := d.Query(vice, "select count(*) from batch"); rows != "10000" {
		t.Errorf("the new primary has %s rows, want the 10000 of the archive", rows)
	}
}
