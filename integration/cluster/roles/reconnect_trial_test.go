//go:build integration && trials

package roles_test

import (
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestTrialReconnectStartsOver switches over, and then cuts the power of the next master in the middle of its promote.
func TestTrialReconnectStartsOver(t *testing.T) {
	f := newFollowCluster(t, 5)
	first := f.WaitStable()
	skip := f.awaitConnected(first.Master, f.Members()...)
	first.Master.Run(t, "cssc", "switchover", "--yes", "--to", first.Vice.Name)
	f.requireReconnected(skip, first.Vice, 0, f.Members()...)

	second := f.WaitStable()
	skip, rest := len(f.lines()), f.Spares(second)
	f.hold(second.Vice, "promote-2")
	endReconnect := f.hold(rest[0], "reconnect-1")
	f.Fault("power cut of the master, and of its successor during promote")
	second.Master.PowerCut(t)
	f.await(skip, reconnectLine("begin", rest[0], second.Vice, 1, failoverFlags))
	second.Vice.PowerCut(t)
	third := f.WaitRoles(rest...)
	f.await(skip, reconnectLine("begin", rest[0], third.Master, 1, failoverFlags))
	endReconnect()
	f.requireReconnected(skip, third.Master, failoverFlags, rest...)
	for _, node := range rest {
		if slices.Contains(f.lines(), reconnectLine("begin", node, second.Vice, 2, failoverFlags)) {
			t.Errorf("%s has reconnected to a level that %s has not reached", node.Name, second.Vice.Name)
		}
		f.await(skip, peerLine(node, second.Master, "lost"), peerLine(node, second.Vice, "lost"))
	}
	if slices.Contains(f.lines(), reconnectLine("end", rest[0], second.Vice, 1, failoverFlags)) {
		t.Errorf("the call for %s was not canceled", second.Vice.Name)
	}
	f.HealNetwork()
}

// TestTrialNodeChangesAreExact requires no call for restarts of agents and short cuts of a link. A long cut, a reboot and a
// loss while the agent is down each cause exactly their calls.
func TestTrialNodeChangesAreExact(t *testing.T) {
	f := newFollowCluster(t, 4)
	roles := f.WaitStable()
	watcher, subject := f.Spares(roles)[0], f.Spares(roles)[1]
	skip := f.awaitConnected(roles.Master, f.Members()...)
	var events []string
	expect := func(more ...string) {
		t.Helper()
		events = append(events, more...)
		for _, node := range f.Without(subject) {
			var want []string
			for _, event := range events {
				want = append(want, peerLine(node, subject, event))
			}
			f.requirePeerLines(skip, node, want...)
		}
	}
	for _, node := range f.Members() {
		node.Run(t, "systemctl", "restart", harness.AgentUnit)
		f.WaitStable()
	}
	for range 5 {
		f.Isolate(t, subject)
		f.SleepLeases(0.5)
		f.Heal(t)
		f.SleepLeases(0.5)
	}
	f.SleepLeases(6) // beyond the time that a restarted agent has to find the nodes
	expect()
	f.requirePeerLines(skip, subject)

	f.Isolate(t, subject)
	expect("lost")
	f.Heal(t)
	expect("joined")
	f.WaitStable()

	subject.Run(t, "cssc", "shutdown", "--poweroff", "--yes", "--no-wait")
	expect("left")
	subject.WaitExit(t)
	f.Boot(t, subject)
	expect("joined")
	f.WaitStable()

	subject.PowerCut(t)
	f.Boot(t, subject)
	expect("lost", "joined")
	f.WaitStable()

	watcher.Signal(t, harness.AgentUnit, "STOP")
	subject.PowerCut(t)
	watcher.Signal(t, harness.AgentUnit, "KILL")
	expect("lost")
	f.SleepLeases(6)
	expect()
}
