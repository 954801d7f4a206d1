package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/lab"
)

// pairFaultTime is how long a fault lasts that does not end with a takeover.
const pairFaultTime = 6 * time.Second

// availablePair is cssc on two nodes with two_node = "available".
type availablePair struct{ csscSystem }

func (availablePair) build(t lab.TB, size int) *lab.Lab {
	cluster := lab.NewCluster(t, lab.ClusterConfig{
		Size: size, Mastership: "two_node = \"available\"\n", More: fmt.Sprintf("[[address]]\nip = \"%s/24\"\n", sharedAddress),
	})
	for _, node := range cluster.Members() {
		equip(t, node, "", "cssc-master-0.target")
	}

	return cluster.Lab
}

func (p availablePair) waitReady(ctx context.Context, f *cluster) (*lab.Node, error) {
	return fencedPair{csscSystem: p.csscSystem}.waitReady(ctx, f)
}

// pairFault is a fault of two nodes. The time without an answer counts from the return of strike; heal follows the first answer.
type pairFault struct {
	name         string
	strike, heal func(ctx context.Context, f *cluster, master, other *lab.Node)
}

func pairFaults() []pairFault {
	const closed lab.Firewall = "meta l4proto { tcp, udp } th dport 7946 drop; meta l4proto vrrp drop"
	boot := func(_ context.Context, f *cluster, master, _ *lab.Node) { f.Heal(f.t); master.Boot(f.t) }
	powerCut := func(f *cluster, node *lab.Node) { f.Isolate(f.t, node); node.PowerCut(f.t) } // see addressFaults

	return []pairFault{
		{"power", func(_ context.Context, f *cluster, master, _ *lab.Node) { powerCut(f, master) }, boot},
		{
			"cable", func(_ context.Context, f *cluster, master, _ *lab.Node) { master.PullCable(f.t, lab.First) },
			func(_ context.Context, f *cluster, master, _ *lab.Node) { master.PlugCable(f.t, lab.First) },
		},
		{
			"port", func(_ context.Context, f *cluster, master, other *lab.Node) {
				master.SetFirewall(f.t, closed)
				other.SetFirewall(f.t, closed)
			},
			func(ctx context.Context, f *cluster, master, other *lab.Node) {
				pause(ctx, pairFaultTime)
				master.SetFirewall(f.t, lab.NoFirewall)
				other.SetFirewall(f.t, lab.NoFirewall)
			},
		},
		{"switch", func(ctx context.Context, f *cluster, master, other *lab.Node) {
			master.PullCable(f.t, lab.First)
			other.PullCable(f.t, lab.First)
			pause(ctx, pairFaultTime)
			master.PlugCable(f.t, lab.First)
			other.PlugCable(f.t, lab.First)
		}, func(context.Context, *cluster, *lab.Node, *lab.Node) {}},
		{"blackout", func(_ context.Context, f *cluster, master, other *lab.Node) {
			powerCut(f, master)
			other.PowerCut(f.t)
			other.PowerOn(f.t)
		}, boot},
	}
}

// benchAvailable compares two ordinary machines with keepalived. Both clusters run at the same time.
func benchAvailable(ctx context.Context, choice options) (failed error) {
	var figures []figure
	for _, what := range pairFaults() {
		if choice.fault != "" && choice.fault != what.name {
			continue
		}
		var results [2]addressTrials
		var errs [2]error
		var running sync.WaitGroup
		for i, s := range []system{availablePair{csscSystem{profile: "available"}}, keepalived{advert: time.Second}} {
			running.Go(func() { results[i], errs[i] = measurePair(ctx, s, what, choice.trials) })
		}
		running.Wait()
		failed = errors.Join(failed, errs[0], errs[1])
		ms := func(all []time.Duration, percent int) float64 { return float64(quantile(all, percent).Milliseconds()) }
		figures = append(figures, figure{
			Name: what.name + ", without an answer", Value: ms(results[0].silences, 50), Reference: ms(results[1].silences, 50),
			Against: "keepalived", Unit: "ms", Share: true, Trials: choice.trials,
		}, figure{
			Name: what.name + ", on two nodes at most", Value: ms(results[0].shared, 100), Reference: ms(results[1].shared, 100),
			Against: "keepalived", Unit: "ms", Absolute: true, Trials: choice.trials,
		})
	}
	printTable(os.Stdout, `two_node = "available"`, figures)

	return failed
}

func measurePair(ctx context.Context, s system, what pairFault, count int) (result addressTrials, err error) {
	host := &hostTB{name: "bench"}
	defer host.finish(&err)
	f, random := newCluster(ctx, host, s, 2), rand.New(rand.NewPCG(1, 2))
	stop := f.watchAddress(ctx)
	var trials []trial
	for len(trials) < count && err == nil {
		master := f.waitReady(ctx)
		other := f.Nodes()[1-slices.Index(f.Nodes(), master)]
		pause(ctx, time.Duration(random.Int64N(int64(jitter))))
		what.strike(ctx, f, master, other)
		one := trial{master: master.Name, struck: now()}
		err = lab.Await(ctx, takeoverTimeout, func() error {
			conn, err := f.DialTCP(sharedAddress+":9000", time.Second/4)
			if err != nil {
				return err
			}

			return conn.Close()
		})
		pause(ctx, faultOverrun)
		what.heal(ctx, f, master, other)
		pause(ctx, pairFaultTime) // a second master may need that long to appear
		f.waitReady(ctx)
		one.ready = now()
		trials = append(trials, one)
	}
	answers, owners, failed := stop()
	for _, one := range trials {
		since := slices.DeleteFunc(slices.Clone(answers), func(a history.Answer) bool { return a.Received <= one.struck })
		silence, shared := longestSilence(since, one, false), longestShared(owners, one)
		fmt.Fprintf(os.Stderr, "%s, %s: without an answer %v, on two nodes %v\n", s.name(), what.name, silence, shared)
		result.silences, result.shared = append(result.silences, silence), append(result.shared, shared)
	}

	return result, errors.Join(err, failed)
}
