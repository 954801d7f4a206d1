package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

const (
	// copyScript refuses a directory with files, as pg_basebackup does.
	copyScript = `test -z "$(ls -A "$2")" || exit 1; cd "$2"; mkdir -p base global; touch PG_VERSION global/pg_control base/new` + "\n"
	halfScript = `echo '10/20 kB (50%)' >&2; echo 'error: connection lost' >&2; echo 'error: later' >&2; exit 1`
)

func copyTask(keep bool) replica.Action {
	return replica.Action{
		Kind: replica.Copy, Node: "n2", Keep: keep, Reason: "why", Timeline: 2,
		Settings: replica.Settings{Origin: replica.Origin{Overrides: 3}},
	}
}

// prepareCopy gives the data a table of their own, and returns the primary.
func (n *testNode) prepareCopy(script string) *fakeSQL {
	n.write("base/5/16400", "commit")
	n.program("pg_basebackup", copyScript+script)

	return n.listen("n2")
}

// oldData returns the directories beside the data that have that table.
func (n *testNode) oldData() (directories []string) {
	files, _ := filepath.Glob(n.root + "/db/data.*/base/5/16400")
	for _, file := range files {
		directories = append(directories, strings.TrimSuffix(file, "/base/5/16400"))
	}

	return directories
}

func (n *testNode) expectKept(reason string) string {
	n.t.Helper()
	old := n.oldData()
	kept := loadKept()
	if len(old) != 1 || len(kept) == 0 {
		n.t.Fatalf("the old data are in %q, and the list has %+v", old, kept)
	}
	last := kept[len(kept)-1]
	n.expect("the listed data", []any{last.Path, last.Reason, last.Bytes > 0}, []any{old[0], reason, true})

	return old[0]
}

func (n *testNode) expectRepaired() {
	n.t.Helper()
	n.expect("the state", n.data().State, replica.DataStandby)
	n.expect("the record", n.record(), record{Origin: replica.Origin{Overrides: 3}, Copy: n.read(copyIDName)})
	n.expect("the data have an ID", n.read(copyIDName) != "", true)
}

func TestCompleteCopyDeletesOnlyWorthlessData(t *testing.T) {
	forEach(t, map[string]bool{"kept": true, "worthless": false}, func(n *testNode, keep bool) {
		n.prepareCopy("")
		n.touch("lost+found/")
		n.mustDo(copyTask(keep))
		n.expectRepaired()
		n.expect("the tables", n.list("base"), "new")
		n.expectText(n.calls("pg_basebackup"), "/n2'", "target_session_attrs=primary", "--wal-method=stream", "--no-clean")
		if keep {
			n.expectText(n.expectKept("why"), keptMark)
			n.expect("the listed directories", len(loadKept()), 1)
			n.expectText(n.calls("sync"), keptMark)
		} else {
			n.expect("the directories", n.list(".."), "data")
			n.expect("a list of kept data", n.has(keptListPath), false)
		}
	})
}

func TestFailedCopyKeepsTheOldData(t *testing.T) {
	type testCase struct{ keepsFirst, keepsLast bool }
	forEach(t, map[string]testCase{
		"never": {}, "always": {true, true}, "for the next primary": {false, true},
	}, func(n *testNode, c testCase) {
		n.prepareCopy(halfScript)
		for range 2 {
			_, err := n.do(copyTask(c.keepsFirst))
			n.expectError(err, "connection lost")
			n.expect("the copies of the old data", len(n.oldData()), 1)
			n.expect("the directories", len(strings.Fields(n.list(".."))), 2)
			n.expect("the listed directories", len(loadKept()) > 0, c.keepsFirst)
			reason := map[bool]string{true: "why"}[c.keepsFirst]
			n.expect("the data", n.data(), replica.Data{State: replica.DataMissing, Position: at(2, 0, 0), KeepReason: reason})
		}
		n.program("pg_basebackup", copyScript)
		n.mustDo(copyTask(c.keepsLast))
		n.expectRepaired()
		if c.keepsLast {
			n.expectKept("why")
		} else {
			n.expect("the directories", n.list(".."), "data")
		}
	})
}

func TestDataThatWerePutBackAreNoUnfinishedCopy(t *testing.T) {
	n := newNode(t)
	n.prepareCopy(halfScript)
	n.save(record{IsIncomplete: true, IsRewound: true, Cleared: []string{n.DataDirectory}})
	_, err := n.do(copyTask(true))
	n.expectError(err, "connection lost")
	n.expectKept("why")
	n.expect("counts as rewound", n.record().IsRewound, false)
}

func TestKeptDataStayCompleteWithTheirOtherDirectories(t *testing.T) {
	n := newNode(t)
	primary := n.prepareCopy("")
	space := n.addTablespace()
	log := n.root + "/disk/log"
	other := n.root + "/disk/other"
	n.touch(space+"/PG_15_1/file", log+"/segment", log+"/lost+found/file", other+"/PG_17_1/file", "inner/PG_17_1/file")
	n.link("pg_wal", log)
	primary.answer("pg_tablespace", space, other, n.path("inner"))
	n.data()
	n.mustDo(copyTask(true))
	old := n.expectKept("why")
	for _, name := range []string{"pg_tblspc/16390/PG_17_1/5/16400", "pg_wal/segment", "inner/PG_17_1/file"} {
		n.expect(name+" in the old data", n.has(old+"/"+name), true)
	}
	n.expect("what stays", []string{n.list(space), n.list(log), n.list(other)}, []string{"PG_15_1", "lost+found", ""})
	n.expect("the listed directories", len(loadKept()), 4)
	n.expectText(n.calls("pg_basebackup"), "--waldir "+log)
	n.expect("the directory of the log", n.record().WALDirectory, log)
}

func TestCopyThatCannotBeginChangesNothing(t *testing.T) {
	forEach(t, map[string]func(*testNode, *fakeSQL){
		"list the tablespaces": func(_ *testNode, primary *fakeSQL) { primary.answer(login, "error 57P03") },
		"a new copy needs": func(n *testNode, _ *fakeSQL) {
			free, _ := freeSpace(n.root)
			n.must(os.Truncate(n.path("base/1/1259"), int64(free)+1<<36))
		},
		"keep the log": func(n *testNode, _ *fakeSQL) {
			n.archiveBy("true")
			n.addSegment(segment(1, 2), ".ready")
			n.touch(n.spoolDirectory())
		},
	}, func(n *testNode, prepare func(*testNode, *fakeSQL)) {
		prepare(n, n.prepareCopy(""))
		task := copyTask(false)
		task.Fork = at(1, 3, 0)
		_, err := n.do(task)
		n.expectError(err, n.caseName())
		n.expect("the table", n.read("base/5/16400"), "commit")
		n.expect("the record", n.record(), record{})
	})
}

func TestHalfACopyNeedsNoRoomBesideIt(t *testing.T) {
	n := newNode(t)
	free, _ := freeSpace(n.root)
	n.must(os.Truncate(n.path("base/1/1259"), int64(free)+1<<36))
	n.save(record{Cleared: []string{n.DataDirectory}})
	n.must(n.checkSpace(&replica.Action{}))
}

func TestFailedMoveLeavesTheDataMarkedButNotCleared(t *testing.T) {
	forEach(t, map[string]string{"move": "mv", "sync": "sync"}, func(n *testNode, program string) {
		n.prepareCopy("")
		n.program(program, "exit 1")
		_, err := n.do(copyTask(true))
		n.expectError(err, "set the old data aside")
		n.expect("the record", n.record(), record{IsIncomplete: true, KeepReason: "why", Timeline: 2})
		n.expectText(n.calls("pg_basebackup"), "")
	})
}

func TestBackupIsAcceptedOnlyOutsideTheSet(t *testing.T) {
	forEach(t, map[string]fakeCluster{
		"no member": {}, "a member": {isMember: true}, "no answer": {failure: errors.New("no master")},
	}, func(n *testNode, c fakeCluster) {
		*n.cluster = c
		n.save(record{Copy: "old"})
		task := copyTask(false)
		task.Kind = replica.Accept
		if _, err := n.do(task); c.isMember || c.failure != nil {
			n.expectError(err, "must first leave")
			n.expect("the record", n.record(), record{Copy: "old"})
		} else {
			n.expectRepaired()
		}
	})
}
