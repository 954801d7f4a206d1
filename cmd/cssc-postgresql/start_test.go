package main

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

// startServer runs a server that is killed at once, and returns its arguments and its PG_GRANDPARENT_PID.
func (n *testNode) startServer(task replica.Action) string {
	n.t.Helper()
	n.set("unix_socket_directories", n.root)
	n.program("postgres", settingScript+`printf '%s\n' "$* parent=$PG_GRANDPARENT_PID" >"$0.started"; kill -KILL $$`)
	n.onExit = func(replica.Exited) {}
	n.mustDo(task)
	<-n.exited

	return n.read(n.BinDirectory + "/postgres.started")
}

func TestFormerPrimaryStartsAsAStandby(t *testing.T) {
	n := newNode(t)
	n.archiveBy("true")
	n.addSegment(segment(1, 2), ".ready")
	n.addHistories(map[uint32]string{2: placeholder})
	n.touch("pg_replslot/user/state", "pg_twophase/000003E8")
	n.set("max_connections", "100")
	n.set("max_wal_senders", "10")
	n.set("restore_command", "fetch")
	n.setControl("max_connections setting: 200", "max_wal_senders setting: 5")
	n.write("pg_hba.conf", "mine\n")
	n.write(autoConfigName, "work_mem = '8MB'\n Synchronous_Standby_Names = ''\nrecovery_target_time = 'x'\nfsync=off\n")
	n.write(missedPath, "file\n")
	n.writeLockFile(os.Getpid(), "ready")
	n.restore.limit = allSegments
	origin := replica.Origin{Overrides: 2}
	args := n.startServer(replica.Action{Kind: replica.StartStandby, Settings: replica.Settings{Upstream: "n2", Origin: origin}})
	n.expectText(args, "restore_command=case", "-c max_connections=200 -D", "config_file="+settingsPath, "parent="+n.lockFileLine(0))
	n.expect("lowers a setting", strings.Contains(args, "max_wal_senders"), false)
	n.expect("the limits", []int{n.limits["max_connections setting"], n.limits["max_wal_senders setting"]}, []int{200, 10})
	n.expect("the record", n.record(), record{IsStandby: true, Origin: origin})
	n.expect("standby.signal", n.has("standby.signal"), true)
	n.expect("the spool", n.list(n.spoolDirectory()), segment(1, 2))
	n.expect("the rule", n.restore, restoreRule{command: "fetch"})
	n.expect("ALTER SYSTEM", n.read(autoConfigName), "work_mem = '8MB'\n")
	n.expectText(n.list("pg_replslot")+n.list("pg_twophase")+n.read(historyName(2))+n.read(missedPath), "")
	n.expectText(n.read("pg_hba.conf"), ruleMark+"\nmine\n")
	n.expectText(n.read(settingsPath), `/n2\'`, "application_name=cssc_n1.2 ")
}

func TestPrimaryBeginsATimelineOnlyWhenItMust(t *testing.T) {
	const recovers, branches = "-c recovery_target_action=promote -D", "-c restore_command=exit 1 -c recovery_target_timeline=current"
	type testCase struct {
		changes    []change
		mustBranch bool
		want       string
	}
	forEach(t, map[string]testCase{
		"a plain start":         {[]change{withRecord(record{IsStandby: true})}, false, "-D"},
		"an accepted loss":      {nil, true, branches},
		"a snapshot":            {[]change{withRecord(record{MustBranch: true})}, false, branches},
		"an interrupted branch": {[]change{withRecord(record{MustBranch: true}), with(recoverySignal)}, false, branches},
		"a backup":              {[]change{with(recoverySignal)}, true, recovers},
	}, func(n *testNode, c testCase) {
		n.apply(c.changes...)
		n.touch(n.restoreFromArchive() + "00000002.history")
		n.isRecovering = true // of an earlier run
		args := n.startServer(replica.Action{Kind: replica.StartPrimary, MustBranch: c.mustBranch, Voter: "v"})
		isBranch := c.want == branches
		n.expect("begins its arguments with "+c.want, strings.HasPrefix(args, c.want), true)
		n.expect("the record", n.record(), record{Voter: "v", MayRecover: isBranch, MustBranch: isBranch})
		n.expect("has the mark", n.read(recoverySignal) == branchMark, isBranch)
		n.expect("skips the archive's timeline", n.has(historyName(2)), isBranch)
		n.expect("keeps the user's target", !strings.Contains(n.read(settingsPath), "recovery_target"), c.want == recovers)
		n.expect("admits readers", strings.Contains(n.read(settingsPath), "hot_standby = 'on'"), c.want != recovers)
		n.expectText(n.read(settingsPath), `synchronous_standby_names = '"(no standby)"'`)
	})
}

func TestUnusableSettingsLeaveTheDataAlone(t *testing.T) {
	forEach(t, map[string]string{"needs a Unix socket": settingScript, "syntax error": brokenScript}, func(n *testNode, script string) {
		n.program("postgres", script)
		_, err := n.do(replica.Action{Kind: replica.StartStandby})
		n.expectError(err, n.caseName())
		n.expect("standby.signal", n.has("standby.signal"), false)
	})
}

func TestOnlyPreparedTransactionsAfterTheCheckpointAreDeleted(t *testing.T) {
	const label = "START WAL LOCATION: 0/2000028 (file 0000000A0000000000000002)\nCHECKPOINT LOCATION: 0/2000060\n"
	const all = "00000001000003E9 000001F4 000003E7 000003E8 FFFFFFF0 other"
	type testCase struct {
		changes []change
		want    string
	}
	forEach(t, map[string]testCase{
		"pg_control":    {nil, "000001F4 000003E7 FFFFFFF0 other"},
		"a wraparound":  {[]change{withControl("Latest checkpoint's NextXID: 3:4294967290")}, "FFFFFFF0 other"},
		"a backup":      {[]change{withText("backup_label", label)}, "FFFFFFF0 other"},
		"no checkpoint": {[]change{withText("backup_label", strings.Replace(label, "60", "61", 1))}, all},
	}, func(n *testNode, c testCase) {
		n.apply(c.changes...)
		n.program("pg_waldump", `test "$4 $6" = '10 0/2000060' && echo 'CHECKPOINT_ONLINE redo 0/2000028; xid 0:500; oldest xid 3'`)
		for name := range strings.FieldsSeq(all) {
			n.touch("pg_twophase/" + name)
		}
		n.must(n.dropFutureTwoPhaseFiles(n.t.Context()))
		n.expect("the files", n.list("pg_twophase"), c.want)
	})
}

func TestOnlyAStaleLockFileIsIgnored(t *testing.T) {
	n := newNode(t)
	end := n.runPostmaster()
	pid := n.lockFileLine(0)
	check := func(want string, keepsFile bool) {
		t.Helper()
		environment, err := n.disownLockFile()
		n.must(err)
		n.expect("the result", []any{strings.Join(environment, ""), n.has(lockFileName)}, []any{want, keepsFile})
	}
	check("", true)
	n.writeLockFile(-n.process.Pid, "") // the single-user mode
	check("", true)
	end()
	check("PG_GRANDPARENT_PID="+pid, true)
	n.touch(lockFileName)
	check("", false)
}

func TestOnlyItsOwnLockFileShowsThatAServerBeganItsRecovery(t *testing.T) {
	n := newNode(t)
	ended := make(chan struct{})
	close(ended)
	n.expect("without a file", n.awaitEnd(5, ended), false)
	n.writeLockFile(5, "")
	n.expect("without a status", n.awaitEnd(5, ended), false)
	n.writeLockFile(5, "starting")
	n.expect("with a status", n.awaitEnd(5, ended), true)
	n.expect("with the file of another one", n.awaitEnd(6, ended), false)
}

func TestExitTellsWhetherTheDataMayBeTheCause(t *testing.T) {
	n := newNode(t)
	n.program("postgres", brokenScript)
	n.program("server", "exit 1")
	command := n.tool(t.Context(), "server")
	n.must(command.Start())
	exit := n.wait(t.Context(), command, nil)
	n.expect("the exit", []any{exit.IsBeforeRecovery, exit.Request}, []any{true, replica.Request(0)})
	n.expectText(exit.Reason, "does not start", "syntax error")
	command = n.tool(t.Context(), "server")
	n.must(command.Start())
	n.writeLockFile(command.Process.Pid, "starting")
	n.expect("is before the recovery", n.wait(t.Context(), command, nil).IsBeforeRecovery, false)
}

func TestStopIsAFastShutdownThatSparesTheSendersOfMembers(t *testing.T) {
	n := newNode(t)
	local := n.runPrimary()
	end := n.runPostmaster()
	n.exited = make(chan struct{})
	close(n.exited)
	n.mustDo(replica.Action{Kind: replica.Stop, Nodes: []string{"n2"}})
	n.expect("the signal", end(), syscall.SIGINT)
	n.expect("keeps its session", n.connection != nil, false)
	n.expectText(strings.Join(local.received("pg_stat_replication"), ""), "<> all ('{cssc_n2}')")
}

func TestUnitOfASpareStartsNoPrimary(t *testing.T) {
	forEach(t, map[string]bool{"a spare": true, "the master": false}, func(n *testNode, isSpare bool) {
		var last replica.Finished
		s := &supervisor{server: n.server, machine: replica.New(n.machineConfig()), log: n.log, isSpare: isSpare, start: time.Now()}
		s.send = func(event replica.Event) { last, _ = event.(replica.Finished) }
		s.report.Store(&report{})
		s.step(n.t.Context(), replica.View{Self: "n1", Master: "n1", Term: 2, IsMaster: true, IsReady: true, Members: []string{"n1"}})
		s.workers.Wait()
		s.step(n.t.Context(), last)
		s.workers.Wait()
		n.expect("starts a primary", last.Kind == replica.StartPrimary, !isSpare)
	})
}

func TestStartForgetsTheLastRun(t *testing.T) {
	n := newNode(t)
	n.listen("n1")
	n.must(n.connect(t.Context()))
	n.risks.waitsForReplay = true
	n.hasQueuedLog = true
	n.waits = map[string]time.Time{}
	n.files = userFiles{lastValid: new(""), isReplaced: true}
	n.startServer(replica.Action{Kind: replica.StartPrimary})
	n.expect("what remains", [4]bool{n.connection != nil, n.risks.waitsForReplay, n.hasQueuedLog, n.waits != nil}, [4]bool{})
	n.expectText(n.read(settingsPath), "include "+quote(n.ConfigFile))
}
