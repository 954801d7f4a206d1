package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// sharedAddress is always on the master.
	sharedAddress = "192.0.2.200"
	// switchoverGoal is the goal for the time without an answer during a handover.
	switchoverGoal = 50 * time.Millisecond
	// answerUnit runs on every node and sends the name of the node to each connection.
	answerUnit = "answer.service"
)

// addressSystems returns the systems that move an address with the settings that their manuals recommend.
func addressSystems() []system {
	return []system{
		csscSystem{
			profile: "default", takeoverGoal: 2 * time.Second,
			tables: fmt.Sprintf("[[address]]\nip = \"%s/24\"\nlevel = 0\n", sharedAddress),
		},
		keepalived{advert: time.Second},
		keepalived{advert: 100 * time.Millisecond},
	}
}

// benchAddress measures how long clients have no answer from the address in a switchover, and whether two nodes have it. The
// clusters of all systems run at the same time, so that the load of the machine is the same for them.
func benchAddress(ctx context.Context, choice options) error {
	if choice.nodes == 0 {
		choice.nodes = 3
	}
	some := slices.DeleteFunc(addressSystems(), func(s system) bool { return choice.system != "" && choice.system != s.name() })
	results, errs := make([]addressTrials, len(some)), make([]error, len(some))
	var running sync.WaitGroup
	for i, s := range some {
		running.Go(func() { results[i], errs[i] = measureAddress(ctx, s, choice) })
	}
	running.Wait()
	printAddress(os.Stdout, results, choice)

	return errors.Join(errs...)
}

// addressTrials has the switchovers of one cluster.
type addressTrials struct {
	system string
	goal   time.Duration
	// silences are the longest times without an answer, shared those in which two nodes had the address.
	silences, shared []time.Duration
	busy             float64
}

// measureAddress switches a new cluster over repeatedly.
func measureAddress(ctx context.Context, s system, choice options) (result addressTrials, err error) {
	host := &hostTB{name: "bench"}
	defer host.finish(&err)
	result = addressTrials{system: s.name()}
	if s.goal() > 0 {
		result.goal = switchoverGoal
	}
	f := newCluster(ctx, host, s, choice.nodes)
	stop := f.watchAddress(ctx)
	random := rand.New(rand.NewPCG(1, uint64(choice.nodes)))
	load := startLoad()
	var trials []trial
	for len(trials) < choice.trials && err == nil {
		var one trial
		if one, err = f.try(ctx, handover(), random); err == nil {
			trials = append(trials, one)
		}
	}
	result.busy = load.busy()
	answers, owners, failed := stop()
	for _, one := range trials {
		silence, shared := longestSilence(answers, one), longestShared(owners, one)
		fmt.Fprintf(os.Stderr, "%s: without an answer %v, on two nodes %v\n", result.system, silence, shared)
		result.silences, result.shared = append(result.silences, silence), append(result.shared, shared)
	}

	return result, errors.Join(err, failed)
}

// owner says which machines have the address from then on.
type owner struct {
	at       time.Duration
	machines []string
}

// watchAddress runs a client of the address and an observer until stop is called, which returns what they have
// seen.
func (f *cluster) watchAddress(ctx context.Context) (stop func() ([]history.Answer, []owner, error)) {
	for _, node := range f.Nodes() {
		node.WriteFile(f.t, "/etc/systemd/system/"+answerUnit,
			"[Service]\nType=notify\nExecStart=/usr/bin/probe answer :9000\n[Install]\nWantedBy=multi-user.target\n")
		node.Run(f.t, "systemctl", "enable", "--now", answerUnit)
	}
	f.HostAddress(f.t)
	ctx, end := context.WithCancel(ctx)
	f.t.Cleanup(end)
	probe, file := lab.BuildProgram(f.t, "./integration/cmd/probe"), filepath.Join(f.Shared(), "answers")
	var output strings.Builder
	client, observer := f.Command(ctx, probe, "connect", file, sharedAddress+":9000"), f.Command(ctx, probe, "neighbors", "br0", sharedAddress)
	observer.Stdout = &output
	for _, process := range []*exec.Cmd{client, observer} {
		process.Stderr = os.Stderr
		if err := process.Start(); err != nil {
			f.t.Fatalf("watch the address: %v", err)
		}
	}

	return func() ([]history.Answer, []owner, error) {
		end()
		for _, process := range []*exec.Cmd{client, observer} {
			if err := process.Wait(); process.ProcessState.Exited() {
				return nil, nil, fmt.Errorf("watch the address: %s ended: %w", process, err)
			}
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, nil, err
		}
		answers, err := history.ReadAnswers(strings.NewReader(string(text)))
		slices.SortFunc(answers, func(a, b history.Answer) int { return int(a.Received - b.Received) })

		return answers, readOwners(output.String()), err
	}
}

// readOwners reads the output of the observer.
func readOwners(text string) (all []owner) {
	for line := range strings.Lines(text) {
		var microseconds int64
		if _, err := fmt.Sscan(line, &microseconds); err == nil {
			all = append(all, owner{time.Duration(microseconds) * time.Microsecond, strings.Fields(line)[1:]})
		}
	}

	return all
}

// longestSilence returns the longest time without an answer from the switchover until the cluster was ready again.
func longestSilence(answers []history.Answer, one trial) (longest time.Duration) {
	last := one.struck
	for _, answer := range answers {
		switch {
		case answer.Received <= one.struck:
			last = answer.Received
		case answer.Received < one.ready:
			longest, last = max(longest, answer.Received-last), answer.Received
		}
	}

	return max(longest, one.ready-last)
}

// longestShared returns the longest time in which two machines had the address, from the switchover until the cluster
// was ready again.
func longestShared(owners []owner, one trial) (longest time.Duration) {
	for i, now := range owners {
		end := one.ready
		if i+1 < len(owners) {
			end = min(end, owners[i+1].at)
		}
		if len(now.machines) > 1 {
			longest = max(longest, end-max(now.at, one.struck))
		}
	}

	return longest
}

// verdict names the missed goals.
func (a addressTrials) verdict() string {
	var missed []string
	if quantile(a.silences, 50) > a.goal {
		missed = append(missed, "median")
	}
	if quantile(a.shared, 100) > 0 {
		missed = append(missed, "two nodes")
	}
	switch {
	case a.goal == 0:
		return ""
	case len(missed) > 0:
		return "MISSED: " + strings.Join(missed, ", ")
	default:
		return "met"
	}
}

func printAddress(to io.Writer, all []addressTrials, choice options) {
	writer := table.NewWriter()
	writer.SetTitle(fmt.Sprintf("switchover of an address, %d nodes: time without an answer, ms", choice.nodes))
	writer.AppendHeader(table.Row{"system", "trials", "median", "p90", "max", "on two nodes", "busy", "goal", ""})
	for _, a := range all {
		goal := ""
		if a.goal > 0 {
			goal = "median <= " + milliseconds(a.goal)
		}
		writer.AppendRow(table.Row{
			a.system, len(a.silences),
			milliseconds(quantile(a.silences, 50)), milliseconds(quantile(a.silences, 90)), milliseconds(quantile(a.silences, 100)),
			milliseconds(quantile(a.shared, 100)), fmt.Sprintf("%.0f %%", a.busy), goal, a.verdict(),
		})
	}
	_, _ = fmt.Fprintln(to, writer.Render())
	_, _ = fmt.Fprintln(to, "A client connects every 5 ms. on two nodes: the longest time in which two nodes had the address; "+
		"the goal is 0.\n"+
		"To repeat a line:")
	for _, a := range all {
		_, _ = fmt.Fprintf(to, "  %s--only address --system %s --nodes %d --trials %d\n",
			repeat, a.system, choice.nodes, len(a.silences))
	}
}
