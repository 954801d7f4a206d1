package main

import (
	"context"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

func rewindTask() replica.Action {
	task := copyTask(false)
	task.Kind = replica.Rewind
	task.Fork = at(1, 3, 0x100)

	return task
}

func TestRewindMakesAStandbyAndSavesTheUnarchivedLog(t *testing.T) {
	n := newNode(t)
	primary := n.listen("n2")
	n.archiveBy("true")
	n.addSegment(segment(1, 2), ".ready")
	n.addSegment(segment(2, 3))
	n.writeLockFile(4194304, "ready")
	n.touch("pg_replslot/cssc_n2/state")
	n.program("pg_rewind", `cd "$2"; cp `+recordPath+` ../seen; echo "$PG_GRANDPARENT_PID" >../pid
rm pg_wal/`+segment(1, 2)+`; touch pg_wal/archive_status/`+segment(2, 3)+".ready")
	n.mustDo(rewindTask())
	n.expectRepaired()
	n.expect("the checkpoints of the primary", len(primary.received("checkpoint")), 1)
	n.expectText(n.read("../seen"), `"incomplete":true`, `"rewound":true`)
	n.expectText(n.read("../pid"), "4194304")
	n.expectText(n.read(settingsPath), "synchronous_standby_names = ''")
	n.expectText(n.calls("pg_rewind"), "--config-file "+settingsPath, "/n2'", "target_session_attrs=primary")
	n.expect("the spool", n.list(n.spoolDirectory()), segment(1, 2))
	n.expect("the marks", n.list("pg_wal/archive_status"), segment(1, 2)+".done "+segment(2, 3)+".done")
	n.expect("the slots", n.list("pg_replslot"), "")
	n.expect("counts as failed", n.lastRewind.hasFailed, false)
}

func TestDataAreUnusableOnceAFailedRewindHasWritten(t *testing.T) {
	type testCase struct {
		script, failure string
		want            replica.DataState
	}
	forEach(t, map[string]testCase{
		"before its first write": {"echo 'error: no access' >&2; exit 1", "no access", replica.DataPrimary},
		"after its plan":         {"echo 'need to copy 5 MB' >&2; echo other >&2; exit 1", "exit status 1", replica.DataMissing},
		"after some progress":    {halfScript, "connection lost", replica.DataMissing},
		"killed":                 {"kill -KILL $$", "killed", replica.DataMissing},
		"without the log":        {"", "no longer has the log", replica.DataMissing},
	}, func(n *testNode, c testCase) {
		n.listen("n2")
		n.program("pg_rewind", c.script)
		_, err := n.do(rewindTask())
		n.expectError(err, c.failure)
		n.expect("the state", n.data().State, c.want)
		n.expect("counts as rewound", n.record().IsRewound, c.want == replica.DataMissing)
		n.expect("counts as failed", n.lastRewind.hasFailed, true)
	})
}

func TestRewindNeedsThePrimaryAndTheSettings(t *testing.T) {
	forEach(t, map[string]change{
		"make a checkpoint": func(n *testNode) { n.listen("n2").answer("checkpoint", "error 42501") },
		"syntax error": func(n *testNode) {
			n.listen("n2")
			n.program("postgres", brokenScript)
		},
	}, func(n *testNode, c change) {
		c(n)
		n.program("pg_rewind", "")
		_, err := n.do(rewindTask())
		n.expectError(err, n.caseName())
		n.expectText(n.calls("pg_rewind"), "")
		n.expect("the record", n.record(), record{})
	})
}

func TestRewindMustBringTheFileOfTheFork(t *testing.T) {
	n := newNode(t)
	n.touch("pg_wal/"+segment(1, 2), "pg_wal/"+segment(2, 3), "pg_wal/"+segment(2, 4)+".partial")
	for fork, want := range map[replica.Position]bool{
		{}: true, at(1, 3, 0): true, at(1, 3, segmentSize-1): true, at(1, 2, segmentSize-1): false, at(1, 4, 0): false, at(2, 3, 8): false,
	} {
		if err := n.checkFork(t.Context(), fork); (err == nil) != want {
			t.Errorf("the fork %+v: got %v", fork, err)
		}
	}
}

func TestFailedRewindIsExplainedByATrialStart(t *testing.T) {
	n := newNode(t)
	n.program("postgres", brokenScript)
	n.expectText(n.rewindObstacle(t.Context()), "")
	n.lastRewind.hasFailed = true
	n.expectText(n.rewindObstacle(t.Context()), "syntax error")
	n.program("postgres", settingScript)
	n.lastRewind.checkedAt = time.Time{}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	n.expectText(n.rewindObstacle(ended), "syntax error")
	n.program("postgres", "kill -KILL $$")
	n.lastRewind.checkedAt = time.Time{}
	n.expectText(n.rewindObstacle(t.Context()), "")
}
