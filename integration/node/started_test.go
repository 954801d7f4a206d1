//go:build integration

package node_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// startedServices are the services that the members of installTriggers start. They are no members themselves.
func startedServices() []string {
	return []string{"job.service", "drop.service", "door.service", "each@.service"}
}

// installTriggers adds a timer, a path, and sockets of both kinds to the master's targets.
func installTriggers(n *harness.Node) {
	n.T.Helper()
	for _, name := range startedServices() {
		record := "/usr/bin/probe record " + harness.StoryFile + " " + name
		n.WriteFile(n.T, "/etc/systemd/system/"+name,
			"[Service]\nStandardOutput=null\nExecStartPre="+record+" start\nExecStart=/bin/sleep infinity\nExecStopPost="+record+" stop\n")
	}
	for name, text := range map[string]string{
		"job.timer":   "[Timer]\nOnActiveSec=10ms\nAccuracySec=1ms\n",
		"drop.path":   "[Path]\nPathExists=/run/drop\n",
		"door.socket": "[Socket]\nListenStream=/run/door\n",
		"each.socket": "[Socket]\nListenStream=/run/each\nAccept=yes\n",
	} {
		n.InstallUnit(name, text+"[Install]\nWantedBy=cssc-master-0.target\n")
	}
}

// startByTriggers waits until the members have started all services, each@.service twice.
func startByTriggers(n *harness.Node) {
	n.T.Helper()
	n.Run(n.T, "touch", "/run/drop")
	for _, path := range []string{"/run/door", "/run/each", "/run/each"} {
		n.Run(n.T, "perl", "-MIO::Socket::UNIX", "-e", `IO::Socket::UNIX->new(Peer => "`+path+`") or die $!`)
	}
	lab.Eventually(n.T, harness.UpLimit, "all services to run", func() error {
		if lines := n.ServiceLog(); len(lines) < 5 {
			return errors.New(strings.Join(lines, "\n"))
		}

		return nil
	})
	n.Run(n.T, "rm", "/run/drop")
}

// unended describes the services that have recorded a start and no end, and clears the records if there are none.
func unended(n *harness.Node) error {
	n.T.Helper()
	lines := n.ServiceLog()
	for _, name := range startedServices() {
		if starts, stops := harness.Count(lines, name+" start"), harness.Count(lines, name+" stop"); starts != stops {
			return fmt.Errorf("%d of %d runs of %s have ended", stops, starts, name)
		}
	}
	n.ClearServiceLog()

	return nil
}

// TestWhatMembersStartEndsWithThem checks that services started by members of the master end when the node gives up the
// role, and in a shutdown that leaves it running. systemd loads its units again in between.
func TestWhatMembersStartEndsWithThem(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		installTriggers(n)
		n.BootUp()
		for _, round := range []struct{ reload, end, begin string }{
			{"true", "cssc lock --force --yes", "cssc unlock"},
			{"systemctl daemon-reload", "cssc shutdown --noboot --yes", "cssc start"},
			{"systemctl daemon-reexec", "cssc lock --force --yes", "cssc unlock"},
		} {
			startByTriggers(n)
			n.Run(t, "sh", "-c", round.reload+" && "+round.end)
			if err := unended(n); err != nil {
				t.Fatalf("%s: after %q and %q: %v", n.Suite, round.reload, round.end, err)
			}
			n.Run(t, "sh", "-c", round.begin)
			n.Await("Role", "master")
			n.Await("State", "up")
		}
	})
}

// TestGuardEndsWhatMembersHaveStarted checks that the guard kills services started by members at the end of a lease.
func TestGuardEndsWhatMembersHaveStarted(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		installTriggers(n)
		g := fixture.NewGuardNode(n, fixture.HeartbeatFile)
		g.StartMembers()
		startByTriggers(n)
		r := g.Lease("once", fixture.TrialLease)
		g.WaitMembersEnd("members have started services", r)
		lab.Eventually(t, fixture.GuardLimit, "all services to end", func() error { // SIGKILL also hits what would record it
			left := n.Run(t, "systemctl", "list-units", "--no-legend", "--state=active,activating,deactivating", "job.service", "drop.service", "door.service", "each@*.service")
			if left != "" {
				return errors.New(left)
			}

			return nil
		})
	})
}
