//go:build integration && trials

package election_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialCloneIsReported boots a copy of the master's disk beside it, with the same machine ID and address. That may give two
// masters, so no history is checked.
func TestTrialCloneIsReported(t *testing.T) {
	t.Parallel()
	c := &harness.Cluster{Cluster: lab.NewCluster(t, lab.ClusterConfig{Size: 2, Suite: lab.Trixie}), T: t}
	c.Boot(t)
	original, other := c.Members()[0], c.Members()[1]
	c.WaitCheck(0, "")
	clone := c.AddUnlistedNode(t, "clone")
	clone.Restore(t, original.BackUp(t))
	clone.Boot(t)
	c.WaitStatusText(other, "two machines run as "+original.Name)
	if output, code, err := other.Exec("cssc", "status", "--check"); code == 0 || err != nil {
		t.Errorf("the check passes beside a clone (%v):\n%s", err, output)
	}
}
