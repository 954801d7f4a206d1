package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
)

// The goals for ten groups: their takeover in relation to that of one, and the cost of each.
const (
	manyGroups        = 10
	groupTakeoverGoal = 1.2
	groupMemoryGoal   = 10  // MB
	groupIdleGoal     = 0.3 // percent of a core
)

// groupCluster has groups with a service and an address each, which return to n1. The first one is the default group.
type groupCluster struct {
	*lab.Cluster

	t      lab.TB
	groups []string
}

func groupAddress(index int) string { return fmt.Sprint("192.0.2.", 100+index) }

func newGroupCluster(t lab.TB, count int, choice options) groupCluster {
	c := makeGroupCluster(t, count, "failback = \"4s\"\n", choice)
	c.Boot(t, c.Members()...)

	return c
}

// makeGroupCluster leaves the nodes off.
func makeGroupCluster(t lab.TB, count int, mastership string, choice options) groupCluster {
	c := groupCluster{t: t, groups: []string{"default"}}
	var tables strings.Builder
	for i := range count {
		if i > 0 {
			c.groups = append(c.groups, fmt.Sprint("g", i))
			fmt.Fprintf(&tables, "[[group]]\nname = %q\n", c.groups[i])
		}
		fmt.Fprintf(&tables, "[[service]]\nunit = \"idle@%[1]s\"\ngroup = %[1]q\n[[address]]\nip = \"%s/24\"\ngroup = %[1]q\n", c.groups[i], groupAddress(i))
	}
	fmt.Fprintf(&tables, "[limits]\narp_rate = %d\n", choice.arpRate)
	config := lab.ClusterConfig{Size: cmp.Or(choice.nodes, 3), Mastership: "flap_limit = 0\n" + mastership, More: tables.String()}
	if config.Size == 2 {
		config.Mastership += "two_node = \"available\"\n"
	}
	c.Cluster = lab.NewCluster(t, config)
	c.HostAddress(t)
	for _, node := range c.Members() {
		node.WriteFile(t, "/etc/systemd/system/idle@.service", "[Service]\nExecStart=/bin/sleep infinity\nStandardOutput=truncate:/lab/%i.started\n")
	}

	return c
}

// settle waits until n1 is master of all groups and every node is up in them.
func (c groupCluster) settle(ctx context.Context) {
	script := "for g in " + strings.Join(c.groups, " ") + "; do CSSC_GROUP=$g cssc status | grep '^cluster.*master=n1 master_ready=yes vice=n' || exit 1; done; cssc status --check"
	lab.Eventually(c.t, 2*time.Minute, "all groups on n1", func() error {
		pause(ctx, time.Second)
		if output, code, err := c.Members()[0].ExecContext(ctx, "sh", "-c", script); err != nil || code != 0 {
			return errors.Join(err, errors.New(output))
		}

		return nil
	})
}

// awaitAddresses returns when a kernel has answered at each address.
func (c groupCluster) awaitAddresses(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for i := 0; i < len(c.groups) && ctx.Err() == nil; {
		if _, err := c.DialTCP(groupAddress(i)+":9", 10*time.Millisecond); errors.Is(err, syscall.ECONNREFUSED) {
			i++
		}
	}

	return ctx.Err()
}

// takeOver returns the times from a power cut of n1 to the start of the last service, and to the answer of the last address.
func (c groupCluster) takeOver(ctx context.Context, random *rand.Rand) (started, answered time.Duration, err error) {
	c.settle(ctx)
	if err := c.awaitAddresses(ctx); err != nil { // the client now knows the MAC address of n1
		return 0, 0, err
	}
	pause(ctx, 3*time.Second+time.Duration(random.Int64N(int64(time.Second)))) // the announcements end, and the renewals have any phase
	n1, begin := c.Members()[0], time.Now()
	n1.PowerCut(c.t)
	err = c.awaitAddresses(ctx)
	answered = time.Since(begin)
	for _, group := range c.groups {
		info, missing := os.Stat(filepath.Join(c.Shared(), group+".started"))
		if missing != nil || info.ModTime().Before(begin) {
			return 0, 0, fmt.Errorf("the service of %s has not started again", group)
		}
		started = max(started, info.ModTime().Sub(begin))
	}
	c.Boot(c.t, n1)

	return started, answered, err
}

// cost returns what all of cssc has used on n1. The memory is that which no other process shares.
func (c groupCluster) cost() (processor time.Duration, megabytes float64) {
	n1 := c.Members()[0]
	for _, unit := range append(lists.Map(c.groups[1:], func(group string) string { return names.UnitOf(group, guardUnit) }),
		guardUnit, names.AgentUnit, names.AddressHolder, names.CheckUnit+"/checker") {
		used, err := n1.UnitProcessor(unit)
		processes, missing := n1.UnitProcesses(unit)
		if err != nil || missing != nil {
			c.t.Fatalf("%v", errors.Join(err, missing))
		}
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", processes[0])) // Sscan fails without it
		_, anonymous, _ := strings.Cut(string(status), "RssAnon:")
		var kilobytes float64
		if _, err := fmt.Sscan(anonymous, &kilobytes); err != nil {
			c.t.Fatalf("memory of %s: %v", unit, err)
		}
		c.t.Logf("%d groups: %s has used %v, and has %.0f kB", len(c.groups), unit, used, kilobytes)
		processor, megabytes = processor+used, megabytes+kilobytes*1024/1e6
	}

	return processor, megabytes
}

// benchGroups compares ten groups with one.
func benchGroups(ctx context.Context, choice options) (err error) {
	host := &hostTB{name: "bench"}
	defer host.finish(&err)
	clusters, random := [2]groupCluster{newGroupCluster(host, 1, choice), newGroupCluster(host, manyGroups, choice)}, rand.New(rand.NewPCG(1, 2))
	var started, answered [2][]time.Duration
	for trial := range 2 * choice.trials {
		i := trial % 2
		service, address, err := clusters[i].takeOver(ctx, random)
		if err != nil {
			return err
		}
		host.Logf("%d groups: last service after %v, last address after %v", len(clusters[i].groups), service, address)
		started[i], answered[i] = append(started[i], service), append(answered[i], address)
		clusters[i].settle(ctx)
	}
	pause(ctx, 15*time.Second) // until work of the start has ended
	extra := func() (time.Duration, float64) {
		one, small := clusters[0].cost()
		many, large := clusters[1].cost()

		return (many - one) / (manyGroups - 1), (large - small) / (manyGroups - 1)
	}
	before, _ := extra()
	pause(ctx, choice.idleWindow)
	after, memory := extra()
	takeover := func(name string, times [2][]time.Duration) figure {
		return figure{Name: name, Value: median(times[1]), Reference: median(times[0]), Against: "one group", Unit: "ms", Goal: groupTakeoverGoal, Trials: choice.trials}
	}
	printTable(os.Stdout, "ten groups with one master", []figure{
		takeover("power cut to the last service", started),
		takeover("power cut to the last address", answered),
		{Name: "private memory of each further group", Value: memory, Unit: "MB", Goal: groupMemoryGoal, Trials: 1},
		{Name: "idle CPU of each further group", Value: 100 * float64(after-before) / float64(choice.idleWindow), Unit: "% of a core", Goal: groupIdleGoal, Trials: 1},
	})

	return nil
}
