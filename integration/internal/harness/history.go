package harness

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// resumeLimit bounds how long the services of a frozen node may run beside the new master after the node
	// resumes. The node cannot notice the change earlier.
	resumeLimit = 500 * time.Millisecond
	// lateStopLimit bounds the stop of a resource on an unreachable node after the next master has started it.
	lateStopLimit = 10 * time.Second
)

// WriteRecord adds a record of the test to the history.
func (c *Cluster) WriteRecord(word, node, text string) {
	c.T.Helper()
	var now unix.Timespec
	err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now)
	if err == nil {
		r := history.Record{At: time.Duration(now.Nano()), Life: "test", Node: node, Duty: "-", Word: word, Text: text}
		err = appendLine(c.historyFile(), r.String())
	}
	if err != nil {
		c.T.Errorf("write to the history: %v", err)
	}
}

func appendLine(path, line string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = file.WriteString(line + "\n")

	return errors.Join(err, file.Close())
}

func (c *Cluster) historyFile() string { return filepath.Join(c.Shared(), "history") }

// Records returns the history so far. It reads only what is new, since that of a long test has a million lines.
func (c *Cluster) Records() []history.Record {
	c.T.Helper()
	file, err := os.Open(c.historyFile())
	if os.IsNotExist(err) {
		return nil
	}
	if err != nil {
		c.T.Fatalf("history: %v", err)
	}
	defer func() { _ = file.Close() }()
	text, err := io.ReadAll(io.NewSectionReader(file, c.readBytes, math.MaxInt64-c.readBytes))
	text = text[:bytes.LastIndexByte(text, '\n')+1]
	records, parseErr := history.Read(bytes.NewReader(text))
	if err = errors.Join(err, parseErr); err != nil {
		c.T.Fatalf("history: %v", err)
	}
	c.read, c.readBytes = append(c.read, records...), c.readBytes+int64(len(text))

	return c.read
}

// Rules returns the limits with which the history is checked.
func (c *Cluster) Rules() history.Rules {
	return history.Rules{ResumeGrace: resumeLimit, StopGrace: lateStopLimit, ReconnectGrace: c.Lease}
}

// checkHistory checks the whole history and prints the times of each fault. CSSC_FIGURES names a file for the
// figures of many runs, CSSC_KEEP a folder for the artifacts of a failed run.
func (c *Cluster) checkHistory() {
	records := c.Records()
	report := history.Check(records, c.Rules())
	for _, violation := range report.Violations {
		c.T.Errorf("%s", violation)
	}
	c.Printf("%d masterships began, %d of them of a term that could not be asked; beside a new master after waking up: at most %v",
		report.Starts, report.WithoutTerm, report.MaxResumeOverlap)
	var changes []string
	for _, change := range history.Changes(records) {
		changes = append(changes, change.String())
		if path := os.Getenv("CSSC_FIGURES"); path != "" {
			if err := appendLine(path, c.T.Name()+": "+change.String()); err != nil {
				c.T.Errorf("figures: %v", err)
			}
		}
	}
	c.Printf("%s", strings.Join(changes, "\n"))
	if c.T.Failed() {
		c.T.Logf("last faults:\n%s", strings.Join(changes[max(len(changes)-lastFaults, 0):], "\n"))
		c.T.Logf("state of the nodes:\n%s", c.clusterState())
	}
	if folder := os.Getenv("CSSC_KEEP"); folder != "" && c.T.Failed() {
		c.saveArtifacts(folder, records)
	}
}

// lastFaults is the number of faults that the summary of a run repeats for a failed test.
const lastFaults = 8

// Printf writes to the output without the place in the source. The summary of a run repeats only messages that have one.
func (c *Cluster) Printf(format string, args ...any) {
	_, _ = fmt.Fprintf(c.T.Output(), format+"\n", args...)
}

// clusterState returns the state and the operations that each running node reports.
func (c *Cluster) clusterState() string {
	var text strings.Builder
	for _, node := range c.Nodes() {
		if !node.Running() {
			_, _ = fmt.Fprintf(&text, "%s is off\n", node.Name)

			continue
		}
		for _, words := range []string{"status", "operations"} {
			output, code, err := node.Exec("timeout", "10", "cssc", words)
			_, _ = fmt.Fprintf(&text, "cssc %s on %s: status %d, %v\n%s", words, node.Name, code, err, output)
		}
	}

	return text.String()
}

// saveArtifacts writes the history and the journals into a folder that is kept after the test.
func (c *Cluster) saveArtifacts(folder string, records []history.Record) {
	var text strings.Builder
	for _, r := range records {
		text.WriteString(r.String() + "\n")
	}
	folder = filepath.Join(folder, strings.ReplaceAll(c.T.Name(), "/", "-"))
	err := os.MkdirAll(folder, 0o755)
	if err == nil {
		err = os.WriteFile(filepath.Join(folder, "history"), []byte(text.String()), 0o644)
	}
	for _, node := range c.Nodes() {
		if err == nil {
			journal := node.Journal(c.T, "-o", "short-monotonic")
			err = os.WriteFile(filepath.Join(folder, node.Name), []byte(journal), 0o644)
		}
	}
	if err != nil {
		c.T.Errorf("keep what was said: %v", err)
	}
}

// CheckMaster returns an error unless the newest mastership in the history belongs to the node and still runs.
func (c *Cluster) CheckMaster(node *lab.Node) error {
	records := c.Records()
	last := c.LastMaster(records)
	if last.Node != node.Name || last.Stopped || len(records) == 0 || records[len(records)-1].At-last.Last > time.Second {
		return fmt.Errorf("the recorder of the master %s does not run; the last was %v", node.Name, last)
	}

	return nil
}

// LastMaster returns the newest recorder of a master.
func (*Cluster) LastMaster(records []history.Record) history.Process {
	for i, r := range slices.Backward(records) {
		if r.Duty == history.Lead && r.Word == history.Start {
			return history.Processes(records[i:])[0]
		}
	}

	return history.Process{}
}

// RecorderProcesses returns the names of all recorder processes of the history.
func (c *Cluster) RecorderProcesses() []string {
	c.T.Helper()
	var all []string
	for _, process := range history.Processes(c.Records()) {
		all = append(all, process.Name)
	}

	return all
}

// CountMasterships counts the masterships in the history.
func (c *Cluster) CountMasterships() int {
	c.T.Helper()

	return history.Check(c.Records(), history.Rules{}).Starts
}
