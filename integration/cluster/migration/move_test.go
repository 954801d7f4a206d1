//go:build integration

package migration_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
)

func TestPairMovesFromKeepalivedAndBack(t *testing.T) {
	t.Parallel()
	moveAndReturn(t, newServingSite(t, 2, "all", ""))
}

// moveAndReturn returns the longest time for which a client has waited during the move.
//
// Goal: the address stays on its node, cssc then survives a power cut, and the way back leaves keepalived as it was.
// Method: a client asks every 20 ms. keepalived is not enabled on n1.
func moveAndReturn(t *testing.T, s *site) time.Duration {
	t.Helper()
	harness.Shell(t, s.n1, "systemctl disable keepalived")
	s.Expect(s.n1, 0, migrateLine+" --dry-run", "n2 becomes the master", "tcp://192.0.2.100:80")
	wait := s.longestWait(func() { s.Expect(s.n1, 0, migrateLine, "cssc has taken over") })
	t.Logf("clients have waited for %v", wait)
	fixture.AwaitPage(t, s.Lab, s.n2)
	for _, node := range s.servers() {
		harness.Shell(t, node, "systemctl restart keepalived") // systemd skips it
	}
	s.awaitKeepalived(false)
	s.Expect(s.n2, 0, migrateLine, "^no changes")
	harness.AwaitOutput(t, s.n1, map[int]string{2: "two masters only", 3: "one master at most"}[len(s.Nodes())], "cssc", "status")
	s.n2.PowerCut(t)
	fixture.AwaitPage(t, s.Lab, s.n1)
	s.n2.Boot(t)
	s.n2.Run(t, "cssc", "status", "--wait")

	t.Logf("on the way back, clients have waited for %v", s.longestWait(func() { s.Expect(s.n2, 0, backLine, "keepalived serves again") }))
	fixture.AwaitPage(t, s.Lab, s.n2)
	const state = "echo $(systemctl is-enabled keepalived; systemctl is-active keepalived nginx; ls /var/lib/cssc | grep migration)"
	s.Expect(s.n1, 0, state, "^disabled active active$")
	s.Expect(s.n2, 0, state, "^enabled active active$")

	return wait
}
