//go:build integration && trials

package postgresql_test

import (
	"errors"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLCopiesOnEvidence
//
// Goal: a standby copies all data if its log exists nowhere, but not for a slow or absent archive, a restored backup or a full disk.
func TestTrialPostgreSQLCopiesOnEvidence(t *testing.T) {
	t.Parallel()
	d := database.New(t, database.Config{Suite: lab.Trixie, Extra: lab.WithBackups})
	for _, node := range d.Servers {
		setOn(t, d, node, "wal_keep_size", "0")
		setOn(t, d, node, "max_slot_wal_keep_size", "32MB")
	}
	setUpArchive(t, d)
	playCasesOn(t, d,
		databaseCase{"slow-archive", returnToGap("sleep 6", 0)},
		databaseCase{"refusing-archive", returnToGap(refuseForAWhile+"1", 0)},
		databaseCase{"unreachable-archive", returnToGap(refuseForAWhile+"255", 0)},
		databaseCase{"lost-log", returnToGap(`test "${1:-}" != "$(cat /lab/gap)" || exit 1`, 1)},
		databaseCase{"restored-standby", restoreStandby},
		databaseCase{"full-disk", rewindOnFullDisk},
	)
}

// refuseForAWhile is a fault of the archive that lasts for 15 s. The exit status follows.
const refuseForAWhile = `test -z "$(find /lab/archive-fault -newermt '15 seconds ago')" || exit `

// leaveGap makes the primary give up its present log file, and the next one, whose name it writes to /lab/gap.
func leaveGap(t *testing.T, d *database.Database, master *lab.Node) {
	t.Helper()
	d.Query(master, switchSegment)
	first := d.Query(master, switchSegment)
	master.Run(t, "sh", "-c", "echo $0 >/lab/gap", first)
	lab.Eventually(t, harness.SettleLimit, "the deletion of "+first, func() error {
		last := d.Query(master, switchSegment)
		d.AwaitQuery(master, "checkpoint; select last_archived_wal >= '"+last+"' from pg_stat_archiver", "t")
		if d.Query(master, "select count(*) from pg_ls_waldir() where name = '"+first+"'") != "0" {
			return errors.New("the primary has it")
		}

		return nil
	})
}

func returnToGap(fault string, newCopies int) func(*testing.T, *database.Database, *lab.Node, *lab.Node) {
	return func(t *testing.T, d *database.Database, master, vice *lab.Node) {
		copies := d.Copies(vice)
		vice.Run(t, "systemctl", "stop", database.Unit)
		leaveGap(t, d, master)
		defer breakArchive(t, d, fault)()
		vice.Run(t, "systemctl", "start", database.Unit)
		requireCopies(t, d, vice, copies+newCopies)
	}
}

func restoreStandby(t *testing.T, d *database.Database, master, vice *lab.Node) {
	copies := d.Copies(vice)
	vice.Run(t, "systemctl", "stop", database.Unit)
	leaveGap(t, d, master)
	vice.Run(t, "sh", "-ec", "rm -r $0/*; su - postgres -c 'pgbackrest --stanza=main --type=standby restore'", d.Data)
	vice.Run(t, "systemctl", "start", database.Unit)
	requireCopies(t, d, vice, copies)
	awaitGreen(t, master)
	master.Run(t, "cssc", "switchover", "--yes")
}

// rewindOnFullDisk keeps the disk full for longer than four rewinds take.
func rewindOnFullDisk(t *testing.T, d *database.Database, master, vice *lab.Node) {
	copies := d.Copies(master)
	for _, node := range d.Servers {
		setOn(t, d, node, "max_slot_wal_keep_size", "1GB")
	}
	master.Run(t, "cssc", "pause")
	controlServer(t, d, master, "stop -m immediate")
	awaitBadStatus(t, master, database.Unit+" was stopped")
	master.Run(t, "cssc", "resume", "--yes")
	d.AwaitQuery(vice, "select pg_is_in_recovery()", "f")
	master.Run(t, "sh", "-ec", "systemctl stop "+database.Unit+"; mv $0 /srv/data; mkdir $0; mount -t tmpfs -o size=500m tmpfs $0; "+
		"cp -aT /srv/data $0; ! cat /dev/zero >$0/filler; systemctl start "+database.Unit, d.Data)
	awaitState(t, d, master, "is full")
	d.Hold(45*time.Second, "no copy", func() bool { return d.Copies(master) == copies })
	master.Run(t, "rm", d.Data+"/filler")
	requireCopies(t, d, master, copies)
}
