//go:build integration

package integration_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// TestIsolatedMasterIsReplaced cuts both directions of the master's link, only the incoming one, or only the
// outgoing one. The old master ends before the new one starts, and rejoins after the repair.
func TestIsolatedMasterIsReplaced(t *testing.T) {
	t.Parallel()
	f := newTestCluster(t, 5, 2*time.Second)
	for range trials() {
		for name, cut := range map[string]func(lab.TB, *lab.Node){
			"isolated": f.Isolate, "deaf": f.DropIncoming, "mute": f.DropOutgoing,
		} {
			before := f.waitStable()
			f.fault("master %s", name)
			cut(t, before.master)
			var after clusterRoles
			if name == "deaf" { // it can release its term to a node that it cannot receive from, and that node may name it vice
				after = f.waitNewMaster(before, f.without(before.master))
			} else {
				after = f.waitViceTakeover(before, f.without(before.master))
			}
			f.heal()
			f.requireSameMaster(after)
		}
	}
}

// waitNewMaster waits until all of the nodes have one of them as master in a higher term, with any vice. It
// fails after three leases.
func (t *testCluster) waitNewMaster(before clusterRoles, nodes []*lab.Node) (after clusterRoles) {
	t.t.Helper()
	lab.Eventually(t.t, 3*t.lease+takeoverAllowance, "another master of "+names(nodes), func() error {
		after = clusterRoles{}
		for _, node := range nodes {
			view, err := node.View(t.t.Context())
			if err != nil {
				return err
			}
			if view.Term <= before.term || view.Master == "" || after.term != 0 && view.Term != after.term {
				return fmt.Errorf("%s says %+v", node.Name, view)
			}
			after.term = view.Term
			if view.Role == "master" && view.Ready {
				after.master = node
			}
		}
		if after.master == nil {
			return errors.New("none of them is the master, and ready")
		}

		return nil
	})

	return after
}

// requireSameMaster waits for a complete cluster and fails unless its master and term are the same as before.
func (t *testCluster) requireSameMaster(before clusterRoles) {
	t.t.Helper()
	if after := t.waitRoles(); after.master != before.master || after.term != before.term {
		t.t.Errorf("got %s leading in term %d, want %s in term %d still", after.master.Name, after.term, before.master.Name, before.term)
	}
}

// TestToleratedFaultsKeepMaster isolates a minority, and breaks a link between two nodes. Neither the fault
// nor its end changes the master.
func TestToleratedFaultsKeepMaster(t *testing.T) {
	t.Parallel()
	f := newTestCluster(t, 5, 2*time.Second)
	for range trials() {
		for name, cut := range map[string]func(clusterRoles){
			"vice isolated":                 func(s clusterRoles) { f.Isolate(t, s.vice) },
			"vice deaf":                     func(s clusterRoles) { f.DropIncoming(t, s.vice) },
			"vice mute":                     func(s clusterRoles) { f.DropOutgoing(t, s.vice) },
			"link of master and vice":       func(s clusterRoles) { f.Disconnect(t, s.master, s.vice) },
			"link of master and vice, half": func(s clusterRoles) { f.Cut(t, s.master, s.vice) },
			"two spares split off":          func(s clusterRoles) { f.Split(t, f.spares(s)[:2]...) },
		} {
			before := f.waitRoles()
			f.fault("%s", name)
			cut(before)
			f.sleepLeases(2.5)
			f.heal()
			f.requireSameMaster(before)
		}
	}
}

// TestMajoritySideKeepsMaster splits five nodes into 2 and 3, with the master on either side. The minority
// has no master, and its plain services continue.
func TestMajoritySideKeepsMaster(t *testing.T) {
	t.Parallel()
	f := newTestCluster(t, 5, 2*time.Second)
	for range trials() {
		before := f.waitRoles()
		minority := []*lab.Node{before.master, f.spares(before)[0]}
		f.fault("split 2|3, master with the minority")
		f.Split(t, minority...)
		after := f.waitTakeover(before, f.without(minority...)) // on five busy nodes the new master need not be the vice
		f.waitHeadless(minority...)
		f.heal()
		f.requireSameMaster(after)

		before = f.waitRoles()
		minority = []*lab.Node{before.vice, f.spares(before)[0]}
		f.fault("split 3|2, master with the majority")
		f.Split(t, minority...)
		f.waitHeadless(minority...)
		f.waitRoles(f.without(minority...)...)
		f.heal()
		f.requireSameMaster(before)
	}
}

// waitHeadless waits until the nodes know no master and none of them is one.
func (t *testCluster) waitHeadless(nodes ...*lab.Node) {
	t.t.Helper()
	for _, node := range nodes {
		lab.Eventually(t.t, settleLimit, node.Name+" to be without a master", func() error {
			view, err := node.View(t.t.Context())
			if err == nil && (view.Master != "" || view.Role == "master" || !view.Headless) {
				err = fmt.Errorf("got %+v", view)
			}

			return err
		})
	}
}

// TestRingFlappingAndLoss applies overlapping partitions, a flapping link, and a loss of 30 % of all frames.
// Any node may be master during a fault, but never two, and afterwards all form one cluster.
func TestRingFlappingAndLoss(t *testing.T) {
	t.Parallel()
	f := newTestCluster(t, 5, 2*time.Second)
	for range trials() {
		f.waitRoles()
		f.fault("ring")
		f.KeepRing(t)
		f.sleepLeases(3)
		f.heal()

		before := f.waitRoles()
		f.fault("master's links flap")
		for range 8 {
			f.Isolate(t, before.master)
			f.sleepLeases(0.2 + f.random.Float64())
			f.Heal(t)
			f.sleepLeases(0.1 + f.random.Float64()/2)
		}
		f.heal()

		f.waitRoles()
		f.fault("30 %% loss")
		f.DropPackets(t, 30)
		f.sleepLeases(5)
		f.heal()
		f.waitRoles()
	}
}

// TestKeysRotateDuringAPartition checks that a key rotation that misses a node fails and names the node. The
// incomplete rotation excludes no node, a repetition succeeds with all nodes, and restarts of all agents
// prove that the files have the new key.
func TestKeysRotateDuringAPartition(t *testing.T) {
	t.Parallel()
	f := newTestCluster(t, 3, 2*time.Second)
	before, recorders := f.waitStable(), f.recorderProcesses()
	away, first := f.spares(before)[0], before.master.Run(t, "cssc", "keys", "list")
	f.fault("keys rotated while a node is away")
	f.Isolate(t, away)
	output, code, err := before.master.Exec("cssc", "keys", "rotate")
	if err != nil || code == 0 || !strings.Contains(output, away.Name) {
		t.Errorf("keys rotate without %s: got status %d (%v)\n%s\nwant it refused, and named", away.Name, code, err, output)
	}
	f.waitRoles(f.without(away)...)
	f.heal()
	f.requireUnchanged(before, recorders)
	f.waitStable() // the master can reach the node again
	f.fault("keys rotated, agents restarted")
	before.master.Run(t, "cssc", "keys", "rotate")
	f.requireUnchanged(before, recorders)
	for _, node := range f.Members() {
		node.Run(t, "systemctl", "restart", agentUnit)
	}
	f.requireUnchanged(before, recorders)
	lab.Eventually(t, settleLimit, "one key, another than before, on all nodes", func() error {
		keys := before.master.Run(t, "cssc", "keys", "list")
		if keys == first || strings.Count(keys, "\n") != 2 || !strings.Contains(keys, "n1 n2 n3") {
			return fmt.Errorf("got\n%s\nbefore:\n%s", keys, first)
		}

		return nil
	})
}
