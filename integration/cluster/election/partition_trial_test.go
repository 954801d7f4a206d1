//go:build integration && trials

package election_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestTrialRingFlappingAndLoss applies overlapping partitions, a flapping link, and a loss of 30 % of all frames.
// Any node may be master during a fault, but never two, and afterwards all form one cluster.
func TestTrialRingFlappingAndLoss(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 5, 2*time.Second)
	for range harness.Trials() {
		f.WaitRoles()
		f.Fault("ring")
		f.KeepRing(t)
		f.SleepLeases(3)
		f.HealNetwork()

		before := f.WaitRoles()
		f.Fault("master's links flap")
		for range 8 {
			f.Isolate(t, before.Master)
			f.SleepLeases(0.2 + f.Random.Float64())
			f.Heal(t)
			f.SleepLeases(0.1 + f.Random.Float64()/2)
		}
		f.HealNetwork()

		f.WaitRoles()
		f.Fault("30 %% loss")
		f.DropPackets(t, 30)
		f.SleepLeases(5)
		f.HealNetwork()
		f.WaitRoles()
	}
}
