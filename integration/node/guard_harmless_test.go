//go:build integration

package node_test

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// slowStopAgent is a resource agent with a daemon of another user. Its stop leaves the daemon alone and waits for /run/may-stop.
const slowStopAgent = `#!/bin/sh
case $1 in
meta-data) echo '<resource-agent name="slow"><parameters/><actions><action name="start" timeout="100s"/>
<action name="stop" timeout="100s"/><action name="monitor" timeout="100s" interval="100s"/></actions></resource-agent>';;
start) mkfifo /run/may-stop; setsid setpriv --reuid 65534 sleep 7001 >/dev/null 2>&1 & ;;
stop) echo begin >>/run/stops; cat /run/may-stop && echo end >>/run/stops; rm /run/may-stop;;
monitor) test -e /run/may-stop || exit 7;;
esac
`

// awaitMessage waits for a message of the guard in this boot.
func awaitMessage(g fixture.GuardNode, pattern string) {
	g.T.Helper()
	lab.Eventually(g.T, fixture.GuardLimit, "the guard logs "+pattern, func() error {
		if journal := g.Journal(g.T, "-b", "-u", "cssc-guard"); !regexp.MustCompile(pattern).MatchString(journal) {
			return errors.New(journal)
		}

		return nil
	})
}

// awaitShell waits until a shell command succeeds.
func awaitShell(g fixture.GuardNode, command string) {
	g.T.Helper()
	lab.Eventually(g.T, fixture.GuardLimit, command, func() error {
		if output, code, err := g.Exec("sh", "-c", command); err != nil || code != 0 {
			return errors.Join(fmt.Errorf("exit status %d: %s", code, output), err)
		}

		return nil
	})
}

// holdLongLease records a lease of 30 minutes with self_fence, under which the guard polls too seldom for any test. end ends it
// as the agent does when it learns of a newer term, and leaves a record of the given length.
func holdLongLease(g fixture.GuardNode, term uint64) (end func(length time.Duration)) {
	g.T.Helper()
	const long = int64(30 * time.Minute)
	writer, err := lease.Open(fmt.Sprintf("/proc/%d/root%s", g.PID(), harness.LeaseFile))
	if err != nil {
		g.T.Fatal(err)
	}
	var clock lease.Clock
	writer.Write(lease.Record{Until: long})
	awaitShell(g, "systemctl show -P WatchdogUSec cssc-guard | grep -x 10min")
	now := clock.Now()
	writer.Write(lease.Record{Term: term, Held: true, SelfFence: true, From: now, Until: now + long, KillAt: now + long - 1e9})
	g.WriteFile(g.T, harness.MasterFile, "")

	return func(length time.Duration) {
		now := clock.Now()
		writer.Write(lease.Record{Term: term, Held: true, SelfFence: true, From: now - int64(length), Until: now, KillAt: now})
		_ = writer.Close()
	}
}

// TestGuardEndsWhatItMustAndNoMore ends two leases early, with self_fence. The first ends during the stop of a resource: its daemon
// dies, and the stop completes without starting over. The second ends a former member, after a restart of the guard.
func TestGuardEndsWhatItMustAndNoMore(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.WriteScript(t, "/usr/lib/ocf/resource.d/lab/slow", slowStopAgent)
		n.WriteFile(t, "/etc/cssc/conf.d/slow.toml", "[[resource]]\nname = \"slow\"\nagent = \"ocf:lab:slow\"\n")
		for i, name := range []string{"former", "earlier", "later"} {
			n.WriteFile(t, "/etc/systemd/system/"+name+".service",
				fmt.Sprintf("[Service]\nType=exec\nExecStart=sleep 800%d\n[Install]\nWantedBy=cssc-master.target\n", i))
		}
		g := fixture.NewGuardNode(n, fixture.HeartbeatFile)

		end := holdLongLease(g, 1)
		n.Run(t, "sh", "-ec", "systemctl enable earlier; systemctl start cssc-resource@slow; systemctl stop --no-block cssc-resource@slow")
		awaitShell(g, "pgrep -fx 'sleep 7001' && pgrep -fx 'cat /run/may-stop' && grep earlier /run/cssc/guard-members")
		end(time.Second)
		awaitShell(g, "! pgrep -fx 'sleep 7001'")
		awaitMessage(g, "all members of the master have ended: term=1")
		n.Run(t, "sh", "-ec", "echo >/run/may-stop; systemctl stop cssc-resource@slow; systemctl disable earlier")
		if got := n.ReadFile(t, "/run/stops"); got != "begin\nend\n" {
			t.Errorf("%s: the agent's stop has recorded %q, want one complete run", n.Suite, got)
		}

		end = holdLongLease(g, 2)
		n.Run(t, "sh", "-ec", "systemctl enable --now former; systemctl start earlier")
		awaitShell(g, "grep former /run/cssc/guard-members")
		n.Run(t, "sh", "-ec", "systemctl disable former; systemctl restart cssc-guard; systemctl enable later")
		awaitShell(g, "grep later /run/cssc/guard-members && pgrep -fx 'sleep 8000'")
		end(10 * time.Second)
		awaitShell(g, "! pgrep -fx 'sleep 8000'")
		awaitMessage(g, "all members of the master have ended: term=2")
		if !n.Active("earlier.service") {
			t.Errorf("%s: the guard has ended a unit that was a member only in an earlier term", n.Suite)
		}
		requireNoSurvivor(g)
	})
}

func requireNoSurvivor(g fixture.GuardNode) {
	g.T.Helper()
	if journal := g.Journal(g.T, "-u", "cssc-guard"); strings.Contains(journal, "still runs without a lease") {
		g.T.Errorf("%s: the guard reports a survivor:\n%s", g.Suite, journal)
	}
}
