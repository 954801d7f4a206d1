package clusterops

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/cssc-ha/cssc/levels"
)

// checkInvariants checks after each event that at most one permit is in use. Failures are exempt, since a
// permit is not a lease.
func (w *world) checkInvariants() {
	if w.faulty {
		return
	}
	if busy := w.busy(); len(busy) > 1 {
		w.fatal("%v have permits at the same time", busy)
	}
}

func (w *world) downCount() int {
	down := 0
	for _, n := range w.nodes {
		if !n.voting() {
			down++
		}
	}

	return down
}

// askCluster sends a request for a cluster-wide operation to the master.
func (w *world) askCluster(kind levels.OperationKind, mode levels.Mode) error {
	master := w.node(w.master)
	if master == nil || master.machine == nil {
		return levels.ErrTryAgain
	}
	result := master.machine.Step(w.now, ClusterOperationRequested{Request: levels.OperationRequested{Kind: kind, Mode: mode, By: "uid 0"}, Number: 1_000_000})
	for _, action := range result.Actions {
		master.carryOut(action)
	}

	return result.Err
}

// runUntilIdle runs until no operation is in progress, at most 40 minutes of simulated time.
func (w *world) runUntilIdle() {
	for range 40 * 60 {
		w.run(time.Second)
		idle := true
		for _, n := range w.nodes {
			idle = idle && n.running == nil && n.plan == nil &&
				(n.machine == nil || n.machine.plan == nil && len(n.machine.ownRequests) == 0 && len(n.machine.peerRequests) == 0)
		}
		if idle {
			return
		}
	}
	text := ""
	for _, n := range w.nodes {
		if n.machine != nil {
			text += n.machine.Describe()
		}
		text += fmt.Sprintf("%s: on %t, left %t, %v, running %v, plan %v\n", n.id, n.on, n.left, n.state, n.running, n.plan)
	}
	w.fatal("an operation does not end:\n%s", text)
}

// Goal: at most one operation has a permit at any time, also during changes of master.
// Method: random operations on random nodes, with late gossip and without failures.
func TestOnePermitAtATime(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		w := newSim(t, 3+2*rapid.IntRange(0, 1).Draw(t, "size"))
		kinds := []levels.OperationKind{
			levels.OperationShutdown, levels.OperationDisqualify, levels.OperationQualify, levels.OperationSwitchover,
		}
		for range 12 {
			n := w.nodes[w.choose(len(w.nodes), "node")]
			if n.machine != nil && n.voting() {
				r := levels.OperationRequested{Kind: kinds[w.choose(len(kinds), "kind")], By: "uid 0"}
				if r.Kind == levels.OperationShutdown {
					r.Mode = levels.ModeReboot
				}
				w.trace("%v requested on %s", r.Kind, n.id)
				n.request(r, "", nil)
			}
			w.run(time.Duration(w.choose(40, "pause")) * 100 * time.Millisecond)
		}
		w.runUntilIdle()
	})
}

// Goal: a rolling reboot of a healthy cluster restarts every node once, one at a time.
// Method: random lock requests during the reboot.
func TestRollingRebootRebootsOneNodeAtATime(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		w := newSim(t, 3+rapid.IntRange(0, 2).Draw(t, "size"))
		if err := w.askCluster(levels.OperationRollingReboot, levels.ModeNone); err != nil {
			w.fatal("request: %v", err)
		}
		for range 300 {
			w.run(time.Second / 2)
			if w.downCount() > 1 {
				w.fatal("two nodes are down")
			}
			if n := w.nodes[w.choose(len(w.nodes), "node")]; w.choose(10, "ask") == 0 && n.machine != nil {
				n.request(levels.OperationRequested{Kind: levels.OperationDisqualify, By: "uid 7"}, "", nil)
			}
			if w.done > 0 {
				break
			}
		}
		if w.failed > 0 {
			w.fatal("the operation failed")
		}
		w.runUntilIdle()
		for _, n := range w.nodes {
			if n.boot != 2 {
				w.fatal("%s is in boot %d, want every node rebooted once", n.id, n.boot)
			}
		}
	})
}

// Goal: a cluster shutdown stops the master's services first and the vice after the spares, and the master keeps its
// role until then.
// Method: the order of the shutdowns is checked in clusters of two to seven nodes.
func TestClusterShutdownEndsWithTheMaster(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		w := newSim(t, 2+rapid.IntRange(0, 5).Draw(t, "size"))
		modes := []levels.Mode{levels.ModePoweroff, levels.ModeReboot, levels.ModeHalt}
		vice := w.vice()
		if err := w.askCluster(levels.OperationClusterShutdown, modes[w.choose(len(modes), "mode")]); err != nil {
			w.fatal("request: %v", err)
		}
		for w.done+w.failed == 0 {
			w.run(50 * time.Millisecond)
			for _, n := range w.nodes {
				stopping := n.state != levels.StateUp
				if n.id == vice && stopping {
					w.stopped("the vice is stopping", vice, "n1")
				}
				if master := w.node("n1"); n != master && stopping && master.running != nil && !master.running.isDemoted {
					w.fatal("%s is stopping before the services of the master", n.id)
				}
			}
			if w.master != "n1" {
				w.stopped("the master has lost its role", "n1")
			}
		}
		if w.failed > 0 {
			w.fatal("the operation failed")
		}
		w.runUntilIdle()
	})
}

// stopped requires that all nodes have stopped, except the given ones.
func (w *world) stopped(what string, except ...levels.NodeID) {
	for _, n := range w.nodes {
		excepted := false
		for _, id := range except {
			excepted = excepted || n.id == id
		}
		if !excepted && n.boot == 1 && n.voting() && n.state != levels.StateLeaving {
			w.fatal("%s, and %s is %v", what, n.id, n.state)
		}
	}
}

// Goal: a cluster-wide operation ends exactly once, whatever fails.
// Method: power failures and agent restarts at random times.
func TestEveryOperationEndsAfterFailures(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		w := newSim(t, 3+2*rapid.IntRange(0, 1).Draw(t, "size"))
		kinds := []levels.OperationKind{levels.OperationRollingReboot, levels.OperationClusterShutdown}
		kind := kinds[w.choose(2, "kind")]
		mode := levels.ModeNone
		if kind == levels.OperationClusterShutdown {
			mode = levels.ModeReboot
		}
		if err := w.askCluster(kind, mode); err != nil {
			w.fatal("request: %v", err)
		}
		for range 1 + w.choose(3, "deaths") {
			w.run(time.Duration(w.choose(400, "moment")) * 100 * time.Millisecond)
			n := w.nodes[w.choose(len(w.nodes), "who")]
			if w.choose(2, "how") == 0 && n.on {
				n.die()
			} else {
				n.restart()
			}
		}
		w.runUntilIdle()
		if w.done+w.failed != 1 {
			w.fatal("ended %d times", w.done+w.failed)
		}
	})
}
