//go:build integration && trials

package upgrades_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialKeysDuringAnUpgrade upgrades node by node. While an old node remains, it can rotate, and the new ones list the keys and
// refuse a rotation with its name. Afterwards they rotate.
func TestTrialKeysDuringAnUpgrade(t *testing.T) {
	u := newUpgradeCluster(t, lab.SecondRelease, 3)
	u.WaitStable()
	nodes := u.shuffled()
	old := nodes[2]
	for _, node := range nodes[:2] {
		u.change(node, u.current)
		u.WaitStable()
		lab.Eventually(t, harness.SettleLimit, "a refusal on "+node.Name, func() error {
			output, code, err := node.Exec("cssc", "keys", "rotate")
			if code == 0 {
				t.Fatalf("%s rotates beside an old node", node.Name)
			}
			if t.Log(output); err != nil || !strings.Contains(output, "upgrade and start") {
				return fmt.Errorf("status %d (%s)\n%s", code, fmt.Sprint(err), output)
			}

			return nil
		})
		before := u.CurrentKey(old)
		old.Run(t, "cssc", "keys", "rotate")
		u.RequireKeyrings(u.CurrentKey(old))
		if list := node.Run(t, "cssc", "keys", "list"); before == u.CurrentKey(old) || !strings.Contains(list, "n1 n2 n3") {
			t.Errorf("the key has not changed, or is not listed on all nodes:\n%s", list)
		}
	}
	u.change(old, u.current)
	u.WaitStable()
	u.RotateAtOnce(0)
}
