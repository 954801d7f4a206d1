package main

import (
	"errors"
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
