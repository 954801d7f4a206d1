//go:build integration && trials

package migration_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestTrialMoveWithTheAddressOnLoopback
//
// Goal: directors that are real servers for direct routing move, fail over and go back, and keep their address on lo.
// Method: both nodes have it there. nginx runs on the master alone, so a request that stays on the standby fails. A hook follows the
// address.
func TestTrialMoveWithTheAddressOnLoopback(t *testing.T) {
	t.Parallel()
	const (
		addCopy = "sysctl net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2; ip address add " + harness.SharedAddress + "/32 dev lo"
		hasCopy = "ip address show dev lo permanent | grep -F " + harness.SharedAddress + "/32"
		hookRan = "journalctl -u cssc-hooks | grep 'note: master'"
	)
	s := newServingSite(t, 2, "master", "")
	s.appendToFile("[[hook]]\nname = \"note\"\naddress = \"" + harness.SharedAddress + "\"\nmaster = \"true\"\n")
	for _, node := range s.servers() {
		harness.Shell(t, node, addCopy)
	}

	s.Expect(s.n1, 0, migrateLine, "test this from a client: tcp://192.0.2.100:80", "would survive the loss of its master")
	fixture.AwaitPage(t, s.Lab, s.n2)
	harness.AwaitSuccess(t, s.n2, hookRan)
	s.Expect(s.n1, 1, hookRan)
	s.Expect(s.n1, 0, "cssc drill", "test this from a client", "n1 has served")
	s.Expect(s.n1, 0, backLine, "keepalived serves again")
	fixture.AwaitPage(t, s.Lab, s.n2)
	s.Expect(s.n2, 0, migrateLine)
	for _, node := range s.servers() {
		s.Expect(node, 0, hasCopy)
	}
	s.n2.PowerCut(t)
	fixture.AwaitPage(t, s.Lab, s.n1)
}

// TestTrialMoveIsUndoneIfACopyAnswersARP leaves arp_ignore at 0 on the holder, which would then answer beside any later master.
func TestTrialMoveIsUndoneIfACopyAnswersARP(t *testing.T) {
	t.Parallel()
	s := newServingSite(t, 2, "all", "")
	harness.Shell(t, s.n2, "ip address add "+harness.SharedAddress+"/32 dev lo")
	s.Expect(s.n1, 1, migrateLine, "the move was undone")
	s.Expect(s.n2, 0, "journalctl | grep 'this node has it on lo, and answers ARP'")
	s.awaitKeepalived(true)
	fixture.AwaitPage(t, s.Lab, s.n2)
}
