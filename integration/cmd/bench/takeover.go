package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// takeoverTimeout is the time after which a trial counts as one without a takeover.
	takeoverTimeout = 20 * time.Second
	// faultOverrun is how long a fault continues after the takeover, so that an old master that still serves
	// shows beside the new one.
	faultOverrun = 500 * time.Millisecond
	// jitter bounds the random pause before a fault. It is not shorter than any interval of renewals or
	// advertisements, so that trials start in all of its phases.
	jitter = time.Second
)

// fault is a fault of a master; heal undoes it.
type fault struct {
	name string
	// strike returns when the fault has started, even if it takes a while.
	strike, heal func(f *cluster, master *lab.Node)
}

// faults returns the kinds of faults in the order of the table.
func faults() []fault {
	return []fault{
		{
			"power",
			func(f *cluster, master *lab.Node) { master.PowerCut(f.t) },
			func(f *cluster, master *lab.Node) { master.Boot(f.t) },
		},
		{"kill", (*cluster).kill, (*cluster).revive},
		{
			"isolation",
			func(f *cluster, master *lab.Node) { f.Isolate(f.t, master) },
			func(f *cluster, _ *lab.Node) { f.Heal(f.t) },
		},
		handover(),
	}
}

// handover is the planned move of the master's role.
func handover() fault {
	return fault{
		"handover",
		func(f *cluster, master *lab.Node) { f.system.handOver(f.t, master) },
		func(f *cluster, master *lab.Node) { f.system.restore(f.t, master) },
	}
}

// trial is the effect of one fault.
type trial struct {
	// taken is the time from the fault to the start of the next master's recorder, or 0 if there was none.
	taken time.Duration
	// gap is the time from the last record of the old master's recorder to that start.
	gap time.Duration
	// overlap is how long two recorders ran at the same time. clashes counts the starts during which the old
	// process still existed.
	overlap time.Duration
	clashes int
	// vacant is how long no node was master by the agents' messages, or 0 if unknown.
	vacant time.Duration
	// The fault began at struck, and the cluster was ready again at ready.
	struck, ready time.Duration
}

// try applies a fault, waits for the next master, ends the fault, and waits until the cluster is ready.
func (f *cluster) try(ctx context.Context, what fault, random *rand.Rand) (trial, error) {
	master := f.waitReady(ctx)
	pause(ctx, time.Duration(random.Int64N(int64(jitter))))
	if err := f.read(); err != nil {
		return trial{}, err
	}
	from, struck, begun := len(f.records), now(), time.Now()
	what.strike(f, master)
	start, missed := f.awaitStart(ctx, from, master, takeoverTimeout)
	if ctx.Err() != nil {
		return trial{}, ctx.Err()
	}
	pause(ctx, faultOverrun)
	what.heal(f, master)
	f.waitReady(ctx)
	result := measureTrial(f.records[max(0, from-1):], master.Name)
	result.struck, result.ready = struck, now()
	if missed == nil {
		result.taken = start.At - struck
	}
	if c, ours := f.system.(csscSystem); ours && what.name == "handover" {
		result.vacant, _ = c.vacancy(f, begun)
	}
	f.records = f.records[f.recent(5*time.Second):]

	return result, nil
}

// measureTrial returns the gap and the overlap from the records of one trial.
func measureTrial(records []history.Record, master string) (result trial) {
	var processes []history.Process
	for _, process := range history.Processes(records) {
		if process.Role == history.Lead {
			processes = append(processes, process)
		}
	}
	for _, r := range records {
		if r.Word == history.LockTaken && r.Duty == history.Lead {
			result.clashes++
		}
	}
	for i, process := range processes {
		for _, other := range processes[:i] {
			result.overlap = max(result.overlap, min(process.Last, other.Last)-max(process.Start, other.Start))
		}
		if i > 0 && processes[0].Node == master && process.Node != master && result.gap == 0 {
			result.gap = process.Start - processes[0].Last
		}
	}

	return result
}

// takeovers has the trials of one fault on one cluster.
type takeovers struct {
	system, fault string
	size          int
	goal          time.Duration
	trials        []trial
	// references are those of a handover.
	references references
	// busy is the share of all processors that was used during the trials, in percent.
	busy float64
}

// measureTakeovers applies the faults to a new cluster and reports each when it has ended.
func measureTakeovers(ctx context.Context, system system, size int, choice options, report func(takeovers)) (err error) {
	host := &hostTB{name: "bench"}
	defer host.finish(&err)
	f := newCluster(ctx, host, system, size)
	random := rand.New(rand.NewPCG(1, uint64(size)))
	for _, what := range faults() {
		if choice.fault != "" && choice.fault != what.name {
			continue
		}
		series, err := f.series(ctx, what, choice.trials, random)
		if err != nil {
			return err
		}
		report(series)
	}

	return nil
}

// series applies one fault several times.
func (f *cluster) series(ctx context.Context, what fault, trials int, random *rand.Rand) (takeovers, error) {
	series := takeovers{system: f.system.name(), fault: what.name, size: len(f.Nodes()), goal: f.system.goal()}
	if what.name == "handover" {
		f.waitReady(ctx)
		series.references = f.measureReferences(ctx, trials)
	}
	load := startLoad()
	for number := range trials {
		one, err := f.try(ctx, what, random)
		if err != nil {
			return series, err
		}
		fmt.Fprintf(os.Stderr, "%s, %d nodes, %s %d: %+v\n", series.system, series.size, what.name, number+1, one)
		series.trials = append(series.trials, one)
	}
	series.busy = load.busy()

	return series, nil
}
