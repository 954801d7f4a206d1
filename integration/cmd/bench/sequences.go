package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	oursUnits  = "ours-*.service"
	aloneUnits = "alone-*.service"
	// roundTrip is the time in ms that a level may take in addition to its units, for the report of the
	// master's level. BenchmarkRoundTrip of package serfcmm measures it.
	roundTrip = 0.5
	// initPause is about the duration of an init. Requests during it would take CPU time from it.
	initPause = 2 * time.Second
	// shareGoal is the goal for the agent's share of a transition, in ms.
	shareGoal = 50
)

// benchInit measures the init of whole clusters. The reference is systemd, which starts the same units by
// itself on all nodes at the same time.
func benchInit(ctx context.Context, choice options) error {
	_, sizes := choice.chosen()
	var figures []figure
	for _, size := range sizes {
		one, err := measureInit(ctx, size, choice.trials)
		if err != nil {
			return fmt.Errorf("%d nodes: %w", size, err)
		}
		figures = append(figures, one)
	}
	printTable(os.Stdout, "clusters", figures)

	return nil
}

func measureInit(ctx context.Context, size, trials int) (result figure, err error) {
	host := &hostTB{name: "bench"}
	defer host.finish(&err)
	f := newCluster(ctx, host, loadedCluster{csscSystem{profile: "default"}}, size)
	unit, _ := f.system.daemon()
	var ours, alone []float64
	for number := range trials {
		for _, node := range f.Nodes() {
			f.system.stopDaemon(f.t, node)
		}
		f.runOnAll(ctx, "systemctl", "start", "--no-block", unit)
		pause(ctx, initPause)
		f.waitReady(ctx)
		ours = append(ours, f.span(oursUnits))
		f.runOnAll(ctx, "systemctl", "start", aloneAll)
		alone = append(alone, f.span(aloneUnits))
		f.runOnAll(ctx, "systemctl", "stop", "alone-*")
		fmt.Fprintf(os.Stderr, "init of %d nodes %d: %.0f ms, systemd alone %.0f ms\n", size, number+1, ours[number], alone[number])
	}
	reference := medianOf(alone)

	return figure{
		Name: fmt.Sprintf("init of %d nodes, %d levels x %d oneshots each", size, benchLevels, benchWidth), Value: medianOf(ours),
		Reference: reference, Against: "systemd alone on each", Unit: "ms", Goal: 1.15 + benchLevels*roundTrip/reference, Trials: trials,
	}, nil
}

// medianOf returns the median; of an even number the lower one.
func medianOf(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))

	return sorted[(len(sorted)-1)/2]
}

// change is a kind of change of master.
type change struct {
	name string
	// begin is text of the agent's first message about the change.
	begin string
	// sequences is the number of sequences with callbacks, which run one after the other.
	sequences int
	make      func(ctx context.Context, f *cluster, master *lab.Node)
}

func changes() []change {
	return []change{
		{"switchover", "kind=switchover", 2, func(_ context.Context, f *cluster, master *lab.Node) {
			master.Run(f.t, "cssc", "switchover", "--yes")
		}},
		{"failover", "role=master ", 1, func(ctx context.Context, f *cluster, master *lab.Node) {
			master.PowerCut(f.t)
			f.readyAgain(ctx)
			master.Boot(f.t)
		}},
	}
}

// benchTransition measures switchover and failover, with only the recorder on the master, and with callbacks
// at ten levels that answer at once. The reference is the time of systemd alone for the recorder and of the
// bus alone for the messages. The rest is the agent's share.
func benchTransition(ctx context.Context, choice options) (err error) {
	host := &hostTB{name: "bench"}
	defer host.finish(&err)
	f := newCluster(ctx, host, loadedCluster{csscSystem{profile: "default"}}, max(choice.nodes, 3))
	f.waitReady(ctx)
	// systemd 257 takes several times as long for a start as 252, and either node may become master.
	recorder := f.measureReferences(ctx, choice.trials*len(f.Nodes())).restartOn
	var figures []figure
	for _, callbacks := range []bool{false, true} {
		what := "no callbacks"
		if callbacks {
			what = fmt.Sprintf("%d x %d callbacks", benchLevels, benchWidth)
			f.runOnAll(ctx, "systemctl", "enable", "--now", noopUnit)
		}
		for _, kind := range changes() {
			bus := time.Duration(0)
			if callbacks {
				bus = f.busCost(f.waitReady(ctx), kind.sequences*benchLevels)
			}
			took, alone, err := f.transitions(ctx, kind, recorder, callbacks, choice.trials)
			if err != nil {
				return err
			}
			figures = append(figures, figure{
				Name: kind.name + ", " + what, Value: took, Reference: alone + inMilliseconds(bus), Against: "systemd and bus alone",
				Unit: "ms", Goal: shareGoal, Share: true, Trials: choice.trials,
			})
		}
	}
	printTable(os.Stdout, "transitions: from the request, or the election of the next master, until that one is ready", figures)

	return nil
}

// transitions returns the median duration of the changes in ms, and the median of the agent's share, which is
// the duration without that of systemd alone for the recorder on the new master.
func (f *cluster) transitions(
	ctx context.Context, kind change, recorder map[string]time.Duration, callbacks bool, trials int,
) (took, alone float64, err error) {
	var all, rests []float64
	for range trials {
		master, since := f.waitReady(ctx), time.Now()
		kind.make(ctx, f, master)
		next := f.waitReady(ctx)
		one, err := f.between(since, kind.begin, "master ready for service")
		if err != nil {
			return 0, 0, fmt.Errorf("%s: %w", kind.name, err)
		}
		all = append(all, one)
		rests = append(rests, one-inMilliseconds(recorder[next.Name]))
		if callbacks {
			f.runOnAll(ctx, "systemctl", "start", noopUnit)
		}
	}
	took = medianOf(all)

	return took, took - medianOf(rests), nil
}

func inMilliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// readyAgain waits until another node is master.
func (f *cluster) readyAgain(ctx context.Context) {
	if err := f.read(); err != nil {
		f.t.Fatalf("%v", err)
	}
	if _, err := f.awaitStart(ctx, max(0, len(f.records)-1), nil, takeoverTimeout); err != nil {
		f.t.Fatalf("%v", err)
	}
}

// between returns the time from the first message of the agents' journals that contains begin to the next one
// that contains end, in ms.
func (f *cluster) between(since time.Time, begin, end string) (float64, error) {
	all, err := f.journals(since)
	if err != nil {
		return 0, err
	}
	var from time.Time
	for _, m := range all {
		switch {
		case from.IsZero() && strings.Contains(m.text, begin):
			from = m.at
		case !from.IsZero() && strings.Contains(m.text, end):
			return float64(m.at.Sub(from)) / 1e6, nil
		}
	}

	return 0, fmt.Errorf("the journals lack %q and then %q", begin, end)
}
