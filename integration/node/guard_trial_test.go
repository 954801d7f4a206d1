//go:build integration && trials

package node_test

import (
	"fmt"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialGuardWaitsForLargeMembers lets a lease with self_fence expire on a node with a member of 3 GB and 200 others, a quarter of
// them with a stop command. All must end without a reboot.
func TestTrialGuardWaitsForLargeMembers(t *testing.T) {
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		const install = "\n[Install]\nWantedBy=cssc-master.target\n"
		n.InstallUnit("large.service", "[Service]\nUser=nobody\nExecStart=sh -c 'dd if=/dev/zero bs=3G count=1 iflag=fullblock | sleep 9000'"+install)
		n.WriteFile(t, "/etc/systemd/system/small@.service", "[Service]\nExecStart=sleep 9000"+install)
		n.WriteFile(t, "/etc/systemd/system/held@.service", "[Unit]\nBefore=large.service\n[Service]\nType=oneshot\nRemainAfterExit=yes\n"+
			"ExecStart=touch /run/held-%i\nExecStop=rm /run/held-%i"+install)
		var members []string
		for i := range 200 {
			members = append(members, fmt.Sprintf("%s@%d.service", []string{"held", "small", "small", "small"}[i%4], i))
		}
		if err := lab.Enable(n.Node, members...); err != nil {
			t.Fatal(err)
		}
		g := fixture.NewGuardNode(n, fixture.HeartbeatFile)
		g.StartMembers()
		awaitShell(g, "test $(ps -o rss= -C dd) -gt 3145000")
		g.Lease("fence", fixture.TrialLease)
		awaitShell(g, "! pgrep -x dd && ! pgrep -fx 'sleep 9000' && ! ls /run/held-*")
		awaitShell(g, `test -z "$(systemctl list-jobs --no-legend)"`)
		requireNoSurvivor(g)
		t.Logf("%s: %s", n.Suite, n.Journal(t, "-u", "cssc-guard", "-o", "cat", "-p", "warning"))
	})
}
