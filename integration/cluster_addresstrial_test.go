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
// Goal: a restarted holder renews 100 addresses before any of them expires, and their units remove all of them. If all fail
// at once, all units fail.
// Method: the holder of a single node is killed and restarted while the kernel's notifications are recorded. At last the
// interface goes down.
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
		n.Run(t, "sh", "-ec", "systemctl start $(seq -f cssc-address@192.0.2.%g.service 100 199); ip link set host0 down")
		n.awaitOutput(fmt.Sprint(count, " failed"), "sh", "-c", "echo $(systemctl list-units --failed --no-legend 'cssc-address@*' | wc -l) failed")
	})
}
