package agent

import (
	"context"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/internal/journal"
)

// TestJournalEntries checks the fields and the message of entries.
func TestJournalEntries(t *testing.T) {
	type sent struct {
		priority int
		message  string
		fields   map[string]string
	}
	var got []sent
	handler := NewJournalHandler(slog.LevelInfo, func(priority int, message string, fields map[string]string) error {
		got = append(got, sent{priority, message, fields})

		return nil
	})
	journal.Writer{Handler: handler}.Log(journal.SequenceHeld, "level", 3, "reason", "a failed: \"x\"\nsee its log", "empty", "")
	log := slog.New(handler)
	log.DebugContext(t.Context(), "not wanted")
	log.With("peer", "n2").WithGroup("bus").WarnContext(t.Context(), "lost", "tries", 4)
	want := []sent{
		{priorityError, `sequence is held: level=3 reason="a failed: 'x'; see its log"`, map[string]string{
			"SYSLOG_IDENTIFIER": "cssc-agent", "MESSAGE_ID": journal.SequenceHeld.ID,
			"CSSC_LEVEL": "3", "CSSC_REASON": "a failed: \"x\"\nsee its log", "CSSC_EMPTY": "",
		}},
		{priorityWarning, "lost: peer=n2 bus_tries=4", map[string]string{
			"SYSLOG_IDENTIFIER": "cssc-agent", "CSSC_PEER": "n2", "CSSC_BUS_TRIES": "4",
		}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got\n%+v\nwant\n%+v", got, want)
	}
	if handler.Enabled(context.Background(), slog.LevelDebug) {
		t.Error("debug is enabled at level info")
	}
}

// TestCatalogMatchesMessages checks that each message has its own identifier and an entry in the catalog, and that it
// has all fields to which the entry refers.
func TestCatalogMatchesMessages(t *testing.T) {
	text, err := os.ReadFile("../contrib/dist/catalog/cssc.catalog")
	if err != nil {
		t.Fatal(err)
	}
	entries := map[string]string{}
	for _, entry := range regexp.MustCompile(`(?m)^-- `).Split(string(text), -1)[1:] {
		id, rest, _ := strings.Cut(entry, "\n")
		entries[id] = rest
	}
	declared, err := os.ReadFile("internal/journal/messages.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, match := range regexp.MustCompile(`(\w+) += Message\{"(.*?)", \w+, "(.*)"\}`).FindAllStringSubmatch(string(declared), -1) {
		name, id, fixed := match[1], match[2], match[3]
		if len(id) != 32 || fixed == "" {
			t.Errorf("%s: identifier %q and text %q, want both", name, id, fixed)
		}
		if entry := entries[id]; !strings.Contains(entry, "Subject: ") || !strings.Contains(entry, "Defined-By: cssc\n") {
			t.Errorf("%s has no entry of its own in the catalog", name)
		}
		delete(entries, id)
	}
	for id := range entries {
		t.Errorf("catalogue entry %s is no message", id)
	}
	var sources strings.Builder
	if err := filepath.WalkDir(".", func(file string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(file, ".go") || strings.HasSuffix(file, "_test.go") {
			return err
		}
		source, err := os.ReadFile(file)
		sources.Write(source)

		return err
	}); err != nil {
		t.Fatal(err)
	}
	for _, match := range regexp.MustCompile(`@CSSC_(\w+)@`).FindAllStringSubmatch(string(text), -1) {
		if key := strings.ToLower(match[1]); !strings.Contains(sources.String(), `"`+key+`"`) {
			t.Errorf("the catalogue refers to the field %q, which nobody sends", key)
		}
	}
}
