//go:build integration && trials

package postgresql_test

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	asynchronous = "--mode asynchronous --max-lag 64000000"
	// rebootLimit is how long a standby that gets nothing may hold up the stop of the master's node.
	rebootLimit = 3 * hangTimeout
)

// TestTrialPostgreSQLAsynchronousReboot
//
// Goal: a plain reboot of the master loses no row, however far the standby lags. Only a standby that gets the log holds it up.
// Method: the standby needs more than twice hang_timeout for the rest of the log.
func TestTrialPostgreSQLAsynchronousReboot(t *testing.T) {
	t.Parallel()
	playCasesOn(t, database.New(t, database.Config{Suite: lab.Trixie, HasWitness: true, Options: asynchronous}),
		databaseCase{"slow-link", rebootOverSlowLink},
		databaseCase{"cut-during-the-stop", cutStandbyDuringStop},
		databaseCase{"dead-standby", rebootBesideDeadStandby},
	)
}

// TestTrialPostgreSQLAsynchronousPoweroffOfAll
//
// Goal: a plain poweroff of all machines at once loses no row, although the standby stops first and boots first.
func TestTrialPostgreSQLAsynchronousPoweroffOfAll(t *testing.T) {
	t.Parallel()
	d := database.New(t, database.Config{Suite: lab.Bookworm, HasWitness: true, Options: asynchronous})
	master, vice := d.Settle("at the beginning")
	witness := d.Nodes()[2]
	for _, node := range []*lab.Node{vice, witness, master} {
		_, _, _ = node.Exec("systemctl", "poweroff") // the node may end first
	}
	for _, node := range d.Nodes() {
		node.WaitExitWithin(t, harness.SettleLimit)
	}
	witness.Boot(t)
	vice.Boot(t)
	harness.AwaitSuccess(t, vice, "cssc status | grep 'not in sync' || su postgres -c \"psql -XAtc 'select pg_is_in_recovery()'\" | grep f")
	master.Boot(t)
	d.Settle("after the boot")
}

// TestTrialPostgreSQLAsynchronousSuccessor
//
// Goal: a standby that stays behind another one is not promoted, also while its lag is below max_lag.
func TestTrialPostgreSQLAsynchronousSuccessor(t *testing.T) {
	t.Parallel()
	playCasesOn(t, database.New(t, database.Config{Suite: lab.Bookworm, HasThreeServers: true, Options: asynchronous}),
		databaseCase{"power-cut", failOverToBetterStandby})
}

// fallBehind lets the standby lag by 40 s, and the clients write after that.
func fallBehind(d *database.Database, master, standby *lab.Node) {
	d.ThrottleTo(master, standby, "2mbit")
	d.Query(master, createRows(10))
	d.AwaitWrites("ahead of " + standby.Name)
}

func awaitReboot(t *testing.T, node *lab.Node, limit time.Duration) {
	t.Helper()
	since := time.Now()
	if exit := node.WaitExitWithin(t, limit); exit != lab.Rebooted {
		t.Fatalf("%s: it %v, want it rebooted", node.Name, exit)
	}
	t.Logf("%s has stopped after %v", node.Name, time.Since(since).Round(time.Second))
}

func rebootOverSlowLink(t *testing.T, d *database.Database, master, vice *lab.Node) {
	copies := d.Copies(master)
	fallBehind(d, master, vice)
	d.Hold(5*time.Second, "the only standby in the set", func() bool {
		replica, err := d.Replica(master, vice)

		return err != nil || replica.InSync
	})
	master.Run(t, "systemctl", "reboot")
	awaitReboot(t, master, harness.SettleLimit)
	d.AwaitWrites("during the reboot")
	d.AwaitQuery(vice, "select count(*) from batch", "10000")
	master.Boot(t)
	awaitFollowing(t, d, vice, master, copies)
}

func cutStandbyDuringStop(t *testing.T, d *database.Database, master, vice *lab.Node) {
	fallBehind(d, master, vice)
	master.Run(t, "systemctl", "reboot")
	lab.Eventually(t, harness.SettleLimit, "the stop of the primary", func() error {
		if text, err := os.ReadFile(master.Root() + d.Data + "/postmaster.pid"); !strings.Contains(string(text), "stopping") {
			return errors.Join(errors.New(string(text)), err)
		}

		return nil
	})
	restore := d.CutReplication(vice)
	awaitReboot(t, master, rebootLimit)
	restore()
	d.Hold(hangTimeout, "no promotion", func() bool { text, _ := d.TryQuery(vice, "select pg_is_in_recovery()"); return text != "f" })
	master.Boot(t)
	d.AwaitWrites("after the reboot")
}

func rebootBesideDeadStandby(t *testing.T, d *database.Database, master, vice *lab.Node) {
	fallBehind(d, master, vice)
	vice.PowerCut(t)
	master.Run(t, "systemctl", "reboot")
	awaitReboot(t, master, rebootLimit)
	master.Boot(t)
	d.AwaitWrites("after the reboot")
	vice.Boot(t)
}

func failOverToBetterStandby(t *testing.T, d *database.Database, master, vice *lab.Node) {
	spare := thirdServer(d, master, vice)
	copies, spareCopies := d.Copies(vice), d.Copies(spare)
	fallBehind(d, master, vice)
	// The cluster has until the vice has got half of the batch.
	half := d.Query(master, "select pg_current_wal_lsn() - 5000000")
	lab.Eventually(t, harness.SettleLimit, "a reaction to the lag", func() error {
		replica, err := d.Replica(master, vice)
		if (err != nil || replica.InSync) && d.Query(vice, "select pg_last_wal_receive_lsn() < '"+half+"'") == "t" {
			return errors.Join(fmt.Errorf("%+v", replica), err)
		}

		return nil
	})
	awaitFollowing(t, d, master, spare, spareCopies)
	master.PowerCut(t)
	d.Writers.Forget() // the last ones may have reached no standby
	next := d.AwaitWrites("after the power cut")
	if rows, err := d.TryQuery(next, "select count(*) from batch"); rows != "10000" {
		t.Fatalf("%s was promoted without rows that %s had: %s, %v", next.Name, spare.Name, rows, err)
	}
	awaitFollowing(t, d, spare, vice, copies)
	master.Boot(t)
	d.RemoveKept(master)
}
