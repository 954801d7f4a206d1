package main

import (
	"context"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

const (
	secondHistory = "1\t0/300000\tx\n"
	fourthHistory = secondHistory + "\n2\t0/500000\tx\n"
	foreignText   = "1\t0/200000\tx\n"
)

// histories returns the files in pg_wal by their timelines.
func (n *testNode) histories() map[uint32]string {
	found := map[uint32]string{}
	for timeline := range uint32(9) {
		if n.has(historyName(timeline)) {
			found[timeline] = n.read(historyName(timeline))
		}
	}

	return found
}

func (n *testNode) addHistories(texts map[uint32]string) {
	for timeline, text := range texts {
		n.write(historyName(timeline), text)
	}
}

// restoreFromArchive returns the directory of the archive.
func (n *testNode) restoreFromArchive() string {
	command := "cp " + n.root + "/archive/%f %p 2>/dev/null"
	n.set("restore_command", command)
	n.must(n.loadRestoreCommand(n.t.Context()))

	return n.root + "/archive/"
}

func TestStandbyGetsOnlyTheHistoryOfItsPrimary(t *testing.T) {
	type files = map[uint32]string
	all := files{2: secondHistory, 3: placeholder, 4: fourthHistory}
	type testCase struct {
		own         uint32
		before      files
		want        files
		wantsMisled bool
	}
	forEach(t, map[string]testCase{
		"no files":            {1, nil, all, false},
		"the same files":      {1, all, all, false},
		"a later timeline":    {1, files{5: foreignText, 6: foreignText}, all, true},
		"another ancestor":    {1, files{2: foreignText}, all, true},
		"a skipped timeline":  {1, files{3: foreignText}, files{2: secondHistory, 3: foreignText, 4: fourthHistory}, false},
		"the standby's own":   {2, files{2: foreignText}, files{2: foreignText, 3: placeholder, 4: fourthHistory}, false},
		"the primary's other": {1, files{4: foreignText}, all, true},
	}, func(n *testNode, c testCase) {
		n.addHistories(c.before)
		n.write(missedPath, "file\n")
		history := replica.History{Timeline: 4, Text: fourthHistory}
		result := n.mustDo(replica.Action{Kind: replica.TakeHistory, Fork: at(c.own, 3, 0), History: history})
		n.expect("the files", n.histories(), c.want)
		n.expect("was misled", result.WasMisled, c.wantsMisled)
		n.expectText(n.read(missedPath), "")
	})
}

func TestPromotionSkipsTheTimelinesOfTheArchive(t *testing.T) {
	n := newNode(t)
	end := n.runPostmaster()
	local := n.listen("n1")
	archive := n.restoreFromArchive()
	for _, digit := range "12346" {
		n.touch(archive + "0000000" + string(digit) + ".history")
	}
	n.addHistories(map[uint32]string{3: secondHistory})
	n.save(record{IsStandby: true, Voter: "old"})
	n.mustDo(replica.Action{Kind: replica.Promote, Nodes: []string{"n2", "n3"}, Voter: "new"})
	n.expect("the files", n.histories(), map[uint32]string{2: placeholder, 3: secondHistory, 4: placeholder})
	n.expect("the request", []any{n.has("promote"), end()}, []any{true, syscall.SIGUSR1})
	n.expect("the record", n.record(), record{Voter: "new"})
	n.expect("the reservations of slots", len(local.received("true) from unnest('{cssc_n2,cssc_n3}'")), 1)
	n.must(n.dropReservations())
	n.expect("the files of a standby", n.histories(), map[uint32]string{2: placeholder, 3: secondHistory})
}

func TestPromotionNeedsAFreeTimelineButNoSession(t *testing.T) {
	forEach(t, map[string]string{"no session": "", "no pg_control": "damaged"}, func(n *testNode, failure string) {
		n.runPostmaster()
		n.restoreFromArchive()
		if failure != "" {
			n.setControl("WARNING: bad CRC")
		}
		_, err := n.do(replica.Action{Kind: replica.Promote})
		n.expectError(err, failure)
		n.expect("the request", n.has("promote"), failure == "")
	})
}

func TestArchiveIsReplayedOnlyIfItContinuesTheOwnLog(t *testing.T) {
	name := segment(2, 3)
	type testCase struct {
		mayLack           bool
		archived, waldump string
		want              string
	}
	forEach(t, map[string]testCase{
		"the same log":              {true, "12345678 and more", "exit 1", allSegments},
		"no lack of commits":        {false, "12345678 and more", "exit 1", ""},
		"another last byte":         {true, "1234567x and more", "exit 1", ""},
		"no file":                   {true, "", "exit 1", ""},
		"an own log that is longer": {true, "12345678 and more", "", ""},
	}, func(n *testNode, c testCase) {
		n.runPostmaster()
		n.listenAsStandby("0/300004|0/300008|f", "2")
		n.program("pg_waldump", c.waldump)
		n.write("pg_wal/"+name, "12345678 stale")
		if archive := n.restoreFromArchive(); c.archived != "" {
			n.write(archive+name, c.archived)
		}
		n.mustDo(replica.Action{Kind: replica.Promote, MayLackCommits: c.mayLack})
		n.expectText(n.read(restoreScriptPath), `\< '`+c.want+`'`)
		n.expect("the log", n.list("pg_wal"), name+" archive_status")
	})
}

func TestFetchTakesNoLeftoverAndLeavesASilentArchiveAlone(t *testing.T) {
	n := newNode(t)
	n.must(n.setRestoreRule(restoreRule{command: "test %f = empty || { echo part >%p; test %f = whole; }"}))
	fetch := func(name string) bool {
		n.write("pg_wal/cssc_fetched", "left")
		_, isThere, err := n.fetchArchived(t.Context(), name)
		n.must(err)

		return isThere
	}
	n.expect("the files", []bool{fetch("whole"), fetch("half"), fetch("empty")}, []bool{true, false, false})
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	_, _, err := n.fetchArchived(ended, "whole")
	n.expectError(err, "canceled")
	n.archiveSilentAt = time.Now().Add(time.Hour)
	n.expect("a file of a silent archive", fetch("whole"), false)
}

func TestStandbyRestoresNoHistoryAndCountsItsMisses(t *testing.T) {
	n := newNode(t)
	archive := n.restoreFromArchive()
	n.touch(archive+segment(1, 2), archive+segment(1, 5), archive+"00000002.history")
	n.must(n.limitRestore(segment(1, 5)[timelineDigits:], ""))
	n.must(n.loadRestoreCommand(t.Context()))
	args, err := n.prepareStandby(t.Context())
	n.must(err)
	for _, step := range []struct {
		name, missed string
		want         bool
	}{
		{"00000002.history", "", false},
		{segment(1, 5), "", false},
		{segment(1, 3), segment(1, 3), false},
		{segment(1, 4), segment(1, 3) + " " + segment(1, 4), false},
		{segment(1, 2), "", true},
	} {
		script := strings.NewReplacer("restore_command=", "", "%f", step.name, "%p", n.path("restored"), "%r", "0").Replace(args[1])
		n.expect("the success of "+step.name, exec.Command("/bin/sh", "-c", script).Run() == nil, step.want)
		n.expect("the misses", strings.Join(strings.Fields(n.read(missedPath)), " "), step.missed)
	}
}

func TestLogIsLostOnlyAfterManyMissesOfOneOldFile(t *testing.T) {
	t.Parallel()
	misses := func(name string, count int) string { return strings.Repeat(name+"\n", count) }
	for missed, want := range map[string]bool{
		misses(segment(9, 4), 10):                           true,
		misses(segment(1, 4), 9):                            false,
		misses(segment(1, 3), 5) + misses(segment(1, 4), 5): false,
		misses(segment(1, 5), 10):                           false,
		misses("00000002.history", 10):                      false,
	} {
		if got := isLogLost(missed, segment(1, 5)[timelineDigits:]); got != want {
			t.Errorf("got %t for\n%s", got, missed)
		}
	}
}
