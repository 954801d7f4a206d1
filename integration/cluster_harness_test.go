//go:build integration

package integration_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// settleLimit bounds the time from the end of a fault to a complete cluster: boots, init, promote, and
	// the long promise of a planned restart.
	settleLimit = 2 * time.Minute
	// resumeLimit bounds how long the services of a frozen node may run beside the new master after the node
	// resumes. The node cannot notice the change earlier.
	resumeLimit = 500 * time.Millisecond
	// lateStopLimit bounds the stop of a resource on an unreachable node after the next master has started it.
	lateStopLimit = 10 * time.Second
	// takeoverAllowance is the time of a takeover beyond the leases on a machine that also boots nodes.
	takeoverAllowance = 10 * time.Second
)

// testCluster is a cluster with recorder services in the master's and the vice's targets, and the history of
// their records. "make test" runs two of its tests at a time. Those that compare times with the lease are not parallel.
type testCluster struct {
	*lab.Cluster

	t      *testing.T
	lease  time.Duration
	random *rand.Rand
	// read are the records of the first readBytes of the history.
	read      []history.Record
	readBytes int64
	// lateVices counts the takeovers by another node than the vice.
	lateVices int
}

// newTestCluster creates a cluster, boots all nodes at the same time and waits until it is complete and idle.
// The end of the test checks the history.
func newTestCluster(t *testing.T, size int, lease time.Duration) *testCluster {
	t.Helper()
	f := newStoppedCluster(t, lab.ClusterConfig{Size: size}, lease)
	f.Boot(t)
	f.waitStable()

	return f
}

// newStoppedCluster is newTestCluster without the boot.
func newStoppedCluster(t *testing.T, config lab.ClusterConfig, lease time.Duration) *testCluster {
	t.Helper()
	seed := uint64(time.Now().UnixNano())
	if text := os.Getenv("CSSC_SEED"); text != "" {
		seed, _ = strconv.ParseUint(text, 10, 64)
	}
	t.Logf("repeat with: CSSC_SEED=%d CSSC_TRIALS=%d go test -tags integration -run '^%s$' ./integration", seed, trials(), t.Name())
	config.Mastership = fmt.Sprintf("lease = %q\nflap_limit = 0\n", lease)
	f := &testCluster{Cluster: lab.NewCluster(t, config), t: t, lease: lease, random: rand.New(rand.NewPCG(seed, 0))}
	t.Cleanup(f.checkHistory)
	for _, node := range f.Members() {
		f.installRecorders(node)
	}

	return f
}

// trials returns how often each fault is tried; CSSC_TRIALS sets it.
func trials() int {
	number, err := strconv.Atoi(os.Getenv("CSSC_TRIALS"))
	if err != nil {
		return 1
	}

	return max(number, 1)
}

// installRecorders installs the recorders on a node that is off.
func (t *testCluster) installRecorders(node *lab.Node) {
	t.t.Helper()
	n := &testNode{node, t.t}
	n.Copy(t.t, lab.BuildProgram(t.t, "./integration/cmd/probe"), "/usr/bin/probe")
	for duty, target := range map[string]string{history.Lead: "cssc-master-0.target", history.Second: "cssc-vice-0.target"} {
		n.unit(duty+".service", "[Unit]\nStartLimitIntervalSec=0\n[Service]\nType=notify\n"+
			"ExecStart=/usr/bin/probe hold /lab "+duty+"\nTimeoutStopSec=5s\n[Install]\nWantedBy="+target+"\n")
	}
}

// write adds a record of the test to the history.
func (t *testCluster) write(word, node, text string) {
	t.t.Helper()
	var now unix.Timespec
	err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now)
	if err == nil {
		r := history.Record{At: time.Duration(now.Nano()), Life: "test", Node: node, Duty: "-", Word: word, Text: text}
		err = appendLine(t.historyFile(), r.String())
	}
	if err != nil {
		t.t.Errorf("write to the history: %v", err)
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

func (t *testCluster) historyFile() string { return filepath.Join(t.Shared(), "history") }

// records returns the history so far. It reads only what is new, since that of a long test has a million lines.
func (t *testCluster) records() []history.Record {
	t.t.Helper()
	file, err := os.Open(t.historyFile())
	if os.IsNotExist(err) {
		return nil
	}
	if err != nil {
		t.t.Fatalf("history: %v", err)
	}
	defer func() { _ = file.Close() }()
	text, err := io.ReadAll(io.NewSectionReader(file, t.readBytes, math.MaxInt64-t.readBytes))
	text = text[:bytes.LastIndexByte(text, '\n')+1]
	records, parseErr := history.Read(bytes.NewReader(text))
	if err = errors.Join(err, parseErr); err != nil {
		t.t.Fatalf("history: %v", err)
	}
	t.read, t.readBytes = append(t.read, records...), t.readBytes+int64(len(text))

	return t.read
}

func (t *testCluster) rules() history.Rules {
	return history.Rules{ResumeGrace: resumeLimit, StopGrace: lateStopLimit, ReconnectGrace: t.lease}
}

// checkHistory checks the whole history and prints the times of each fault. CSSC_FIGURES names a file for the
// figures of many runs, CSSC_KEEP a folder for the artifacts of a failed run.
func (t *testCluster) checkHistory() {
	records := t.records()
	report := history.Check(records, t.rules())
	for _, violation := range report.Violations {
		t.t.Errorf("%s", violation)
	}
	t.print("%d masterships began, %d of them of a term that could not be asked; beside a new master after waking up: at most %v",
		report.Starts, report.WithoutTerm, report.MaxResumeOverlap)
	var changes []string
	for _, change := range history.Changes(records) {
		changes = append(changes, change.String())
		if path := os.Getenv("CSSC_FIGURES"); path != "" {
			if err := appendLine(path, t.t.Name()+": "+change.String()); err != nil {
				t.t.Errorf("figures: %v", err)
			}
		}
	}
	t.print("%s", strings.Join(changes, "\n"))
	if t.t.Failed() {
		t.t.Logf("last faults:\n%s", strings.Join(changes[max(len(changes)-lastFaults, 0):], "\n"))
		t.t.Logf("state of the nodes:\n%s", t.clusterState())
	}
	if folder := os.Getenv("CSSC_KEEP"); folder != "" && t.t.Failed() {
		t.saveArtifacts(folder, records)
	}
}

// lastFaults is the number of faults that the summary of a run repeats for a failed test.
const lastFaults = 8

// print writes to the output without the place in the source. The summary of a run repeats only messages that have one.
func (t *testCluster) print(format string, args ...any) {
	_, _ = fmt.Fprintf(t.t.Output(), format+"\n", args...)
}

// clusterState returns the state and the operations that each running node reports.
func (t *testCluster) clusterState() string {
	var text strings.Builder
	for _, node := range t.Nodes() {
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
func (t *testCluster) saveArtifacts(folder string, records []history.Record) {
	var text strings.Builder
	for _, r := range records {
		text.WriteString(r.String() + "\n")
	}
	folder = filepath.Join(folder, strings.ReplaceAll(t.t.Name(), "/", "-"))
	err := os.MkdirAll(folder, 0o755)
	if err == nil {
		err = os.WriteFile(filepath.Join(folder, "history"), []byte(text.String()), 0o644)
	}
	for _, node := range t.Nodes() {
		if err == nil {
			journal := node.Journal(t.t, "-o", "short-monotonic")
			err = os.WriteFile(filepath.Join(folder, node.Name), []byte(journal), 0o644)
		}
	}
	if err != nil {
		t.t.Errorf("keep what was said: %v", err)
	}
}

// clusterRoles is the master, vice and term on which nodes agree.
type clusterRoles struct {
	master, vice *lab.Node
	term         uint64
}

// waitRoles waits until the named nodes, by default all running members, form one idle cluster. They agree on
// a master and a vice among them and on the term, only those two have a role, and the master's recorder runs.
func (t *testCluster) waitRoles(nodes ...*lab.Node) clusterRoles {
	t.t.Helper()

	return t.waitRolesWithin(settleLimit, nodes...)
}

func (t *testCluster) waitRolesWithin(limit time.Duration, nodes ...*lab.Node) clusterRoles {
	t.t.Helper()
	if len(nodes) == 0 {
		nodes = slices.DeleteFunc(t.Members(), func(n *lab.Node) bool { return !n.Running() })
	}
	var found clusterRoles
	lab.Eventually(t.t, limit, "one cluster of "+names(nodes), func() error {
		var err error
		found, err = t.readRoles(nodes)

		return err
	})

	return found
}

// readRoles reads the state for waitRoles once.
func (t *testCluster) readRoles(nodes []*lab.Node) (clusterRoles, error) {
	views := make([]lab.View, len(nodes))
	for i, node := range nodes {
		var err error
		if views[i], err = node.View(context.Background()); err != nil {
			return clusterRoles{}, err
		}
	}
	first := views[0]
	var found clusterRoles
	candidates := 0
	for i, view := range views {
		if view.State != "up" || view.Sequence != "" || view.Headless || view.Master != first.Master || view.Vice != first.Vice || view.Term != first.Term {
			return found, fmt.Errorf("no agreement: %+v", views)
		}
		if view.Role != "none" {
			candidates++
		}
		switch node := nodes[i]; {
		case node.Name == view.Master && view.Role == "master":
			found.master = node
		case node.Name == view.Vice && view.Role == "vice":
			found.vice = node
		case node.Name == view.Master || node.Name == view.Vice || view.Role == "master" || view.Role == "vice":
			return found, fmt.Errorf("roles do not fit: %+v", views)
		}
	}
	if found.master == nil || found.vice == nil && candidates > 1 {
		return found, fmt.Errorf("no master, or no vice: %+v", views)
	}
	found.term = first.Term

	return found, t.checkMaster(found.master)
}

// checkMaster returns an error unless the newest mastership in the history belongs to the node and still runs.
func (t *testCluster) checkMaster(node *lab.Node) error {
	records := t.records()
	last := t.lastMaster(records)
	if last.Node != node.Name || last.Stopped || len(records) == 0 || records[len(records)-1].At-last.Last > time.Second {
		return fmt.Errorf("the recorder of the master %s does not run; the last was %v", node.Name, last)
	}

	return nil
}

// lastMaster returns the newest recorder of a master.
func (*testCluster) lastMaster(records []history.Record) history.Process {
	for i, r := range slices.Backward(records) {
		if r.Duty == history.Lead && r.Word == history.Start {
			return history.Processes(records[i:])[0]
		}
	}

	return history.Process{}
}

func names(nodes []*lab.Node) string {
	var all []string
	for _, node := range nodes {
		all = append(all, node.Name)
	}

	return strings.Join(all, ", ")
}

// fault starts a fault and records its name in the history.
func (t *testCluster) fault(format string, args ...any) {
	t.t.Helper()
	t.write(history.FaultStart, "-", fmt.Sprintf(format, args...))
}

// heal ends every network fault.
func (t *testCluster) heal() {
	t.t.Helper()
	t.Heal(t.t)
	t.write(history.Heal, "-", "")
}

// without returns the members except those named.
func (t *testCluster) without(some ...*lab.Node) []*lab.Node {
	return slices.DeleteFunc(slices.Clone(t.Members()), func(n *lab.Node) bool { return slices.Contains(some, n) })
}

// spares returns the members without a role.
func (t *testCluster) spares(s clusterRoles) []*lab.Node { return t.without(s.master, s.vice) }

// waitViceTakeover waits until the others have a master in a higher term without the old one: the former vice
// if it is among them. It fails after three leases.
func (t *testCluster) waitViceTakeover(before clusterRoles, others []*lab.Node) clusterRoles {
	t.t.Helper()
	after := t.waitTakeover(before, others)
	if slices.Contains(others, before.vice) {
		t.requireVice(before, after)
	}

	return after
}

// requireVice fails if another node than the vice has taken over, for the second time in this test. The vice is only
// L/16 ahead of the next candidate, and all nodes share the processors of a busy machine.
func (t *testCluster) requireVice(before, after clusterRoles) {
	t.t.Helper()
	if after.master == before.vice {
		return
	}
	t.t.Logf("%s leads instead of the vice %s", after.master.Name, before.vice.Name)
	if t.lateVices++; t.lateVices > 1 {
		t.t.Errorf("%d times another node than the vice has taken over, want at most 1", t.lateVices)
	}
}

// waitTakeover is waitViceTakeover with any new master.
func (t *testCluster) waitTakeover(before clusterRoles, others []*lab.Node) clusterRoles {
	t.t.Helper()
	begin := time.Now()
	after := t.waitRoles(others...)
	if after.master == before.master || after.term <= before.term {
		t.t.Fatalf("after the fault %s leads in term %d, before it %s in term %d; want a take-over",
			after.master.Name, after.term, before.master.Name, before.term)
	}
	if took := time.Since(begin); took > 3*t.lease+takeoverAllowance {
		t.t.Errorf("the take-over took %v, want at most three leases of %v", took, t.lease)
	}

	return after
}

// requireUnchanged fails unless master, vice, term and the recorder processes are the same as before.
func (t *testCluster) requireUnchanged(before clusterRoles, recorders []string) {
	t.t.Helper()
	if after := t.waitRoles(); after != before {
		t.t.Errorf("got %s leading in term %d, want %s in term %d still", after.master.Name, after.term, before.master.Name, before.term)
	}
	if got := t.recorderProcesses(); !slices.Equal(got, recorders) {
		t.t.Errorf("recorders that ran: got %v, want no other than %v", got, recorders)
	}
}

// recorderProcesses returns the names of all recorder processes of the history.
func (t *testCluster) recorderProcesses() []string {
	t.t.Helper()
	var all []string
	for _, process := range history.Processes(t.records()) {
		all = append(all, process.Name)
	}

	return all
}

// sleepLeases waits during a fault, whose duration is the test's input.
func (t *testCluster) sleepLeases(leases float64) {
	<-time.After(time.Duration(leases * float64(t.lease)))
}
