//go:build integration && trials

package upgrades_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialGivingUpBesideTheLastRelease
//
// Goal: a coordinator of the last release cannot give up its rolling reboot, and the command says so. After the upgrade that it advises,
// a node of the last release can give it up.
func TestTrialGivingUpBesideTheLastRelease(t *testing.T) {
	t.Parallel()
	const giveUp = "cssc reboot --rolling --cancel --force --yes"
	u := newUpgradeCluster(t, 3)
	roles := u.WaitStable()
	spare := u.Spares(roles)[0]
	u.change(roles.Vice, u.current)
	u.WaitCheck(0, "")
	u.Fault("a node that stays off")
	harness.AwaitSuccess(t, roles.Master, "cssc reboot --rolling --yes --no-wait")
	requireExits(u, lab.Rebooted, spare)
	u.Expect(roles.Vice, 4, giveUp, "runs version 0.7", "upgrade "+roles.Master.Name)

	u.change(roles.Vice, u.released)
	u.change(roles.Master, u.current)
	harness.AwaitSuccess(t, roles.Master, "cssc operations | grep 'for its boot'")
	u.Expect(roles.Vice, 0, giveUp, "is canceled by")
	u.Expect(roles.Master, 0, "cssc switchover --yes")
	u.Boot(t, spare)
	u.WaitCheck(0, "")
}
