//go:build integration

package timing_test

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestGuardTerminatesMembersAfterLeaseEnd writes a lease and does not renew it, with one fault after the
// other. The member ignores SIGTERM and restarts at once. Its last heartbeat is older than the end of the
// lease, and it is not started again. A member without a process is stopped too.
func TestGuardTerminatesMembersAfterLeaseEnd(t *testing.T) { // not parallel: it uses every processor
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		g := fixture.NewGuardNode(n, fixture.HeartbeatFile)
		t.Logf("%s: the guard is %s", n.Suite, strings.TrimSpace(n.Run(t, "systemctl", "show", "-P", "StatusText", "cssc-guard.service")))
		for _, fault := range guardFaults() {
			g.StartMembers()
			r := g.Lease("once", fixture.TrialLease)
			undo := fault.make(g)
			func() {
				defer undo()
				g.WaitMembersEnd(fault.name, r)
			}()
		}
		stopAgentAndGuard(g)
		requireSmallMemory(g)
	})
}

type guardFault struct {
	name string
	// make causes a fault and returns the function that repairs it.
	make func(g fixture.GuardNode) (undo func())
}

func guardFaults() []guardFault {
	signal := func(word, unit string) func(g fixture.GuardNode) func() {
		return func(g fixture.GuardNode) func() {
			pid := g.MainPID(unit)
			g.Run(g.T, "kill", "-"+word, pid)

			return func() { _, _, _ = g.Exec("kill", "-CONT", pid) }
		}
	}
	services := func(number int, lines string, argv ...string) func(g fixture.GuardNode) func() {
		return func(g fixture.GuardNode) func() {
			var names []string
			for i := range number {
				names = append(names, fmt.Sprintf("fault-%d-%d.service", time.Now().UnixNano(), i))
				g.Run(g.T, append([]string{"systemd-run", "-q", "--unit=" + names[i], "-p", lines}, argv...)...)
			}

			return func() { _, _, _ = g.Exec(append([]string{"systemctl", "kill", "-s", "KILL"}, names...)...) }
		}
	}

	return []guardFault{
		{"nothing is wrong with the guard", func(fixture.GuardNode) func() { return func() {} }},
		{"SIGKILL of the guard", signal("KILL", "cssc-guard.service")},
		{"SIGSTOP of the guard", signal("STOP", "cssc-guard.service")},
		{"SIGSTOP of dbus-daemon", signal("STOP", "dbus.service")},
		{"PID 1 reloads all the time", services(1, "Type=exec", "/bin/sh", "-c", "while :; do systemctl daemon-reload; done")},
		{"every processor used up, nice -20", services(4, "Type=exec", "/usr/bin/probe", "spin")},
	}
}

// stopAgentAndGuard stops the agent that renews, and the guard, at the same time.
func stopAgentAndGuard(g fixture.GuardNode) {
	g.T.Helper()
	g.StartMembers()
	g.Run(g.T, "systemd-run", "-q", "--unit=renewer", "-p", "StandardOutput=file:/run/renewals", "/usr/bin/probe", "lease", harness.LeaseFile, "renew", fixture.TrialLease)
	lab.Eventually(g.T, fixture.GuardLimit, "the agent has renewed for more than a lease", func() error {
		if n := strings.Count(g.ReadFile(g.T, "/run/renewals"), "\n"); n < 16 {
			return fmt.Errorf("%d renewals", n)
		}

		return nil
	})
	if g.LastHeartbeat() == 0 || !g.Active("stubborn.service") {
		g.T.Errorf("%s: the member died while its lease was renewed", g.Suite)
	}
	g.Run(g.T, "kill", "-STOP", g.MainPID("renewer.service"), g.MainPID("cssc-guard.service"))
	r := g.Lease("show", "-") // the last written lease, which need not be the last one in the file
	lab.Eventually(g.T, fixture.GuardLimit, "the member is gone", func() error {
		if g.Active("stubborn.service") {
			return errors.New("it is active")
		}

		return nil
	})
	g.Run(g.T, "systemctl", "kill", "-s", "KILL", "renewer.service")
	g.WaitMembersEnd("SIGSTOP of agent and guard together", r)
}

// requireSmallMemory bounds the memory of the guard.
func requireSmallMemory(g fixture.GuardNode) {
	g.T.Helper()
	status := g.Run(g.T, "cat", "/proc/"+g.MainPID("cssc-guard.service")+"/status")
	match := regexp.MustCompile(`VmRSS:\s+(\d+) kB`).FindStringSubmatch(status)
	if kilobytes, err := strconv.Atoi(match[1]); err != nil || kilobytes > 8*1024 {
		g.T.Errorf("%s: the guard has %s kB, want at most 8 MiB", g.Suite, match[1])
	}
	g.T.Logf("%s: the guard has %s kB resident", g.Suite, match[1])
}
