//go:build integration

package integration_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// loadVote reads a copy of the node's saved vote.
func loadVote(t *testing.T, node *lab.Node) (*election.State, error) {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"vote.json", "vote.data"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(node.ReadFile(t, "/var/lib/cssc/"+name)), 0o600); err != nil {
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
