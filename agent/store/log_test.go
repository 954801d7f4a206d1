package store

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func appendLog(t *testing.T, s *Store, documents ...string) {
	t.Helper()
	if err := s.AppendLog(documents); err != nil {
		t.Fatal(err)
	}
}

func requireLog(t *testing.T, s *Store, want ...string) {
	t.Helper()
	if got, err := s.LogDocuments(); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestLogOutlastsTheAgent(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := testStore(t, dir)
	requireLog(t, s)
	lines, err := json.Marshal(levels.LogEntry{Text: "one\ntwo\r\n" + string(appendRecord(nil, []byte("{}")))})
	if err != nil {
		t.Fatal(err)
	}
	appendLog(t, s, `"a"`, string(lines))
	appendLog(t, s, `"b"`)
	requireLog(t, testStore(t, dir), `"b"`, string(lines), `"a"`)
}

func TestDamageCostsOnlyItsEntryOfTheLog(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		damage func([]byte) []byte
		want   []string
	}{
		"torn last line": {func(text []byte) []byte { return text[:len(text)-3] }, []string{`"y"`, `"x"`}},
		"no line end":    {func(text []byte) []byte { return text[:len(text)-1] }, []string{`"y"`, `"x"`}},
		"trailing zeros": {func(text []byte) []byte { return append(text, make([]byte, 512)...) }, []string{`"z"`, `"y"`, `"x"`}},
		"changed byte":   {func(text []byte) []byte { return bytes.ReplaceAll(text, []byte("y"), []byte("Y")) }, []string{`"z"`, `"x"`}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := testStore(t, t.TempDir())
			appendLog(t, s, `"x"`, `"y"`, `"z"`)
			text, err := os.ReadFile(s.clusterLogPath())
			if err == nil {
				err = os.WriteFile(s.clusterLogPath(), c.damage(text), 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
			requireLog(t, s, c.want...)
			appendLog(t, s, `"next"`)
			requireLog(t, s, append([]string{`"next"`}, c.want...)...)
		})
	}
}

// TestLogKeepsItsNewestEntries writes 1.2 MiB, in records of 4 KiB. Between 256 and 512 KiB must remain at any time.
func TestLogKeepsItsNewestEntries(t *testing.T) {
	t.Parallel()
	s := testStore(t, t.TempDir())
	var written []string
	for i := range 300 {
		written = slices.Insert(written, 0, fmt.Sprintf(`"%04079d"`, i))
		appendLog(t, s, written[0])
		got, err := s.LogDocuments()
		if err != nil || len(got) < min(len(written), 64) || len(got) > 128 || !slices.Equal(got, written[:len(got)]) {
			t.Fatalf("after %d entries: got %d, %v; want the newest 64 to 128 in order", len(written), len(got), err)
		}
	}
}
