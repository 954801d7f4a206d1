//go:build integration && trials

package postgresql_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLRestoredMaster restores the whole disk of the master. No vote and no setting has changed since the backup.
func TestTrialPostgreSQLRestoredMaster(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{HasWitness: true},
		databaseCase{"files-with-a-witness", restoreFiles},
		databaseCase{"snapshot-in-a-pair", restoreSnapshotInPair},
		databaseCase{"sole-voter", restoreSoleVoter},
		databaseCase{"without-state", restoreWithoutState},
	)
}

const voteData = "var/lib/cssc/vote.data"

// restoreFiles leaves the standby no time to take over before the master is back.
func restoreFiles(t *testing.T, d *database.Database, master, vice *lab.Node) {
	backup := master.BackUp(t)
	d.Settle("after the backup")
	d.CutPower(t, master, vice)
	master.Restore(t, backup)
	vice.PowerOn(t)
	master.Boot(t)
	awaitOutput(t, master, "was restored from a backup", "journalctl", "-b", "-u", harness.AgentUnit)
	d.RemoveKept(master)
}

func restoreSnapshotInPair(t *testing.T, d *database.Database, master, vice *lab.Node) {
	master.Run(t, "cssc", "witness", "remove", "--yes")
	d.Settle("without the witness")
	backup := master.BackUp(t)
	awaitLaterMark(t, master, vice)
	d.Settle("after the snapshot")
	d.CutPower(t, master, vice)
	master.Restore(t, backup, voteData)
	master.Boot(t)
	vice.Boot(t)
	awaitOutput(t, master, master.Name+" was restored from a backup", "cssc", "status")
	awaitOutput(t, vice, "cssc failover --accept-data-loss --fenced "+master.Name, "cssc", "status")
	vice.Run(t, "cssc", "failover", "--accept-data-loss", "--fenced", master.Name, "--yes")
	d.RemoveKept(master)
}

// restoreSoleVoter lets the old data serve, because no node is there to know better.
func restoreSoleVoter(t *testing.T, d *database.Database, master, vice *lab.Node) {
	vice.Background(t, "systemctl", "poweroff")
	vice.WaitExit(t)
	d.AwaitWrites("alone")
	backup := master.BackUp(t)
	vice.Boot(t)
	d.Settle("after the snapshot")
	d.Query(master, "create table only_here as select 'precious'")
	d.CutPower(t, master, vice)
	d.Writers.Forget()
	master.Restore(t, backup, voteData)
	master.Boot(t)
	d.AwaitWrites("with the old data")
	vice.Boot(t)
	for _, node := range d.Servers {
		awaitOutput(t, node, "became master with the old data", "sh", "-c", "! cssc status --check >/dev/null && cssc status")
	}
	rescueKept(t, d, vice, "precious")
	master.Run(t, "systemctl", "restart", harness.AgentUnit)
}

// restoreWithoutState founds a new cluster on the old data: first by a reset, which accepts no loss, and then by the last resort alone.
func restoreWithoutState(t *testing.T, d *database.Database, master, vice *lab.Node) {
	_, _, _ = master.Exec("cssc", "witness", "remove", "--yes") // an earlier case may have done that
	d.Settle("without the witness")
	backup := master.BackUp(t)
	d.Query(master, "create table after_backup as select 'irreplaceable'")
	d.CutPower(t, master, vice)
	for _, resetsFirst := range []bool{true, false} {
		d.Writers.Forget()
		master.Restore(t, backup)
		if err := os.RemoveAll(filepath.Join(master.Root(), "var/lib/cssc")); err != nil {
			t.Fatal(err)
		}
		master.PowerOn(t)
		awaitOutput(t, master, "cssc voter reset", "cssc", "status")
		if resetsFirst {
			harness.AwaitSuccess(t, master, "cssc voter reset --yes")
			awaitOutput(t, master, "newer data, run: cssc failover --last-resort", "cssc", "status")
		}
		master.Run(t, "cssc", "failover", "--last-resort", "--yes")
		d.AwaitWrites("with the old data")
		awaitOutput(t, master, "master_ready=yes", "cssc", "status")
		if resetsFirst {
			d.CutPower(t, master)
		}
	}
	master.Run(t, "grep", "-q", "voter", "/var/lib/cssc-postgresql/record.json")
	vice.PowerOn(t)
	awaitOutput(t, master, "cssc merge", "cssc", "status")
	harness.AwaitSuccess(t, master, "cssc merge --yes")
	rescueKept(t, d, vice, "irreplaceable")
}

// awaitLaterMark waits until the other node has saved that the node has saved again.
func awaitLaterMark(t *testing.T, node, other *lab.Node) {
	t.Helper()
	var saves uint64
	lab.Eventually(t, harness.SettleLimit, "a later mark of "+node.Name, func() error {
		own, ownErr := harness.LoadVote(t, node)
		others, err := harness.LoadVote(t, other)
		if err = errors.Join(ownErr, err); err != nil {
			return err
		}
		if saves == 0 {
			saves = own.Saves
		}
		for _, seen := range others.Seen {
			if seen.Voter == own.Voter && seen.Saves > saves {
				return nil
			}
		}

		return errors.New("none yet")
	})
}

func awaitOutput(t *testing.T, node *lab.Node, want string, command ...string) {
	t.Helper()
	lab.Eventually(t, harness.SettleLimit, want+" on "+node.Name, func() error {
		output, _, err := node.Exec(command...)
		if !strings.Contains(strings.Join(strings.Fields(output), " "), want) {
			return errors.Join(errors.New(output), err)
		}

		return nil
	})
}
