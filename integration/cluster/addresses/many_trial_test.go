//go:build integration && trials

package addresses_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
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
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		var text strings.Builder
		for i := range count {
			fmt.Fprintf(&text, "[[address]]\nip = \"192.0.2.%d/24\"\n", 100+i)
		}
		n.WriteConfig(text.String())
		n.Boot(t)
		lab.Eventually(t, harness.UpLimit, "all addresses", func() error {
			if got := strings.Count(n.Run(t, "ip", "-br", "address"), "/32"); got != count {
				return fmt.Errorf("got %d", got)
			}

			return nil
		})
		changes := fixture.MonitorAddress(n, harness.SharedAddress)
		for _, verb := range []string{"kill --signal=KILL", "restart"} {
			n.Run(t, "sh", "-c", "systemctl "+verb+" "+holderUnit)
			changes.RequireKept("after systemctl " + verb)
			if removed := strings.Count(n.ReadFile(t, fixture.MonitorFile), "Deleted"); removed > 0 {
				t.Fatalf("%d addresses were removed after systemctl %s", removed, verb)
			}
		}
		if list := n.Run(t, "sh", "-ec", "systemctl stop 'cssc-address@*'; ip -br address"); strings.Contains(list, "/32") {
			t.Errorf("addresses remain after the stop of their units:\n%s", list)
		}
		n.Run(t, "sh", "-ec", "systemctl start $(seq -f cssc-address@192.0.2.%g.service 100 199); ip link set host0 down")
		harness.AwaitOutput(n.T, n.Node, fmt.Sprint(count, " failed"), "sh", "-c", "echo $(systemctl list-units --failed --no-legend 'cssc-address@*' | wc -l) failed")
	})
}

// TestTrialHolderFaults
//
// Goal: an address outlasts a restart of systemd and of the holder, and returns by itself after the holder could not run.
// Method: the holder of a single node is killed beside a second fault: a pending stop of another address, a cleared lifetime,
// or a start that fails. At last it is frozen.
func TestTrialHolderFaults(t *testing.T) {
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		const kill, other = "systemctl kill --signal=KILL " + holderUnit, "cssc-address@" + harness.NextAddress + ".service"
		n.WriteConfig("[[address]]\nip = \"" + harness.SharedAddress + "/24\"\n[[address]]\nip = \"" + harness.NextAddress + "/24\"\n")
		n.WriteFile(t, "/etc/systemd/system/"+holderUnit+".d/broken.conf", "[Service]\nExecStartPre=/bin/test ! -e /run/broken\n")
		n.WriteFile(t, "/etc/systemd/system/slow.service", "[Unit]\nRequires="+other+"\nAfter="+other+
			"\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\nExecStop=/bin/sleep 4\n")
		n.Boot(t)
		harness.AwaitOutput(n.T, n.Node, harness.SharedAddress+"/32", "ip", "-br", "address")
		changes := fixture.MonitorAddress(n, harness.SharedAddress)
		for _, fault := range []string{
			"systemctl daemon-reexec",
			"systemctl start slow; systemctl stop --no-block " + other + "; " + kill,
			"systemctl kill --signal=STOP " + holderUnit + "; ip address replace " + harness.SharedAddress + "/32 dev host0; " + kill,
		} {
			n.Run(t, "sh", "-ec", fault)
			changes.RequireKept("after " + fault)
		}
		outage := func(begin, end string) {
			n.Run(t, "sh", "-ec", begin)
			harness.AwaitOutput(n.T, n.Node, "the address has expired", "cssc", "status")
			n.Run(t, "sh", "-ec", end)
			harness.AwaitOutput(n.T, n.Node, harness.SharedAddress+"/32", "ip", "-br", "address")
			harness.AwaitOutput(n.T, n.Node, "fine", "sh", "-c", "cssc status | grep -q expired || echo fine")
		}
		outage("touch /run/broken; "+kill, "rm /run/broken")
		if !strings.HasPrefix(n.Run(t, "systemctl", "--version"), "systemd 252") {
			outage("systemctl freeze "+holderUnit, "systemctl thaw "+holderUnit)

			return
		}
		// The watchdog of this version replaces the frozen process. Four renewals outlast the agent's wait for the holder.
		n.Run(t, "sh", "-ec", "systemctl freeze "+holderUnit+"; : >"+fixture.MonitorFile)
		harness.AwaitOutput(n.T, n.Node, "renewed", "sh", "-c", "test $(grep -c "+harness.SharedAddress+"/ "+fixture.MonitorFile+") -gt 3 && echo renewed")
		if status := n.Run(t, "cssc", "status"); strings.Contains(status, "expired") {
			t.Errorf("the address is renewed, but the status is:\n%s", status)
		}
	})
}
