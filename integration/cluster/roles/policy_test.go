//go:build integration

package roles_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// While this file exists, the service refuses to hand over its state at level 1 of demote.
	refuseFile = "/lab/refusing"
	// While this file exists, the ExecStop= of the service that all clients use does not end.
	clingFile = "/lab/clinging"
	handover  = "the state cannot be handed over"
)

// failureFile returns the file that makes a unit of the master's level 1 fail on the node.
func failureFile(node *lab.Node) string { return "/lab/frail." + node.Name }

// newFailingCluster creates three nodes whose services can be made to fail.
func newFailingCluster(t *testing.T) *harness.Cluster {
	t.Helper()
	const more = "[sequence.init]\nlevels = 2\n[sequence.promote]\nlevels = 2\n[sequence.demote]\nlevels = 2\n"
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, More: more}, harness.CalmLease)
	for _, node := range f.Members() {
		n := harness.NodeOf(t, node)
		n.InstallUnit("frail.service", "[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStartPre=/usr/bin/test ! -e "+failureFile(node)+
			"\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=cssc-master-1.target\n")
		n.InstallUnit("top.service", "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=cssc-master-last.target\n")
		n.WriteScript(t, "/usr/bin/store", "#!/bin/sh\ntest -e "+refuseFile+" || exit 0\necho "+handover+" >&2\nexit 1\n")
		n.InstallUnit("store.service", "[Unit]\nAfter=dbus.service\n[Service]\nType=notify\n"+
			"ExecStart=/usr/bin/cssc run-callback --component store --demote 1 -- /usr/bin/store\n[Install]\nWantedBy=cssc-init-0.target\n")
		n.WriteFile(t, "/etc/systemd/system/"+history.Lead+".service.d/cling.conf",
			"[Service]\nTimeoutStopSec=infinity\nExecStop=/bin/sh -c 'test ! -e "+clingFile+" || exec sleep infinity'\n")
	}

	return f
}

// TestFailuresAcrossNodes checks failures of role changes. A planned demote that fails is undone on the node.
// A node whose promote fails releases the role to another one. If promote fails on all nodes, the last one keeps
// what works, and each reports the reason. A service that outlasts the lease is killed before another
// node is master.
func TestFailuresAcrossNodes(t *testing.T) {
	t.Parallel()
	f := newFailingCluster(t)
	f.Boot(t)
	checkFailedDemote(f)
	checkFailedPromoteOfVice(f)
	checkFailedPromoteOfAll(f)
	checkHangingDemote(f)
}

// checkFailedDemote checks a failed switchover. It reports the service's own text, the master keeps its term and
// the processes that were not stopped yet, and the stopped services run again.
func checkFailedDemote(c *harness.Cluster) {
	c.T.Helper()
	before, recorders := c.WaitStable(), c.RecorderProcesses()
	untouched, top := harness.MainPIDs(c.T, before.Master, "frail.service", history.Lead+".service"), harness.MainPIDs(c.T, before.Master, "top.service")
	c.Fault("planned demote that fails")
	c.TouchShared(refuseFile)
	result, problem := operation(c, before.Master, "switchover", "")
	if result != "failed" || !strings.Contains(problem, handover) {
		c.T.Errorf("switchover whose demote fails: got %s, %q; want it failed, with %q", result, problem, handover)
	}
	c.RequireUnchanged(before, recorders)
	c.WaitView(before.Master, "ready", func(v lab.View) bool { return v.Ready && v.Sequence == "" })
	if now := harness.MainPIDs(c.T, before.Master, "frail.service", history.Lead+".service"); now != untouched {
		c.T.Errorf("processes that demote had not come to: got %s, want %s still", now, untouched)
	}
	if now := harness.MainPIDs(c.T, before.Master, "top.service"); now == top || now == "0" {
		c.T.Errorf("the service that demote had stopped: got process %s, want a new one, not %s", now, top)
	}
	if list := before.Master.Run(c.T, "cssc", "operations"); !strings.Contains(list, handover) {
		c.T.Errorf("cssc operations: got\n%s\nwant %q in it", list, handover)
	}
	c.RemoveShared(refuseFile)
	c.WriteRecord(history.Heal, "-", "")
}

// checkFailedPromoteOfVice checks that the vice releases the role, that another node becomes master, and that
// all report the reason. After the repair it is a candidate again.
func checkFailedPromoteOfVice(c *harness.Cluster) {
	c.T.Helper()
	before := c.WaitStable()
	spare := c.Spares(before)[0]
	c.TouchShared(failureFile(before.Vice))
	c.Fault("power cut of the master, promote fails on the vice")
	before.Master.PowerCut(c.T)
	view := c.WaitView(spare, "the master", func(v lab.View) bool { return v.Role == "master" && v.Ready && v.Sequence == "" })
	if view.Term == before.Term+1 { // the spare was faster than the vice
		c.RequireVice(before, harness.Roles{Master: spare})
		c.RemoveShared(failureFile(before.Vice))
		c.Boot(c.T, before.Master)
		c.WriteRecord(history.Heal, "-", "")
		checkFailedPromoteOfVice(c)

		return
	}
	c.WaitView(before.Vice, "at rest without a role", func(v lab.View) bool { return v.Role == "spare" && v.Sequence == "" })
	for _, node := range []*lab.Node{spare, before.Vice} {
		c.WaitStatusText(node, "frail.service")
	}
	c.RemoveShared(failureFile(before.Vice))
	c.WaitRoles(spare, before.Vice)
	before.Vice.Run(c.T, "cssc", "sequence", "retry", "promote")
	c.Boot(c.T, before.Master)
	c.WriteRecord(history.Heal, "-", "")
	c.WaitRoles()
}

// checkFailedPromoteOfAll checks that the nodes try in turn. The last one must keep the levels below the failure, and start the others
// after the repair.
func checkFailedPromoteOfAll(c *harness.Cluster) {
	c.T.Helper()
	before := c.WaitRoles()
	others := c.Without(before.Master)
	for _, node := range others {
		c.TouchShared(failureFile(node))
	}
	c.Fault("power cut of the master, promote fails everywhere")
	before.Master.PowerCut(c.T)
	c.WaitView(others[0], "the second master", func(v lab.View) bool { return v.Master != "" && v.Term >= before.Term+2 })
	for _, node := range others {
		c.WaitStatusText(node, "frail.service")
	}
	c.SleepLeases(2)
	view := c.WaitView(others[0], "a master", func(v lab.View) bool { return v.Master != "" })
	// The role returns once if gossip has not told the second node of the first failure in time.
	if limit := before.Term + 3; view.Term > limit {
		c.T.Errorf("promote fails everywhere: term %d was reached from %d, want at most %d", view.Term, before.Term, limit)
	}
	master := harness.NodeOf(c.T, c.Member(c.T, view.Master))
	below := master.MainPID(history.Lead + ".service")
	if above := master.MainPID("top.service"); below == "0" || above != "0" {
		c.T.Errorf("the services below and above the failure are the processes %s and %s, want only the first", below, above)
	}
	for _, node := range others {
		c.RemoveShared(failureFile(node))
	}
	harness.AwaitSuccess(c.T, master.Node, "systemctl is-active top.service")
	if now := master.MainPID(history.Lead + ".service"); now != below {
		c.T.Errorf("the service below the failure is process %s after the repair, want %s still", now, below)
	}
	c.WaitRoles(others...)
	c.Boot(c.T, before.Master)
	c.WriteRecord(history.Heal, "-", "")
	c.WaitRoles()
}

// checkHangingDemote isolates a master whose service does not end. The check of the history proves that it is dead
// before another node is master.
func checkHangingDemote(c *harness.Cluster) {
	c.T.Helper()
	before := c.WaitStable()
	c.TouchShared(clingFile)
	c.Fault("the master is isolated, and its service does not end")
	c.Isolate(c.T, before.Master)
	c.WaitViceTakeover(before, c.Without(before.Master))
	if pids := harness.MainPIDs(c.T, before.Master, history.Lead+".service"); pids != "0" {
		c.T.Errorf("the service on the isolated master is still process %s", pids)
	}
	c.RemoveShared(clingFile)
	c.HealNetwork()
	if after := c.WaitRoles(); after.Master == before.Master {
		c.T.Errorf("%s leads again after its isolation", after.Master.Name)
	}
	c.WaitProblem(before.Master, fmt.Sprintf("term %d", before.Term))
}
