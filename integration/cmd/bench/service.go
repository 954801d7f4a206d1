package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	webInterval = 10 * time.Millisecond
	// webGap is the longest time between two answers that does not count as an outage.
	webGap = 100 * time.Millisecond
	// steadyTime is for how long the client must be served before and after a fault.
	steadyTime = time.Second
	// checkPollInterval is the precision with which the time of a check is known.
	checkPollInterval = 2 * time.Millisecond
)

// webFault is a fault of the serving node. strike returns the function that ends it.
type webFault struct {
	name string
	// margin is by how much the median outage of cssc may exceed that of keepalived.
	margin time.Duration
	strike func(t lab.TB, node *lab.Node) (end func())
}

func webFaults() []webFault {
	return []webFault{
		{"hang", 0, func(t lab.TB, node *lab.Node) func() { return node.Hang(t, webUnit) }},
		{"kill", 100 * time.Millisecond, func(t lab.TB, node *lab.Node) func() {
			processes, err := node.UnitProcesses(webUnit)
			if err != nil {
				t.Fatalf("kill %s: %v", webUnit, err)
			}
			for _, process := range processes {
				_ = syscall.Kill(process, syscall.SIGKILL)
			}

			return func() {}
		}},
		{"cable", 100 * time.Millisecond, func(t lab.TB, node *lab.Node) func() {
			node.CutCarrier(t)

			return func() { node.RestoreCarrier(t) }
		}},
	}
}

// webTrials has the outages that one fault has caused in one system.
type webTrials struct {
	system, fault string
	margin        time.Duration
	outages       []time.Duration
	busy          float64
}

// webRound coordinates the clusters that get the same fault.
type webRound struct {
	booted sync.WaitGroup
	// fault lets one cluster at a time have a fault, so that no recovery competes with another one for the CPUs.
	fault sync.Mutex
}

// benchService measures how long a client of a web server has no answer after a fault that leaves the node running. The
// clusters of all systems run at the same time, so that the load of the machine is the same for them.
func benchService(ctx context.Context, choice options) error {
	some := slices.DeleteFunc(webSystems(), func(s webSystem) bool {
		return !slices.ContainsFunc(strings.Split(choice.system, ","), func(prefix string) bool { return strings.HasPrefix(s.name(), prefix) })
	})
	var all []webTrials
	var failed error
	for _, what := range webFaults() {
		if choice.fault != "" && choice.fault != what.name {
			continue
		}
		results, errs := make([]webTrials, len(some)), make([]error, len(some))
		var round webRound
		var running sync.WaitGroup
		round.booted.Add(len(some))
		for i, s := range some {
			running.Go(func() { results[i], errs[i] = measureService(ctx, s, what, choice.trials, &round) })
		}
		running.Wait()
		all, failed = append(all, results...), errors.Join(failed, errors.Join(errs...))
	}
	printService(os.Stdout, slices.DeleteFunc(all, func(w webTrials) bool { return len(w.outages) == 0 }))

	return failed
}

// measureService applies the fault to the serving node of a new cluster, after the clusters of all systems have booted.
func measureService(ctx context.Context, s webSystem, what webFault, trials int, round *webRound) (result webTrials, err error) {
	host := &hostTB{name: "bench"}
	defer host.finish(&err)
	reportBooted := sync.OnceFunc(round.booted.Done)
	defer reportBooted()
	result = webTrials{system: s.name(), fault: what.name, margin: what.margin}
	l := s.build(host)
	for _, node := range l.Nodes() {
		node.Boot(host)
	}
	client := l.StartWebClient(ctx, host, webURL, webInterval)
	await := func(goal string, check func() error) {
		if err := lab.Await(ctx, readyTimeout, check); err != nil {
			host.Fatalf("%s, %s: %s: %v", s.name(), what.name, goal, err)
		}
	}
	var readyAt time.Duration
	awaitReady := func() {
		await("a ready cluster", func() error { return s.checkReady(ctx, l) })
		readyAt = now()
	}
	awaitReady()
	reportBooted()
	round.booted.Wait()
	load := startLoad()
	strike := func(delay time.Duration) {
		round.fault.Lock()
		defer round.fault.Unlock()
		await("service before the fault", steadyAfter(client, readyAt))
		serving := client.Last().Node
		node := l.Nodes()[slices.IndexFunc(l.Nodes(), func(n *lab.Node) bool { return n.Name == serving })]
		awaitCheck(ctx, host, node)
		pause(ctx, delay)
		struck := now()
		end := what.strike(host, node)
		await("service after the fault", steadyAfter(client, now()))
		outage := totalOutage(history.Span{From: struck, To: now()}, client.Answers())
		fmt.Fprintf(os.Stderr, "%s, %s on %s at %.3f: %v without an answer, then served by %s\n",
			s.name(), what.name, serving, struck.Seconds(), outage, client.Last().Node)
		result.outages, result.busy = append(result.outages, outage), load.busy()
		end()
		s.repair(host, node)
		awaitReady()
	}
	for trial := range trials {
		strike(checkInterval * time.Duration(2*trial+1) / time.Duration(2*trials)) // evenly spread between two checks
	}

	return result, nil
}

// awaitCheck returns when the node checks its web server, which is the only traffic on its loopback interface. The time from a fault
// to the next check is part of the outage, and must be the same for all systems.
func awaitCheck(ctx context.Context, t lab.TB, node *lab.Node) {
	counter := regexp.MustCompile(`\blo: *\d+`)
	read := func() string {
		devices, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/dev", node.PID()))
		if err != nil {
			t.Fatalf("read the traffic of %s: %v", node.Name, err)
		}

		return string(counter.Find(devices))
	}
	for before, deadline := read(), now()+readyTimeout; read() == before; pause(ctx, checkPollInterval) {
		if now() > deadline || ctx.Err() != nil {
			t.Fatalf("%s has not checked its web server", node.Name)
		}
	}
}

// steadyAfter returns a check that the client has been served for steadyTime since then.
func steadyAfter(client *lab.WebClient, from time.Duration) func() error {
	return func() error {
		if served := now() - max(from, client.ServedSince(webGap)); served < steadyTime {
			return fmt.Errorf("served for %v", served)
		}

		return nil
	}
}

// totalOutage returns the sum of the outages, or the longest gap between two answers if there is none.
func totalOutage(watched history.Span, answers []history.Answer) time.Duration {
	var total, longest time.Duration
	for _, gap := range history.Outages(watched, answers, 0) {
		if longest = max(longest, gap.Length()); gap.Length() > webGap {
			total += gap.Length()
		}
	}

	return max(total, longest)
}

// verdict compares the median of cssc with that of the tuned keepalived, if both were measured.
func (w webTrials) verdict(all []webTrials) string {
	reference := keepalivedWeb{isTuned: true}.name()
	at := slices.IndexFunc(all, func(other webTrials) bool { return other.fault == w.fault && other.system == reference })
	if at < 0 || !strings.HasPrefix(w.system, "cssc") {
		return ""
	}
	word, excess := "met", quantile(w.outages, 50)-quantile(all[at].outages, 50)
	if excess > w.margin {
		word = "MISSED"
	}

	return fmt.Sprintf("%s: %+d beside %s, goal %+d", word, excess.Milliseconds(), reference, w.margin.Milliseconds())
}

func printService(to io.Writer, all []webTrials) {
	writer := table.NewWriter()
	writer.SetTitle("a web server behind an address: time without an answer, ms")
	writer.AppendHeader(table.Row{"fault", "system", "trials", "median", "min", "max", "busy", ""})
	for _, w := range all {
		writer.AppendRow(table.Row{
			w.fault, w.system, len(w.outages), milliseconds(quantile(w.outages, 50)), milliseconds(slices.Min(w.outages)),
			milliseconds(slices.Max(w.outages)), fmt.Sprintf("%.0f %%", w.busy), w.verdict(all),
		})
	}
	_, _ = fmt.Fprintln(to, writer.Render())
}
