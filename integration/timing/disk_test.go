//go:build integration

package timing_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTakeoverWithSlowSyncs cuts the master's power while each fsync takes 500 ms on every node. With the default lease, the
// next master keeps its term.
func TestTakeoverWithSlowSyncs(t *testing.T) {
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, Witnesses: []string{"n3"}, StateDisk: true}, 2*time.Second)
	f.Boot(t)
	before := f.WaitStable()
	f.WaitSameState()
	for _, node := range f.Members() {
		node.SlowDisk(t, 500*time.Millisecond)
	}
	f.Fault("power cut of the master %s", before.Master.Name)
	before.Master.PowerCut(t)
	after, recorders := f.WaitTakeover(before, f.Without(before.Master)), f.RecorderProcesses()
	f.SleepLeases(3)
	f.RequireUnchanged(after, recorders)
}
