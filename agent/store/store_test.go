package store

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

func testStore(tb testing.TB, dir string) *Store {
	tb.Helper()
	s := New(Options{RunDir: filepath.Join(dir, "run"), StateDir: filepath.Join(dir, "var"), Incarnation: "boot-1", HistoryRuns: 5})
	tb.Cleanup(func() {
		if err := s.Close(); err != nil {
			tb.Errorf("close: %v", err)
		}
	})

	return s
}

// savedBoot writes a snapshot and three events, and returns what LoadBoot reads.
func savedBoot(tb testing.TB, dir string) *BootState {
	tb.Helper()
	s := testStore(tb, dir)
	m := machine.New(machine.Options{Config: machine.DefaultConfig("n1"), FirstTag: 7, FirstRun: 1, Qualified: true})
	snapshot := m.Save()
	if err := s.Snapshot(&BootState{Incarnation: "boot-1", Serial: 10, Machine: &snapshot}); err != nil {
		tb.Fatal(err)
	}
	for serial := uint64(11); serial <= 13; serial++ {
		event := machine.ClientVanished{Client: levels.ClientID(fmt.Sprintf(":1.%d", serial))}
		if err := s.Append([]LoggedEvent{{Serial: serial, Now: levels.Instant(serial), Event: event}}); err != nil {
			tb.Fatal(err)
		}
	}
	boot, err := testStore(tb, dir).LoadBoot()
	if err != nil || len(boot.Events) != 3 || boot.Serial != 10 || boot.Machine == nil || boot.Torn {
		tb.Fatalf("LoadBoot = %+v, %v; want serial 10 and three events", boot, err)
	}

	return boot
}

// TestTornTailIsDropped cuts the log at every byte of its last record. Only that record may be lost.
func TestTornTailIsDropped(t *testing.T) {
	dir := t.TempDir()
	want := savedBoot(t, dir).Events
	path := filepath.Join(dir, "run", "events.log")
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	last := bytes.LastIndexByte(text[:len(text)-1], '\n') + 1
	for cut := last; cut < len(text); cut++ {
		if err := os.WriteFile(path, text[:cut], 0o600); err != nil {
			t.Fatal(err)
		}
		boot, err := testStore(t, dir).LoadBoot()
		if err != nil || !reflect.DeepEqual(boot.Events, want[:2]) || boot.Torn != (cut > last) {
			t.Fatalf("cut at %d: %+v, %v; want two events, torn %v", cut, boot, err, cut > last)
		}
	}
}

// TestFlippedBitsAreDetected flips each bit of the log and of the snapshot. The damaged files must be renamed, and none
// of their content used.
func TestFlippedBitsAreDetected(t *testing.T) {
	for _, name := range []string{"events.log", "snapshot.json"} {
		dir := t.TempDir()
		savedBoot(t, dir)
		path := filepath.Join(dir, "run", name)
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		other, err := os.ReadFile(filepath.Join(dir, "run", "snapshot.json"))
		if err != nil {
			t.Fatal(err)
		}
		for i := range text {
			flipped := bytes.Clone(text)
			flipped[i] ^= 1 << (i % 8)
			if err := errors.Join(
				os.WriteFile(filepath.Join(dir, "run", "snapshot.json"), other, 0o600), os.WriteFile(path, flipped, 0o600)); err != nil {
				t.Fatal(err)
			}
			boot, err := testStore(t, dir).LoadBoot()
			damaged, ok := errors.AsType[*DamagedError](err)
			if !ok || boot.Machine != nil || len(boot.Events) != 0 {
				t.Fatalf("%s, bit flipped in byte %d of %d: %+v, %v; want *DamagedError and nothing", name, i, len(text), boot, err)
			}
			if retained, err := os.ReadFile(damaged.Aside); err != nil || !bytes.Equal(retained, flipped) {
				t.Fatalf("%s: the damaged file is not kept as %s: %v", name, damaged.Aside, err)
			}
		}
		matches, err := filepath.Glob(path + ".damaged-*")
		if err != nil || len(matches) != 9 {
			t.Errorf("%d damaged files of %s are kept, want 9 at the most", len(matches), name)
		}
	}
}

// TestNewerFormatsAreRejected checks that files of a newer format give an error and stay unchanged.
func TestNewerFormatsAreRejected(t *testing.T) {
	dir := t.TempDir()
	savedBoot(t, dir)
	s := testStore(t, dir)
	if err := s.SaveDurable(&DurableState{Term: 4}); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{filepath.Join(dir, "run", "snapshot.json"), filepath.Join(dir, "var", "state.json")} {
		newer := appendRecord(nil, []byte(`{"format":99,"machine":"something else"}`))
		if err := os.WriteFile(path, newer, 0o600); err != nil {
			t.Fatal(err)
		}
		_, bootErr := s.LoadBoot()
		_, durableErr := s.LoadDurable()
		err := errors.Join(bootErr, durableErr)
		if refused, ok := errors.AsType[*NewerError](err); !ok || refused.File != path || !strings.Contains(refused.Error(), "install the newer version again") {
			t.Errorf("%s: %v; want *NewerError", path, err)
		}
		if now, err := os.ReadFile(path); err != nil || !bytes.Equal(now, newer) {
			t.Errorf("%s was touched: %q, %v", path, now, err)
		}
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
}

// TestStateOfAnotherBootIsNotUsed checks that the state of another boot is ignored without an error.
func TestStateOfAnotherBootIsNotUsed(t *testing.T) {
	dir := t.TempDir()
	savedBoot(t, dir)
	s := New(Options{RunDir: filepath.Join(dir, "run"), StateDir: dir, Incarnation: "boot-2"})
	if boot, err := s.LoadBoot(); err != nil || boot.Machine != nil || len(boot.Events) != 0 {
		t.Errorf("LoadBoot = %+v, %v; want nothing", boot, err)
	}
}

// TestLogContinuesSnapshotBySerial checks that events before the snapshot are ignored, and that a gap after it is
// damage.
func TestLogContinuesSnapshotBySerial(t *testing.T) {
	dir := t.TempDir()
	boot := savedBoot(t, dir)
	s := testStore(t, dir)
	text, err := os.ReadFile(filepath.Join(dir, "run", "events.log"))
	if err != nil {
		t.Fatal(err)
	}
	for serial, want := range map[uint64]int{12: 1, 13: 0, 20: 0, 9: -1} {
		if err := s.Snapshot(&BootState{Incarnation: "boot-1", Serial: serial, Machine: boot.Machine}); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "run", "events.log"), text, 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := s.LoadBoot()
		if _, damaged := errors.AsType[*DamagedError](err); damaged != (want < 0) || len(got.Events) != max(0, want) {
			t.Errorf("snapshot of event %d: %d events, %v; want %d", serial, len(got.Events), err, want)
		}
	}
}

// TestDamagedDurableStateIsRestoredFromHistory checks that term and run number continue after those of the history.
func TestDamagedDurableStateIsRestoredFromHistory(t *testing.T) {
	dir := t.TempDir()
	s := testStore(t, dir)
	if state, err := s.LoadDurable(); err != nil || !state.Qualified || state.Term != 0 {
		t.Fatalf("LoadDurable of a new node = %+v, %v; want qualified", state, err)
	}
	if err := s.SaveDurable(&DurableState{Term: 9, Run: 30, Boots: 3}); err != nil {
		t.Fatal(err)
	}
	if state, err := s.LoadDurable(); err != nil || *state != (DurableState{Term: 9, Run: 30, Boots: 3}) {
		t.Fatalf("LoadDurable = %+v, %v; want what was saved", state, err)
	}
	if err := s.AppendHistory(HistoryEntry{Run: 29, Term: 8, Sequence: levels.Init}); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, "var", "state.json")
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for cut := range text {
		if err := os.WriteFile(path, text[:cut], 0o600); err != nil {
			t.Fatal(err)
		}
		state, err := s.LoadDurable()
		if _, ok := errors.AsType[*DamagedError](err); !ok || state.Term != 8 || state.Run != 29 || !state.Qualified {
			t.Fatalf("cut at %d: %+v, %v; want term 8 and run 29 of the history", cut, state, err)
		}
	}
}

// TestHistoryIsBoundedAndRobust checks the limit and the order of the history, and that damage removes only the damaged
// lines.
func TestHistoryIsBoundedAndRobust(t *testing.T) {
	dir := t.TempDir()
	s := testStore(t, dir)
	if entries, err := s.History(0); err != nil || len(entries) != 0 {
		t.Fatalf("History of a new node = %v, %v", entries, err)
	}
	for run := levels.RunNumber(1); run <= 64; run++ {
		entry := HistoryEntry{Run: run, Sequence: levels.Init, StartedAt: time.Unix(1, 0), EndedAt: time.Unix(2, 0)}
		if err := s.AppendHistory(entry); err != nil {
			t.Fatal(err)
		}
	}
	runs := func(limit int) string {
		t.Helper()
		entries, err := s.History(limit)
		if err != nil {
			t.Fatal(err)
		}
		var text []string
		for _, entry := range entries {
			text = append(text, fmt.Sprint(entry.Run))
		}

		return strings.Join(text, " ")
	}
	checkDocuments(t, s)
	if got := runs(0); got != "64 63 62 61 60" {
		t.Errorf("History(0) = %s", got)
	}
	if got := runs(2); got != "64 63" {
		t.Errorf("History(2) = %s", got)
	}
	path := filepath.Join(dir, "var", "history")
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if lines := bytes.Count(text, []byte("\n")); lines > 10 {
		t.Errorf("%d lines are kept, want at most twice the limit of 5", lines)
	}
	flip := bytes.Index(text, []byte(`"run":63`))
	text[flip+7] ^= 1
	if err := os.WriteFile(path, append(text, "0123"...), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := runs(3); got != "64 62 61" {
		t.Errorf("with a damaged line: %s, want 64 62 61", got)
	}
	if err := s.AppendHistory(HistoryEntry{Run: 65, Sequence: levels.Shut}); err != nil {
		t.Fatal(err)
	}
	if got := runs(2); got != "65 64" {
		t.Errorf("after a torn tail: %s, want 65 64", got)
	}
}

// TestHistoryOfLargeRunsIsComplete
// Goal: history_runs holds for nodes with thousands of units, too.
// Method: add runs with 2,000 participants each, and one that is too large by itself.
func TestHistoryOfLargeRunsIsComplete(t *testing.T) {
	s := New(Options{RunDir: t.TempDir(), StateDir: t.TempDir(), Incarnation: "boot-1", HistoryRuns: 50})
	add := func(run levels.RunNumber, participants int) {
		t.Helper()
		level := levels.LevelRecord{Participants: make([]levels.Participant, participants)}
		for i := range level.Participants {
			level.Participants[i] = levels.Participant{Name: fmt.Sprintf(`service-%d,"levels":[`, i), Reason: `,"incarnation":`, Position: levels.Position{Sequence: levels.Init}}
		}
		entry := HistoryEntry{Run: run, Sequence: levels.Init, Reason: `,"levels":[`, Levels: []levels.LevelRecord{level}, Incarnation: "boot-1"}
		if err := s.AppendHistory(entry); err != nil {
			t.Fatal(err)
		}
	}
	for run := range levels.RunNumber(120) {
		add(run+1, 2000)
	}
	add(121, 20_000)
	entries, err := s.History(0)
	if err != nil || len(entries) != 50 || entries[0].Run != 121 || entries[49].Run != 72 {
		t.Fatalf("the history has %d runs (%v), want 121 to 72", len(entries), err)
	}
	for i, entry := range entries {
		if isWhole := i > 0 && i < 8; entry.Shortened == (len(entry.Levels) > 0) || isWhole && entry.Shortened || i == 0 && !entry.Shortened {
			t.Errorf("run %d has %d levels, shortened: %v", entry.Run, len(entry.Levels), entry.Shortened)
		}
		if entry.Incarnation != "boot-1" || entry.Reason != `,"levels":[` {
			t.Errorf("run %d is %q of %q", entry.Run, entry.Reason, entry.Incarnation)
		}
	}
	if info, err := os.Stat(s.historyPath()); err != nil || info.Size() > maxHistorySize+maxHistoryEntry {
		t.Errorf("the file has %d bytes (%v)", info.Size(), err)
	}
}

// checkDocuments checks that the documents are those of the history, and that reading them again reads no file: every user
// may do that at any rate.
func checkDocuments(t *testing.T, s *Store) {
	t.Helper()
	check := func(limit int, want ...int) {
		t.Helper()
		documents, err := s.HistoryDocuments(limit)
		if err != nil || len(documents) != len(want) {
			t.Fatalf("HistoryDocuments(%d) = %q, %v; want the runs %v", limit, documents, err, want)
		}
		for i, run := range want {
			if !strings.HasPrefix(documents[i], fmt.Sprintf(`{"run":%d,`, run)) {
				t.Errorf("document %d is %s, want that of run %d", i, documents[i], run)
			}
		}
	}
	check(2, 64, 63)
	if err := os.Rename(s.historyPath(), s.historyPath()+".away"); err != nil {
		t.Fatal(err)
	}
	check(0, 64, 63, 62, 61, 60)
	if err := os.Rename(s.historyPath()+".away", s.historyPath()); err != nil {
		t.Fatal(err)
	}
	for run := levels.RunNumber(65); run <= 80; run++ { // the file is shortened on the way
		if err := s.AppendHistory(HistoryEntry{Run: run, Sequence: levels.Init}); err != nil {
			t.Fatal(err)
		}
		check(2, int(run), int(run)-1)
	}
	if err := os.Remove(s.historyPath()); err != nil {
		t.Fatal(err)
	}
	s.documents.forget()
	for run := levels.RunNumber(55); run <= 64; run++ {
		if err := s.AppendHistory(HistoryEntry{Run: run, Sequence: levels.Init}); err != nil {
			t.Fatal(err)
		}
	}
}

// TestUnwritableDirectories checks the errors if the directories are files, which root cannot write either.
func TestUnwritableDirectories(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"run", "var"} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s := testStore(t, dir)
	snapshot := machine.New(machine.Options{Config: machine.DefaultConfig("n1")}).Save()
	for what, err := range map[string]error{
		"boot snapshot": s.Snapshot(&BootState{Machine: &snapshot}), "boot log": s.Append([]LoggedEvent{{Event: machine.Ticked{}}}),
		"durable state": s.SaveDurable(&DurableState{}), "standalone": s.SetStandalone(), "history": s.AppendHistory(HistoryEntry{}),
	} {
		if err == nil || !strings.Contains(err.Error(), what) {
			t.Errorf("%s: got %v, want an error that names it", what, err)
		}
	}
}

// FuzzLoadBoot reads random records as a log after a valid snapshot, and as a snapshot.
func FuzzLoadBoot(f *testing.F) {
	dir := f.TempDir()
	savedBoot(f, dir)
	log, err := os.ReadFile(filepath.Join(dir, "run", "events.log"))
	if err != nil {
		f.Fatal(err)
	}
	snapshot, err := os.ReadFile(filepath.Join(dir, "run", "snapshot.json"))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(log, []byte(`{"serial":14,"now":3,"kind":"CancellationSubscribed","event":{"Client":":1.5"}}`), false)
	f.Add(snapshot, []byte(`{"format":1,"incarnation":"boot-1","serial":1,"machine":{}}`), true)
	known := NewCodec()
	f.Fuzz(func(t *testing.T, raw, body []byte, whole bool) {
		first, rest := snapshot, append(bytes.Clone(log), raw...)
		if !bytes.ContainsRune(body, '\n') {
			rest = appendRecord(rest, body)
			if whole {
				first = appendRecord(nil, body)
			}
		}
		var record snapshotRecord
		if parseSnapshot("snapshot", first, &record) != nil {
			return
		}
		state := &BootState{Serial: record.Serial, Machine: record.Machine}
		if parseLog(known, rest, state) != nil {
			return
		}
		next := state.Serial
		for _, event := range state.Events {
			if next++; event.Serial != next {
				t.Fatalf("event %d where %d belongs", event.Serial, next)
			}
		}
	})
}
