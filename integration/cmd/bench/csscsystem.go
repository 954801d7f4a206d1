package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// releasedName is the system that compares the last release with cssc-default.
const releasedName = "cssc-released"

// csscSystem is cssc with one of its profiles.
type csscSystem struct {
	profile string
	// takeoverGoal is the goal for the median of a takeover.
	takeoverGoal time.Duration
	// tables are added to the configuration.
	tables string
	// isReleased selects the last release.
	isReleased bool
}

func (c csscSystem) name() string {
	if c.isReleased {
		return releasedName
	}

	return "cssc-" + c.profile
}

func (c csscSystem) daemon() (unit, program string) { return agentUnit, "/usr/sbin/cssc-agent" }

func (c csscSystem) goal() time.Duration { return c.takeoverGoal }

func (c csscSystem) build(t lab.TB, size int) *lab.Lab {
	cluster := lab.NewCluster(t, lab.ClusterConfig{
		Size: size, Mastership: fmt.Sprintf("profile = %q\nflap_limit = 0\n", c.profile), More: c.tables,
	})
	for _, node := range cluster.Members() {
		if c.isReleased {
			installLastRelease(t, node)
		}
		equip(t, node, "", "cssc-master-0.target")
	}

	return cluster.Lab
}

// waitReady waits until all nodes are up and agree, with a vice, and the master's recorder runs.
func (c csscSystem) waitReady(ctx context.Context, f *cluster) (*lab.Node, error) {
	var first lab.View
	for i, node := range f.Nodes() {
		view, err := node.View(ctx)
		if err != nil {
			return nil, err
		}
		if i == 0 {
			first = view
		}
		if view.State != "up" || view.Sequence != "" || view.Headless || view.Master == "" || view.Vice == "" ||
			view.Master != first.Master || view.Vice != first.Vice || view.Term != first.Term {
			return nil, fmt.Errorf("node %s is not at rest: %+v", node.Name, view)
		}
	}
	master, err := f.leading()
	if err == nil && master.Name != first.Master {
		err = fmt.Errorf("the recorder runs on %s, the master is %s", master.Name, first.Master)
	}

	return master, err
}

func (c csscSystem) handOver(t lab.TB, node *lab.Node) { node.Run(t, "cssc", "lock", "--yes") }

func (c csscSystem) restore(t lab.TB, node *lab.Node) { node.Run(t, "cssc", "unlock") }

// stopDaemon also stops the recorders, because the end of the agent stops no service.
func (c csscSystem) stopDaemon(t lab.TB, node *lab.Node) {
	node.Run(t, "sh", "-c", "systemctl stop "+agentUnit+"; systemctl stop "+guardUnit+
		"; systemctl stop 'cssc-*.target' "+leadUnit+"; rm -rf /run/cssc/*")
}

func (c csscSystem) clearState(t lab.TB, node *lab.Node) {
	node.Run(t, "sh", "-c", "rm -rf /var/lib/cssc/*")
}

// vacancy returns the time without a master during a handover by the agents' journals, from the release of
// the term to the first message of the next master. Nodes share the kernel's clock. ok is false if a message
// is missing.
func (c csscSystem) vacancy(f *cluster, since time.Time) (vacant time.Duration, ok bool) {
	message, err := f.journals(since)
	if err != nil {
		return 0, false
	}
	var released, elected time.Time
	for _, one := range message {
		switch {
		case !strings.Contains(one.text, "role changed by election"):
		case strings.Contains(one.text, `reason="released`) || strings.Contains(one.text, "reason=released"):
			released = earlier(released, one.at)
		case strings.Contains(one.text, "role=master "):
			elected = earlier(elected, one.at)
		}
	}

	return elected.Sub(released), !released.IsZero() && !elected.IsZero()
}

func earlier(one, other time.Time) time.Time {
	if one.IsZero() || other.Before(one) {
		return other
	}

	return one
}

// guardUnit is the unit of the guard.
const guardUnit = "cssc-guard.service"
