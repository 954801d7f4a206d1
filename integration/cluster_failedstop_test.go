//go:build integration

package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// newMountCluster returns a stopped cluster whose master mounts /srv/data by a mount unit. Its level is above that of the
// recorder, because the history allows one start in a term.
func newMountCluster(t *testing.T, config lab.ClusterConfig) *testCluster {
	f := newStoppedCluster(t, config, 2*time.Second)
	for _, node := range f.Members() {
		(&testNode{node, t}).unit(busyMount, "[Mount]\nWhat=tmpfs\nWhere=/srv/data\nType=tmpfs\n[Install]\nWantedBy=cssc-master-1.target\n")
	}

	return f
}

// TestFailedStopStartsNoOtherNode
//
// Goal: while a mount is in use on the old master, no other node mounts it; afterwards service returns by itself.
// Method: a switchover whose promote in place fails too, a restart of the agent, and a lost lease. The cluster begins with a
// service that runs before the first start of an agent, and that must get SIGTERM.
func TestFailedStopStartsNoOtherNode(t *testing.T) {
	t.Parallel()
	f := newMountCluster(t, lab.ClusterConfig{Size: 3})
	f.bootBesideAService()
	master := f.waitStable().master
	leave := f.occupyMount(master)
	master.Run(t, "touch", "/run/broken")
	f.failSwitchover(master)
	f.requireSoleMount(master)
	master.Run(t, "systemctl", "restart", agentUnit)
	f.requireSoleMount(master)
	f.fault("outage of the whole network with a mount in use")
	for _, node := range append(f.without(master), master) {
		f.Isolate(t, node)
	}
	f.sleepLeases(1.5)
	f.heal()
	f.requireSoleMount(master)
	master.Run(t, "rm", "/run/broken")
	leave()
	f.waitRoles().master.Run(t, "findmnt", "/srv/data")
}

// TestFailedStopCommandFailsTheSwitchover mounts by the commands of a oneshot service, which leaves no process to judge by.
func TestFailedStopCommandFailsTheSwitchover(t *testing.T) {
	t.Parallel()
	f := newStoppedCluster(t, lab.ClusterConfig{Size: 2}, 2*time.Second)
	for _, node := range f.Members() {
		(&testNode{node, t}).unit("data.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\n"+
			"ExecStart=/bin/sh -c 'findmnt /srv/data || mount --mkdir -t tmpfs none /srv/data'\nExecStop=/bin/umount /srv/data\n"+
			"[Install]\nWantedBy=cssc-master-1.target\n")
	}
	f.Boot(t)
	roles := f.waitStable()
	leave := f.occupyMount(roles.master)
	f.failSwitchover(roles.master)
	f.waitRoles()
	sh(t, roles.vice, "! findmnt /srv/data")
	leave()
	awaitSuccess(t, roles.master, "cssc switchover --yes")
	sh(t, roles.vice, "findmnt /srv/data")
	sh(t, roles.master, "! findmnt /srv/data")
}

// bootBesideAService boots the nodes, and attaches a running service before the first start of each agent. The service
// does not start while /run/broken exists.
func (t *testCluster) bootBesideAService() {
	for _, node := range t.Members() {
		node.WriteFile(t.t, "/etc/systemd/system/"+agentUnit+".d/later.conf", "[Unit]\nConditionPathExists=/etc/attached\n")
		node.WriteFile(t.t, "/etc/systemd/system/web.service", "[Service]\nExecStartPre=/bin/test ! -e /run/broken\n"+
			"ExecStart=/bin/sleep infinity\nExecStopPost=/bin/sh -c 'echo $$EXIT_STATUS >>/run/ends'\n")
	}
	t.Boot(t.t)
	for _, node := range t.Members() {
		node.Run(t.t, "sh", "-ec", "systemctl start web; cssc attach web --role master --level 2; touch /etc/attached; systemctl start cssc-agent")
	}
	t.waitRoles()
	for _, node := range t.Members() {
		if got := node.Run(t.t, "head", "-n1", "/run/ends"); strings.TrimSpace(got) != "TERM" {
			t.t.Errorf("the first agent of %s ended the service by %q, want TERM", node.Name, got)
		}
	}
}

func (t *testCluster) failSwitchover(master *lab.Node) {
	t.t.Helper()
	if text, code, err := master.Exec("cssc", "switchover", "--yes"); err != nil || code == 0 || !strings.Contains(text, "data") {
		t.t.Fatalf("switchover with a busy mount: status %d, %v\n%s", code, err, text)
	}
}

// requireSoleMount waits until all nodes report the failed stop. After the time of a takeover, no other node may have the mount.
func (t *testCluster) requireSoleMount(holder *lab.Node) {
	t.t.Helper()
	for _, node := range t.Members() {
		lab.Eventually(t.t, 2*settleLimit, node.Name+" to report the failed stop", func() error {
			text, code, err := node.Exec("cssc", "status", "--check")
			if err == nil && (code == 0 || !strings.Contains(text, holder.Name+" still runs ")) {
				err = fmt.Errorf("status %d: %s", code, text)
			}

			return err
		})
	}
	t.sleepLeases(2)
	for _, node := range t.Members() {
		if has := strings.Contains(node.Run(t.t, "cat", "/proc/mounts"), " /srv/data "); has != (node == holder) {
			t.t.Fatalf("%s has the mount: %v, while it is in use on %s", node.Name, has, holder.Name)
		}
	}
}
