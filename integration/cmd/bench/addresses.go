package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"

	"github.com/cssc-ha/cssc/integration/lab"
)

// holderUnit holds the addresses of cssc.
const holderUnit = "cssc-address.service"

// addressCost is what a number of addresses costs in one system.
type addressCost struct {
	system string
	// share is in percent of a core and memory in MB, both of the process that holds the addresses on an idle master.
	share, memory float64
	// moves are the durations of the switchovers by the systemd version of the next master, and gaps the longest time for which one address
	// was on no node.
	moves, gaps map[string][]time.Duration
	busy        float64
}

// move returns the median switchover in seconds, or 0.
func (c addressCost) move() float64 {
	all := slices.Concat(slices.Collect(maps.Values(c.moves))...)
	if len(all) == 0 {
		return 0
	}

	return quantile(all, 50).Seconds()
}

// benchAddresses measures memory, CPU time and switchover with 1 and 100 addresses. The systems run one after the other, because a
// switchover of many addresses needs all CPUs.
func benchAddresses(ctx context.Context, choice options) (failed error) {
	writer := table.NewWriter()
	writer.SetTitle("addresses: the idle holder on the master, and the median (longest) switchover in ms")
	writer.AppendHeader(table.Row{"addresses", "system", "resident MB", "% of a core", "next master", "one address away", "all moved", "busy"})
	last := map[string]addressCost{}
	for _, count := range []int{1, 100} {
		var more []string
		for i := range count - 1 {
			more = append(more, fmt.Sprintf("192.0.2.%d", 100+i))
		}
		tables := fmt.Sprintf("[[address]]\nip = \"%s/24\"\nlevel = 0\n", sharedAddress)
		if count > 1 {
			tables = fmt.Sprintf("[[address]]\nips = [\"%s/24\", \"%s/24\"]\nlevel = 0\n[limits]\narp_rate = 1000\n",
				sharedAddress, strings.Join(more, `/24", "`))
		}
		for _, s := range []system{csscSystem{profile: "default", tables: tables}, keepalived{advert: time.Second, more: more}} {
			if choice.system != "" && choice.system != s.name() {
				continue
			}
			cost, err := measureAddresses(ctx, s, count, choice)
			failed, last[cost.system] = errors.Join(failed, err), cost
			for _, suite := range lab.Suites() {
				writer.AppendRow(table.Row{
					count, cost.system, fmt.Sprintf("%.1f", cost.memory), fmt.Sprintf("%.2f", cost.share), suite,
					medianAndLongest(cost.gaps[suite]), medianAndLongest(cost.moves[suite]), fmt.Sprintf("%.0f %%", cost.busy),
				})
			}
		}
	}
	_, _ = fmt.Fprintln(os.Stdout, writer.Render())
	ours, theirs := last[csscSystem{profile: "default"}.name()], last[keepalived{advert: time.Second}.name()]
	if ours.move()*theirs.move() > 0 {
		_, _ = fmt.Fprintf(os.Stdout, "100 addresses: %.1f times the median of keepalived (goal: 2), %.2f %% of a core (goal: 1).\n",
			ours.move()/theirs.move(), ours.share)
	}
	_, _ = fmt.Fprintf(os.Stdout, "To repeat:\n  %s--only addresses --trials %d --idle %v\n", repeat, choice.trials, choice.idleWindow)

	return failed
}

func medianAndLongest(all []time.Duration) string {
	if len(all) == 0 {
		return ""
	}

	return fmt.Sprintf("%d (%d)", quantile(all, 50).Milliseconds(), quantile(all, 100).Milliseconds())
}

func measureAddresses(ctx context.Context, s system, count int, choice options) (cost addressCost, err error) {
	host := &hostTB{name: "bench"}
	defer host.finish(&err)
	cost = addressCost{system: s.name(), moves: map[string][]time.Duration{}, gaps: map[string][]time.Duration{}}
	f := newCluster(ctx, host, s, 3)
	unit, _ := s.daemon()
	if _, ours := s.(csscSystem); ours {
		unit = holderUnit
	}
	master := f.waitReady(ctx)
	pause(ctx, 5*time.Second) // until the first announcements have ended
	load, before := startLoad(), f.consumption([]string{unit})[nodeUnit{master, unit}]
	pause(ctx, choice.idleWindow)
	cost.busy = load.busy()
	cost.share = 100 * float64(f.consumption([]string{unit})[nodeUnit{master, unit}].processor-before.processor) / float64(choice.idleWindow)
	if cost.memory, err = nodeMemory(master, unit); err != nil {
		return cost, err
	}
	for _, node := range f.Nodes() {
		node.Run(host, "systemd-run", "--quiet", "--property=StandardOutput=append:"+changesFile, "ip", "-4", "-o", "-ts", "monitor", "address")
	}
	random := rand.New(rand.NewPCG(1, 3))
	for range choice.trials {
		for _, node := range f.Nodes() {
			node.Run(host, "truncate", "--size=0", changesFile)
		}
		if _, err := f.try(ctx, handover(), random); err != nil {
			return cost, err
		}
		next := f.waitReady(ctx)
		removed, added := firstChanges(master.ReadFile(host, changesFile), true), firstChanges(next.ReadFile(host, changesFile), false)
		move, gap, err := measureMove(removed, added, count)
		if err != nil {
			return cost, fmt.Errorf("%s, from %s to %s: %w", s.name(), master.Name, next.Name, err)
		}
		fmt.Fprintf(os.Stderr, "%s, %d addresses, from %s to %s: one away for %v, all moved in %v\n",
			s.name(), count, master.Suite, next.Suite, gap, move)
		cost.moves[next.Suite], cost.gaps[next.Suite] = append(cost.moves[next.Suite], move), append(cost.gaps[next.Suite], gap)
		master = next
	}

	return cost, nil
}

// changesFile receives the output of "ip monitor" on a node.
const changesFile = "/run/address-changes"

// firstChanges returns the time at which the kernel first removed each address, or else first added it.
func firstChanges(text string, isRemoval bool) map[string]time.Time {
	first := map[string]time.Time{}
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		i := slices.Index(words, "inet")
		if i < 1 || i+1 == len(words) || (words[1] == "Deleted") != isRemoval {
			continue
		}
		at, err := time.Parse("[2006-01-02T15:04:05.999999]", words[0])
		if _, known := first[words[i+1]]; err == nil && !known {
			first[words[i+1]] = at
		}
	}

	return first
}

// measureMove returns the time from the first removal to the last addition, and the longest such time of one address.
func measureMove(removed, added map[string]time.Time, count int) (move, gap time.Duration, err error) {
	if len(removed) != count || len(added) != count {
		return 0, 0, fmt.Errorf("%d of %d addresses were removed and %d added", len(removed), count, len(added))
	}
	for address, from := range removed {
		gap = max(gap, added[address].Sub(from))
		for _, to := range added {
			move = max(move, to.Sub(from))
		}
	}

	return move, gap, nil
}
