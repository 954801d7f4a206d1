package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/internal/base/async"
)

const (
	crowdedGroups = 16
	// crowdedGoal is the time for all groups to settle, and crowdedLimit that after which the benchmark gives up.
	crowdedGoal, crowdedLimit = 180 * time.Second, 240 * time.Second
	// termsScript prints the term of each group whose address the node has. It asks no agent, whose time is short.
	termsScript = `i=0; for group in "$@"; do
	if test -n "$(ip -o address show to 192.0.2.$((100 + i)))"; then
		test $group = default && . /run/cssc/role.env || . /run/cssc/groups/$group/role.env; echo $group $CSSC_TERM
	fi; i=$((i + 1))
done`
)

// benchCrowded gives each agent of a cluster with 16 groups a tenth of a core, beside the last release.
func benchCrowded(ctx context.Context, choice options) error {
	var results [2][3]float64
	for i, name := range []string{csscSystem{profile: "default"}.name(), releasedName} {
		if choice.system != "" && choice.system != name {
			continue
		}
		var err error
		if results[i], err = measureCrowded(ctx, name == releasedName, choice); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	var figures []figure
	for i, f := range []figure{
		{Name: "until all groups serve", Unit: "s", Goal: crowdedGoal.Seconds()},
		{Name: "the same after a power cut", Unit: "s", Goal: crowdedGoal.Seconds()},
		{Name: "most terms that it has cost a group", Goal: 1},
	} {
		f.Value, f.Reference, f.Against, f.Absolute, f.Trials = results[0][i], results[1][i], releasedName, true, 1
		figures = append(figures, f)
	}
	printTable(os.Stdout, "16 groups on a tenth of a core for each agent", figures)

	return nil
}

func measureCrowded(ctx context.Context, isReleased bool, choice options) (result [3]float64, err error) {
	host := &hostTB{name: "bench"}
	defer host.finish(&err)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	result = [3]float64{math.Inf(1), math.Inf(1), math.Inf(1)} // groups that do not settle miss every goal
	c := makeGroupCluster(host, crowdedGroups, "", choice)
	for _, node := range c.Members() {
		if isReleased {
			installLastRelease(host, node)
		}
		limitAgent(ctx, host, node)
	}
	begin := time.Now()
	c.Boot(host, c.Members()...)
	before, settled := c.awaitTerms(ctx)
	if before == nil {
		return result, nil
	}
	result[0] = settled.Sub(begin).Seconds()
	begin = time.Now()
	c.Members()[0].PowerCut(host)
	after, settled := c.awaitTerms(ctx)
	if after == nil {
		return result, nil
	}
	result[1], result[2] = settled.Sub(begin).Seconds(), 0
	for group, term := range before {
		result[2] = max(result[2], float64(after[group]-term))
	}
	host.Logf("the terms before and after the power cut:\n%v\n%v", before, after)

	return result, nil
}

// awaitTerms returns the terms once each group has kept its address in one of them for ten seconds, and when that began.
// It returns no terms if that does not happen.
func (c groupCluster) awaitTerms(ctx context.Context) (terms map[string]int, since time.Time) {
	for begin := time.Now(); time.Since(begin) < crowdedLimit && async.Sleep(ctx, time.Second); {
		now := map[string]int{}
		for _, node := range c.Members() {
			if !node.Running() {
				continue
			}
			text := node.Run(c.t, append([]string{"sh", "-c", termsScript, "terms"}, c.groups...)...)
			for line := range strings.Lines(text) {
				group, term, _ := strings.Cut(strings.TrimSpace(line), " ")
				now[group], _ = strconv.Atoi(term)
			}
		}
		if len(now) != len(c.groups) || !maps.Equal(now, terms) {
			terms, since = now, time.Now()
		} else if time.Since(since) >= 10*time.Second {
			return terms, since
		}
	}
	c.t.Logf("the groups have not settled in %v; these serve: %v", crowdedLimit, terms)

	return nil, since
}

// limitAgent lets the agent of a node run for 1 ms in 10. systemd in a container can do that only with version 2 of the CPU controller.
func limitAgent(ctx context.Context, t lab.TB, node *lab.Node) {
	node.WriteFile(t, "/etc/systemd/system/"+agentUnit+".d/limit.conf", "[Service]\nCPUQuota=10%\nCPUQuotaPeriodSec=10ms\n")
	group, err := os.MkdirTemp("/sys/fs/cgroup/cpu", "cssc-bench-")
	if errors.Is(err, os.ErrNotExist) {
		return
	}
	write := func(file string, value int) error {
		return os.WriteFile(group+"/"+file, []byte(strconv.Itoa(value)), 0)
	}
	if err = errors.Join(err, write("cpu.cfs_period_us", 10_000), write("cpu.cfs_quota_us", 1000)); err != nil {
		t.Fatalf("limit the agent of %s: %v", node.Name, err)
	}
	t.Cleanup(func() {
		if node.Running() {
			node.PowerCut(t)
		}
		_ = os.Remove(group) // a process may still be ending
	})
	go func() {
		for async.Sleep(ctx, 50*time.Millisecond) {
			processes, _ := node.UnitProcesses(agentUnit) // it may not run
			for _, process := range processes {
				_ = write("cgroup.procs", process)
			}
		}
	}()
}
