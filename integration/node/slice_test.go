//go:build integration

package node_test

import (
	"errors"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// installSlice attaches a slice to the master role, in which containers of a service would run.
func installSlice(n *harness.Node) {
	n.T.Helper()
	n.InstallUnit("shop.slice", "[Unit]\nDescription=containers of the shop\n[Install]\nWantedBy=cssc-master-0.target\n")
}

// startOutside starts a unit that no level wants, as "docker run --cgroup-parent=shop.slice" does.
func startOutside(n *harness.Node, argv ...string) {
	n.T.Helper()
	n.Run(n.T, append([]string{"systemd-run", "--quiet", "--collect", "--slice=shop.slice", "--unit=container"}, argv...)...)
}

func waitOutsideEnd(n *harness.Node, when string) {
	n.T.Helper()
	lab.Eventually(n.T, harness.UpLimit, n.Suite+": the end of what runs in the slice "+when, func() error {
		if n.Active("container.service") {
			return errors.New("it is active")
		}

		return nil
	})
}

// TestSliceOfARoleEndsWithIt checks that what runs in a slice of the master ends with the role, although no level
// wants it: at a planned end, and when it is started without the role.
func TestSliceOfARoleEndsWithIt(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		installSlice(n)
		n.BootUp()
		n.Await("Role", "master")
		startOutside(n, "/bin/sleep", "infinity")
		n.Run(t, "cssc", "lock", "--force", "--yes")
		if n.Active("container.service") {
			t.Error("what runs in the slice is active after the lock")
		}
		startOutside(n, "/bin/sleep", "infinity")
		waitOutsideEnd(n, "without the role")
	})
}

// TestGuardEndsSlices does the same with a lease that is not renewed.
func TestGuardEndsSlices(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		installSlice(n)
		g := fixture.NewGuardNode(n, fixture.HeartbeatFile)
		g.StartMembers()
		startOutside(g.Node, "/usr/bin/probe", "stubborn", "/var/log/container")
		g.WaitMembersEnd("a lease that is not renewed", g.Lease("once", fixture.TrialLease))
		waitOutsideEnd(g.Node, "after the lease")
	})
}
