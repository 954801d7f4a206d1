//go:build integration && trials

package postgresql_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// createBatch writes 20 MB.
const createBatch = "drop table if exists batch; create table batch as select repeat('x', 1000) from generate_series(1, 20000)"

// TestTrialPostgreSQLStandbyBehind checks that a standby without all acknowledged rows is never promoted, unless an operator says so.
func TestTrialPostgreSQLStandbyBehind(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{},
		databaseCase{"returns-over-a-slow-link", returnOverSlowLink},
		databaseCase{"restarts-without-replication", restartWithoutReplication},
		databaseCase{"switchover-without-replication", switchOverWithoutReplication},
		databaseCase{"switchover-during-a-copy", switchOverDuringCopy},
		databaseCase{"accepted-loss", acceptDataLoss},
	)
}

// TestTrialPostgreSQLFaults checks that the service returns without an operator.
func TestTrialPostgreSQLFaults(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{},
		databaseCase{"survivor-is-interrupted", interruptSurvivor},
		databaseCase{"data-directory-emptied", emptyPrimary},
		databaseCase{"server-hangs", hangPrimary},
		databaseCase{"all-off", cutAllPower},
		databaseCase{"connections-in-use", useAllConnections},
		databaseCase{"long-replay", holdReplay},
	)
}

// TestTrialPostgreSQLSettings checks what real installations have.
func TestTrialPostgreSQLSettings(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{},
		databaseCase{"agent-restarts", restartAgents},
		databaseCase{"max-connections", changeMaxConnections},
		databaseCase{"logical-slot", switchOverWithLogicalSlot},
		databaseCase{"slot-bound", exceedSlotBound},
		databaseCase{"late-former-primary", returnLate},
		databaseCase{"links", copyWithLinks},
		databaseCase{"lost-tablespace", loseTablespace},
	)
}

// TestTrialPostgreSQLThreeServers also uses another port.
func TestTrialPostgreSQLThreeServers(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{HasThreeServers: true, Port: 5433}, databaseCase{"only-the-spare-in-sync", promoteSpare})
}

func hasNoWrites(d *database.Database, duration time.Duration) {
	const inFlight = 3 // one for each writer
	before := d.Writers.Count()
	d.Hold(duration, "no acknowledged write", func() bool { return d.Writers.Count() <= before+inFlight })
}

// leaveSet cuts the replication of the standby until the master has acknowledged rows without it.
func leaveSet(d *database.Database, master, standby *lab.Node) (restore func()) {
	restore = d.CutReplication(standby)
	d.AwaitInSync(master, standby, false)
	d.AwaitWrites("without " + standby.Name)

	return restore
}

// returnOverSlowLink times a batch to the standby's return, and cuts the master's power as soon as the standby is in the set.
func returnOverSlowLink(t *testing.T, d *database.Database, master, vice *lab.Node) {
	restore := leaveSet(d, master, vice)
	signalServer(t, master, database.Supervisor, syscall.SIGSTOP) // so commits do not wait for the standby yet
	d.Throttle(master, vice)
	restore()
	d.AwaitQuery(master, "select count(*) > 0 from pg_stat_replication where reply_time > now() - interval '0.5s'", "t")
	d.Query(master, createBatch)
	database.Signal(master, database.Supervisor, syscall.SIGCONT)
	d.AwaitInSync(master, vice, true)
	master.PowerCut(t)
	d.AwaitWrites("after the power cut")
	d.AwaitQuery(vice, "select count(*) from batch", "20000")
	master.Boot(t)
}

func restartWithoutReplication(t *testing.T, d *database.Database, master, vice *lab.Node) {
	leaveSet(d, master, vice)
	for range 2 {
		signalServer(t, master, database.Postmaster, syscall.SIGKILL)
		d.AwaitWrites("after a kill of the postmaster")
	}
	master.PowerCut(t)
	hasNoWrites(d, 10*time.Second)
	vice.PowerCut(t)
	vice.PowerOn(t)
	master.PowerOn(t)
	vice.WaitBoot(t)
	master.WaitBoot(t)
}

// switchOverWithoutReplication asks at once after the cut, while the standby is still a member, and again later.
func switchOverWithoutReplication(t *testing.T, d *database.Database, master, vice *lab.Node) {
	requireRefusal(t, vice, "cssc failover --accept-data-loss --yes", "master")
	const startTime = "select pg_postmaster_start_time()"
	started := d.Query(master, startTime)
	restore := d.CutReplication(vice)
	requireRefusal(t, master, "cssc switchover --yes", "does not receive the log", "not in sync")
	d.AwaitInSync(master, vice, false)
	requireRefusal(t, master, "cssc switchover --yes --force", "not in sync")
	if _, code, _ := master.Exec("cssc", "status", "--check"); code == 0 {
		t.Error("cssc status --check succeeds without a standby")
	}
	if now := d.Query(master, startTime); now != started {
		t.Errorf("the primary has restarted at %s", now)
	}
	restore()
}

func switchOverDuringCopy(t *testing.T, d *database.Database, master, vice *lab.Node) {
	restore := d.Throttle(master, vice)
	d.EmptyData(vice)
	lab.Eventually(t, harness.SettleLimit, "the progress of the copy on the master", func() error {
		if replica, err := d.Replica(master, vice); err != nil || replica.InSync || !strings.HasPrefix(replica.State, "copying, ") {
			return errors.Join(fmt.Errorf("%+v", replica), err)
		}

		return nil
	})
	requireRefusal(t, master, "cssc switchover --yes", "not in sync")
	restore()
}

// acceptDataLoss also checks that the former primary keeps its rows, and that the override is not valid a second time.
func acceptDataLoss(t *testing.T, d *database.Database, master, vice *lab.Node) {
	restore := leaveSet(d, master, vice)
	d.Query(master, "create table only_here as select 'precious'")
	master.PowerCut(t)
	restore()
	d.Writers.Forget()
	lab.Eventually(t, harness.SettleLimit, "the override", func() error {
		if output, code, err := vice.Exec("cssc", "failover", "--accept-data-loss", "--yes"); code != 0 || err != nil {
			return errors.Join(errors.New(output), err)
		}

		return nil
	})
	d.AwaitWrites("after the override")
	master.Boot(t)
	rescueKept(t, d, master, "precious")
	d.Settle("after the return")

	restore = leaveSet(d, vice, master)
	vice.PowerCut(t)
	restore()
	hasNoWrites(d, 6*time.Second)
	vice.Boot(t)
}

func interruptSurvivor(t *testing.T, d *database.Database, master, vice *lab.Node) {
	master.PowerCut(t)
	d.AwaitWrites("after the takeover")
	d.Isolate(t, vice)
	d.Hold(4*time.Second, "an isolated node that runs", vice.Running)
	d.Heal(t)
	d.AwaitWrites("after the isolation")
	vice.PowerCut(t)
	vice.Boot(t)
	d.AwaitWrites("after the boot")
	master.Boot(t)
}

func emptyPrimary(t *testing.T, d *database.Database, master, vice *lab.Node) {
	d.EmptyData(master)
	d.AwaitQuery(vice, "select pg_is_in_recovery()", "f")
}

// hangPrimary stops the server's processes, which must be replaced. Then it also stops cssc-postgresql, and cuts the power.
func hangPrimary(t *testing.T, d *database.Database, master, _ *lab.Node) {
	signalServer(t, master, database.AllOfServer, syscall.SIGSTOP)
	master, _ = d.Settle("after the hang of the server")
	signalServer(t, master, database.Supervisor+"|"+database.AllOfServer, syscall.SIGSTOP)
	master, _ = d.Settle("after the hang of the unit")
	signalServer(t, master, database.Supervisor+"|"+database.AllOfServer, syscall.SIGSTOP)
	hasNoWrites(d, 5*time.Second)
	master.PowerCut(t)
	d.AwaitWrites("after the power cut")
	master.Boot(t)
}

// cutAllPower requires service before the last server returns, however late that is.
func cutAllPower(t *testing.T, d *database.Database, master, vice *lab.Node) {
	d.CutPower(t, d.Nodes()...)
	master.PowerOn(t)
	d.Nodes()[2].PowerOn(t)
	d.AwaitWrites("without the standby")
	vice.Boot(t)
}

// takeAllConnections holds them until the context ends.
func takeAllConnections(ctx context.Context, t *testing.T, d *database.Database) {
	t.Helper()
	lab.Eventually(t, harness.SettleLimit, "all connections to be in use", func() error {
		for {
			connection, err := d.Writers.Connect(ctx, 0)
			if err != nil && strings.Contains(err.Error(), "53300") {
				return nil
			} else if err != nil {
				return err
			}
			context.AfterFunc(ctx, func() { _ = connection.Close(context.WithoutCancel(ctx)) })
		}
	})
}

func useAllConnections(t *testing.T, d *database.Database, master, vice *lab.Node) {
	takeAllConnections(t.Context(), t, d)
	d.Hold(20*time.Second, "the standby in the set", func() bool {
		replica, err := d.Replica(master, vice)

		return err != nil || replica.InSync
	})
	master.PowerCut(t)
	d.AwaitWrites("after the power cut")
	master.Boot(t)
}

// holdReplay lets the promotion take longer than the default limit of a level.
func holdReplay(t *testing.T, d *database.Database, master, vice *lab.Node) {
	signalServer(t, vice, "startup", syscall.SIGSTOP)
	d.AwaitWrites("while the replay is held")
	master.PowerCut(t)
	hasNoWrites(d, 100*time.Second)
	database.Signal(vice, "startup", syscall.SIGCONT)
	d.AwaitWrites("after the replay")
	master.Boot(t)
}

// restartAgents does what an upgrade of the packages does, which must not interrupt the primary.
func restartAgents(t *testing.T, d *database.Database, master, vice *lab.Node) {
	const startTime = "select pg_postmaster_start_time()"
	started := d.Query(master, startTime)
	for _, node := range []*lab.Node{master, vice} {
		node.Run(t, "systemctl", "restart", "cssc-agent.service")
		d.Settle("after the restart of an agent")
	}
	if now := d.Query(master, startTime); now != started {
		t.Errorf("the primary has restarted at %s", now)
	}
}

// configure sets a parameter on all servers, and restarts them in the given order.
func configure(t *testing.T, d *database.Database, name, value string, order ...*lab.Node) {
	t.Helper()
	for _, node := range d.Servers {
		node.Run(t, "pg_conftool", d.Version, "main", "set", name, value)
	}
	for _, node := range order {
		node.Run(t, "systemctl", "restart", database.Unit)
		d.Settle(fmt.Sprintf("after the restart of %s with %s = %s", node.Name, name, value))
	}
}

// changeMaxConnections restarts the servers in the order that PostgreSQL itself does not allow.
func changeMaxConnections(t *testing.T, d *database.Database, master, vice *lab.Node) {
	configure(t, d, "max_connections", "50", vice, master, vice)
	for _, node := range d.Servers {
		d.AwaitQuery(node, "show max_connections", "50")
	}
	master.Run(t, "pg_conftool", d.Version, "main", "set", "max_connections", "120")
	master.Run(t, "systemctl", "restart", database.Unit)
	d.AwaitQuery(vice, "show max_connections", "120")
	d.Settle("with the higher value")
	d.Query(master, "alter system set synchronous_standby_names = ''")
	d.AwaitQuery(master, "select count(*) from pg_file_settings where sourcefile like '%auto.conf'", "0")
}

// switchOverWithLogicalSlot requires that the slot moves where the server can do that, and never stays on the standby by itself.
func switchOverWithLogicalSlot(t *testing.T, d *database.Database, master, vice *lab.Node) {
	configure(t, d, "wal_level", "logical", master, vice)
	const own = "select count(*) from pg_replication_slots where slot_name = 'feed'"
	if d.Version == "15" {
		d.Query(master, "select pg_create_logical_replication_slot('feed', 'test_decoding')")
		master.Run(t, "cssc", "switchover", "--yes")
		d.Settle("after the switchover")
		d.AwaitQuery(master, own, "0")

		return
	}
	d.Query(master, "select pg_create_logical_replication_slot('feed', 'test_decoding', failover => true)")
	lab.Eventually(t, harness.SettleLimit, "the copy of the slot", func() error {
		d.Query(master, "select pg_log_standby_snapshot(), count(*) from pg_logical_slot_get_changes('feed', null, null)")
		if count := d.Query(vice, own+" and synced and not temporary"); count != "1" {
			return errors.New("it is not synchronized")
		}

		return nil
	})
	d.Query(master, "insert into numbers values (-1)")
	harness.AwaitSuccess(t, master, "cssc switchover --yes") // until the standby's next report
	d.AwaitWrites("after the switchover")
	d.AwaitQuery(vice, "select count(*) from pg_logical_slot_peek_changes('feed', null, null) where data like '%:-1'", "1")
	d.AwaitQuery(master, own+" and not synced", "0")
	awaitReport(t, d, vice, master, "the logical slot feed would be lost") // its consumer has not read from the new primary
	d.Query(vice, "select pg_drop_replication_slot('feed')")
}

// exceedSlotBound checks that the slot keeps the log for an absent standby, but only up to its bound.
func exceedSlotBound(t *testing.T, d *database.Database, master, vice *lab.Node) {
	configure(t, d, "wal_keep_size", "0")
	configure(t, d, "max_slot_wal_keep_size", "96MB", master)
	for _, round := range []struct{ segments, copies int }{{2, 0}, {9, 1}} {
		before := d.Copies(vice)
		restore := leaveSet(d, master, vice)
		fillSegments(d, master, round.segments)
		restore()
		d.Settle("after the return")
		if got := d.Copies(vice) - before; got != round.copies {
			t.Errorf("%d copies after %d segments, want %d", got, round.segments, round.copies)
		}
	}
}

func fillSegments(d *database.Database, primary *lab.Node, count int) {
	for range count {
		d.Query(primary, "select pg_logical_emit_message(false, 'test', ''), pg_switch_wal(); checkpoint")
	}
}

// returnLate follows exceedSlotBound. The new primary must keep the log for the former one, which otherwise needs a copy.
func returnLate(t *testing.T, d *database.Database, master, vice *lab.Node) {
	for _, round := range []struct{ segments, copies int }{{3, 0}, {9, 1}} {
		before := d.Copies(master)
		master.PowerCut(t)
		d.AwaitWrites("after the power cut")
		fillSegments(d, vice, round.segments)
		master.Boot(t)
		d.Settle("after the return")
		if got := d.Copies(master) - before; got != round.copies {
			t.Errorf("%d copies after %d segments, want %d", got, round.segments, round.copies)
		}
		master, vice = vice, master
	}
}

// loseTablespace follows copyWithLinks, and empties the tablespace on the standby and then on the primary.
func loseTablespace(t *testing.T, d *database.Database, master, vice *lab.Node) {
	for _, node := range []*lab.Node{vice, master} {
		before := d.Copies(node)
		node.Run(t, "sh", "-c", "rm -r /srv/space/*")
		lab.Eventually(t, harness.SettleLimit, "a new copy", func() error {
			if d.Copies(node) == before {
				return errors.New("none has begun")
			}

			return nil
		})
		d.AwaitQuery(node, "table spaced", "7")
		d.Settle("after the copy")
	}
}

// copyWithLinks gives the standby a linked pg_wal and a tablespace, both in a directory of root, and makes it copy again.
func copyWithLinks(t *testing.T, d *database.Database, master, vice *lab.Node) {
	for _, node := range d.Servers {
		node.Run(t, "install", "-d", "-o", "postgres", "-m", "700", "/srv/space")
	}
	vice.Run(t, "sh", "-ec", fmt.Sprintf("systemctl stop %[1]s; mv %[2]s/pg_wal /srv/wal; ln -s /srv/wal %[2]s/pg_wal; systemctl start %[1]s",
		database.Unit, d.Data))
	d.Query(master, "create tablespace space location '/srv/space'")
	d.Query(master, "create table spaced tablespace space as select 7")
	d.AwaitQuery(vice, "table spaced", "7")
	before := d.Copies(vice)
	d.EmptyData(vice)
	d.AwaitInSync(master, vice, false)
	d.Settle("after the copy")
	d.AwaitQuery(vice, "table spaced", "7")
	if link, copies := vice.Run(t, "readlink", d.Data+"/pg_wal"), d.Copies(vice)-before; link != "/srv/wal\n" || copies != 1 {
		t.Errorf("pg_wal leads to %q after %d copies, want /srv/wal after one", link, copies)
	}
	if left := vice.Run(t, "find", "/srv", "/var/lib/postgresql", "-name", "*.old-*"); left != "" {
		t.Errorf("old data are left:\n%s", left)
	}
	cutPowerOfMaster(t, d, master, vice)
	cutPowerOfMaster(t, d, vice, master)
}

func promoteSpare(t *testing.T, d *database.Database, master, vice *lab.Node) {
	restore := leaveSet(d, master, vice)
	master.PowerCut(t)
	if next := d.AwaitWrites("after the power cut"); next == vice {
		t.Errorf("%s is master although it was not in sync", vice.Name)
	}
	restore()
	master.Boot(t)
}

// TestTrialPostgreSQLStrict checks that nothing is acknowledged without a standby, also after a takeover.
func TestTrialPostgreSQLStrict(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{Options: "--mode strict"},
		databaseCase{"alone", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
			restore := d.CutReplication(vice)
			hasNoWrites(d, 6*time.Second)
			harness.AwaitSuccess(t, master, "cssc status | grep '^attention.*commits wait for a standby'")
			master.PowerCut(t)
			restore()
			d.AwaitQuery(vice, "select pg_is_in_recovery()", "f")
			hasNoWrites(d, 3*time.Second)
			master.Boot(t)
		}})
}

// TestTrialPostgreSQLAsynchronous checks that a switchover loses nothing, that a standby beyond the maximum lag leaves the set,
// and that a former primary keeps its data.
func TestTrialPostgreSQLAsynchronous(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{Options: "--mode asynchronous --max-lag 4000000"},
		databaseCase{"switchover", switchOverStalled},
		databaseCase{"lag", func(_ *testing.T, d *database.Database, master, vice *lab.Node) {
			restore := d.Throttle(master, vice)
			d.Query(master, createBatch)
			d.AwaitInSync(master, vice, false)
			restore()
		}},
		databaseCase{"power-cut", func(t *testing.T, d *database.Database, master, _ *lab.Node) {
			d.Query(master, "create table last_one as select 'precious'; checkpoint")
			master.PowerCut(t)
			d.Writers.Forget()
			d.AwaitWrites("after the power cut")
			master.Boot(t)
			rescueKept(t, d, master, "precious")
		}})
}
