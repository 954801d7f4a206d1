//go:build integration

package integration_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// stateInMemory is an /etc/fstab with a small file system for the state. Unlike the lab's full disk, it allows overwrites.
const stateInMemory = "tmpfs /var/lib/cssc tmpfs size=1m,mode=0755,x-systemd.before=cssc-agent.service 0 0\n"

// readState returns a file of the state directory, or "" if it is missing.
func readState(t *testing.T, node *lab.Node, name string) string {
	t.Helper()
	path := "/var/lib/cssc/" + name
	if node.ReadFile(t, "/etc/fstab") != stateInMemory {
		return node.ReadFile(t, path)
	}
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/root%s", node.PID(), path))

	return string(text)
}

// loadVote reads a copy of the node's saved vote.
func loadVote(t *testing.T, node *lab.Node) (*election.State, error) {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"vote.json", "vote.data"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(readState(t, node, name)), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	return store.New(store.Options{RunDir: dir, StateDir: dir}).LoadVote()
}

// fill boots a node with a small file system at folder and fills it.
func (n *testNode) fill(folder string) {
	n.t.Helper()
	n.WriteFile(n.t, "/etc/fstab", "tmpfs "+folder+" tmpfs size=1m,mode=0755,x-systemd.before=cssc-agent.service 0 0\n")
	n.installMember("a1", "cssc-init-1.target")
	n.installMember("a2", "cssc-init-2.target")
	n.bootUp()
	n.clearServiceLog()
	n.Run(n.t, "sh", "-c", "head -c 2M /dev/zero >"+folder+"/fill || :")
}

// waitRejection waits until the agent rejects requests with the reason and a remedy.
func (n *testNode) waitRejection(why string) {
	n.t.Helper()
	lab.Eventually(n.t, upLimit, "a refusal", func() error {
		output, code, err := n.Exec("sh", "-c", "cssc lock --force --yes && cssc unlock")
		if err == nil && code == 4 && strings.Contains(output, why) && strings.Contains(output, "make room") {
			return nil
		}

		return errors.Join(errors.New(output), err)
	})
}

// waitAcceptance waits until the agent accepts requests and reports no problem.
func (n *testNode) waitAcceptance() {
	n.t.Helper()
	lab.Eventually(n.t, upLimit, "a request to be taken again", func() error {
		output, code, err := n.Exec("sh", "-c", "cssc lock --force --yes; cssc unlock")
		if err == nil && code != 0 && !strings.Contains(output, "not locked") {
			err = errors.New(output)
		}

		return err
	})
	n.await("Problems", "0")
}

// remount changes the mount options of a folder in the agent's mount namespace.
func (n *testNode) remount(folder, option string) {
	n.t.Helper()
	agent := strings.TrimSpace(n.Run(n.t, "systemctl", "show", "--property=MainPID", "--value", "cssc-agent.service"))
	n.Run(n.t, "nsenter", "-t", agent, "-m", "mount", "-o", "remount,bind,"+option, folder)
}

// TestFullVarIsReported checks that services stop and start in order while /var/lib/cssc cannot be written,
// and that the agent reports the problem until it is solved.
func TestFullVarIsReported(t *testing.T) {
	t.Parallel()
	runOnEachSuite(t, func(t *testing.T, n *testNode) {
		n.fill("/var/lib/cssc")
		n.Run(t, "cssc", "shutdown", "--noboot", "--yes")
		n.await("State", "down")
		n.requireOrder(group("a2 stop"), group("a1 stopping"), group("a1 stop"))
		if problems, err := n.property("Problems"); err != nil || !strings.Contains(problems, "/var") {
			t.Errorf("property Problems with a full /var: got %q (%v), want it said", problems, err)
		}
		n.Run(t, "rm", "/var/lib/cssc/fill")
		n.clearServiceLog()
		n.Run(t, "cssc", "start")
		n.await("State", "up")
		n.requireOrder(group("a1 start"), group("a2 start"))
		n.await("Problems", "0")
	})
}

// TestFullRunRejectsRequests checks that the agent starts nothing that a restart would forget, and that the
// error names a remedy. Services continue, and requests work again with free space.
func TestFullRunRejectsRequests(t *testing.T) {
	t.Parallel()
	runOnEachSuite(t, func(t *testing.T, n *testNode) {
		n.fill("/run/cssc")
		n.waitRejection("no space left")
		if state, err := n.property("State"); err != nil || state != "up" {
			t.Errorf("property State with a full /run: got %q (%v), want up", state, err)
		}
		if story := n.serviceLog(); len(story) != 0 {
			t.Errorf("a full /run made a story: %q", story)
		}
		n.Run(t, "rm", "/run/cssc/fill")
		n.waitAcceptance()
		n.Run(t, "cssc", "shutdown", "--noboot", "--yes")
		n.await("State", "down")
		n.requireOrder(group("a2 stop"), group("a1 stopping"), group("a1 stop"))
	})
}

// TestReadOnlyVarIsReported is TestFullVarIsReported with a /var that becomes read-only while the agent runs.
func TestReadOnlyVarIsReported(t *testing.T) {
	t.Parallel()
	runOnEachSuite(t, func(t *testing.T, n *testNode) {
		n.installMember("a1", "cssc-init-1.target")
		n.installMember("a2", "cssc-init-2.target")
		n.bootUp()
		n.clearServiceLog()
		n.remount("/var/lib/cssc", "ro")
		n.Run(t, "cssc", "shutdown", "--noboot", "--yes")
		n.await("State", "down")
		n.requireOrder(group("a2 stop"), group("a1 stopping"), group("a1 stop"))
		if problems, err := n.property("Problems"); err != nil || !strings.Contains(problems, "/var") {
			t.Errorf("property Problems with a read-only /var: got %q (%v), want it said", problems, err)
		}
		n.remount("/var/lib/cssc", "rw")
		n.Run(t, "cssc", "start")
		n.await("State", "up")
		n.await("Problems", "0")
	})
}

// TestReadOnlyRunRejectsRequests checks that a node with a read-only /run completes init, reports the problem
// and rejects requests.
func TestReadOnlyRunRejectsRequests(t *testing.T) {
	t.Parallel()
	runOnEachSuite(t, func(t *testing.T, n *testNode) {
		const dropIn = "/etc/systemd/system/cssc-agent.service.d/readonly.conf"
		n.WriteFile(t, dropIn, "[Service]\nReadOnlyPaths=/run/cssc\n")
		n.installMember("a1", "cssc-init-1.target")
		n.bootUp()
		n.waitRejection("read-only file system")
		n.Run(t, "rm", dropIn)
		n.Run(t, "systemctl", "daemon-reload")
		n.Run(t, "systemctl", "restart", "cssc-agent.service")
		n.waitAcceptance()
	})
}

// TestTakeoverWithSlowSyncs cuts the master's power while each fsync takes 500 ms on every node. With the default lease, the
// next master keeps its term.
func TestTakeoverWithSlowSyncs(t *testing.T) {
	f := newStoppedCluster(t, lab.ClusterConfig{Size: 3, Witnesses: []string{"n3"}, StateDisk: true}, 2*time.Second)
	f.Boot(t)
	before := f.waitStable()
	f.waitSameState()
	for _, node := range f.Members() {
		node.SlowDisk(t, 500*time.Millisecond)
	}
	f.fault("power cut of the master %s", before.master.Name)
	before.master.PowerCut(t)
	after, recorders := f.waitTakeover(before, f.without(before.master)), f.recorderProcesses()
	f.sleepLeases(3)
	f.requireUnchanged(after, recorders)
}

// waitSameState waits until all nodes have saved the same cluster state, and each is a voter in the saved record.
func (t *testCluster) waitSameState() {
	t.t.Helper()
	lab.Eventually(t.t, settleLimit, "the same cluster state on all disks", func() error {
		values := map[election.Value]bool{}
		for _, node := range t.Members() {
			vote, err := loadVote(t.t, node)
			if err != nil {
				return err
			}
			if vote.Value.Serial == 0 || !slices.ContainsFunc(vote.Record.Voters, func(v election.Voter) bool { return v.ID == vote.Voter }) {
				return fmt.Errorf("%s has the state %v and the record %v", node.Name, vote.Value.Stamp, vote.Record)
			}
			values[vote.Value] = true
		}
		if len(values) > 1 {
			return fmt.Errorf("%d different states", len(values))
		}

		return nil
	})
}

// waitCheck waits until "cssc status --check" has the exit status on every node, and prints the text.
func (t *testCluster) waitCheck(status int, text string) {
	t.t.Helper()
	for _, node := range t.Members() {
		lab.Eventually(t.t, settleLimit, fmt.Sprintf("status %d and %q on %s", status, text, node.Name), func() error {
			output, code, err := node.Exec("cssc", "status", "--check")
			if err == nil && (code != status || !strings.Contains(strings.Join(strings.Fields(output), " "), text)) {
				err = fmt.Errorf("status %d:\n%s", code, output)
			}

			return err
		})
	}
}

// TestVotersWithBadDisks has a takeover and a switchover while all state directories are full. Then that of the witness
// becomes read-only, the witness gets a new machine ID, and its vote is damaged.
func TestVotersWithBadDisks(t *testing.T) {
	t.Parallel()
	f := newStoppedCluster(t, lab.ClusterConfig{Size: 3, Witnesses: []string{"n3"}}, calmLease)
	for _, node := range f.Members() {
		node.WriteFile(t, "/etc/fstab", stateInMemory)
	}
	f.Boot(t)
	before, witness := f.waitStable(), f.Members()[2]
	f.waitSameState()
	for _, node := range f.Members() {
		sh(t, node, "! head -c 2M /dev/zero >/var/lib/cssc/fill")
	}
	f.fault("the master %s is isolated", before.master.Name)
	f.Isolate(t, before.master)
	f.waitTakeover(before, f.without(before.master))
	f.heal()
	before = f.waitStable()
	f.fault("switchover")
	before.master.Run(t, "cssc", "switchover", "--yes")
	before = f.waitTakeover(before, f.Members())
	for _, node := range f.Members() {
		node.Run(t, "rm", "/var/lib/cssc/fill")
	}
	f.waitCheck(0, "")

	sh(t, witness, "mount -o remount,ro /var/lib/cssc; systemctl restart cssc-agent")
	f.waitCheck(6, "cannot save a vote")
	old, err := loadVote(t, witness)
	sh(t, witness, "mount -o remount,rw /var/lib/cssc; systemd-id128 new >/etc/machine-id; systemctl restart cssc-agent")
	if now, nowErr := loadVote(t, witness); err != nil || nowErr != nil || now.Voter != old.Voter {
		t.Errorf("with a new machine ID the vote is %+v (%v), want the voter of %+v (%v)", now, nowErr, old, err)
	}
	f.waitCheck(0, "")

	for _, damage := range []string{"echo rubbish >vote.json", "rm vote.json"} {
		sh(t, witness, "systemctl stop cssc-agent; cd /var/lib/cssc; "+damage+"; systemctl start cssc-agent")
		f.waitSameState()
	}
	f.requireSameMaster(before)
}
