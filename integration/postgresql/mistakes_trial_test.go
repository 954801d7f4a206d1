//go:build integration && trials

package postgresql_test

import (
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

// TestTrialPostgreSQLBrokenFiles checks that an error in the user's files costs neither writes nor a copy, and is reported.
func TestTrialPostgreSQLBrokenFiles(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{},
		databaseCase{"reload", reloadSettings},
		databaseCase{"typo-on-the-primary", mistypeOnPrimary},
		databaseCase{"typo-on-the-standby", mistypeOnStandby},
		databaseCase{"typo-in-the-access-rules", mistypeAccessRule},
		databaseCase{"recovery-target", leaveRecoveryTarget},
		databaseCase{"first-start-fails", failFirstStart},
		databaseCase{"stale-lock-file", leaveStaleLockFiles},
		databaseCase{"damaged-standby", damageStandby},
		databaseCase{"old-data-return", returnOldData},
	)
}

// TestTrialPostgreSQLWorkByHand checks what operators do to a server that cssc-postgresql runs.
func TestTrialPostgreSQLWorkByHand(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{},
		databaseCase{"paused-replay", pauseReplay},
		databaseCase{"hardened-role", hardenRole},
		databaseCase{"new-password", changePassword},
		databaseCase{"primary-started-by-hand", startPrimaryByHand},
		databaseCase{"another-token", joinWithAnotherToken},
		databaseCase{"removal-and-new-set-up", removeAndSetUpAgain},
		databaseCase{"full-disk", fillDataDisk},
	)
}

func settingsFile(d *database.Database, name string) string {
	return "/etc/postgresql/" + d.Version + "/main/" + name
}

func addLine(t *testing.T, node *lab.Node, path, line string) (remove func()) {
	t.Helper()
	node.Run(t, "sh", "-c", `printf '%s\n' "$1" >>"$0"`, path, line)

	return func() { node.Run(t, "sed", "-i", "$d", path) }
}

// awaitReport waits until the state or the obstacle of a node's replica has the text.
func awaitReport(t *testing.T, d *database.Database, asked, node *lab.Node, text string) {
	t.Helper()
	lab.Eventually(t, harness.SettleLimit, fmt.Sprintf("%q in the report on %s", text, node.Name), func() error {
		if replica, err := d.Replica(asked, node); err != nil || !strings.Contains(replica.State+replica.Obstacle, text) {
			return errors.Join(fmt.Errorf("%+v", replica), err)
		}

		return nil
	})
}

func reloadSettings(t *testing.T, d *database.Database, master, _ *lab.Node) {
	for unit, value := range map[string]string{"postgresql": "7MB", database.Unit: "9MB"} {
		master.Run(t, "pg_conftool", d.Version, "main", "set", "work_mem", value)
		master.Run(t, "systemctl", "reload", unit)
		d.AwaitQuery(master, "show work_mem", value)
	}
}

// mistypeOnPrimary requires a reload of the primary while its file has a syntax error. The user's settings must outlast that.
func mistypeOnPrimary(t *testing.T, d *database.Database, master, vice *lab.Node) {
	const name = `it's a \ name`
	path := settingsFile(d, "postgresql.conf")
	addLine(t, master, path, `log_line_prefix = 'it''s a \\ name'`)
	master.Run(t, "systemctl", "restart", database.Unit)
	d.Settle("after the restart")
	repair := addLine(t, master, path, "work_mem = 64 MB")
	requireRefusal(t, master, "cssc-postgresql reload", "syntax error in file")
	restore := leaveSet(d, master, vice)
	awaitReport(t, d, vice, master, "syntax error in file")
	d.AwaitQuery(master, "show log_line_prefix", name)
	restore()
	d.AwaitInSync(master, vice, true)
	repair()
	addLine(t, master, path, "work_mem = 11MB")
	d.AwaitQuery(master, "show work_mem", "11MB")
}

// mistypeOnStandby checks that the standby is refused for a switchover, but takes over from a primary that has failed.
func mistypeOnStandby(t *testing.T, d *database.Database, master, vice *lab.Node) {
	repair := addLine(t, vice, settingsFile(d, "postgresql.conf"), "no_such_setting = 64MB")
	awaitReport(t, d, master, vice, "no_such_setting")
	requireRefusal(t, master, "cssc switchover --yes", "no_such_setting")
	emptyPrimary(t, d, master, vice)
	d.AwaitWrites("after the takeover")
	repair()
}

func mistypeAccessRule(t *testing.T, d *database.Database, master, vice *lab.Node) {
	const starts = 6 // more than a copy would take
	copies := d.Copies(vice)
	repair := addLine(t, vice, settingsFile(d, "pg_hba.conf"), "host shop all 10.0.0.0/8 scram")
	awaitReport(t, d, master, vice, "invalid authentication method")
	vice.Run(t, "systemctl", "restart", database.Unit)
	lab.Eventually(t, harness.SettleLimit, "the failed starts", func() error {
		if count := strings.Count(vice.Journal(t, "-u", database.Unit), "could not load"); count < starts {
			return fmt.Errorf("%d starts", count)
		}

		return nil
	})
	awaitReport(t, d, master, vice, "the server does not start")
	repair()
	d.Settle("after the repair")
	if got := d.Copies(vice) - copies; got != 0 {
		t.Errorf("%d copies, want none", got)
	}
}

// leaveRecoveryTarget gives the standby a setting that remains from a point-in-time recovery.
func leaveRecoveryTarget(t *testing.T, d *database.Database, master, vice *lab.Node) {
	remove := addLine(t, vice, settingsFile(d, "postgresql.conf"), "recovery_target_name = 'then'")
	vice.Run(t, "systemctl", "restart", database.Unit)
	d.AwaitQuery(vice, "select count(*) from pg_stat_wal_receiver", "1")
	d.Query(master, "select pg_create_restore_point('then')")
	d.Settle("after the target")
	cutPowerOfMaster(t, d, master, vice)
	remove()
}

// failFirstStart makes the unit fail once during init, which must go on without an operator.
func failFirstStart(t *testing.T, d *database.Database, _, vice *lab.Node) {
	const dropIn = "/etc/systemd/system/" + database.Unit + ".d/fail.conf"
	vice.WriteFile(t, dropIn, "[Service]\nExecStartPre=/bin/sh -c '! mkdir /run/has-failed'\n")
	vice.PowerCut(t)
	vice.Boot(t)
	d.Settle("after the boot")
	if !strings.Contains(vice.Journal(t, "-b", "-u", database.Unit), "Failed with result 'exit-code'") {
		t.Error("the first start has not failed")
	}
	vice.Run(t, "sh", "-ec", "rm "+dropIn+"; systemctl daemon-reload")
}

// leaveStaleLockFiles names another process of the server's user in postmaster.pid, and then nothing.
func leaveStaleLockFiles(t *testing.T, d *database.Database, _, vice *lab.Node) {
	copies := d.Copies(vice)
	vice.Run(t, "systemd-run", "--unit=other", "--uid=postgres", "--service-type=exec", "sleep", "infinity")
	for _, content := range []string{"systemctl show -P MainPID other", ":"} {
		vice.Run(t, "sh", "-ec", fmt.Sprintf("systemctl stop %[1]s; %[2]s >%[3]s; chown postgres %[3]s; systemctl start %[1]s",
			database.Unit, content, d.Data+"/postmaster.pid"))
		d.AwaitQuery(vice, "select count(*) from pg_stat_wal_receiver", "1")
	}
	if got := d.Copies(vice) - copies; got != 0 {
		t.Errorf("%d copies, want none", got)
	}
}

// damageStandby deletes the standby's log, without which its recovery fails.
func damageStandby(t *testing.T, d *database.Database, _, vice *lab.Node) {
	copies := d.Copies(vice)
	vice.Run(t, "sh", "-ec", fmt.Sprintf("systemctl stop %[1]s; rm -r %[2]s/pg_wal; systemctl start %[1]s", database.Unit, d.Data))
	d.AwaitQuery(vice, "select count(*) from pg_stat_wal_receiver", "1")
	if got := d.Copies(vice) - copies; got != 1 {
		t.Errorf("%d copies, want one", got)
	}
}

func pauseReplay(t *testing.T, d *database.Database, master, vice *lab.Node) {
	d.Query(vice, "select pg_wal_replay_pause()")
	awaitReport(t, d, master, vice, "its replay is more than")
	requireRefusal(t, master, "cssc switchover --yes", "its replay is more than")
	d.Query(vice, "select pg_wal_replay_resume()")
}

func hardenRole(t *testing.T, d *database.Database, master, vice *lab.Node) {
	d.Query(master, "revoke connect on database postgres from public, cssc; alter role cssc password 'another'")
	cutPowerOfMaster(t, d, master, vice)
}

// changePassword follows the steps of cssc-postgresql(8).
func changePassword(t *testing.T, d *database.Database, master, vice *lab.Node) {
	const stored = "select rolpassword from pg_authid where rolname = 'cssc'"
	before := d.Query(master, stored)
	for _, node := range []*lab.Node{master, vice} {
		node.Run(t, "sh", "-ec", "echo a-new-password >/etc/cssc-postgresql/password; systemctl restart "+database.Unit)
	}
	d.AwaitQuery(vice, "select ("+stored+") <> '"+before+"'", "t")
}

// startPrimaryByHand commits a table that no standby gets, and lets the standby take over. The former primary must keep it.
func startPrimaryByHand(t *testing.T, d *database.Database, master, vice *lab.Node) {
	control := func(verb string) {
		master.Run(t, "su", "-", "postgres", "-c", fmt.Sprintf("/usr/lib/postgresql/%s/bin/pg_ctl -D %s -l /tmp/log -o '-c config_file=%s' %s",
			d.Version, d.Data, settingsFile(d, "postgresql.conf"), verb))
	}
	master.Run(t, "cssc", "pause")
	master.Run(t, "systemctl", "stop", database.Unit)
	lab.Eventually(t, harness.SettleLimit, "the end of the primary's report", func() error {
		if replica, err := d.Replica(vice, master); err != nil || replica.State != "" {
			return errors.Join(fmt.Errorf("%+v", replica), err)
		}

		return nil
	})
	control("start")
	d.Query(master, "create table by_hand as select 'precious'")
	control("stop")
	master.Run(t, "cssc", "resume", "--yes")
	d.AwaitQuery(vice, "select pg_is_in_recovery()", "f")
	harness.AwaitSuccess(t, master, "systemctl start "+database.Unit+" && systemctl is-active "+database.Unit)
	rescueKept(t, d, master, "precious")
}

// returnOldData hides the standby's data until it has a new copy, as a missing mount does. Then they return, and the master is lost.
func returnOldData(t *testing.T, d *database.Database, master, vice *lab.Node) {
	whileStopped := func(script string) {
		vice.Run(t, "sh", "-ec", fmt.Sprintf("cd /; systemctl stop %[1]s; D=%[2]s; %[3]s; systemctl start %[1]s", database.Unit, d.Data, script))
	}
	whileStopped("mv $D /srv/hidden; install -d -o postgres -m 700 $D")
	d.AwaitQuery(vice, "select count(*) from pg_stat_wal_receiver", "1")
	d.Settle("with the second copy")
	signalServer(t, master, database.Supervisor, syscall.SIGSTOP) // so the standby stays a member
	restore := d.CutReplication(vice)
	whileStopped("rm -r $D; mv /srv/hidden $D")
	master.PowerCut(t)
	hasNoWrites(d, 8*time.Second)
	restore()
	master.Boot(t)
	d.RemoveKept(vice) // nobody knows what they hold
}

// joinWithAnotherToken uses the token of a node with another password, which must leave the standby alone.
func joinWithAnotherToken(t *testing.T, d *database.Database, master, vice *lab.Node) {
	const startTime = "select pg_postmaster_start_time()"
	started := d.Query(vice, startTime)
	token := master.Run(t, "sh", "-ec", "cd /etc/cssc-postgresql; cp -p password old; echo other >password; cssc-postgresql token; mv old password")
	requireRefusal(t, vice, "cssc-postgresql join --token "+token, "the token is not that of the primary")
	if now := d.Query(vice, startTime); now != started {
		t.Errorf("the standby has restarted at %s", now)
	}
}

// removeAndSetUpAgain follows cssc-postgresql(8). Meanwhile the former standby becomes a database of its own, with the same
// identifier, as on machines from one image. The join must keep that.
func removeAndSetUpAgain(t *testing.T, d *database.Database, master, vice *lab.Node) {
	const deleteSet = "cssc insync delete postgresql --yes"
	requireRefusal(t, master, deleteSet, "still reports")
	for _, node := range []*lab.Node{vice, master} {
		node.Run(t, "systemctl", "disable", "--now", database.Unit, database.SpareUnit)
	}
	lab.Eventually(t, harness.SettleLimit, "the deletion", func() error {
		if output, code, err := master.Exec("sh", "-c", deleteSet); code != 0 || err != nil {
			return errors.Join(errors.New(output), err)
		}

		return nil
	})
	vice.Run(t, "sh", "-ec", fmt.Sprintf("rm -rf %[1]s/standby.signal %[1]s.kept-*; echo auto >%[2]s; systemctl start postgresql@%[3]s-main",
		d.Data, settingsFile(d, "start.conf"), d.Version))
	d.Query(vice, "create table own as select 'irreplaceable'")
	master.Run(t, "cssc-postgresql", "init")
	vice.Run(t, "cssc-postgresql", "join", "--token", master.Run(t, "cssc-postgresql", "token"))
	rescueKept(t, d, vice, "irreplaceable")
}

// fillDataDisk moves the data of the vice to a small file system, makes it the master, and fills that.
func fillDataDisk(t *testing.T, d *database.Database, master, vice *lab.Node) {
	vice.Run(t, "sh", "-ec", fmt.Sprintf("systemctl stop %[1]s; mv %[2]s /srv/data; mkdir %[2]s; mount -t tmpfs -o size=300m tmpfs %[2]s; "+
		"cp -aT /srv/data %[2]s; systemctl start %[1]s", database.Unit, d.Data))
	d.AwaitQuery(vice, "select count(*) from pg_stat_wal_receiver", "1")
	d.Settle("on the small file system")
	master.Run(t, "cssc", "switchover", "--yes")
	d.Settle("after the switchover")
	vice.Run(t, "sh", "-c", "! cat /dev/zero >"+d.Data+"/filler")
	d.AwaitQuery(master, "select pg_is_in_recovery()", "f")
	d.AwaitWrites("after the handover")
	vice.Run(t, "rm", "-f", d.Data+"/filler")
}
