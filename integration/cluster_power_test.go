//go:build integration

package integration_test

import (
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestPowerCutOfEachRole checks that the vice takes over from a lost master, that a lost vice is replaced,
// and that a lost spare changes nothing. Each returns without a change of master. The nodes have IPv6 addresses, and
// host names in the configuration.
func TestPowerCutOfEachRole(t *testing.T) {
	t.Parallel()
	f := newStoppedCluster(t, lab.ClusterConfig{Size: 3, IPv6: true}, 2*time.Second)
	f.Boot(t)
	f.waitStable()
	for range trials() {
		f.powerCut("master", func(s clusterRoles) *lab.Node { return s.master })
		f.powerCut("vice", func(s clusterRoles) *lab.Node { return s.vice })
		f.powerCut("spare", func(s clusterRoles) *lab.Node { return f.spares(s)[0] })
	}
}

// powerCut cuts the power of the role's node and boots it again.
func (t *testCluster) powerCut(role string, which func(clusterRoles) *lab.Node) {
	t.t.Helper()
	before := t.waitStable()
	victim := which(before)
	t.fault("power cut of the %s", role)
	victim.PowerCut(t.t)
	after := t.waitRoles(t.without(victim)...)
	if victim == before.master {
		after = t.waitViceTakeover(before, t.without(victim))
	} else if after.master != before.master || after.term != before.term {
		t.t.Errorf("power cut of the %s: %s leads in term %d, want %s in term %d still", role, after.master.Name, after.term, before.master.Name, before.term)
	}
	t.Boot(t.t, victim)
	t.write(history.Heal, "-", "")
	if back := t.waitRoles(); back.master != after.master || back.term != after.term {
		t.t.Errorf("the return of the %s: %s leads in term %d, want %s in term %d still", role, back.master.Name, back.term, after.master.Name, after.term)
	}
}

// TestAllNodesCutReturnOneByOne checks that the first node to return, a minority, does not become master.
// With the second one there is a master in a higher term.
func TestAllNodesCutReturnOneByOne(t *testing.T) {
	t.Parallel()
	f := newTestCluster(t, 3, 2*time.Second)
	for range trials() {
		before := f.waitRoles()
		order := slices.Clone(f.Members())
		f.random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
		f.fault("all nodes cut, back are %s", names(order))
		f.CutPower(t, f.Members()...)
		starts := f.countMasterships()
		f.Boot(t, order[0])
		f.sleepLeases(3)
		if got := f.countMasterships(); got != starts {
			t.Errorf("%d masterships began on %s alone, want none", got-starts, order[0].Name)
		}
		f.Boot(t, order[1])
		after := f.waitRoles(order[:2]...)
		if after.term <= before.term {
			t.Errorf("term after the return: got %d, want more than %d", after.term, before.term)
		}
		f.Boot(t, order[2])
		f.write(history.Heal, "-", "")
		if all := f.waitRoles(); all.master != after.master || all.term != after.term {
			t.Errorf("the return of the last: %s leads in term %d, want %s in term %d still", all.master.Name, all.term, after.master.Name, after.term)
		}
	}
}

// countMasterships counts the masterships in the history.
func (t *testCluster) countMasterships() int {
	t.t.Helper()

	return history.Check(t.records(), history.Rules{}).Starts
}

// TestFrozenMasterLosesRole freezes every process of the master's node, as a paused virtual machine whose
// clock continues. A short freeze changes nothing. After a longer one another node is master, and the
// services of the old mastership end as soon as the node resumes.
func TestFrozenMasterLosesRole(t *testing.T) {
	t.Parallel()
	f := newTestCluster(t, 3, 2*time.Second)
	for range trials() {
		for _, leases := range stopsInLeases() {
			before, recorders := f.waitStable(), f.recorderProcesses()
			f.fault("the master's node is frozen for %v leases", leases)
			before.master.Freeze(t)
			f.write(history.Pause, before.master.Name, "")
			f.sleepLeases(leases)
			f.write(history.Resume, before.master.Name, "")
			before.master.Thaw(t)
			f.write(history.Heal, "-", "")
			f.changedIfLong(leases, before, recorders)
		}
	}
}
