package main

import (
	"os/exec"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

func TestRestoreScriptReplacesLikeTheServer(t *testing.T) {
	t.Parallel()
	script := restoreScript(`printf '%%s|' '%f' "%p" %r 'it'\''s' %%f`)
	text, err := exec.CommandContext(t.Context(), "sh", "-c", script, "sh", "name", "pg_wal/file", "first").Output()
	if want := "name|pg_wal/file|first|it's|%f|"; string(text) != want || err != nil {
		t.Errorf("got %q and %v, want %q", text, err, want)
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
