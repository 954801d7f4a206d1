package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// releaseGoal allows this tree to be a tenth slower than the last release.
const releaseGoal = 1.1

// benchRelease measures this tree and the last release in turn.
func benchRelease(ctx context.Context, choice options) error {
	rounds := (choice.trials + 3) / 4
	atInit, initErr := compareWithRelease(ctx, "1,000 init callbacks", rounds, nodeTimer("callbacks"))
	// The agent keeps more state for a service. A service cannot time init, because the shutdown before it would stop the service.
	atPromote, promoteErr := compareWithRelease(ctx, "1,000 promote callbacks of a service", rounds, nodeTimer("promote", "systemd-run", "--quiet", "--pipe"))
	takeover, err := compareWithRelease(ctx, "power cut to next master", choice.trials, takeoverTimer)
	if err = errors.Join(initErr, promoteErr, err); err != nil {
		return err
	}
	printTable(os.Stdout, "this tree and the last release", []figure{atInit, atPromote, takeover})

	return nil
}

// newTimer boots nodes of one version, and returns the function that measures one trial on them.
type newTimer func(ctx context.Context, host *hostTB, isReleased bool) func() (time.Duration, error)

func compareWithRelease(ctx context.Context, name string, trials int, timer newTimer) (result figure, err error) {
	host := &hostTB{name: "bench"}
	defer host.finish(&err)
	result = figure{Name: name, Against: lab.LastRelease, Unit: "ms", Goal: releaseGoal, Trials: trials}
	result.Value, result.Reference, err = alternate(trials, timer(ctx, host, false), timer(ctx, host, true))

	return result, err
}

// nodeTimer takes the median of a measurement on one node as a trial. Its arguments are those of measure.
func nodeTimer(only string, wrapper ...string) newTimer {
	return func(ctx context.Context, host *hostTB, isReleased bool) func() (time.Duration, error) {
		node := newBenchNode(host, lab.Bookworm)
		if isReleased {
			installLastRelease(host, node)
		}
		node.Boot(host)

		return func() (time.Duration, error) {
			figures, err := measure(ctx, node, only, wrapper...)
			if err != nil {
				return 0, err
			}

			return time.Duration(figures[0].Value * float64(time.Millisecond)), nil
		}
	}
}

// takeoverTimer gives each node a service with callbacks, which the agent must track during the takeover.
func takeoverTimer(ctx context.Context, host *hostTB, isReleased bool) func() (time.Duration, error) {
	f := newCluster(ctx, host, csscSystem{profile: "default", isReleased: isReleased}, 3)
	for _, node := range f.Nodes() {
		node.WriteFile(host, "/etc/systemd/system/store.service", "[Unit]\nAfter=dbus.service\n[Service]\nType=notify\n"+
			"ExecStart=/usr/bin/cssc run-callback --component store --promote 3 --demote 7 -- true\n[Install]\nWantedBy=cssc-init-0.target\n")
		node.Run(host, "systemctl", "enable", "--now", "store.service")
	}
	powerCut, random := faults()[0], rand.New(rand.NewPCG(1, 3))

	return func() (time.Duration, error) {
		one, err := f.try(ctx, powerCut, random)
		if err == nil && one.taken == 0 {
			err = errors.New("no node has taken over from the master of " + f.system.name())
		}
		fmt.Fprintf(os.Stderr, "%s: takeover in %v\n", f.system.name(), one.taken)

		return one.taken, err
	}
}

func installLastRelease(t lab.TB, node *lab.Node) {
	tree, err := lab.CommitTree(lab.LastRelease)
	if err != nil {
		t.Fatalf("build %s: %v", releasedName, err)
	}
	node.InstallFrom(t, tree)
}
