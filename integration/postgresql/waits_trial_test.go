//go:build integration && trials

package postgresql_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLNeedlessWaits checks that neither commits nor a switchover wait for what is stalled, and that no slot fills the disk.
func TestTrialPostgreSQLNeedlessWaits(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{},
		databaseCase{"remote-apply", pauseAppliedReplay},
		databaseCase{"silent-consumer", switchOverBesideSilentConsumer},
		databaseCase{"small-disk", loseStandbyOnSmallDisk},
	)
}

// TestTrialPostgreSQLSlowStandby checks that commits do not wait for one standby of two.
func TestTrialPostgreSQLSlowStandby(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{HasThreeServers: true},
		databaseCase{"slow-link", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
			spare := d.Servers[slices.IndexFunc(d.Servers, func(node *lab.Node) bool { return node != master && node != vice })]
			restore := d.Throttle(master, spare)
			d.Query(master, createBatch+"; "+createBatch+"; "+createBatch)
			d.AwaitWrites("beside the slow standby")
			if slow, err := d.Replica(master, spare); err != nil || slow.InSync || slow.LagBytes < 10<<20 {
				t.Errorf("commits have waited for %+v (%v)", slow, err)
			}
			d.AwaitInSync(master, vice, true)
			restore()
		}})
}

// TestTrialPostgreSQLNeedlessCopies checks that a trivial error is named and costs no copy, and that a standby returns in any case.
func TestTrialPostgreSQLNeedlessCopies(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{},
		databaseCase{"silent-risks", reportRisks},
		databaseCase{"missing-library", returnWithoutLibrary},
		databaseCase{"missing-tablespace", createTablespaceOnPrimary},
		databaseCase{"ordered-copy", orderCopy},
		databaseCase{"connections-in-use", returnToFullPrimary},
	)
}

func setOn(t *testing.T, d *database.Database, node *lab.Node, name, value string) (remove func()) {
	t.Helper()
	change := func(args string) {
		node.Run(t, "sh", "-ec", "pg_conftool "+d.Version+" main "+args+"; cssc-postgresql reload", name, value)
	}
	change(`set "$0" "$1"`)

	return func() { change(`remove "$0"`) }
}

// requireCopies waits until all servers are in sync, and checks how many copies a node has made in all.
func requireCopies(t *testing.T, d *database.Database, node *lab.Node, want int) {
	t.Helper()
	d.Settle("after the repair")
	if got := d.Copies(node); got != want {
		t.Errorf("%s has made %d copies, want %d", node.Name, got, want)
	}
}

func pauseAppliedReplay(t *testing.T, d *database.Database, master, vice *lab.Node) {
	remove := setOn(t, d, master, "synchronous_commit", "remote_apply")
	d.AwaitQuery(master, "show synchronous_commit", "remote_apply")
	d.Query(vice, "select pg_wal_replay_pause()")
	d.AwaitInSync(master, vice, false)
	d.AwaitWrites("beside the paused standby")
	d.Query(vice, "select pg_wal_replay_resume()")
	d.Settle("after the pause")
	remove()
}

func switchOverBesideSilentConsumer(t *testing.T, d *database.Database, master, vice *lab.Node) {
	configure(t, d, "wal_level", "logical", vice, master)
	master, _ = d.Settle("with the logical level")
	d.Query(master, "select pg_create_logical_replication_slot('feed', 'test_decoding')")
	consumer := d.Client("pg_recvlogical", "--slot=feed", "--start", "--file=-", "--no-loop")
	master.Run(t, append([]string{"systemd-run", "--unit=consumer"}, consumer...)...)
	d.AwaitQuery(master, "select active from pg_replication_slots where slot_name = 'feed'", "t")
	receiveLog(t, d, master, "slotless")
	d.AwaitQuery(master, "select state from pg_stat_replication where application_name = 'pg_receivewal'", "streaming")
	master.Run(t, "systemctl", "kill", "--signal=STOP", "consumer", "slotless")
	d.Query(master, "select count(pg_logical_emit_message(true, 'test', repeat('x', 1000))) from generate_series(1, 10000)") // fills their sockets
	d.AwaitWrites("beside the consumer")
	master.Run(t, "cssc", "switchover", "--yes")
	d.Settle("after the switchover")
	master.Run(t, "systemctl", "kill", "--signal=KILL", "consumer", "slotless")
	requireCleanStops(t, master)
}

// requireCleanStops fails if a shutdown has run into its time limit, or has left data that need a rewind.
func requireCleanStops(t *testing.T, node *lab.Node) {
	t.Helper()
	for _, text := range []string{"the server does not stop", "rewind to"} {
		if strings.Contains(node.Journal(t, "-u", database.Unit), text) {
			t.Errorf("the journal of %s has %q", node.Name, text)
		}
	}
}

// loseStandbyOnSmallDisk writes twice as much log as the disk holds.
func loseStandbyOnSmallDisk(t *testing.T, d *database.Database, master, _ *lab.Node) {
	configure(t, d, "max_wal_size", "64MB")
	configure(t, d, "wal_keep_size", "64MB")
	master.Run(t, "sh", "-ec", fmt.Sprintf("cssc pause; systemctl stop %[1]s; cd %[2]s; mv pg_wal /srv/wal; mkdir pg_wal; "+
		"mount -t tmpfs -o size=450m tmpfs pg_wal; cp -aT /srv/wal pg_wal; systemctl start %[1]s; cssc resume --yes", database.Unit, d.Data))
	master, vice := d.Settle("on the small disk")
	const startTime = "select pg_postmaster_start_time()"
	started := d.Query(master, startTime)
	vice.PowerCut(t)
	for range 45 {
		d.Query(master, createBatch)
	}
	if now := d.Query(master, startTime); now != started {
		t.Errorf("the primary has restarted at %s", now)
	}
	if strings.Contains(master.Journal(t, "-u", database.Unit), "is active for PID") {
		t.Error("the sender of the lost standby has kept its slot from being dropped")
	}
	vice.Boot(t)
}

func reportRisks(t *testing.T, d *database.Database, master, vice *lab.Node) {
	remove := setOn(t, d, master, "synchronous_commit", "off")
	harness.AwaitSuccess(t, vice, "cssc status | grep '^attention.*synchronous_commit is off'")
	remove()
	remove = setOn(t, d, master, "max_files_per_process", "999")
	awaitReport(t, d, vice, master, "a restart is pending for max_files_per_process")
	remove()
	const restart = "/' /etc/cssc-postgresql/config.toml; systemctl restart " + database.Unit
	vice.Run(t, "sh", "-ec", `sed -i 's/"synchronous"/"strict"`+restart)
	awaitReport(t, d, master, vice, "differs from the primary in mode")
	vice.Run(t, "sh", "-ec", `sed -i 's/"strict"/"synchronous"`+restart)
}

func returnWithoutLibrary(t *testing.T, d *database.Database, master, vice *lab.Node) {
	const missing = `could not access file "absent"`
	copies := d.Copies(master)
	repair := addLine(t, master, settingsFile(d, "postgresql.conf"), "shared_preload_libraries = 'auto_explain, absent'")
	requireRefusal(t, master, "cssc-postgresql reload", missing)
	awaitReport(t, d, vice, master, missing)
	master.PowerCut(t)
	d.AwaitWrites("after the power cut")
	master.Boot(t)
	awaitState(t, d, master, missing)
	repair()
	requireCopies(t, d, master, copies)
}

// awaitState waits until a node without a server shows the text.
func awaitState(t *testing.T, d *database.Database, node *lab.Node, text string) {
	t.Helper()
	lab.Eventually(t, harness.SettleLimit, fmt.Sprintf("the state %q on %s", text, node.Name), func() error {
		if replica, err := d.Replica(node, node); err != nil || !strings.Contains(replica.State, text) {
			return errors.Join(fmt.Errorf("%+v", replica), err)
		}

		return nil
	})
}

func createTablespaceOnPrimary(t *testing.T, d *database.Database, master, vice *lab.Node) {
	copies, mkdir := d.Copies(vice), []string{"install", "-d", "-o", "postgres", "-m", "700", "/srv/space"}
	master.Run(t, mkdir...)
	d.Query(master, "create tablespace space location '/srv/space'")
	awaitState(t, d, vice, "the directory /srv/space of a tablespace is missing")
	d.AwaitWrites("without the standby")
	vice.Run(t, mkdir...)
	requireCopies(t, d, vice, copies)
}

func orderCopy(t *testing.T, d *database.Database, master, vice *lab.Node) {
	copies := d.Copies(vice)
	requireRefusal(t, master, "cssc-postgresql copy", "only the vice or a spare")
	requireRefusal(t, master, "cssc-postgresql adopt", "nothing to adopt")
	vice.Run(t, "cssc-postgresql", "copy")
	requireCopies(t, d, vice, copies+1)
}

// returnToFullPrimary leaves pg_rewind no connection, so only a copy can bring the standby back.
func returnToFullPrimary(t *testing.T, d *database.Database, master, vice *lab.Node) {
	master.PowerCut(t)
	d.AwaitWrites("after the power cut")
	ctx, release := context.WithCancel(t.Context())
	defer release()
	takeAllConnections(ctx, t, d)
	master.Boot(t)
	d.AwaitInSync(vice, master, true)
}
