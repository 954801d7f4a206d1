package election_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// formedCluster returns five nodes, of which n1 is master and n2 has the lease of the vice.
func formedCluster(t *testing.T, lease string) *cluster {
	t.Helper()
	c := newCluster(t)
	c.base.Lease, c.base.RestartGrace, c.seldom = parseTime(t, lease), 0, true
	for _, name := range []string{"n1", "n2", "n3", "n4", "n5"} {
		c.base.Nodes = append(c.base.Nodes, parseNode(name))
	}
	for _, node := range c.base.Nodes {
		c.add(node.ID)
	}
	c.form("n1")
	c.line("run 5900ms")
	if !c.hasViceLease("n2") {
		t.Fatalf("n2 has no lease as vice\n%s", c.out.String())
	}

	return c
}

func (c *cluster) hasViceLease(id election.NodeID) bool {
	n := c.nodes[id]

	return n.machine != nil && n.machine.ViceLease().Valid(n.reading(c.now))
}

// Goal: in a healthy cluster, a change between any two profiles interrupts neither the master nor the vice, and the saved bound follows.
func TestChangeOfTheLeaseInterruptsNothing(t *testing.T) {
	t.Parallel()
	leases := map[string]time.Duration{"250ms": 0, "560ms": 0, "2s": 0, "10s": 10 * time.Second}
	for from := range leases {
		for to, bound := range leases {
			c := formedCluster(t, from)
			c.line("configure n5 n4 n3 n2 n1 lease=" + to)
			c.run(c.now+12*time.Second, func() bool {
				if c.nodes["n1"].machine.View().Phase != election.PhaseLeading || !c.hasViceLease("n2") {
					t.Fatalf("from %s to %s: a role is interrupted at %v\n%s", from, to, c.now, c.out.String())
				}

				return false
			})
			if got := c.nodes["n3"].disk.ViceBound; got != bound {
				t.Errorf("from %s to %s: n3 has saved the bound %v, want %v", from, to, got, bound)
			}
		}
	}
}

// Goal: a new master with a short lease waits for the long lease of the last vice, which it cannot reach.
func TestViceLeaseSurvivesAChangeOfTheLease(t *testing.T) {
	t.Parallel()
	const longer = "configure n1 lease=30s"
	for name, lines := range map[string][]string{
		"the successor missed it": {"cut n1-n3", longer, "run 1s", "heal", "cut n2", "release n1 to=n3"},
		"it was shortened again":  {longer, "run 1s", "cut n2", "configure n1 lease=1s", "run 1s", "release n1 to=n3"},
		"the voters restarted":    {longer, "run 1s", "cut n2", "start n3 n4 n5", "release n1 to=n3"},
		"only the vice got it":    {"cut n1-n3 n1-n4 n1-n5 n2-n3 n2-n4 n2-n5", longer},
	} {
		c := formedCluster(t, "1s")
		for _, line := range lines {
			c.line(line)
		}
		hasMoved := func() bool {
			return c.hasViceLease("n1") || c.hasViceLease("n3") || c.hasViceLease("n4") || c.hasViceLease("n5")
		}
		if c.run(c.now+time.Minute, hasMoved); !hasMoved() || c.hasViceLease("n2") {
			t.Errorf("%s: n2 has the lease: %t, another node: %t\n%s", name, c.hasViceLease("n2"), hasMoved(), c.out.String())
		}
	}
}

// Goal: a master of an earlier release, which gives a longer lease back and still counts on it, shortens no promise.
// Method: its renewal has no echo.
func TestVoterKeepsTheLongerLeaseOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	c := formedCluster(t, "10s")
	c.line("cut n1")
	for _, id := range []string{"n2", "n3", "n4", "n5"} {
		c.line("message kind=renew from=n1 term=1 released=1 round=99999999999 serial=99999999999 lease=1s to=" + id)
	}
	if c.line("run 15s"); c.master() != "n2" { // the cluster checks I1 after every step
		t.Errorf("got the master %q, want n2\n%s", c.master(), c.out.String())
	}
}

// Goal: a stall of the master for 1.3 s interrupts nothing, wherever it begins between two renewals, and however often it returns.
func TestStalledMasterAsksBeforeItCeases(t *testing.T) {
	t.Parallel()
	c := formedCluster(t, "2s")
	for gap := 10 * time.Millisecond; gap < time.Second; gap += 30 * time.Millisecond {
		for _, line := range []string{"pause n1", "run 1300ms", "wake n1", "run " + gap.String()} {
			if c.line(line); strings.Contains(c.out.String(), "role lost") {
				t.Fatalf("n1 has lost its role\n%s", c.out.String())
			}
		}
	}
}

// Goal: the same for an agent that is down for that time, and for a stall right after its start.
func TestRestartedMasterAsksBeforeItCeases(t *testing.T) {
	t.Parallel()
	for _, lines := range [][]string{
		{"kill n1", "run 1300ms", "start n1"},
		{"kill n1", "run 200ms", "start n1", "pause n1", "run 1100ms", "wake n1"},
	} {
		c := formedCluster(t, "2s")
		for gap := 10 * time.Millisecond; gap < time.Second; gap += 30 * time.Millisecond {
			for _, line := range slices.Concat(lines, []string{"run " + gap.String()}) {
				if c.line(line); strings.Contains(c.out.String(), "role lost") {
					t.Fatalf("after %q, n1 has lost its role\n%s", lines, c.out.String())
				}
			}
		}
	}
}

// Goal: restarts of a master that is cut off move neither the kill nor the end of its lease, and each takes at most half of what is left.
// Method: the times count from the last answered renewal. The kill is at 1780 ms.
func TestRestartedMasterCeasesInTime(t *testing.T) {
	t.Parallel()
	for starts, want := range map[string]string{
		"300ms": "1.2s", "1100ms": "1.35s", "1580ms": "1.68s", "1800ms": "1.8s", "1100ms 1300ms 1500ms 1600ms": "1.69s",
	} {
		c := formedCluster(t, "2s")
		c.line("cut n1")
		n := c.nodes["n1"]
		lease := n.machine.Lease()
		for start := range strings.FieldsSeq(starts) {
			c.line("kill n1")
			c.line("run " + lease.From.Add(parseTime(t, start)).Sub(n.reading(c.now)).String())
			c.line("start n1")
		}
		if until := n.machine.Lease().Until; until > lease.Until {
			t.Errorf("with starts at %q, the lease has grown by %v", starts, until.Sub(lease.Until))
		}
		if c.line("run 2s"); !strings.Contains(c.out.String(), "no majority has answered for "+want) {
			t.Errorf("with starts at %q, n1 has not ceased after %s\n%s", starts, want, c.out.String())
		}
	}
}

// Goal: a master that is cut off ceases after 1.2 s. Only a stall at that time delays it, once, and by at most half of what is left.
// Method: the times count from the last answered renewal. The kill is at 1780 ms.
func TestCutOffMasterCeasesInTime(t *testing.T) {
	t.Parallel()
	for stalls, want := range map[string]string{
		"": "1.2s", "900ms": "1.2s", "1100ms": "1.35s", "1580ms": "1.68s", "1800ms": "1.8s", "700ms 1300ms": "1.3s",
	} {
		c := formedCluster(t, "2s")
		c.line("cut n1")
		n := c.nodes["n1"]
		for end := range strings.FieldsSeq(stalls) {
			c.line("pause n1")
			c.line("run " + n.machine.Lease().From.Add(parseTime(t, end)).Sub(n.reading(c.now)).String())
			c.line("wake n1")
		}
		if c.line("run 2s"); !strings.Contains(c.out.String(), "no majority has answered for "+want) {
			t.Errorf("with stalls until %q, n1 has not ceased after %s\n%s", stalls, want, c.out.String())
		}
	}
}
