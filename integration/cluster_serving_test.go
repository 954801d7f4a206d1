//go:build integration

package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/lab"
)

// busyMount is a member of the master's targets. It does not stop while a process works in it.
const busyMount = "srv-data.mount"

// TestNothingIsTakenForStopped checks that a node that may still serve keeps counting as the master: with spoiled state in
// /run/cssc, with a mount that is in use, and while systemd stops its services. The recorders prove that no two nodes
// serve, and that the guard ends no service of a rightful master.
func TestNothingIsTakenForStopped(t *testing.T) {
	t.Parallel()
	f := newStoppedCluster(t, lab.ClusterConfig{Size: 3}, 2*time.Second)
	for _, node := range f.Members() {
		(&testNode{node, t}).unit(busyMount, "[Mount]\nWhat=tmpfs\nWhere=/srv/data\nType=tmpfs\n[Install]\nWantedBy=cssc-master-0.target\n")
	}
	f.Boot(t)
	f.spoilRunState()
	f.keepMountBusy()
	f.fenceBusyMount()
	f.rebootWithoutAsking()
}

// spoilRunState removes and damages what the master has saved in /run/cssc.
func (t *testCluster) spoilRunState() {
	t.t.Helper()
	for _, c := range []struct{ name, script string }{
		{"all is cleaned", "systemctl stop cssc-agent; systemctl clean --what=runtime cssc-agent; systemctl start cssc-agent"},
		{"only the lease record is left", "systemctl kill -s KILL cssc-agent; find /run/cssc -type f ! -name lease -delete"},
	} {
		master := t.waitStable().master
		t.fault("%s", c.name)
		master.Run(t.t, "sh", "-c", c.script)
		t.sleepLeases(0.5)
		after := t.waitStable()
		recorders := t.recorderProcesses()
		t.sleepLeases(6) // beyond the long lease of the planned stop
		t.write(history.Heal, "-", "")
		t.requireUnchanged(after, recorders)
	}
	before, recorders := t.waitStable(), t.recorderProcesses()
	t.fault("the lease record is cut and removed under the running agent")
	before.master.Run(t.t, "truncate", "-s", "0", leaseFile)
	t.sleepLeases(1)
	before.master.Run(t.t, "rm", leaseFile)
	t.sleepLeases(1)
	t.write(history.Heal, "-", "")
	t.requireUnchanged(before, recorders)
	before.master.Run(t.t, "test", "-s", leaseFile)
}

// occupyMount starts a process that works in the mount, and returns the function that ends it.
func (t *testCluster) occupyMount(node *lab.Node) (leave func()) {
	t.t.Helper()
	node.Run(t.t, "systemd-run", "-q", "--unit=shell", "sh", "-c", "cd /srv/data; exec sleep infinity")
	lab.Eventually(t.t, settleLimit, "the process to be in the mount", func() error {
		text, _, err := node.Exec("sh", "-c", "readlink /proc/$(systemctl show -P MainPID shell)/cwd")
		if err == nil && strings.TrimSpace(text) != "/srv/data" {
			err = fmt.Errorf("it is in %q", text)
		}

		return err
	})

	return func() { node.Run(t.t, "systemctl", "stop", "shell") }
}

// keepMountBusy isolates a master whose mount is in use. All nodes must report it when they hear of it, and the node takes
// a role only after the mount is gone.
func (t *testCluster) keepMountBusy() {
	t.t.Helper()
	before := t.waitStable()
	alarm := before.master.Name + " still runs " + busyMount
	reports := func(node *lab.Node, wanted bool) {
		t.t.Helper()
		lab.Eventually(t.t, settleLimit, fmt.Sprintf("%s to report %q: %v", node.Name, alarm, wanted), func() error {
			text, code, err := node.Exec("cssc", "status", "--check")
			if err == nil && (strings.Contains(text, alarm) != wanted || wanted && code == 0) {
				err = fmt.Errorf("status %d: %s", code, text)
			}

			return err
		})
	}
	leave := t.occupyMount(before.master)
	t.fault("master isolated with a mount in use")
	t.Isolate(t.t, before.master)
	t.waitTakeover(before, t.without(before.master))
	reports(before.master, true)
	t.heal()
	for _, node := range t.Members() {
		reports(node, true)
		if journal := node.Journal(t.t, "-u", agentUnit); !strings.Contains(journal, "a node still serves after the end of its mastership") {
			t.t.Errorf("the journal of %s lacks the alarm", node.Name)
		}
	}
	leave()
	for _, node := range t.Members() {
		reports(node, false)
	}
	t.waitRoles()
}

// fenceBusyMount is keepMountBusy with self_fence: the node reboots.
func (t *testCluster) fenceBusyMount() {
	t.t.Helper()
	before := t.waitStable()
	text := strings.Replace(before.master.ReadFile(t.t, "/etc/cssc/cssc.toml"), "[mastership]\n", "[mastership]\nself_fence = \"reboot\"\n", 1)
	before.master.WriteFile(t.t, "/etc/cluster.toml", text)
	before.master.Run(t.t, "cssc", "apply", "/etc/cluster.toml", "--yes")
	before = t.waitStable()
	t.occupyMount(before.master)
	t.fault("master isolated with a mount in use, self_fence")
	t.Isolate(t.t, before.master)
	if exit := before.master.WaitExit(t.t); exit != lab.Rebooted {
		t.t.Errorf("%s: %v, want a reboot", before.master.Name, exit)
	}
	t.heal()
	t.Boot(t.t, before.master)
	t.waitRoles()
}

// rebootWithoutAsking reboots the master past logind, so that systemd stops its services and the agent does not. The
// recorder takes three seconds to stop.
func (t *testCluster) rebootWithoutAsking() {
	t.t.Helper()
	before := t.waitStable()
	before.master.WriteFile(t.t, "/etc/systemd/system/lead.service.d/slow.conf", "[Service]\nExecStop=/bin/sleep 3\n")
	before.master.Run(t.t, "systemctl", "daemon-reload")
	t.fault("systemctl start reboot.target")
	_, _, _ = before.master.Exec("systemctl", "--no-block", "start", "reboot.target")
	if exit := before.master.WaitExit(t.t); exit != lab.Rebooted {
		t.t.Errorf("%s: %v, want a reboot", before.master.Name, exit)
	}
	t.waitTakeover(before, t.without(before.master))
	t.write(history.Heal, "-", "")
}
