//go:build integration && trials

package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialManyAddresses
//
// Goal: a restarted holder renews 100 addresses before any of them expires, and their units remove all of them.
// Method: the holder of a single node is killed and restarted while the kernel's notifications are recorded.
func TestTrialManyAddresses(t *testing.T) {
	const count = 100
	runOnEachSuite(t, func(t *testing.T, n *testNode) {
		var text strings.Builder
		for i := range count {
			fmt.Fprintf(&text, "[[address]]\nip = \"192.0.2.%d/24\"\n", 100+i)
		}
		n.config(text.String())
		n.Boot(t)
		lab.Eventually(t, upLimit, "all addresses", func() error {
			if got := strings.Count(n.Run(t, "ip", "-br", "address"), "/32"); got != count {
				return fmt.Errorf("got %d", got)
			}

			return nil
		})
		changes := n.monitorAddress(sharedAddress)
		for _, verb := range []string{"kill --signal=KILL", "restart"} {
			n.Run(t, "sh", "-c", "systemctl "+verb+" "+holderUnit)
			changes.requireKept("after systemctl " + verb)
			if removed := strings.Count(n.ReadFile(t, monitorFile), "Deleted"); removed > 0 {
				t.Fatalf("%d addresses were removed after systemctl %s", removed, verb)
			}
		}
		if list := n.Run(t, "sh", "-ec", "systemctl stop 'cssc-address@*'; ip -br address"); strings.Contains(list, "/32") {
			t.Errorf("addresses remain after the stop of their units:\n%s", list)
		}
	})
}
