//go:build integration && trials

package postgresql_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	hangTimeout = 15 * time.Second
	// takeoverLimit is how long clients may wait for a standby in sync to replace a primary that confirms nothing.
	takeoverLimit = hangTimeout + 12*time.Second
	noCommits     = "the primary has confirmed no commit for 15s"
)

// TestTrialPostgreSQLOnBadDisks
//
// Goal: a primary that confirms no commits is an outage, and a standby in sync takes over. No limit ends a server that is only slow.
// Method: the data are on block devices whose writes stall, or whose flushes take long.
func TestTrialPostgreSQLOnBadDisks(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{HasVolumes: true},
		databaseCase{"dead-disk", stallPrimary},
		databaseCase{"slow-recovery", recoverSlowly},
		databaseCase{"no-successor", stallLonePrimary},
		databaseCase{"hang", hangBesideStandby},
		databaseCase{"slow-switchover", switchOverSlowly},
		databaseCase{"ended-shutdown", endShutdown},
		databaseCase{"hung-shutdown", restartHung},
		databaseCase{"slow-restart", restartSlowly},
		databaseCase{"slow-restore", restoreSlowly},
	)
}

// awaitBadStatus waits until the check fails, and the status has the text.
func awaitBadStatus(t *testing.T, node *lab.Node, texts ...string) {
	t.Helper()
	lab.Eventually(t, harness.SettleLimit, fmt.Sprintf("one of %q in the status of %s", texts, node.Name), func() error {
		status, _, _ := node.Exec("cssc", "status")
		isShown := func(text string) bool { return strings.Contains(strings.Join(strings.Fields(status), " "), text) }
		if _, code, err := node.Exec("cssc", "status", "--check"); code == 0 || !slices.ContainsFunc(texts, isShown) {
			return errors.Join(fmt.Errorf("exit status %d:\n%s", code, status), err)
		}
		t.Log(status)

		return nil
	})
}

// serveSteadily separates a fault from the last takeover. One that follows the role within 30 s counts as shared, and moves it later.
func serveSteadily(d *database.Database) {
	since := time.Now()
	d.Hold(30*time.Second-hangTimeout, "writes", func() bool { return d.Writers.LongestPause(since) < hangTimeout })
}

func requireTakeover(t *testing.T, d *database.Database, vice *lab.Node, since time.Time) {
	t.Helper()
	d.AwaitQuery(vice, "select pg_is_in_recovery()", "f")
	d.AwaitWrites("after the takeover")
	pause := d.Writers.LongestPause(since)
	if t.Logf("no writes for %v", pause); pause > takeoverLimit {
		t.Errorf("want writes within %v", takeoverLimit)
	}
}

func stallPrimary(t *testing.T, d *database.Database, master, vice *lab.Node) {
	defer master.HealVolume()
	since := time.Now()
	master.StallVolume()
	requireTakeover(t, d, vice, since)
	// On its way to vice the node is a spare. If that unit has the time to touch the disk, it cannot stop.
	awaitBadStatus(t, master, "still wait for the disk", "waits for cssc-postgresql-spare.service to stop")
}

// recoverSlowly kills a backend, as the kernel does when memory is short. The recovery then syncs more than a thousand files.
func recoverSlowly(t *testing.T, d *database.Database, master, vice *lab.Node) {
	defer master.HealVolume()
	serveSteadily(d)
	master.SlowVolume(100 * time.Millisecond)
	since := time.Now()
	signalServer(t, master, "shop 192.0.2.", syscall.SIGKILL)
	requireTakeover(t, d, vice, since)
}

// stallLonePrimary requires that a transaction outlasts the stall.
func stallLonePrimary(t *testing.T, d *database.Database, master, vice *lab.Node) {
	defer master.HealVolume()
	defer leaveSet(d, master, vice)()
	started := d.Query(master, startTime)
	master.StallVolume()
	update := master.Background(t, d.Client("psql", "-Xq", "-c", createBatch)...)
	awaitBadStatus(t, master, noCommits)
	hasNoWrites(d, 2*hangTimeout)
	awaitBadStatus(t, master, noCommits)
	master.HealVolume()
	if output, code := update.Wait(t); code != 0 || d.Query(master, startTime) != started {
		t.Errorf("the server has restarted, or the transaction has failed: exit status %d\n%s", code, output)
	}
}

func hangBesideStandby(t *testing.T, d *database.Database, master, vice *lab.Node) {
	serveSteadily(d)
	since := time.Now()
	signalServer(t, master, database.AllOfServer, syscall.SIGSTOP)
	requireTakeover(t, d, vice, since)
}

// stallShutdown stalls the disk between the checkpoints of a switchover and that of the shutdown, which a stopped backend holds up.
func stallShutdown(t *testing.T, d *database.Database, master *lab.Node) (switchover *lab.Process) {
	t.Helper()
	d.KeepOpen(master, "select 1")
	signalServer(t, master, "postgres shop [local]", syscall.SIGSTOP)
	switchover = master.Background(t, "cssc", "switchover", "--yes")
	harness.AwaitSuccess(t, master, "grep -q stopping "+d.Data+"/postmaster.pid")
	master.StallVolume()
	database.Signal(master, "postgres shop [local]", syscall.SIGCONT)
	awaitBadStatus(t, master, "shutting down, the server still computes or waits for its disk")

	return switchover
}

// endShutdown types the command that the status names.
func endShutdown(t *testing.T, d *database.Database, master, vice *lab.Node) {
	defer master.HealVolume()
	stallShutdown(t, d, master)
	since := time.Now()
	harness.Shell(t, master, "$(cssc status | grep -o 'kill -KILL [0-9]*')")
	d.AwaitQuery(vice, "select pg_is_in_recovery()", "f")
	t.Logf("the takeover came %v after the command", time.Since(since))
}

func requireRunning(d *database.Database, node *lab.Node, duration time.Duration) {
	d.Hold(duration, "a server that runs", func() bool { return database.Signal(node, database.Postmaster, 0) > 0 })
}

func switchOverSlowly(t *testing.T, d *database.Database, master, _ *lab.Node) {
	defer master.HealVolume()
	defer d.Writers.StartAsynchronous()()
	rewinds := strings.Count(master.Journal(t, "-u", database.Unit), "rewind to")
	switchover := stallShutdown(t, d, master)
	requireRunning(d, master, hangTimeout)
	master.HealVolume()
	if output, code := switchover.Wait(t); code != 0 {
		t.Fatalf("switchover: exit status %d\n%s", code, output)
	}
	if d.Settle("after the switchover"); strings.Count(master.Journal(t, "-u", database.Unit), "rewind to") != rewinds {
		t.Error("the shutdown was not clean")
	}
}

// restartHung has clients that keep trying to connect, which must not pass for work.
func restartHung(t *testing.T, d *database.Database, master, _ *lab.Node) {
	since := time.Now()
	signalServer(t, master, "checkpointer", syscall.SIGSTOP)
	master.Run(t, "timeout", "60", "systemctl", "restart", database.Unit)
	d.AwaitWrites("after the restart")
	t.Logf("no writes for %v", d.Writers.LongestPause(since))
}

// restartSlowly lets the stop of the unit take longer than systemd's default limit.
func restartSlowly(t *testing.T, d *database.Database, master, _ *lab.Node) {
	defer master.HealVolume()
	master.Run(t, "cssc", "pause")
	master.StallVolume()
	master.Run(t, "systemctl", "stop", "--no-block", database.Unit)
	requireRunning(d, master, 95*time.Second)
	harness.Shell(t, master, "systemctl status "+database.Unit+" | grep 'Status:.*kill -KILL'")
	master.HealVolume()
	harness.Shell(t, master, fmt.Sprintf("systemctl stop %[1]s; /usr/lib/postgresql/%s/bin/pg_controldata %s | grep 'state: *shut down$'; "+
		"systemctl start %[1]s; cssc resume --yes", database.Unit, d.Version, d.Data))
}

// restoreSlowly requires that adopt waits for a recovery which the status reports as an outage.
func restoreSlowly(t *testing.T, d *database.Database, master, vice *lab.Node) {
	output := master.Run(t, "sh", "-ec", `cssc pause; systemctl stop cssc-postgresql; install -o postgres /dev/null $1/recovery.signal
		pg_conftool $0 main set restore_command 'sleep 6; false'; cssc-postgresql adopt
		pg_conftool $0 main remove restore_command; cssc resume --yes`, d.Version, d.Data)
	if !strings.Contains(output, noCommits) {
		t.Errorf("want %q among the states:\n%s", noCommits, output)
	}
	d.RemoveKept(vice)
}

// TestTrialPostgreSQLTablesOnADeadDisk
//
// Goal: a primary whose tables are on a disk that answers nothing is replaced as fast as with one disk, although it can still write its log.
// Method: pg_wal is a link to another file system.
func TestTrialPostgreSQLTablesOnADeadDisk(t *testing.T) {
	t.Parallel()
	d := database.New(t, database.Config{Suite: lab.Bookworm, HasVolumes: true})
	master, vice := d.Settle("with one disk")
	master.Run(t, "cssc", "pause")
	for _, node := range []*lab.Node{vice, master} {
		node.Run(t, "sh", "-ec", "systemctl stop $0; mv $1/pg_wal /srv/wal; ln -s /srv/wal $1/pg_wal; systemctl start $0", database.Unit, d.Data)
	}
	d.AwaitWrites("with two disks")
	master.Run(t, "cssc", "resume", "--yes")
	playCasesOn(t, d, databaseCase{"takeover", stallTables})
}

// TestTrialPostgreSQLTablespaceOnADeadDisk is the same for a tablespace. A primary without a successor is reported, and left alone.
func TestTrialPostgreSQLTablespaceOnADeadDisk(t *testing.T) {
	t.Parallel()
	d := database.New(t, database.Config{Suite: lab.Trixie, HasVolumes: true, Volume: "/srv"})
	master, _ := d.Settle("with one disk")
	for _, node := range d.Servers {
		node.Run(t, "install", "-d", "-o", "postgres", "-m", "700", "/srv/space")
	}
	d.Query(master, "create tablespace space location '/srv/space'")
	d.Query(master, "create table spaced tablespace space as select 7")
	playCasesOn(t, d, databaseCase{"takeover", stallTables}, databaseCase{"no-successor", stallTablesOfLonePrimary},
		databaseCase{"standby", stallTablesOfStandby})
}

// stallTables keeps the clients out, because their writes could reveal the fault by chance.
func stallTables(t *testing.T, d *database.Database, master, vice *lab.Node) {
	defer master.HealVolume()
	serveSteadily(d)
	lockClientsOut(d, master)
	d.Query(master, "checkpoint")
	since := time.Now()
	master.StopVolume()
	lab.Eventually(t, takeoverLimit, "the takeover", func() error {
		if text, err := d.TryQuery(vice, "select pg_is_in_recovery()"); text != "f" {
			return errors.Join(errors.New(vice.Name+" is a standby"), err)
		}

		return nil
	})
	t.Logf("the takeover came after %v", time.Since(since))
	d.Query(vice, "alter role shop login")
	d.AwaitWrites("after the takeover")
}

func stallTablesOfLonePrimary(t *testing.T, d *database.Database, master, vice *lab.Node) {
	defer master.HealVolume()
	defer leaveSet(d, master, vice)()
	started := d.Query(master, startTime)
	master.StopVolume()
	awaitBadStatus(t, master, "read its tables")
	requireRunning(d, master, hangTimeout)
	master.HealVolume()
	if d.AwaitWrites("after the stall"); d.Query(master, startTime) != started {
		t.Error("the server has restarted")
	}
}

func stallTablesOfStandby(t *testing.T, d *database.Database, master, vice *lab.Node) {
	defer vice.HealVolume()
	vice.StopVolume()
	awaitBadStatus(t, master, "read its tables")
	requireRefusal(t, master, "cssc switchover --yes", vice.Name)
	d.AwaitWrites("beside the standby's stalled disk")
}
