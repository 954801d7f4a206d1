package main

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

func (n *testNode) archiveBy(command string) {
	n.set("archive_mode", "on")
	n.set("archive_command", command)
}

func TestOnlyUnarchivedLogBeforeTheForkIsSpooled(t *testing.T) {
	const history = "00000002.history"
	type testCase struct {
		changes []change
		fork    replica.Position
		want    []string
	}
	forEach(t, map[string]testCase{
		"a fork within a file": {nil, at(2, 5, 8), []string{history, segment(2, 3), segment(2, 4), segment(2, 5)}},
		"a fork between files": {nil, at(2, 5, 0), []string{history, segment(2, 3), segment(2, 4)}},
		"an incomplete file":   {nil, at(2, 4, 8), []string{history, segment(2, 3)}},
		"no fork":              {nil, replica.Position{}, []string{history, segment(2, 3), segment(2, 5), segment(2, 6)}},
		"a standby":            {[]change{asStandby}, at(2, 5, 8), nil},
		"no archive":           {[]change{withSetting("archive_mode", "off")}, at(2, 5, 8), nil},
		"a library":            {[]change{withSetting("archive_command", "")}, at(2, 5, 8), nil},
	}, func(n *testNode, c testCase) {
		n.archiveBy("true")
		n.apply(c.changes...)
		n.addSegment(segment(1, 1))
		n.addSegment(segment(2, 2), ".done")
		n.addSegment(segment(2, 4))
		for _, name := range []string{history, segment(2, 3), segment(2, 5), segment(2, 6)} {
			n.addSegment(name, ".ready")
		}
		n.must(n.spoolUnarchived(n.t.Context(), c.fork))
		n.expect("the spool", n.list(n.spoolDirectory()), strings.Join(c.want, " "))
		for _, name := range c.want {
			n.expect("the copy is exact", n.read(n.spoolDirectory()+"/"+name) == n.read("pg_wal/"+name), true)
			n.expect("the marks", []bool{n.has(n.archiveStatus(name + ".done")), n.has(n.archiveStatus(name + ".ready"))}, []bool{true, false})
		}
	})
}

func TestLogThatCannotBeSpooledKeepsItsMark(t *testing.T) {
	n := newNode(t)
	n.archiveBy("true")
	n.addSegment(segment(1, 1), ".ready")
	n.addSegment(segment(1, 2), ".ready")
	n.touch(n.spoolDirectory() + "/" + segment(1, 1) + partSuffix + "/")
	n.expectError(n.spoolUnarchived(t.Context(), at(1, 3, 0)), "keep the log")
	n.expect("the marks", n.list("pg_wal/archive_status"), segment(1, 1)+".ready "+segment(1, 2)+".ready")
	n.expect("the spool", n.list(n.spoolDirectory()), "")
}

func TestSpooledFileIsDeletedOnlyOnceItIsArchived(t *testing.T) {
	const byName = "cp pg_wal/%f ../stored # %%p"
	name := segment(1, 2)
	repairing := withRecord(record{IsIncomplete: true})
	type testCase struct {
		command, failure string
		changes          []change
	}
	forEach(t, map[string]testCase{
		"by its path":             {command: `test -e "$(dirname %p)/archive_status/%f.ready" && cp %p ../stored`},
		"during a copy":           {"cp %p ../stored", "", []change{repairing, without("pg_stat_tmp")}},
		"by its name":             {command: byName},
		"by its name in the log":  {byName, "", []change{withText("pg_wal/"+name, "log")}},
		"by its name in a repair": {byName, "being repaired", []change{repairing}},
		"a failure":               {command: "false %p", failure: "exit status 1"},
		"no archive":              {"true", "the archive is off", []change{withSetting("archive_mode", "off")}},
	}, func(n *testNode, c testCase) {
		n.archiveBy(c.command)
		n.apply(c.changes...)
		n.write(n.spoolDirectory()+"/"+name, "log")
		before := n.list("pg_wal")
		n.expectError((&spooler{installation: n.installation}).archive(n.t.Context(), name), c.failure)
		n.expect("is archived", n.read("../stored") == "log", c.failure == "")
		n.expect("is spooled", n.has(n.spoolDirectory()+"/"+name), c.failure != "")
		n.expect("the log", n.list("pg_wal"), before)
		n.expect("a link in the data", n.has(innerLink), false)
	})
}

func TestSpoolerRepeatsAFailureAndKeepsTheOrder(t *testing.T) {
	n := newNode(t)
	n.archiveBy("test -e ../up && echo %f >>../stored # %p")
	for _, name := range []string{segment(1, 1) + partSuffix, segment(1, 2), segment(1, 3)} {
		n.touch(n.spoolDirectory() + "/" + name)
	}
	synctest.Test(t, func(t *testing.T) {
		s := &spooler{installation: n.installation}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go s.run(ctx)
		<-time.After(2 * spoolInterval)
		var alone, both, after replica.Row
		s.describe(&alone, false)
		s.describe(&both, true)
		n.expectText(alone.State, "to archive: 2")
		n.expectText(alone.Obstacle, "fails for "+segment(1, 2))
		n.expectText(both.State, "fails for")
		n.expectText(both.Obstacle, "")
		n.touch("../up")
		<-time.After(spoolRetryDelay)
		s.describe(&after, false)
		n.expect("the row", after, replica.Row{})
	})
	n.expect("the archive", strings.Fields(n.read("../stored")), []string{segment(1, 2), segment(1, 3)})
}

func TestForgottenLogIsQueuedOncePerRun(t *testing.T) {
	n := newNode(t)
	local := n.listen("n1")
	local.answer("pg_walfile_name", segment(2, 5))
	n.touch(historyName(2), historyName(3), "pg_wal/"+segment(2, 4))
	n.must(n.queueForgottenLog(t.Context()))
	n.expect("the marks without an archive", n.list("pg_wal/archive_status"), "")
	n.risks.archive.IsOn = true
	n.must(n.queueForgottenLog(t.Context()))
	n.must(n.queueForgottenLog(t.Context()))
	n.expect("the marks", n.list("pg_wal/archive_status"), "00000002.history.ready "+segment(2, 4)+".ready")
	n.expect("the questions", len(local.received("")), 1)
}
