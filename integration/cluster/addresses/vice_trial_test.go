//go:build integration && trials

package addresses_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestTrialFailedViceAddressReturns
//
// Goal: an address of the vice that has failed comes back without an operator when the cause is gone.
// Method: another program sets the address on lo of the vice, which answers ARP for it, until its unit has failed.
func TestTrialFailedViceAddressReturns(t *testing.T) {
	t.Parallel()
	a := newFallbackCluster(t)
	roles := a.WaitRoles()
	awaitOnlyOn(a, roles.Vice)
	vice := harness.NodeOf(t, roles.Vice)
	vice.Run(t, "ip", "address", "add", harness.ViceAddress+"/32", "dev", "lo")
	harness.AwaitOutput(t, vice.Node, "failed after its start", "journalctl", "--unit="+harness.AgentUnit)
	vice.Run(t, "ip", "address", "del", harness.ViceAddress+"/32", "dev", "lo")
	awaitOnlyOn(a, roles.Vice)
}
