package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// growthGoal is the most that the units of other programs may add to a process.
	growthGoal = 1.2
	// visitScript starts and forgets $1 units with new names, in rounds of 500.
	visitScript = `printf '[Unit]\nDefaultDependencies=no\nStopWhenUnneeded=yes\n' >/run/systemd/system/visit@.target
for round in $(seq $(($1 / 500))); do systemctl start $(seq -f "visit@$0-$round-%g.target" 500); done`
	// processScript prints the name, the private and the resident KiB, and the nanoseconds of processor time of each of our processes.
	processScript = `for pid in $(pgrep '^cssc-|^keepalived'); do
	echo $(cat /proc/$pid/comm; awk '/^RssAnon/ {own = $2} /^VmRSS/ {all = $2} END {print own, all}' /proc/$pid/status
		cat /proc/$pid/task/*/schedstat | awk '{sum += $1} END {printf "%.0f", sum}')
done`
)

// processCost is that of all processes of one name. The sizes are in MB.
type processCost struct {
	private, resident float64
	processor         time.Duration
}

func processCosts(t lab.TB, node *lab.Node) map[string]processCost {
	all := map[string]processCost{}
	for line := range strings.Lines(node.Run(t, "sh", "-c", processScript)) {
		var name string
		var one processCost
		if _, err := fmt.Sscan(line, &name, &one.private, &one.resident, &one.processor); err != nil {
			t.Fatalf("the processes of %s: %q: %v", node.Name, line, err)
		}
		const megabytes = 1024 / 1e6
		sum := all[name]
		all[name] = processCost{sum.private + one.private*megabytes, sum.resident + one.resident*megabytes, sum.processor + one.processor}
	}

	return all
}

// benchForeign lets the units of other programs come and go on a master, a vice and a spare, beside the last release.
func benchForeign(ctx context.Context, choice options) error {
	for _, isReleased := range []bool{false, true} {
		if err := measureForeign(ctx, isReleased, choice); err != nil {
			return err
		}
	}

	return nil
}

func measureForeign(ctx context.Context, isReleased bool, choice options) (err error) {
	host := &hostTB{name: "bench"}
	defer host.finish(&err)
	s := csscSystem{profile: "default", isReleased: isReleased, tables: fmt.Sprintf("[[address]]\nip = \"%s/24\"\n", sharedAddress)}
	if choice.system != "" && choice.system != s.name() {
		return nil
	}
	f := newCluster(ctx, host, s, 3)
	master := f.waitReady(ctx)
	pause(ctx, time.Minute) // the heap of an idle process fills slowly
	var figures []figure
	for _, node := range f.Nodes() {
		node.Run(host, "sh", "-ec", visitScript, "first", "500") // a heap reaches its working size
		before := processCosts(host, node)
		if output, code, err := node.ExecContext(ctx, "sh", "-ec", visitScript, "more", fmt.Sprint(choice.units)); err != nil || code != 0 {
			return fmt.Errorf("start the units on %s: %s%w", node.Name, output, err)
		}
		after := processCosts(host, node)
		place := map[bool]string{true: " on the master", false: " on " + node.Name}[node == master]
		for _, name := range slices.Sorted(maps.Keys(before)) {
			used := after[name].processor - before[name].processor
			figures = append(figures, figure{
				Name:  fmt.Sprintf("%s%s, %v for each unit", name, place, (used / time.Duration(choice.units)).Round(time.Microsecond)),
				Value: after[name].private, Reference: before[name].private, Against: "before", Unit: "MB", Goal: growthGoal, Trials: 1,
			})
		}
	}
	printTable(os.Stdout, fmt.Sprintf("%s: private memory after %d foreign units", s.name(), choice.units), figures)

	return nil
}

// benchFootprint sums up all processes on an idle master with an address and a check, beside the last release and keepalived.
func benchFootprint(ctx context.Context, choice options) error {
	tables := fmt.Sprintf("[[address]]\nip = \"%s/24\"\n[[check]]\nname = \"port\"\ntcp = \"127.0.0.1:7001\"\n", sharedAddress)
	var all []processCost
	for _, s := range []system{
		csscSystem{profile: "default", tables: tables},
		csscSystem{profile: "default", tables: tables, isReleased: true},
		keepalived{advert: time.Second},
	} {
		one, err := measureFootprint(ctx, s, choice.idleWindow)
		if err != nil {
			return fmt.Errorf("%s: %w", s.name(), err)
		}
		all = append(all, one)
	}
	var figures []figure
	for name, value := range map[string]func(processCost) float64{
		"private MB":  func(c processCost) float64 { return c.private },
		"resident MB": func(c processCost) float64 { return c.resident },
		"% of a core": func(c processCost) float64 { return 100 * float64(c.processor) / float64(choice.idleWindow) },
	} {
		figures = append(figures, figure{
			Name: fmt.Sprintf("%s (keepalived: %.2f)", name, value(all[2])), Value: value(all[0]), Reference: value(all[1]), Against: releasedName,
			Goal: releaseGoal, Trials: 1,
		})
	}
	printTable(os.Stdout, "all processes of an idle master", figures)

	return nil
}

func measureFootprint(ctx context.Context, s system, window time.Duration) (sum processCost, err error) {
	host := &hostTB{name: "bench"}
	defer host.finish(&err)
	f := bootCluster(host, s, 3)
	for _, node := range f.Nodes() {
		node.Run(host, "systemd-run", "--quiet", "probe", "answer", "127.0.0.1:7001")
	}
	master := f.waitReady(ctx)
	pause(ctx, 20*time.Second) // until the work of the start has ended
	before := processCosts(host, master)
	pause(ctx, window)
	for name, one := range processCosts(host, master) {
		one.processor -= before[name].processor
		host.Logf("%s: %s: %+v", s.name(), name, one)
		sum = processCost{sum.private + one.private, sum.resident + one.resident, sum.processor + one.processor}
	}

	return sum, nil
}
