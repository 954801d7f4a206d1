package store

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

const (
	// maxHistorySize bounds the file. Above it, only the newest runs that fit into half of it keep their levels.
	maxHistorySize = 8 << 20
	// maxHistoryEntry bounds a run with its levels.
	maxHistoryEntry = 1 << 20
)

func (s *Store) historyPath() string { return filepath.Join(s.stateDir, "history") }

// historySize is the size of the history file, so that AppendHistory need not read it. The zero value means unknown.
type historySize struct {
	known       bool
	lines, size int
}

// AppendHistory adds a run. If the file has reached twice its limit, in runs or in bytes, only the newest runs are kept.
func (s *Store) AppendHistory(entry HistoryEntry) error {
	body, err := json.Marshal(entry)
	if err != nil {
		return fmt.Errorf("add run %d to the history: %w", entry.Run, err)
	}
	if len(body) > maxHistoryEntry { // a run with thousands of participants
		body = withoutLevels(body)
	}
	if err := s.addHistory(body); err != nil {
		s.historySize = historySize{}
		s.documents.forget()

		return fmt.Errorf("add run %d to the history: %w", entry.Run, err)
	}

	return nil
}

func (s *Store) addHistory(body []byte) error {
	if err := os.MkdirAll(s.stateDir, 0o755); err != nil {
		return err
	}
	if s.historySize.known && !s.isHistoryFull() {
		s.historySize.lines++
		s.historySize.size += len(body)
		err := appendFile(s.historyPath(), appendRecord(nil, body))
		if err == nil {
			s.documents.add(body)
		}

		return err
	}
	lines, err := readRecords(s.historyPath())
	if err != nil {
		return err
	}
	s.historySize = keptOf(lines)
	if s.isHistoryFull() {
		return s.rewriteHistory(append(lines, body))
	}

	return s.addHistory(body)
}

func (s *Store) isHistoryFull() bool {
	return s.historySize.lines >= 2*s.historyRuns || s.historySize.size > maxHistorySize
}

func keptOf(lines [][]byte) historySize {
	k := historySize{known: true, lines: len(lines)}
	for _, line := range lines {
		k.size += len(line)
	}

	return k
}

// withoutLevels returns the record of a run without its levels. Parsing a large one would delay the event loop.
func withoutLevels(body []byte) []byte {
	head, rest, found := bytes.Cut(body, []byte(`,"levels":[`)) // inside a string the quotes would be escaped
	end := bytes.LastIndex(rest, []byte(`,"incarnation":`))
	if !found || end < 0 {
		return body
	}

	return slices.Concat(head, []byte(`,"levels":null`), bytes.TrimSuffix(rest[end:], []byte("}")), []byte(`,"shortened":true}`))
}

// rewriteHistory keeps the newest runs. The older ones lose their levels if the file would be too large.
func (s *Store) rewriteHistory(lines [][]byte) error {
	lines = lines[max(0, len(lines)-s.historyRuns):]
	size := 0
	var kept [][]byte
	for _, line := range slices.Backward(lines) {
		if len(kept) > 0 && size+len(line) > maxHistorySize/2 {
			line = withoutLevels(line)
		}
		size += len(line)
		if len(kept) > 0 && size > maxHistorySize*3/4 {
			break
		}
		kept = append(kept, line)
	}
	slices.Reverse(kept)
	var text []byte
	for _, line := range kept {
		text = appendRecord(text, line)
	}
	s.historySize = keptOf(kept)
	err := replaceFile(s.historyPath(), text, false)
	s.documents.forget()

	return err
}

// appendFile adds text at the end of a file. After an error it removes a partly written text.
func appendFile(path string, text []byte) error {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	size, err := validSize(file)
	if err == nil {
		if _, err = file.WriteAt(text, size); err != nil {
			_ = file.Truncate(size)
		}
	}
	return cmp.Or(err, file.Close())
}

// validSize returns the size up to the last line end, so that a torn line is overwritten.
func validSize(file *os.File) (int64, error) {
	info, err := file.Stat()
	if err != nil {
		return 0, err
	}
	size := info.Size()
	last := make([]byte, 1)
	for size > 0 {
		if _, err := file.ReadAt(last, size-1); err != nil {
			return 0, err
		}
		if last[0] == '\n' {
			break
		}
		size--
	}

	return size, nil
}

// limitRuns returns how many runs a reader gets. A limit of 0 means all.
func (s *Store) limitRuns(limit int) int {
	if limit > 0 {
		return min(limit, s.historyRuns)
	}

	return s.historyRuns
}

// History returns the newest runs first. A limit of 0 returns all. It may be called from any goroutine.
func (s *Store) History(limit int) ([]HistoryEntry, error) {
	lines, err := readRecords(s.historyPath())
	if err != nil {
		return nil, fmt.Errorf("read the history: %w", err)
	}
	kept := s.limitRuns(limit)
	var entries []HistoryEntry
	for _, line := range slices.Backward(lines) {
		if len(entries) == kept {
			break
		}
		var entry HistoryEntry
		if json.Unmarshal(line, &entry) == nil {
			entries = append(entries, entry)
		}
		runtime.Gosched() // the agent runs on one CPU, and its event loop goes first
	}

	return entries, nil
}

// HistoryDocuments is History as JSON documents. Only the first call reads the file.
func (s *Store) HistoryDocuments(limit int) ([]string, error) {
	s.documents.loading.Lock()
	defer s.documents.loading.Unlock()
	found, changes, loaded := s.documents.newest(s.limitRuns(limit))
	if loaded {
		return found, nil
	}
	entries, err := s.History(0)
	if err != nil {
		return nil, err
	}
	found = make([]string, 0, len(entries))
	for _, entry := range entries {
		body, err := json.Marshal(entry)
		if err != nil {
			return nil, fmt.Errorf("read the history: run %d: %w", entry.Run, err)
		}
		found = append(found, string(body))
		runtime.Gosched()
	}
	s.documents.load(found, changes)

	return lists.Head(found, s.limitRuns(limit)), nil
}

// historyDocuments caches the documents of the history. Every user may read them, which must not cost the event loop the
// time to parse the file.
type historyDocuments struct {
	// loading is held while the file is read, so that one reader does that for all.
	loading sync.Mutex

	// mu guards the rest. The event loop takes it, so nothing slow happens under it.
	mu      sync.Mutex
	loaded  bool
	all     []string // oldest first
	changes int      // counts the calls of add and forget
}

// newest returns the newest documents first, if they are loaded.
func (d *historyDocuments) newest(count int) (found []string, changes int, loaded bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	found = slices.Clone(d.all[max(0, len(d.all)-count):])
	slices.Reverse(found)

	return found, d.changes, d.loaded
}

// load takes the documents, newest first, unless the file has changed since they were read.
func (d *historyDocuments) load(newest []string, changes int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.changes == changes {
		d.loaded = true
		d.all = slices.Clone(newest)
		slices.Reverse(d.all)
	}
}

func (d *historyDocuments) add(body []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changes++
	if d.loaded {
		d.all = append(d.all, string(body))
	}
}

func (d *historyDocuments) forget() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changes++
	d.loaded = false
	d.all = nil
}
