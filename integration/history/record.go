package history

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
)

// Kinds of records. The first ones come from recorders.
const (
	Start     = "start" // the process runs
	LockTaken = "clash" // the kernel's lock of its role was taken at its start
	Term      = "term"  // its mastership, as the agent reports it
	Heartbeat = "beat"  // the process still runs
	Stop      = "stop"  // it was asked to stop

	FaultStart = "mark"   // a fault starts; text is its name
	Heal       = "heal"   // the fault ends
	Pause      = "pause"  // every process of the node was paused
	Resume     = "resume" // they are about to resume

	Unreachable = "unreachable" // a fault starts that can keep the node's agent from answering
	Reachable   = "reachable"   // one such fault ends
	Mounted     = "mounted"     // the kernel has the resource's file system in the node
	Unmounted   = "unmounted"   // it no longer has
)

// Roles of recorders.
const (
	Lead     = "lead"     // in the master's targets: at most one at any time
	Second   = "second"   // in the vice's targets
	Resource = "resource" // the daemon of a resource of the master: at most one at any time
)

// Record is one line of the file.
type Record struct {
	// At is the kernel's CLOCK_MONOTONIC.
	At time.Duration
	// Life names the process that wrote the record, or "test".
	Life string
	Node string
	// Duty is the role of the recorder, or "-" for records of the test.
	Duty string
	Word string
	Text string
}

// String returns the line without its newline.
func (r Record) String() string {
	return strings.TrimRight(fmt.Sprintf("%d %s %s %s %s %s", r.At.Microseconds(), r.Life, r.Node, r.Duty, r.Word, r.Text), " ")
}

// Parse reads a line.
func Parse(line string) (Record, error) {
	parts := strings.SplitN(strings.TrimSpace(line), " ", 6)
	if len(parts) < 5 {
		return Record{}, fmt.Errorf("record %q: want time, life, node, duty, word", line)
	}
	at, err := strconv.ParseInt(parts[0], 10, 64)
	if err != nil {
		return Record{}, fmt.Errorf("record %q: time: %w", line, err)
	}
	r := Record{At: time.Duration(at) * time.Microsecond, Life: parts[1], Node: parts[2], Duty: parts[3], Word: parts[4]}
	if len(parts) == 6 {
		r.Text = parts[5]
	}

	return r, nil
}

// Read returns the records of a file in order.
func Read(from io.Reader) ([]Record, error) {
	var records []Record
	lines := wholeLines(from)
	for lines.Scan() {
		r, err := Parse(lines.Text())
		if err != nil {
			return nil, err
		}
		records = append(records, r)
	}

	return records, lines.Err()
}
