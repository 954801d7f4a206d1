//go:build integration && trials

package operations_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestTrialPauseAndTheMaster
//
// Goal: in a pause the address outlasts an interface that is down, a rebooted master gets its role back while the vice stays, and a dead
// one is replaced only after "cssc failover --fenced".
// Method: three nodes, with a client and the history of the recorders.
func TestTrialPauseAndTheMaster(t *testing.T) {
	p := newPausedCluster(t, 3, "1h")
	master, vice := p.roles.Master, p.roles.Vice
	if output, code, _ := vice.ExecAs(t.Context(), 65534, "cssc", "resume"); code == 0 {
		t.Errorf("an unprivileged user has resumed the cluster:\n%s", output)
	}

	p.Fault("the interface of the master is down")
	master.Run(t, "ip", "link", "set", "host0", "down")
	p.SleepLeases(4)
	master.Run(t, "ip", "link", "set", "host0", "up")
	p.waitServed("after the interface has returned")
	p.RequireUnchanged(p.roles, p.recorders)

	p.Fault("an operator stops the web server")
	master.Run(t, "systemctl", "stop", "web.service")
	p.SleepLeases(2)
	if p.isServed() {
		t.Error("the web server was started again")
	}
	master.Run(t, "systemctl", "start", "web.service")
	p.waitServed("after systemctl start")
	p.RequireUnchanged(p.roles, p.recorders)

	p.Fault("the master reboots")
	master.Reboot(t)
	after := p.WaitRoles()
	p.waitServed("after the reboot")
	if got := p.RecorderProcesses(); after.Master != master || after.Vice != vice || len(got) != len(p.recorders)+1 {
		t.Fatalf("%s is master and %s vice; the recorders were %v and are %v", after.Master.Name, after.Vice.Name, p.recorders, got)
	}

	p.Fault("the master loses its power")
	master.PowerCut(t)
	harness.AwaitOutput(t, vice, "cssc failover --fenced "+master.Name, "cssc", "status")
	p.SleepLeases(2)
	p.requireRefused(vice, "cssc failover --fenced "+master.Name, "cssc", "resume")
	if p.isServed() {
		t.Error("a node has taken over in the pause")
	}
	vice.Run(t, "cssc", "failover", "--fenced", master.Name)
	p.waitServed("after the failover")
	p.Boot(t, master)
	p.WaitRoles()
	if status := master.Run(t, "cssc", "status"); strings.Contains(status, "pause") {
		t.Errorf("the old master still shows the pause:\n%s", status)
	}
}

// TestTrialPauseEnds
//
// Goal: at the end of a pause the guard stops a master without an agent, and only then does another node take over.
// Method: the history of the recorders, and an observer of the address.
func TestTrialPauseEnds(t *testing.T) {
	p := newPausedCluster(t, 3, "20s")
	p.WatchAddress(harness.SharedAddress)
	p.Fault("the agent of the master stops")
	p.roles.Master.Run(t, "systemctl", "stop", "cssc-agent.service")
	p.SleepLeases(6) // longer than restart_grace
	if got := p.RecorderProcesses(); !p.isServed() || len(got) != len(p.recorders) {
		t.Errorf("in the pause, the recorders were %v and are %v", p.recorders, got)
	}
	p.WaitRoles(p.Without(p.roles.Master)...)
	p.waitServed("after the pause")
	p.CheckAnswers(harness.SharedAddress)
}

// TestTrialPauseOfTwoNodes
//
// Goal: the vice of two nodes keeps its services through a cut that would otherwise cost its role.
// Method: the history of the recorders.
func TestTrialPauseOfTwoNodes(t *testing.T) {
	p := newPausedCluster(t, 2, "1h")
	p.cutAllLinks()
	p.SleepLeases(5)
	p.HealNetwork()
	p.RequireUnchanged(p.roles, p.recorders)
	p.roles.Vice.Run(t, "cssc", "resume")
	p.roles.Master.Run(t, "cssc", "switchover")
	p.waitServed("after a switchover")
}
