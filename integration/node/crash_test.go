//go:build integration

package node_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestKilledAgentResumesExactly sends SIGKILL at random times of init and of shut. The next agent continues:
// every callback is invoked and answered once, every member started and stopped once, all in order. CSSC_SEED
// repeats a run.
func TestKilledAgentResumesExactly(t *testing.T) {
	t.Parallel()
	killAgentInSequences(t, 3)
}

// killAgentInSequences kills the agent so many times in init and in shut, on each suite.
func killAgentInSequences(t *testing.T, kills int) {
	t.Helper()
	seed := harness.Seed(t)
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		random := rand.New(rand.NewPCG(seed, 0))
		n.InstallCallback("early", "init:1", "init:3=slow:50ms", "shut:0", "shut:last=slow:50ms")
		n.InstallMember("a1", "cssc-init-1.target")
		n.InstallMember("a2", "cssc-init-2.target")
		n.InstallMember("a3", "cssc-init-3.target")
		n.InstallMember("z", "cssc-init-last.target")
		n.InstallOneshot("bye", "cssc-shut-1.target")
		n.BootUp()
		shutTime := timed(n, "down", "cssc", "shutdown", "--noboot", "--yes", "--no-wait")
		initTime := timed(n, "up", "cssc", "start", "--no-wait")
		for round := range kills {
			n.ClearServiceLog()
			killDuring(n, random, shutTime, "cssc", "shutdown", "--noboot", "--yes", "--no-wait")
			n.Await("State", "down")
			afterShut(n, round)
			n.ClearServiceLog()
			killDuring(n, random, initTime, "cssc", "start", "--no-wait")
			n.Await("State", "up")
			afterInit(n, round)
		}
	})
}

// timed runs a command and returns the time until the node has the state.
func timed(n *harness.Node, state string, argv ...string) time.Duration {
	n.T.Helper()
	begin := time.Now()
	n.Run(n.T, argv...)
	n.Await("State", state)

	return time.Since(begin)
}

// killDuring kills the agent at a random moment after the command has been accepted.
func killDuring(n *harness.Node, random *rand.Rand, span time.Duration, argv ...string) {
	n.T.Helper()
	pid := n.MainPID(harness.AgentUnit)
	n.Run(n.T, argv...)
	<-time.After(time.Duration(random.Int64N(int64(span)))) // the delay is the test's input
	n.Run(n.T, "kill", "-KILL", pid)
}

func afterInit(n *harness.Node, round int) {
	n.T.Helper()
	requireOnce(n, round, "early begin init:1", "early end init:1", "early begin init:3", "early end init:3",
		"a1 start", "a2 start", "a3 start", "z start")
	n.RequireOrder(
		harness.Group("early end init:1", "a1 start"),
		harness.Group("a2 starting"), harness.Group("a2 start"),
		harness.Group("early begin init:3", "early end init:3", "a3 starting", "a3 start"),
		harness.Group("z starting"), harness.Group("z start"),
	)
}

func afterShut(n *harness.Node, round int) {
	n.T.Helper()
	requireOnce(n, round, "early begin shut:0", "early end shut:0", "early begin shut:last", "early end shut:last",
		"a1 stop", "a2 stop", "a3 stop", "z stop", "bye start")
	n.RequireOrder(harness.Group("z stop"), harness.Group("a3 stopping"), harness.Group("a3 stop"), harness.Group("a2 stopping"), harness.Group("a2 stop"), harness.Group("a1 stopping"), harness.Group("a1 stop"))
	n.RequireOrder(harness.Group("early end shut:0"), harness.Group("z stopping"), harness.Group("bye start"), harness.Group("a1 stop"), harness.Group("early begin shut:last"), harness.Group("early terminated"))
}

// requireOnce fails unless the service log has each line exactly once.
func requireOnce(n *harness.Node, round int, words ...string) {
	n.T.Helper()
	lines := n.ServiceLog()
	for _, one := range words {
		if got := harness.Count(lines, one); got != 1 {
			n.T.Fatalf("%s, round %d: got %q %d times, want once; story: %q", n.Suite, round, one, got, lines)
		}
	}
}

// TestRestartsAroundTheAgentLoseNothing runs daemon-reload, daemon-reexec and a restart of the bus during a
// level.
func TestRestartsAroundTheAgentLoseNothing(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.InstallMemberWith("slow", "cssc-init-1.target", "ExecStartPre=/bin/sh -c 'until test -e /etc/go; do sleep 0.1; done'")
		n.InstallMember("after", "cssc-init-2.target")
		n.PowerOn(t)
		n.Await("Level", "1")
		n.Run(t, "systemctl", "daemon-reload")
		n.Run(t, "systemctl", "daemon-reexec")
		n.Run(t, "systemctl", "restart", "dbus.service")
		n.Await("Level", "1")
		n.RequireNever("after starting")
		n.WriteFile(t, "/etc/go", "")
		n.Await("State", "up")
		n.RequireOrder(harness.Group("slow start"), harness.Group("after starting"), harness.Group("after start"))
		requireOnce(n, 0, "slow start", "after start")
	})
}
