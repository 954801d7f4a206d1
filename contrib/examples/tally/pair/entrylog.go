package pair

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
)

// Entry is a number of a client, accepted by the primary of a term. If two copies have an entry of the same
// term at the same place, they are equal up to there.
type Entry struct {
	Term   uint64 `json:"term"`
	Client string `json:"client"`
	Number uint64 `json:"number"`
}

// logExtent is the length of a copy and the term of its last entry.
type logExtent struct {
	Last  uint64 `json:"last"`
	Count int    `json:"count"`
}

// entryLog is a copy in a file with one line of JSON for each entry. The lock of its Copy guards it.
type entryLog struct {
	file    *os.File
	size    int64 // of the complete lines
	entries []Entry
	highest map[string]uint64 // newest number of each client
}

// openEntryLog reads the file, or creates it. It removes an incomplete last line, which was never
// acknowledged.
func openEntryLog(name string) (*entryLog, error) {
	file, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(file)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	b := &entryLog{file: file, highest: map[string]uint64{}}
	for line := range bytes.Lines(text) {
		var e Entry
		if !bytes.HasSuffix(line, []byte("\n")) || json.Unmarshal(line, &e) != nil {
			break
		}
		b.size += int64(len(line))
		b.take(e)
	}
	if err = file.Truncate(b.size); err != nil {
		return nil, errors.Join(err, file.Close())
	}

	return b, nil
}

func (b *entryLog) take(e Entry) {
	b.entries = append(b.entries, e)
	b.highest[e.Client] = max(b.highest[e.Client], e.Number)
}

// add returns when all entries are on the disk, or none.
func (b *entryLog) add(entries ...Entry) error {
	if len(entries) == 0 {
		return nil
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	for _, e := range entries {
		if err := encoder.Encode(e); err != nil {
			return err
		}
	}
	_, err := b.file.WriteAt(text.Bytes(), b.size)
	if err == nil {
		err = b.file.Sync()
	}
	if err != nil {
		return errors.Join(fmt.Errorf("write entries: %w", err), b.file.Truncate(b.size))
	}
	b.size += int64(text.Len())
	for _, e := range entries {
		b.take(e)
	}

	return nil
}

func (b *entryLog) extent() logExtent {
	if len(b.entries) == 0 {
		return logExtent{}
	}

	return logExtent{Last: b.entries[len(b.entries)-1].Term, Count: len(b.entries)}
}

// agrees reports whether a copy of that extent is a prefix of this one.
func (b *entryLog) agrees(e logExtent) bool {
	return e.Count == 0 || e.Count <= len(b.entries) && b.entries[e.Count-1].Term == e.Last
}

// clear removes all entries of a copy that differs from the primary's.
func (b *entryLog) clear() error {
	b.size = 0
	b.entries = nil
	b.highest = map[string]uint64{}

	return b.file.Truncate(0)
}
