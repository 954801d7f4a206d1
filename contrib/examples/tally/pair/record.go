package pair

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// Record is a line of a client's file: an acknowledged number and its time.
type Record struct {
	At     time.Time
	Client string
	Number uint64
}

// String returns the line.
func (r Record) String() string {
	return fmt.Sprintf("%s %s %d\n", r.At.UTC().Format(time.RFC3339Nano), r.Client, r.Number)
}

// ReadRecords reads a client's file. It ignores remarks and an incomplete last line.
func ReadRecords(name string) ([]Record, error) {
	text, err := os.ReadFile(name)
	var records []Record
	for line := range strings.Lines(string(text)) {
		var r Record
		var at string
		_, bad := fmt.Sscanf(line, "%s %s %d\n", &at, &r.Client, &r.Number)
		if bad == nil {
			r.At, bad = time.Parse(time.RFC3339Nano, at)
		}
		if bad == nil && strings.HasSuffix(line, "\n") {
			records = append(records, r)
		}
	}

	return records, err
}

// noticeable is the shortest time without an acknowledgement that gets a remark.
const noticeable = 200 * time.Millisecond

// Journal is the file to which a client appends its records. One goroutine uses it.
type Journal struct {
	Last Record // the newest

	file *os.File
}

// OpenJournal opens the file, or creates it.
func OpenJournal(name string) (*Journal, error) {
	records, err := ReadRecords(name)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	j := &Journal{}
	if len(records) > 0 {
		j.Last = records[len(records)-1]
	}
	j.file, err = os.OpenFile(name, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)

	return j, err
}

// Add appends a record, and a remark on the time since the last one if that is noticeable.
func (j *Journal) Add(r Record) error {
	text := r.String()
	if gap := r.At.Sub(j.Last.At); gap > noticeable && j.Last.Number > 0 {
		text = fmt.Sprintf("# %.2f s without an acknowledgement\n%s", gap.Seconds(), text)
	}
	j.Last = r
	_, err := j.file.WriteString(text)

	return err
}

// Close closes the file.
func (j *Journal) Close() error { return j.file.Close() }

// Result is the comparison of records with a copy.
type Result struct {
	Acknowledged int
	Lost         int // acknowledged and missing
	Disorder     int // stored twice, or after a higher number of the same client
	// Pause is the longest time between two records, Until its end.
	Pause time.Duration
	Until time.Time
}

// Compare compares records with a copy. It ignores pauses that ended before since.
func Compare(records []Record, retained []Entry, since time.Time) Result {
	v := Result{Acknowledged: len(records)}
	there := map[Entry]bool{}
	highest := map[string]uint64{}
	for _, e := range retained {
		there[Entry{Client: e.Client, Number: e.Number}] = true
		if e.Number <= highest[e.Client] {
			v.Disorder++
		}
		highest[e.Client] = max(highest[e.Client], e.Number)
	}
	records = slices.SortedStableFunc(slices.Values(records), func(a, b Record) int { return a.At.Compare(b.At) })
	for i, r := range records {
		if !there[Entry{Client: r.Client, Number: r.Number}] {
			v.Lost++
		}
		if i > 0 && r.At.After(since) && r.At.Sub(records[i-1].At) > v.Pause {
			v.Pause = r.At.Sub(records[i-1].At)
			v.Until = r.At
		}
	}

	return v
}

// String describes the result.
func (r Result) String() string {
	text := fmt.Sprintf("%d acknowledged, %d lost, %d out of order", r.Acknowledged, r.Lost, r.Disorder)
	if r.Pause > 0 {
		text += fmt.Sprintf("; longest pause %.2f s, until %s", r.Pause.Seconds(), r.Until.Format("15:04:05.00"))
	}

	return text
}
