//go:build integration && trials

package random_test

import (
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialRandomServiceFaults is TestRandomServiceFaults with 30 sequences of up to four steps, which include faults of nodes and
// switchovers. CSSC_TRIALS multiplies the sequences.
func TestTrialRandomServiceFaults(t *testing.T) {
	t.Parallel()
	s := newServiceTrial(t, time.Minute+serviceRecovery) // see "down everywhere" in cssc-recovery(7)
	onNode := func(name string, strike func(*lab.Node)) func() {
		return func() {
			if node := s.bootedTarget(); node != nil {
				s.Fault("%s on %s", name, node.Name)
				s.impaired[node] = true
				strike(node)
			}
		}
	}
	all := slices.Repeat(append(s.otherFaults(), s.breakWeb), 2)
	all = append(all,
		onNode("power cut", func(node *lab.Node) { node.PowerCut(t) }),
		onNode("isolation", s.isolate),
		onNode("killed agent", func(node *lab.Node) { s.signal(node, harness.AgentUnit, "KILL") }),
		onNode("killed checker", func(node *lab.Node) { harness.KillUnit(node, "cssc-check.service") }),
		onNode("switchover", func(node *lab.Node) { s.try(node, "cssc", "switchover", "--yes") }),
	)
	for range 30 * harness.Trials() {
		steps := make([]func(), 1+s.Random.IntN(4))
		for i := range steps {
			steps[i] = all[s.Random.IntN(len(all))]
		}
		s.play(steps...)
	}
	s.try(s.WaitRoles().Vice, "cssc", "sequence", "retry", "promote") // a failed start marks a standby until an operator clears it
	s.requireGreen()
}
