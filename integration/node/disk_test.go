//go:build integration

package node_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// fill boots a node with a small file system at folder and fills it.
func fill(n *harness.Node, folder string) {
	n.T.Helper()
	n.WriteFile(n.T, "/etc/fstab", "tmpfs "+folder+" tmpfs size=1m,mode=0755,x-systemd.before=cssc-agent.service 0 0\n")
	n.InstallMember("a1", "cssc-init-1.target")
	n.InstallMember("a2", "cssc-init-2.target")
	n.BootUp()
	n.ClearServiceLog()
	n.Run(n.T, "sh", "-c", "head -c 2M /dev/zero >"+folder+"/fill || :")
}

// waitRejection waits until the agent rejects requests with the reason and a remedy.
func waitRejection(n *harness.Node, why string) {
	n.T.Helper()
	lab.Eventually(n.T, harness.UpLimit, "a refusal", func() error {
		output, code, err := n.Exec("sh", "-c", "cssc lock --force --yes && cssc unlock")
		if err == nil && code == 4 && strings.Contains(output, why) && strings.Contains(output, "make room") {
			return nil
		}

		return errors.Join(errors.New(output), err)
	})
}

// waitAcceptance waits until the agent accepts requests and reports no problem.
func waitAcceptance(n *harness.Node) {
	n.T.Helper()
	lab.Eventually(n.T, harness.UpLimit, "a request to be taken again", func() error {
		output, code, err := n.Exec("sh", "-c", "cssc lock --force --yes; cssc unlock")
		if err == nil && code != 0 && !strings.Contains(output, "not locked") {
			err = errors.New(output)
		}

		return err
	})
	n.Await("Problems", "0")
}

// remount changes the mount options of a folder in the agent's mount namespace.
func remount(n *harness.Node, folder, option string) {
	n.T.Helper()
	agent := n.MainPID(harness.AgentUnit)
	n.Run(n.T, "nsenter", "-t", agent, "-m", "mount", "-o", "remount,bind,"+option, folder)
}

// TestFullVarIsReported checks that services stop and start in order while /var/lib/cssc cannot be written,
// and that the agent reports the problem until it is solved.
func TestFullVarIsReported(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		fill(n, "/var/lib/cssc")
		n.Run(t, "cssc", "shutdown", "--noboot", "--yes")
		n.Await("State", "down")
		n.RequireOrder(harness.Group("a2 stop"), harness.Group("a1 stopping"), harness.Group("a1 stop"))
		if problems, err := n.Property("Problems"); err != nil || !strings.Contains(problems, "/var") {
			t.Errorf("property Problems with a full /var: got %q (%v), want it said", problems, err)
		}
		n.Run(t, "rm", "/var/lib/cssc/fill")
		n.ClearServiceLog()
		n.Run(t, "cssc", "start")
		n.Await("State", "up")
		n.RequireOrder(harness.Group("a1 start"), harness.Group("a2 start"))
		n.Await("Problems", "0")
	})
}

// TestFullRunRejectsRequests checks that the agent starts nothing that a restart would forget, and that the
// error names a remedy. Services continue, and requests work again with free space.
func TestFullRunRejectsRequests(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		fill(n, "/run/cssc")
		waitRejection(n, "no space left")
		if state, err := n.Property("State"); err != nil || state != "up" {
			t.Errorf("property State with a full /run: got %q (%v), want up", state, err)
		}
		if story := n.ServiceLog(); len(story) != 0 {
			t.Errorf("a full /run made a story: %q", story)
		}
		n.Run(t, "rm", "/run/cssc/fill")
		waitAcceptance(n)
		n.Run(t, "cssc", "shutdown", "--noboot", "--yes")
		n.Await("State", "down")
		n.RequireOrder(harness.Group("a2 stop"), harness.Group("a1 stopping"), harness.Group("a1 stop"))
	})
}

// TestReadOnlyVarIsReported is TestFullVarIsReported with a /var that becomes read-only while the agent runs.
func TestReadOnlyVarIsReported(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		n.InstallMember("a1", "cssc-init-1.target")
		n.InstallMember("a2", "cssc-init-2.target")
		n.BootUp()
		n.ClearServiceLog()
		remount(n, "/var/lib/cssc", "ro")
		n.Run(t, "cssc", "shutdown", "--noboot", "--yes")
		n.Await("State", "down")
		n.RequireOrder(harness.Group("a2 stop"), harness.Group("a1 stopping"), harness.Group("a1 stop"))
		if problems, err := n.Property("Problems"); err != nil || !strings.Contains(problems, "/var") {
			t.Errorf("property Problems with a read-only /var: got %q (%v), want it said", problems, err)
		}
		remount(n, "/var/lib/cssc", "rw")
		n.Run(t, "cssc", "start")
		n.Await("State", "up")
		n.Await("Problems", "0")
	})
}

// TestReadOnlyRunRejectsRequests checks that a node with a read-only /run completes init, reports the problem
// and rejects requests.
func TestReadOnlyRunRejectsRequests(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		const dropIn = "/etc/systemd/system/cssc-agent.service.d/readonly.conf"
		n.WriteFile(t, dropIn, "[Service]\nReadOnlyPaths=/run/cssc\n")
		n.InstallMember("a1", "cssc-init-1.target")
		n.BootUp()
		waitRejection(n, "read-only file system")
		n.Run(t, "rm", dropIn)
		n.Run(t, "systemctl", "daemon-reload")
		n.Run(t, "systemctl", "restart", "cssc-agent.service")
		waitAcceptance(n)
	})
}

// TestVotersWithBadDisks has a takeover and a switchover while all state directories are full. Then that of the witness
// becomes read-only, the witness gets a new machine ID, and its vote is damaged.
func TestVotersWithBadDisks(t *testing.T) {
	t.Parallel()
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, Witnesses: []string{"n3"}}, harness.CalmLease)
	for _, node := range f.Members() {
		node.WriteFile(t, "/etc/fstab", harness.StateInMemory)
	}
	f.Boot(t)
	before, witness := f.WaitStable(), f.Members()[2]
	f.WaitSameState()
	for _, node := range f.Members() {
		harness.Shell(t, node, "! head -c 2M /dev/zero >/var/lib/cssc/fill")
	}
	f.Fault("the master %s is isolated", before.Master.Name)
	f.Isolate(t, before.Master)
	f.WaitTakeover(before, f.Without(before.Master))
	f.HealNetwork()
	before = f.WaitStable()
	f.Fault("switchover")
	before.Master.Run(t, "cssc", "switchover", "--yes")
	before = f.WaitTakeover(before, f.Members())
	for _, node := range f.Members() {
		node.Run(t, "rm", "/var/lib/cssc/fill")
	}
	f.WaitCheck(0, "")

	harness.Shell(t, witness, "mount -o remount,ro /var/lib/cssc; systemctl restart cssc-agent")
	f.WaitCheck(6, "cannot save a vote")
	old, err := harness.LoadVote(t, witness)
	harness.Shell(t, witness, "mount -o remount,rw /var/lib/cssc; systemd-id128 new >/etc/machine-id; systemctl restart cssc-agent")
	if now, nowErr := harness.LoadVote(t, witness); err != nil || nowErr != nil || now.Voter != old.Voter {
		t.Errorf("with a new machine ID the vote is %+v (%v), want the voter of %+v (%v)", now, nowErr, old, err)
	}
	f.WaitCheck(0, "")

	for _, damage := range []string{"echo rubbish >vote.json", "rm vote.json"} {
		harness.Shell(t, witness, "systemctl stop cssc-agent; cd /var/lib/cssc; "+damage+"; systemctl start cssc-agent")
		f.WaitSameState()
	}
	f.RequireSameMaster(before)
}
