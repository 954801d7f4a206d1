//go:build integration && trials

package migration_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// awaitHealth waits until cssc status --check passes on both servers.
func (s *site) awaitHealth() {
	s.T.Helper()
	for _, node := range s.servers() {
		harness.AwaitSuccess(s.T, node, "cssc status --check")
	}
}

// TestTrialMoveOfAPrimary
//
// Goal: a script that passes on one node leaves the cluster healthy, unless it passes nowhere or another check fails.
// Method: the script fails on n2 from the beginning.
func TestTrialMoveOfAPrimary(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t, "[ $(hostname) = n1 ] || echo 'exit 1' >/run/check", "interval 1", "")
	const state = "systemctl show -P InvocationID keepalived"
	before := s.n2.Run(t, "sh", "-c", state)
	s.Expect(s.n1, 1, moveLine+" --drill", "migrate keepalived: a drill needs a second eligible node")
	if after := s.n2.Run(t, "sh", "-c", state); after != before {
		t.Error("the refusal has restarted keepalived")
	}
	s.Expect(s.n1, 0, moveLine, "keepalived removes the addresses", "check web passes only on .* it gets one_node = true")
	s.awaitHealth()
	s.Expect(s.n2, 1, "{ cssc doctor; cssc explain; } | grep -E 'unfit|unhealthy'")
	s.Expect(s.n2, 4, "cssc drill --yes", "check web fails")

	harness.Shell(t, s.n1, `{ cssc config show; printf '[[check]]\nname = "disk"\ncommand = "test ! -e /run/full"\n'; } | cssc apply --yes -`)
	harness.Shell(t, s.n2, "touch /run/full")
	harness.AwaitOutput(t, s.n1, "n2 is unhealthy: check disk fails", "cssc", "status")
	s.Expect(s.n1, 6, "cssc status --check", "would not survive")
	harness.Shell(t, s.n2, "rm /run/full")
	s.awaitHealth()

	s.n1.WriteFile(t, "/run/check", "exit 1")
	harness.AwaitOutput(t, s.n2, "n2 is unhealthy: check web fails", "cssc", "status")
	s.Expect(s.n2, 6, "cssc status --check")
}

// TestTrialMoveWaitsForASlowStop lets keepalived keep the address for longer than the start of an address may usually take.
func TestTrialMoveWaitsForASlowStop(t *testing.T) {
	t.Parallel()
	s := newServingSite(t, 2, "all", "")
	s.n2.WriteFile(t, "/etc/systemd/system/keepalived.service.d/slow.conf", "[Service]\nExecStop=/bin/sleep 23\n")
	t.Logf("clients have waited for %v", s.longestWait(func() { s.Expect(s.n1, 0, migrateLine, "cssc has taken over") }))
	fixture.AwaitPage(t, s.Lab, s.n2)
}

// TestTrialSoftRebootAfterAMove requires that each node starts its stand-in again, and that it forgets its role even without an agent.
func TestTrialSoftRebootAfterAMove(t *testing.T) {
	t.Parallel()
	s := newSiteOf(t, 2, lab.NodeConfig{Suite: lab.Trixie, Extra: lab.WithRivals}).withScripts(":", "interval 1", "")
	s.Expect(s.n1, 0, moveLine, "cssc has taken over")
	const count = "systemctl show -P SoftRebootsCount | grep -x "
	s.Expect(s.n1, 0, "cssc reboot --rolling --soft-reboot --yes --no-wait")
	for _, node := range s.servers() {
		harness.AwaitSuccess(t, node, count+"1")
	}
	s.awaitHealth()

	harness.AwaitSuccess(t, s.n1, "ls /run/cssc/role/*")
	harness.Shell(t, s.n1, "systemctl mask cssc-agent; systemd-run --no-block systemctl soft-reboot --force")
	harness.AwaitSuccess(t, s.n1, count+"2 && systemctl is-active basic.target")
	s.Expect(s.n1, 2, "ls /run/cssc/role/*")
}

// TestTrialBackupFromBeforeTheMove
//
// Goal: a restored node, on which keepalived is enabled again, does not keep the address beside the master.
// Method: n2 gets its disk from before the move while n1 serves. Its agent starts only when keepalived has drawn the client away.
func TestTrialBackupFromBeforeTheMove(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t, ":", "interval 1", "")
	backup := s.n2.BackUp(t)
	s.Expect(s.n1, 0, moveLine, "cssc has taken over")
	s.awaitHealth()
	s.n2.PowerCut(t)
	fixture.AwaitPage(t, s.Lab, s.n1)
	s.n2.Restore(t, backup)
	s.n2.WriteFile(t, "/etc/systemd/system/cssc-agent.service.d/late.conf", "[Unit]\nConditionPathExists=/run/late\n")
	s.n2.Boot(t)
	fixture.AwaitPage(t, s.Lab, s.n2)
	harness.Shell(t, s.n2, "touch /run/late; systemctl start cssc-agent")
	started := lab.Now()
	fixture.AwaitPage(t, s.Lab, s.n1)
	t.Logf("the client is back at n1 %v after the start of the agent", lab.Now()-started)
	s.awaitKeepalived(false)
	s.awaitHealth()
	s.Expect(s.n2, 1, "ip -o address | grep -F 192.0.2.100/")
	fixture.AwaitPage(t, s.Lab, s.n1)
}
