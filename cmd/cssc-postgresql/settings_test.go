package main

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

func TestEnforcedSettingsFollowTheUsersFile(t *testing.T) {
	const always = "fsync = 'on'|full_page_writes = 'on'|wal_log_hints = 'on'|restart_after_crash = 'off'|recovery_target_lsn = ''|" +
		"recovery_target_timeline = 'latest'|primary_slot_name = 'cssc_n1'"
	origin := replica.Origin{Adoption: "abcde"}
	primary := replica.Settings{Term: 3, Origin: origin, WaitFor: []string{"n2"}}
	standby := replica.Settings{Upstream: "n2", Origin: origin}
	type testCase struct {
		settings     replica.Settings
		level        string
		changes      []change
		want, absent string
	}
	forEach(t, map[string]testCase{
		"a primary": {
			primary, "logical", nil, `cssc.primary = '3 0 false abcde'|synchronous_standby_names = '1 ("cssc_n2-abcde")'|` +
				"primary_conninfo = ''|synchronized_standby_slots = 'cssc_n2'|sync_replication_slots = 'false'", "archive_command",
		},
		"a handover": {replica.Settings{Term: 3, Origin: origin, HoldsArchive: true}, "", nil, "archive_command = ''", "host="},
		"a standby":  {standby, "", nil, "cssc.primary = ''|application_name=cssc_n1-abcde |sync_replication_slots = 'false'", "excluded"},
		"logical":    {standby, "logical", nil, "sync_replication_slots = 'true'", "archive_command"},
		"excluded":   {standby, "", []change{func(n *testNode) { n.IsExcluded = true }}, "application_name=excluded ", "abcde"},
		"version 16": {standby, "logical", []change{func(n *testNode) { n.Version = 16 }}, always, "_slots"},
		"no role":    {replica.Settings{}, "", []change{withRecord(record{Origin: origin})}, "primary_conninfo = ''", "abcde"},
	}, func(n *testNode, c testCase) {
		n.apply(c.changes...)
		n.configuredValues["wal_level"] = c.level
		n.must(n.writeSettings(c.settings))
		_, enforced, _ := strings.Cut(n.read(settingsPath), "include "+quote(n.ConfigFile))
		n.expectText(enforced, strings.Split(always+"|"+c.want, "|")...)
		n.expect("has "+c.absent, strings.Contains(n.read(settingsPath), c.absent), false)
		hasFeedback := strings.Contains(n.read(settingsPath), "hot_standby_feedback = on")
		n.expect("gives feedback", hasFeedback, c.level == "logical" && n.Version == 17)
		n.expect("the saved origin", n.record().Origin, origin)
	})
}

func TestLastValidSettingsStandInUntilTheFileIsRepaired(t *testing.T) {
	n := newNode(t)
	local := n.runPrimary()
	n.must(n.writeSettings(replica.Settings{Term: 3, MayCommitAlone: true}))
	local.answer(loadedQuery, "||3 0 false")
	for _, step := range []struct{ script, applied, value, want string }{
		{brokenScript, "f", "0MB", "include "},
		{settingScript, "t", "1MB", "include "},
		{brokenScript, "f", "2MB", "work_mem = '1MB'"},
		{brokenScript, "t", "3MB", "work_mem = '1MB'"},
		{settingScript, "t", "4MB", "include "},
		{brokenScript, "f", "5MB", "work_mem = '1MB'"},
	} {
		n.runPostmaster() // a reload ends the last one
		n.program("postgres", step.script)
		local.answer(fileSettingsQuery, n.ConfigFile+"|work_mem|"+step.value+"|"+step.applied)
		n.files.checkedAt = time.Time{}
		n.expectText(n.finish(replica.Observe).Failure, "")
		n.expectText(n.read(settingsPath), step.want, "cssc.primary = '3 0 false'")
	}
}

func TestReloadIsRepeatedUntilTheServerShowsTheSettings(t *testing.T) {
	forEach(t, map[string]string{
		"loaded": `1 ("cssc_n2")||3 0 false`, "old standbys": "||3 0 false", "an old term": `1 ("cssc_n2")||2 0 false`,
	}, func(n *testNode, loaded string) {
		n.runPrimary().answer(loadedQuery, loaded)
		settings := replica.Settings{Term: 3, WaitFor: []string{"n2"}}
		end := n.runPostmaster()
		n.mustDo(replica.Action{Kind: replica.Configure, Settings: settings})
		n.expect("the first signal", end(), syscall.SIGHUP)
		end = n.runPostmaster()
		n.files.checkedAt = time.Time{}
		n.finish(replica.Observe)
		n.expect("is repeated", end() == syscall.SIGHUP, n.caseName() != "loaded")
	})
}

func TestSampleUndoesAnAlterSystem(t *testing.T) {
	forEach(t, map[string]string{"enforced": "synchronous_standby_names = ''\n", "other": ""}, func(n *testNode, line string) {
		n.runPrimary()
		end := n.runPostmaster()
		n.write(autoConfigName, line+"work_mem = '8MB'\n")
		n.set("restore_command", "new")
		n.finish(replica.Observe)
		n.expect("the file", n.read(autoConfigName), "work_mem = '8MB'\n")
		n.expect("reloads", end() == syscall.SIGHUP, line != "")
		n.expect("restore_command", n.restore.command, "new")
	})
}

func TestServerWithoutItsLockFileGetsNoSignal(t *testing.T) {
	n := newNode(t)
	end := n.runPostmaster()
	n.must(os.Remove(n.path("postmaster.pid")))
	n.write(autoConfigName, "synchronous_standby_names = ''\n")
	n.refreshUserFiles(t.Context())
	n.expect("the file and the signal", []any{n.read(autoConfigName), end() == syscall.SIGHUP}, []any{"", false})
}

func TestFailedEndOfReadersIsReported(t *testing.T) {
	n := newNode(t)
	n.listen("n1").answer(endReadersStatement, "error 42501")
	_, err := n.do(replica.Action{Kind: replica.EndReaders})
	n.expectError(err, "42501")
}
