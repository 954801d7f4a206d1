package main

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestOnlyAFatalMessageIsAVerdictOfARehearsal(t *testing.T) {
	const fatal = `echo 'XX000 FATAL:  could not load' >&2; `
	type testCase struct {
		script, failure string
		isVerdict       bool
	}
	forEach(t, map[string]testCase{
		"a good start":   {`echo 'XX000 FATAL:  ` + missingLog + `' >&2; exit 1`, "", false},
		"an error":       {fatal + "exit 1", "could not load", true},
		"a killed trial": {fatal + "kill -KILL $$", "no result", false},
		"a silent end":   {"exit 1", "no result", false},
	}, func(n *testNode, c testCase) {
		n.program("postgres", settingScript+c.script)
		err := n.rehearse(n.t.Context(), n.Port)
		n.expectError(err, c.failure)
		n.expect("is a verdict", errors.Is(err, errNoStart), c.isVerdict)
		n.expectText(n.list(runDirectory), "")
		for call := range strings.Lines(n.calls("postgres")) {
			if strings.Contains(call, "--port") {
				n.expectText(call, "-D "+runDirectory+"/rehearsal-", "--data_directory="+runDirectory+"/rehearsal-")
			}
		}
	})
}

func TestStageLeadsToNoFileThatAServerWrites(t *testing.T) {
	n := newNode(t)
	n.touch("backup_label", "current_logfiles", lockFileName, "pg_xact/0000", "pg_hba.conf")
	n.write("global/pg_control", "control")
	stage, err := n.buildStage()
	n.must(err)
	n.expect("the stage", n.list(stage), "PG_VERSION base global pg_hba.conf pg_stat_tmp pg_xact")
	n.expectText(n.list(stage+"/base")+n.list(stage+"/pg_xact")+linkTarget(stage+"/global")+linkTarget(stage+"/global/pg_control"), "")
	n.expectText(n.read(stage+"/global/pg_control"), "control")
	n.expectText(linkTarget(stage+"/pg_hba.conf"), n.path("pg_hba.conf"))
}

func TestSettingsMustLeaveRoomForWhatTheServerHas(t *testing.T) {
	n := newNode(t)
	local := n.listen("n1")
	n.set("max_replication_slots", "2")
	n.set("max_prepared_transactions", "0")
	n.set("wal_level", "replica")
	for row, want := range map[string]string{
		"2|0|": "", "3|0|": "max_replication_slots is 2", "0|1|": "max_prepared_transactions is 0", "1|0|orders": "needs wal_level = logical",
	} {
		local.answer(roomQuery, row)
		n.expectText(n.lackOfRoom(t.Context()), want)
	}
}

func TestRehearsalStartsTheServerTwiceOnItsStage(t *testing.T) {
	forEach(t, map[string]string{"": "", "ask": " --ssl=off"}, func(n *testNode, option string) {
		if option != "" {
			n.set("ssl_passphrase_command", "ask")
		}
		n.program("postgres", settingScript+goodStart)
		n.must(n.rehearse(n.t.Context(), 5000))
		calls := lines(regexp.MustCompile(`rehearsal-\d+`).ReplaceAllString(n.calls("postgres"), "stage"))
		common := fmt.Sprintf(" -D %s/stage --data_directory=%[1]s/stage --config_file=%s --log_destination=stderr --log_line_prefix=%%e  "+
			"--log_min_messages=log --log_error_verbosity=default --lc_messages=C", runDirectory, n.ConfigFile)
		n.expectLines("the starts", calls[3:], "-C shared_memory_size"+option+common, "--port=5000 --log_filename=.cssc-stage "+
			"--external_pid_file= --shared_preload_libraries= --ssl=off --shared_buffers=1MB --wal_buffers=-1 --huge_pages=off"+common)
	})
}

func TestEachPartOfARehearsalCanGiveTheVerdict(t *testing.T) {
	const collect = `for word; do case $word in --log_filename=*) name=${word#*=};; --data_directory=*) cd "${word#*=}";; esac; done` + "\n"
	lacksRoom := func(n *testNode) {
		n.listen("n1").answer(roomQuery, "1|0|")
		n.set("max_replication_slots", "0")
	}
	logsOutside := func(n *testNode) { n.set("log_directory", n.root+"/logs") }
	starts := func(script string) change { return withProgram("postgres", settingScript+script) }
	type testCase struct {
		changes   []change
		failure   string
		isVerdict bool
	}
	forEach(t, map[string]testCase{
		"no program":      {[]change{without("../../bin/postgres")}, "no such file", true},
		"a killed reader": {[]change{withProgram("postgres", "kill -KILL $$")}, "read the setting", false},
		"no data":         {[]change{without("global")}, "prepare a trial start", false},
		"a library": {
			[]change{withProgram("postgres", `test "$2" != shared_memory_size || { echo 'postgres: no library' >&2; exit 1; }`)}, "no library", true,
		},
		"no memory":         {[]change{withSetting("shared_memory_size", "999999999")}, "MB of memory", true},
		"no huge pages":     {[]change{withSetting("shared_memory_size", "999999999"), withSetting("huge_pages", "on")}, "huge pages", true},
		"no room":           {[]change{lacksRoom}, "max_replication_slots is 0", true},
		"a log in the data": {[]change{starts(collect + `echo "XX000 FATAL:  $PWD/key" >"$name"; exit 1`)}, "/key", true},
		"a log outside":     {[]change{logsOutside, starts(collect + `exec 2>"${0%/*}/../logs/$name"; ` + goodStart)}, "", false},
		"a path":            {[]change{starts(collect + `echo "XX000 FATAL:  $PWD/key" >&2; exit 1`)}, "/db/data/key", true},
		"a passing failure": {
			[]change{starts(`test -e "$0.ran" || { : >"$0.ran"; echo 'postgres: busy' >&2; exit 1; }; ` + goodStart)}, "", false,
		},
		"no free port": {[]change{starts(`test "$1" != --port=0 && test "$1" != --port= && ` + goodStart)}, "", false},
	}, func(n *testNode, c testCase) {
		n.touch(n.root + "/logs/")
		n.apply(c.changes...)
		err := n.rehearse(n.t.Context(), anyPort)
		n.expectError(err, c.failure)
		n.expect("is a verdict", errors.Is(err, errNoStart), c.isVerdict)
		n.expectText(n.list(runDirectory)+n.list(n.root+"/logs"), "")
	})
}

func TestStageHasTheModeOfTheData(t *testing.T) {
	n := newNode(t)
	n.remove(runDirectory)
	n.must(os.Chmod(n.DataDirectory, publicDirectoryMode))
	stage, err := n.buildStage()
	n.must(err)
	info, err := os.Stat(stage)
	n.must(err)
	n.expect("the mode", info.Mode().Perm(), os.FileMode(publicDirectoryMode))
}
