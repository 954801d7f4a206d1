//go:build integration

package services_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// newMountCluster returns a stopped cluster whose master mounts /srv/data by a mount unit. Its level is above that of the
// recorder, because the history allows one start in a term.
func newMountCluster(t *testing.T, config lab.ClusterConfig) *harness.Cluster {
	f := harness.NewStoppedCluster(t, config, 2*time.Second)
	for _, node := range f.Members() {
		harness.NodeOf(t, node).InstallUnit(fixture.BusyMount, "[Mount]\nWhat=tmpfs\nWhere=/srv/data\nType=tmpfs\n[Install]\nWantedBy=cssc-master-1.target\n")
	}

	return f
}

// TestFailedStopStartsNoOtherNode
//
// Goal: while a mount is in use on the old master, no other node mounts it; afterwards service returns by itself.
// Method: a switchover whose promote in place is aborted, a restart of the agent, and a lost lease. The cluster begins with a
// service that runs before the first start of an agent, and that must get SIGTERM.
func TestFailedStopStartsNoOtherNode(t *testing.T) {
	t.Parallel()
	f := newMountCluster(t, lab.ClusterConfig{Size: 3, More: "[[component]]\nname = \"web.service\"\non_failure = \"abort\"\n"})
	bootBesideAService(f)
	master := f.WaitStable().Master
	leave := fixture.OccupyMount(f, master)
	master.Run(t, "touch", "/run/broken")
	failSwitchover(f, master)
	requireSoleMount(f, master)
	master.Run(t, "systemctl", "restart", harness.AgentUnit)
	requireSoleMount(f, master)
	f.Fault("outage of the whole network with a mount in use")
	for _, node := range append(f.Without(master), master) {
		f.Isolate(t, node)
	}
	f.SleepLeases(1.5)
	f.HealNetwork()
	requireSoleMount(f, master)
	master.Run(t, "rm", "/run/broken")
	leave()
	f.WaitRoles().Master.Run(t, "findmnt", "/srv/data")
}

// TestFailedStopCommandFailsTheSwitchover mounts by the commands of a oneshot service, which leaves no process to judge by.
func TestFailedStopCommandFailsTheSwitchover(t *testing.T) {
	t.Parallel()
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2}, 2*time.Second)
	for _, node := range f.Members() {
		harness.NodeOf(t, node).InstallUnit("data.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\n"+
			"ExecStart=/bin/sh -c 'findmnt /srv/data || mount --mkdir -t tmpfs none /srv/data'\nExecStop=/bin/umount /srv/data\n"+
			"[Install]\nWantedBy=cssc-master-1.target\n")
	}
	f.Boot(t)
	roles := f.WaitStable()
	leave := fixture.OccupyMount(f, roles.Master)
	failSwitchover(f, roles.Master)
	f.WaitRoles()
	harness.Shell(t, roles.Vice, "! findmnt /srv/data")
	leave()
	harness.AwaitSuccess(t, roles.Master, "cssc switchover --yes")
	harness.Shell(t, roles.Vice, "findmnt /srv/data")
	harness.Shell(t, roles.Master, "! findmnt /srv/data")
}

// bootBesideAService boots the nodes, and attaches a running service before the first start of each agent. The service
// does not start while /run/broken exists.
func bootBesideAService(c *harness.Cluster) {
	for _, node := range c.Members() {
		node.WriteFile(c.T, "/etc/systemd/system/"+harness.AgentUnit+".d/later.conf", "[Unit]\nConditionPathExists=/etc/attached\n")
		node.WriteFile(c.T, "/etc/systemd/system/web.service", "[Service]\nExecStartPre=/bin/test ! -e /run/broken\n"+
			"ExecStart=/bin/sleep infinity\nExecStopPost=/bin/sh -c 'echo $$EXIT_STATUS >>/run/ends'\n")
	}
	c.Boot(c.T)
	for _, node := range c.Members() {
		node.Run(c.T, "sh", "-ec", "systemctl start web; cssc attach web --role master --level 2; touch /etc/attached; systemctl start cssc-agent")
	}
	c.WaitRoles()
	for _, node := range c.Members() {
		if got := node.Run(c.T, "head", "-n1", "/run/ends"); strings.TrimSpace(got) != "TERM" {
			c.T.Errorf("the first agent of %s ended the service by %q, want TERM", node.Name, got)
		}
	}
}

func failSwitchover(c *harness.Cluster, master *lab.Node) {
	c.T.Helper()
	if text, code, err := master.Exec("cssc", "switchover", "--yes"); err != nil || code == 0 || !strings.Contains(text, "data") {
		c.T.Fatalf("switchover with a busy mount: status %d, %v\n%s", code, err, text)
	}
}

// requireSoleMount waits until all nodes report the failed stop. After the time of a takeover, no other node may have the mount.
func requireSoleMount(c *harness.Cluster, holder *lab.Node) {
	c.T.Helper()
	for _, node := range c.Members() {
		lab.Eventually(c.T, 2*harness.SettleLimit, node.Name+" to report the failed stop", func() error {
			text, code, err := node.Exec("cssc", "status", "--check")
			if err == nil && (code == 0 || !strings.Contains(text, holder.Name+" still runs ")) {
				err = fmt.Errorf("status %d: %s", code, text)
			}

			return err
		})
	}
	c.SleepLeases(2)
	for _, node := range c.Members() {
		if has := strings.Contains(node.Run(c.T, "cat", "/proc/mounts"), " /srv/data "); has != (node == holder) {
			c.T.Fatalf("%s has the mount: %v, while it is in use on %s", node.Name, has, holder.Name)
		}
	}
}
