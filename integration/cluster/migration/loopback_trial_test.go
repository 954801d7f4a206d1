//go:build integration && trials

package migration_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestTrialMoveWithTheAddressOnLoopback has the address on lo of both nodes, as directors that are real servers for direct routing do.
func TestTrialMoveWithTheAddressOnLoopback(t *testing.T) {
	t.Parallel()
	s := newServingSite(t, 2, "all", "")
	for _, node := range s.servers() {
		harness.Shell(t, node, "sysctl net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2; "+
			"ip address add "+harness.SharedAddress+"/32 dev lo")
	}
	fixture.AwaitPage(t, s.Lab, s.n2)
	harness.Shell(t, s.n1, migrateLine)
	s.n2.PowerCut(t)
	fixture.AwaitPage(t, s.Lab, s.n1)
}
