//go:build integration && trials

package postgresql_test

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// carefulArchive overwrites nothing, as backup tools do. So a timeline's number that is used twice makes the archiving fail.
	carefulArchive = "f=/lab/archive/%f; cmp -s %p $f || { test ! -e $f && cp %p $f.new && mv $f.new $f; }"
	switchSegment  = "select pg_walfile_name(pg_switch_wal()) from pg_logical_emit_message(true, 'test', '')"
)

// TestTrialPostgreSQLForeignTimelines
//
// Goal: the servers follow only the history of the cluster, whoever else has written a timeline to the archive.
// Method: a backup is restored on the witness's machine with the same archive settings, as a test of that backup does.
func TestTrialPostgreSQLForeignTimelines(t *testing.T) {
	t.Parallel()
	d := database.New(t, database.Config{Suite: lab.Bookworm, HasWitness: true})
	shareArchive(t, d)
	playCasesOn(t, d,
		databaseCase{"restart", restartBesideForeignTimelines},
		databaseCase{"blackout", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
			bootStandbyFirst(t, d, master, vice, "select")
		}},
		databaseCase{"checkpoint-and-blackout", func(t *testing.T, d *database.Database, master, vice *lab.Node) {
			bootStandbyFirst(t, d, master, vice, "checkpoint")
		}},
		databaseCase{"promotion", promoteBesideForeignTimelines},
		databaseCase{"promoted-by-hand", promoteByHand},
	)
}

// TestTrialPostgreSQLGapBesideAForeignTimeline
//
// Goal: a standby that has missed a failover gets the log from the archive, and needs no copy.
// Method: the primary deletes that log. The latest timeline of the archive is that of a restored backup.
func TestTrialPostgreSQLGapBesideAForeignTimeline(t *testing.T) {
	t.Parallel()
	d := database.New(t, database.Config{Suite: lab.Trixie, HasThreeServers: true})
	shareArchive(t, d)
	playCasesOn(t, d, databaseCase{"gap", fillGap}, databaseCase{"promoted-by-hand", promoteByHand})
}

// shareArchive lets all servers write to one archive, and read it.
func shareArchive(t *testing.T, d *database.Database) {
	t.Helper()
	master, _ := d.Settle("before the archive")
	master.Run(t, "install", "-d", "-o", "postgres", "/lab/archive")
	configure(t, d, "archive_command", carefulArchive)
	configure(t, d, "restore_command", "cp /lab/archive/%f %p 2>/dev/null")
	configure(t, d, "archive_mode", "on")
	for _, node := range slices.Backward(d.Servers) {
		node.Run(t, "systemctl", "try-restart", database.Unit, database.SpareUnit)
		d.AwaitQuery(node, "show archive_mode", "on")
	}
}

// startBackup starts a new backup with the primary's archive settings: on the third machine, or else beside the primary. The files are
// created in it first. run runs a script there as its owner, and end stops the server and removes its data.
func startBackup(t *testing.T, d *database.Database, primary *lab.Node, files string) (run func(string) string, end func(mode string)) {
	t.Helper()
	const data = "/lab/restored"
	settings := primary.Run(t, "grep", "-E", "^(archive_|restore_command|max_prepared_transactions)", settingsFile(d, "postgresql.conf"))
	asOwner := func(node *lab.Node, script string) string {
		return strings.TrimSpace(node.Run(t, "setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "env", "-C", data,
			"PATH=/usr/lib/postgresql/"+d.Version+"/bin:/usr/bin", "PGDATA="+data, "PGBACKREST_PG1_PATH="+data, "sh", "-ec", script, settings))
	}
	primary.Run(t, "install", "-d", "-o", "postgres", "-m", "700", data)
	asOwner(primary, `pg_basebackup -D . --checkpoint=fast --no-sync --no-manifest; touch pg_ident.conf `+files+`
		printf '%s\n' "$0" 'port = 5499' "listen_addresses = ''" 'fsync = off' 'recovery_target_timeline = current' >postgresql.conf
		echo local all postgres peer >pg_hba.conf`)
	third := d.Nodes()[2]
	if !third.Running() {
		third = primary
	}
	asOwner(third, "pg_ctl -l log start || { cat log; false; }")

	return func(script string) string { return asOwner(third, script) }, func(mode string) {
		asOwner(third, "pg_ctl stop -m "+mode)
		third.Run(t, "rm", "-r", data)
	}
}

// tryBackup restores a backup. It stops that server when the archive has a file of its timeline, and returns the number of that.
func tryBackup(t *testing.T, d *database.Database, primary *lab.Node) int {
	t.Helper()
	run, end := startBackup(t, d, primary, "recovery.signal")
	await := func(condition string) {
		lab.Eventually(t, harness.SettleLimit, condition+" in the restored backup", func() error {
			if run(`psql -XAt -p 5499 -c "select `+condition+`"`) != "t" {
				return errors.New(run("tail log"))
			}

			return nil
		})
	}
	await("not pg_is_in_recovery()")
	name := run(`psql -XAt -p 5499 -c "` + switchSegment + `"`)
	await("last_archived_wal >= '" + name + "' from pg_stat_archiver")
	end("immediate")
	t.Logf("a restored backup has archived %s", name)

	return timelineIn(t, name)
}

func timelineIn(t *testing.T, segment string) int {
	t.Helper()
	number, err := strconv.ParseInt(segment[:8], 16, 32)
	if err != nil {
		t.Fatal(err)
	}

	return int(number)
}

func timelineOf(t *testing.T, d *database.Database, primary *lab.Node) int {
	t.Helper()

	return timelineIn(t, d.Query(primary, "select pg_walfile_name(pg_current_wal_lsn())"))
}

// requireUnusedTimeline also requires that the archive takes the files of the primary.
func requireUnusedTimeline(t *testing.T, d *database.Database, primary *lab.Node, used int) {
	t.Helper()
	name := d.Query(primary, switchSegment)
	if own := timelineIn(t, name); own <= used {
		t.Fatalf("%s has the timeline %d, but the archive had those up to %d", primary.Name, own, used)
	}
	awaitArchived(t, d, []string{name})
}

// awaitFollowing waits until the standby has a row that the primary writes now. It ends the test if the standby has made more copies.
func awaitFollowing(t *testing.T, d *database.Database, primary, standby *lab.Node, copies int) {
	t.Helper()
	mark := d.Query(primary, "set client_min_messages = error; create table if not exists marks (mark text); "+
		"insert into marks values (gen_random_uuid()) returning mark")
	lab.Eventually(t, harness.SettleLimit, standby.Name+" to follow "+primary.Name, func() error {
		text, err := d.TryQuery(standby, "select pg_is_in_recovery() from marks where mark = '"+mark+"'")
		if got := d.Copies(standby); got > copies {
			t.Fatalf("%s has copied all data %d times, want at most %d", standby.Name, got, copies)
		}
		if text != "t" {
			return errors.Join(fmt.Errorf("got %q", text), err)
		}

		return nil
	})
}

func restartBesideForeignTimelines(t *testing.T, d *database.Database, master, vice *lab.Node) {
	copies := d.Copies(vice)
	if first, second := tryBackup(t, d, master), tryBackup(t, d, master); first == second {
		t.Fatalf("both restored backups have the timeline %d", first)
	}
	d.AwaitWrites("after the tests of the backup")
	vice.Run(t, "systemctl", "restart", database.Unit)
	awaitFollowing(t, d, master, vice, copies)
}

// bootStandbyFirst runs a statement on both servers before it cuts their power.
func bootStandbyFirst(t *testing.T, d *database.Database, master, vice *lab.Node, statement string) {
	copies, viceCopies := d.Copies(master), d.Copies(vice)
	foreign := tryBackup(t, d, master)
	d.AwaitWrites("after the test of the backup")
	d.Query(master, statement)
	awaitFollowing(t, d, master, vice, viceCopies)
	d.Query(vice, statement)
	d.Settle("before the blackout")
	d.CutPower(t, master, vice)
	vice.Boot(t)
	d.AwaitWrites("on the former standby")
	requireUnusedTimeline(t, d, vice, foreign)
	master.Boot(t)
	awaitFollowing(t, d, vice, master, copies)
}

// promoteBesideForeignTimelines plays a switchover and a failover.
func promoteBesideForeignTimelines(t *testing.T, d *database.Database, master, vice *lab.Node) {
	copies, viceCopies := d.Copies(master), d.Copies(vice)
	tryBackup(t, d, master)
	foreign := tryBackup(t, d, master)
	harness.AwaitSuccess(t, master, "cssc switchover --yes")
	d.AwaitWrites("after the switchover")
	requireUnusedTimeline(t, d, vice, foreign)
	awaitFollowing(t, d, vice, master, copies)
	d.Settle("after the switchover")

	foreign = tryBackup(t, d, vice)
	vice.PowerCut(t)
	d.AwaitWrites("after the power cut")
	requireUnusedTimeline(t, d, master, foreign)
	vice.Boot(t)
	awaitFollowing(t, d, master, vice, viceCopies)
}

// promoteByHand requires that the standby returns, and can then take over. It may set its data aside, because it could have taken writes.
func promoteByHand(t *testing.T, d *database.Database, master, vice *lab.Node) {
	promotions := func() int { return strings.Count(vice.Journal(t, "-u", database.Unit), "selected new timeline") }
	copies, before := d.Copies(vice), promotions()
	controlServer(t, d, vice, "-W promote")
	lab.Eventually(t, harness.SettleLimit, "the promotion", func() error {
		if promotions() == before {
			return errors.New("no new timeline")
		}

		return nil
	})
	awaitFollowing(t, d, master, vice, copies+1)
	d.MayKeep = []*lab.Node{vice}
	if now, _ := d.Settle("after the return"); now != master {
		t.Fatalf("the role has moved to %s", now.Name)
	}
	d.MayKeep = nil
	d.Query(master, switchSegment) // two promotions within one file would archive different parts of it under one name
	d.AwaitWrites("in the next file")
	cutPowerOfMaster(t, d, master, vice)
}

func fillGap(t *testing.T, d *database.Database, master, vice *lab.Node) {
	spare := thirdServer(d, master, vice)
	copies, masterCopies := d.Copies(spare), d.Copies(master)
	spare.PowerCut(t)
	d.AwaitInSync(master, spare, false)
	d.Query(master, switchSegment)
	d.AwaitWrites("without the spare")
	controlServer(t, d, master, "stop -m immediate") // its node must still vote
	d.AwaitQuery(vice, "select pg_is_in_recovery()", "f")
	harness.AwaitSuccess(t, master, "systemctl start "+database.Unit+" && systemctl is-active "+database.Unit)
	awaitFollowing(t, d, vice, master, masterCopies)

	first := d.Query(vice, switchSegment)
	d.Query(vice, "alter system set wal_keep_size = 0")
	d.Query(vice, "alter system set max_slot_wal_keep_size = '32MB'")
	d.Query(vice, "select pg_reload_conf()")
	lab.Eventually(t, harness.SettleLimit, "the deletion of "+first, func() error {
		if fillSegments(d, vice, 1); d.Query(vice, "select count(*) from pg_ls_waldir() where name = '"+first+"'") != "0" {
			return errors.New("the primary has it")
		}

		return nil
	})
	d.Query(vice, "alter system reset all")
	d.Query(vice, "select pg_reload_conf()")
	tryBackup(t, d, vice)
	spare.Boot(t)
	awaitFollowing(t, d, vice, spare, copies)
}

func thirdServer(d *database.Database, master, vice *lab.Node) *lab.Node {
	return d.Servers[slices.IndexFunc(d.Servers, func(node *lab.Node) bool { return node != master && node != vice })]
}
