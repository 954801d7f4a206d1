//go:build integration

package election_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestIsolatedMasterIsReplaced cuts both directions of the master's link, only the incoming one, or only the
// outgoing one. The old master ends before the new one starts, and rejoins after the repair.
func TestIsolatedMasterIsReplaced(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 5, 2*time.Second)
	for range harness.Trials() {
		for name, cut := range map[string]func(lab.TB, *lab.Node){
			"isolated": f.Isolate, "deaf": f.DropIncoming, "mute": f.DropOutgoing,
		} {
			before := f.WaitStable()
			f.Fault("master %s", name)
			cut(t, before.Master)
			var after harness.Roles
			if name == "deaf" { // it can release its term to a node that it cannot receive from, and that node may name it vice
				after = waitNewMaster(f, before, f.Without(before.Master))
			} else {
				after = f.WaitViceTakeover(before, f.Without(before.Master))
			}
			f.HealNetwork()
			f.RequireSameMaster(after)
		}
	}
}

// waitNewMaster waits until all of the nodes have one of them as master in a higher term, with any vice. It
// fails after three leases.
func waitNewMaster(c *harness.Cluster, before harness.Roles, nodes []*lab.Node) (after harness.Roles) {
	c.T.Helper()
	lab.Eventually(c.T, 3*c.Lease+harness.TakeoverAllowance, "another master of "+harness.Names(nodes), func() error {
		after = harness.Roles{}
		for _, node := range nodes {
			view, err := node.View(c.T.Context())
			if err != nil {
				return err
			}
			if view.Term <= before.Term || view.Master == "" || after.Term != 0 && view.Term != after.Term {
				return fmt.Errorf("%s says %+v", node.Name, view)
			}
			after.Term = view.Term
			if view.Role == "master" && view.Ready {
				after.Master = node
			}
		}
		if after.Master == nil {
			return errors.New("none of them is the master, and ready")
		}

		return nil
	})

	return after
}

// TestToleratedFaultsKeepMaster isolates a minority, and breaks a link between two nodes. Neither the fault
// nor its end changes the master.
func TestToleratedFaultsKeepMaster(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 5, 2*time.Second)
	for range harness.Trials() {
		for name, cut := range map[string]func(harness.Roles){
			"vice isolated":                 func(s harness.Roles) { f.Isolate(t, s.Vice) },
			"vice deaf":                     func(s harness.Roles) { f.DropIncoming(t, s.Vice) },
			"vice mute":                     func(s harness.Roles) { f.DropOutgoing(t, s.Vice) },
			"link of master and vice":       func(s harness.Roles) { f.Disconnect(t, s.Master, s.Vice) },
			"link of master and vice, half": func(s harness.Roles) { f.Cut(t, s.Master, s.Vice) },
			"two spares split off":          func(s harness.Roles) { f.Split(t, f.Spares(s)[:2]...) },
		} {
			before := f.WaitRoles()
			f.Fault("%s", name)
			cut(before)
			f.SleepLeases(2.5)
			f.HealNetwork()
			f.RequireSameMaster(before)
		}
	}
}

// TestMajoritySideKeepsMaster splits five nodes into 2 and 3, with the master on either side. The minority
// has no master, and its plain services continue.
func TestMajoritySideKeepsMaster(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 5, 2*time.Second)
	for range harness.Trials() {
		before := f.WaitRoles()
		minority := []*lab.Node{before.Master, f.Spares(before)[0]}
		f.Fault("split 2|3, master with the minority")
		f.Split(t, minority...)
		after := f.WaitTakeover(before, f.Without(minority...)) // on five busy nodes the new master need not be the vice
		waitHeadless(f, minority...)
		f.HealNetwork()
		f.RequireSameMaster(after)

		before = f.WaitRoles()
		minority = []*lab.Node{before.Vice, f.Spares(before)[0]}
		f.Fault("split 3|2, master with the majority")
		f.Split(t, minority...)
		waitHeadless(f, minority...)
		f.WaitRoles(f.Without(minority...)...)
		f.HealNetwork()
		f.RequireSameMaster(before)
	}
}

// waitHeadless waits until the nodes know no master and none of them is one.
func waitHeadless(c *harness.Cluster, nodes ...*lab.Node) {
	c.T.Helper()
	for _, node := range nodes {
		lab.Eventually(c.T, harness.SettleLimit, node.Name+" to be without a master", func() error {
			view, err := node.View(c.T.Context())
			if err == nil && (view.Master != "" || view.Role == "master" || !view.Headless) {
				err = fmt.Errorf("got %+v", view)
			}

			return err
		})
	}
}

// TestKeysRotateDuringAPartition checks that a key rotation that misses a node fails and names the node. The
// incomplete rotation excludes no node, a repetition succeeds with all nodes, and restarts of all agents
// prove that the files have the new key.
func TestKeysRotateDuringAPartition(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 3, 2*time.Second)
	before, recorders := f.WaitStable(), f.RecorderProcesses()
	away, first := f.Spares(before)[0], before.Master.Run(t, "cssc", "keys", "list")
	f.Fault("keys rotated while a node is away")
	f.Isolate(t, away)
	output, code, err := before.Master.Exec("cssc", "keys", "rotate")
	if err != nil || code == 0 || !strings.Contains(output, away.Name) {
		t.Errorf("keys rotate without %s: got status %d (%v)\n%s\nwant it refused, and named", away.Name, code, err, output)
	}
	f.WaitRoles(f.Without(away)...)
	f.HealNetwork()
	f.RequireUnchanged(before, recorders)
	f.WaitStable() // the master can reach the node again
	f.Fault("keys rotated, agents restarted")
	before.Master.Run(t, "cssc", "keys", "rotate")
	f.RequireUnchanged(before, recorders)
	for _, node := range f.Members() {
		node.Run(t, "systemctl", "restart", harness.AgentUnit)
	}
	f.RequireUnchanged(before, recorders)
	lab.Eventually(t, harness.SettleLimit, "one key, another than before, on all nodes", func() error {
		keys := before.Master.Run(t, "cssc", "keys", "list")
		if keys == first || strings.Count(keys, "\n") != 2 || !strings.Contains(keys, "n1 n2 n3") {
			return fmt.Errorf("got\n%s\nbefore:\n%s", keys, first)
		}

		return nil
	})
}
