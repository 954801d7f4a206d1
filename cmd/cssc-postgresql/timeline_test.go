package main

import (
	"os/exec"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

func TestRestoreScriptReplacesLikeTheServer(t *testing.T) {
	t.Parallel()
	script := restoreRule{command: `printf '%%s|' '%f' "%p" %r 'it'\''s' %%f`, limit: "z"}.script()
	text, err := exec.CommandContext(t.Context(), "sh", "-c", script, "sh", "name", "pg_wal/file", "first").Output()
	if want := "name|pg_wal/file|first|it's|%f|"; string(text) != want || err != nil {
		t.Errorf("got %q and %v, want %q", text, err, want)
	}
}

func TestRestoreScriptObeysItsLimit(t *testing.T) {
	t.Parallel()
	for limit, isAllowed := range map[string]bool{"": false, "0000000100000009": false, "000000010000000A": true, allSegments: true} {
		script := restoreRule{command: "true", limit: limit}.script()
		err := exec.CommandContext(t.Context(), "sh", "-c", script, "sh", "000000FF0000000100000009", "file", "first").Run()
		if (err == nil) != isAllowed {
			t.Errorf("below %q: got %v, want it allowed: %t", limit, err, isAllowed)
		}
	}
}

func TestAncestorHistoryIsTheOriginalFile(t *testing.T) {
	t.Parallel()
	const second = "1\t0/3000000\tno recovery target specified\n"
	const fourth = second + "\n2\t0/5000000\tno recovery target specified\n"
	history := replica.History{Timeline: 5, Text: fourth + "\n4\t0/7000000\tno recovery target specified\n"}
	for timeline, want := range map[uint32]string{2: second, 3: placeholder, 4: fourth, 5: history.Text} {
		if got := ancestorHistory(history, timeline); got != want {
			t.Errorf("timeline %d has %q, want %q", timeline, got, want)
		}
	}
}

func TestOldestSegmentIgnoresFilesBeforeAGap(t *testing.T) {
	t.Parallel()
	var rows [][]string
	for _, name := range []string{"0000000100000005", "0000000100000001", "0000000100000000", "00000000000000FF", "0000000000000002"} {
		rows = append(rows, []string{name, "16777216"})
	}
	if name, start := oldestSegment(rows, 0x101000028); name != "00000000000000FF" || start != 0xFF000000 {
		t.Errorf("got %s at %X", name, start)
	}
}

func TestMissCountsOnlyIfTheArchiveGivesAnotherFile(t *testing.T) {
	for command, want := range map[string]string{"test %f = last": "wanted\n", "exit 1": "wanted?\n", "exit 255": "wanted?\n"} {
		n := newNode(t)
		n.write(missedPath, "")
		script := exec.Command("/bin/sh", "-c", restoreRule{command, "z", "last"}.script(), "sh", "wanted", n.path("restored"), "0")
		n.expectError(script.Run(), "exit status 1")
		n.expect("the misses of "+command, n.read(missedPath), want)
	}
}
