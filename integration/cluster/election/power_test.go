//go:build integration

package election_test

import (
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestPowerCutOfEachRole checks that the vice takes over from a lost master, that a lost vice is replaced,
// and that a lost spare changes nothing. Each returns without a change of master. The nodes have IPv6 addresses, and
// host names in the configuration.
func TestPowerCutOfEachRole(t *testing.T) {
	t.Parallel()
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, IPv6: true}, 2*time.Second)
	f.Boot(t)
	f.WaitStable()
	for range harness.Trials() {
		powerCut(f, "master", func(s harness.Roles) *lab.Node { return s.Master })
		powerCut(f, "vice", func(s harness.Roles) *lab.Node { return s.Vice })
		powerCut(f, "spare", func(s harness.Roles) *lab.Node { return f.Spares(s)[0] })
	}
}

// powerCut cuts the power of the role's node and boots it again.
func powerCut(c *harness.Cluster, role string, which func(harness.Roles) *lab.Node) {
	c.T.Helper()
	before := c.WaitStable()
	victim := which(before)
	c.Fault("power cut of the %s", role)
	victim.PowerCut(c.T)
	after := c.WaitRoles(c.Without(victim)...)
	if victim == before.Master {
		after = c.WaitViceTakeover(before, c.Without(victim))
	} else if after.Master != before.Master || after.Term != before.Term {
		c.T.Errorf("power cut of the %s: %s leads in term %d, want %s in term %d still", role, after.Master.Name, after.Term, before.Master.Name, before.Term)
	}
	c.Boot(c.T, victim)
	c.WriteRecord(history.Heal, "-", "")
	if back := c.WaitRoles(); back.Master != after.Master || back.Term != after.Term {
		c.T.Errorf("the return of the %s: %s leads in term %d, want %s in term %d still", role, back.Master.Name, back.Term, after.Master.Name, after.Term)
	}
}

// TestAllNodesCutReturnOneByOne checks that the first node to return, a minority, does not become master.
// With the second one there is a master in a higher term.
func TestAllNodesCutReturnOneByOne(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 3, 2*time.Second)
	for range harness.Trials() {
		before := f.WaitRoles()
		order := slices.Clone(f.Members())
		f.Random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
		f.Fault("all nodes cut, back are %s", harness.Names(order))
		f.CutPower(t, f.Members()...)
		starts := f.CountMasterships()
		f.Boot(t, order[0])
		f.SleepLeases(3)
		if got := f.CountMasterships(); got != starts {
			t.Errorf("%d masterships began on %s alone, want none", got-starts, order[0].Name)
		}
		f.Boot(t, order[1])
		after := f.WaitRoles(order[:2]...)
		if after.Term <= before.Term {
			t.Errorf("term after the return: got %d, want more than %d", after.Term, before.Term)
		}
		f.Boot(t, order[2])
		f.WriteRecord(history.Heal, "-", "")
		if all := f.WaitRoles(); all.Master != after.Master || all.Term != after.Term {
			t.Errorf("the return of the last: %s leads in term %d, want %s in term %d still", all.Master.Name, all.Term, after.Master.Name, after.Term)
		}
	}
}

// TestFrozenMasterLosesRole freezes every process of the master's node, as a paused virtual machine whose
// clock continues. A short freeze changes nothing. After a longer one another node is master, and the
// services of the old mastership end as soon as the node resumes.
func TestFrozenMasterLosesRole(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 3, 2*time.Second)
	for range harness.Trials() {
		for _, leases := range stopsInLeases() {
			before, recorders := f.WaitStable(), f.RecorderProcesses()
			f.Fault("the master's node is frozen for %v leases", leases)
			before.Master.Freeze(t)
			f.WriteRecord(history.Pause, before.Master.Name, "")
			f.SleepLeases(leases)
			f.WriteRecord(history.Resume, before.Master.Name, "")
			before.Master.Thaw(t)
			f.WriteRecord(history.Heal, "-", "")
			changedIfLong(f, leases, before, recorders)
		}
	}
}
