// Command bench measures cssc against references in the same run, on real nodes of the lab, and prints
// ratios. "make bench" runs it.
//
// # Model
//
// On the host it boots one node of each suite, installs cssc and copies itself into it. In the node, "bench
// node" measures and writes one JSON line for each figure. Each measurement alternates with its reference, so
// that the load of the machine affects both.
//
// Then it boots clusters of cssc and of other programs, one after the other, and applies faults to their
// masters, which must never lead to two masters. Without options it measures only what matters most.
// The services on the nodes record when they run (package
// history); all nodes share the kernel's clock.
//
// # What is not guaranteed
//
// Absolute times depend on this machine and its load. Only ratios have goals. A missed goal is printed and
// does not change the exit status.
package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var err error
	switch {
	case len(os.Args) > 1 && os.Args[1] == "node":
		err = runInNode(ctx)
	case len(os.Args) > 2 && os.Args[1] == "handover":
		err = runBareHandover(ctx, os.Args[2:])
	case len(os.Args) > 1 && os.Args[1] == "burn":
		busyLoop()
	case len(os.Args) > 2 && os.Args[1] == "bare":
		err = runBare(ctx, os.Args[2])
	case len(os.Args) > 1 && os.Args[1] == "answer":
		err = runAnswer(ctx)
	case len(os.Args) > 2 && os.Args[1] == "connections":
		err = holdConnections(ctx, os.Args[2])
	case len(os.Args) > 3 && os.Args[1] == "register":
		err = registerMany(ctx, os.Args[2], os.Args[3] == "catch-up")
	case len(os.Args) > 2 && os.Args[1] == "members":
		err = runMembers(ctx, os.Args[2:])
	default:
		err = runOnHost(ctx)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

type options struct {
	suite, only           string
	system, fault         string
	nodes, trials         int
	arpRate, units        int
	saturated, idleWindow time.Duration
	lease                 time.Duration
	all                   bool
}

func parseOptions() options {
	var choice options
	flag.BoolVar(&choice.all, "all", false, "every measurement of every system, in two hours")
	flag.StringVar(&choice.suite, "suite", "", "only this suite (bookworm or trixie), and no clusters; default both")
	flag.StringVar(&choice.only, "only", "", "only this measurement: idle, empty, callback, callbacks, promote, units, shutdown, generator, start; "+
		"of clusters: "+strings.Join(clusterNames(), ", "))
	flag.StringVar(&choice.system, "system", "", "clusters: only this one: "+strings.Join(systemNames(), ", ")+
		"; "+releasedName+" also runs cssc-default")
	flag.StringVar(&choice.fault, "fault", "",
		"only this fault; takeover: power, kill, isolation, handover; two-nodes: power, isolation; witness: none")
	flag.IntVar(&choice.nodes, "nodes", 0, "clusters: only of this size; default 3 and 5")
	flag.IntVar(&choice.trials, "trials", 20, "clusters: how often each fault is tried")
	flag.DurationVar(&choice.saturated, "saturated", 10*time.Minute, "clusters: how long all processors are kept busy")
	flag.DurationVar(&choice.idleWindow, "idle", 30*time.Second, "clusters: how long agents are watched at idle")
	flag.DurationVar(&choice.lease, "lease", 8*time.Second, "drbd: the lease of cssc; Corosync needs 8 s for token and consensus")
	flag.IntVar(&choice.arpRate, "arp-rate", 12, "groups: limits.arp_rate")
	flag.IntVar(&choice.units, "units", 20_000, "foreign: the units that come and go on each node")
	flag.Parse()

	return choice
}

// runOnHost boots the nodes one after the other and prints a table for each, then those of the clusters.
func runOnHost(ctx context.Context) error {
	choice := parseOptions()
	if flag.NFlag() == 0 {
		return benchSummary(ctx)
	}
	suites := lab.Suites()
	if choice.suite != "" {
		suites = []string{choice.suite}
	}
	if slices.Contains(clusterNames(), choice.only) {
		suites = nil
	}
	for _, name := range suites {
		figures, err := benchSuite(ctx, name, choice.only)
		printTable(os.Stdout, name, figures)
		if err != nil {
			return fmt.Errorf("suite %s: %w", name, err)
		}
	}
	if choice.suite != "" || choice.only != "" && suites != nil {
		return nil
	}

	return benchClusters(ctx, choice)
}

func benchSuite(ctx context.Context, suite, only string) (figures []figure, err error) {
	host := &hostTB{name: "bench-" + suite}
	defer host.finish(&err)
	node := newBenchNode(host, suite)
	node.Boot(host)

	return measure(ctx, node, only)
}

// newBenchNode returns a node that is off, and has cssc and this program.
func newBenchNode(host lab.TB, suite string) *lab.Node {
	program := lab.BuildProgram(host, "./integration/cmd/bench")
	node := lab.New(host).Node(host, lab.NodeConfig{Name: "bench", Suite: suite})
	node.Install(host)
	node.WriteFile(host, "/etc/cssc/cssc.toml", benchConfig)
	node.WriteFile(host, "/etc/dbus-1/system.d/bench.conf", benchPolicy)
	node.Copy(host, program, "/usr/local/bin/bench")
	for path, text := range benchUnits() {
		node.WriteFile(host, path, text)
	}

	return node
}

// measure runs the program in the node, through the wrapper command if there is one, and returns the figures that it prints.
func measure(ctx context.Context, node *lab.Node, only string, wrapper ...string) ([]figure, error) {
	process := node.Command(ctx, 0, append(wrapper, "/usr/local/bin/bench", "node", only)...)
	var complaints bytes.Buffer
	process.Stderr = &complaints
	pipe, err := process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err = process.Start(); err != nil {
		return nil, err
	}
	var figures []figure
	for lines := bufio.NewScanner(pipe); lines.Scan(); {
		var one figure
		if err = json.Unmarshal(lines.Bytes(), &one); err != nil {
			return figures, fmt.Errorf("line %q: %w", lines.Text(), err)
		}
		fmt.Fprintf(os.Stderr, "%s: measured %s\n", node.Suite, one.Name)
		figures = append(figures, one)
	}
	if err = process.Wait(); err != nil {
		return figures, fmt.Errorf("%w\n%s", err, &complaints)
	}

	return figures, nil
}

// hostTB is the lab's TB outside of "go test".
type hostTB struct {
	name     string
	cleanups []func()
	failed   bool
}

// fatal carries the message of Fatalf to finish.
type fatal struct{ message string }

func (h *hostTB) Helper()                         {}
func (h *hostTB) Name() string                    { return h.name }
func (h *hostTB) Logf(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }
func (h *hostTB) Cleanup(cleanup func())          { h.cleanups = append(h.cleanups, cleanup) }
func (h *hostTB) Failed() bool                    { return h.failed }

func (h *hostTB) Fatalf(format string, args ...any) {
	h.failed = true
	panic(fatal{fmt.Sprintf(format, args...)})
}

// finish runs the cleanups and turns a Fatalf into an error.
func (h *hostTB) finish(err *error) {
	reason := recover()
	for _, cleanup := range slices.Backward(h.cleanups) {
		cleanup()
	}
	switch stopped, ours := reason.(fatal); {
	case ours:
		*err = fmt.Errorf("%s", stopped.message)
	case reason != nil:
		panic(reason)
	}
}
