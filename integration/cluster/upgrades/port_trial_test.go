//go:build integration && trials

package upgrades_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialClosedPortBesideThirdRelease closes the port of an old vice, which cannot dial back. The upgraded master reports that and
// keeps its role. The vice catches up once it is upgraded, and can take over once the third node can fetch from it.
func TestTrialClosedPortBesideThirdRelease(t *testing.T) {
	u := newUpgradeCluster(t, lab.ThirdRelease, 3)
	roles := u.WaitStable()
	master, vice := roles.Master, roles.Vice
	u.change(master, u.current)
	u.WaitCheck(0, "")
	vice.SetFirewall(t, lab.DropClusterTCP)
	u.Expect(master, 4, "cssc switchover --to "+vice.Name, `TCP connections to it fail`)
	u.Expect(master, 0, "cssc pause --for 1m && cssc resume")
	harness.AwaitOutput(t, master, `"port-closed"`, "cssc", "status", "--json")
	harness.AwaitOutput(t, master, `"state-lags"`, "cssc", "status", "--json")
	u.Expect(vice, 1, "cssc status --json | grep -e keys-differ -e message-invalid")
	u.RequireSameMaster(roles)

	u.change(vice, u.current)
	u.WaitSameState()
	harness.AwaitOutput(t, master, "too few voters could fetch", "cssc", "explain", vice.Name)
	u.change(u.Spares(roles)[0], u.current)
	roles = u.WaitRoles()
	u.Fault("the master loses power")
	master.PowerCut(t)
	u.WaitViceTakeover(roles, u.Without(master))
}
