//go:build integration && trials

package everyday_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// unitsCluster has two nodes, a witness and an address.
type unitsCluster struct {
	fixture.ServiceCluster

	master, vice, witness *lab.Node
}

func newUnitsCluster(t *testing.T, suite string, extra lab.Extra) *unitsCluster {
	t.Helper()
	config := lab.ClusterConfig{Size: 3, Witnesses: []string{"n3"}, Suite: suite, Extra: extra}
	c := &unitsCluster{Cluster: harness.NewStoppedCluster(t, config, 6*time.Second)}
	c.Boot(t)
	c.HostAddress(t)
	c.readRoles()
	c.WaitVotes(c.master)
	c.Require(c.master, "cssc address add "+harness.SharedAddress+"/24", 0)

	return c
}

func (c *unitsCluster) readRoles() {
	c.T.Helper()
	roles := c.WaitRoles()
	c.master, c.vice, c.witness = roles.Master, roles.Vice, c.Member(c.T, "n3")
}

func (c *unitsCluster) awaitHealthy() {
	c.T.Helper()
	for _, node := range c.Members() {
		harness.AwaitSuccess(c.T, node, "cssc status --check")
	}
	c.readRoles()
}

// awaitPage waits until a client gets the text from a port of the address.
func (c *unitsCluster) awaitPage(port, text string) {
	c.T.Helper()
	lab.Eventually(c.T, harness.SettleLimit, "a page with "+text, func() error {
		if body, ok := c.Get(c.T.Context(), "http://"+harness.SharedAddress+":"+port+"/"); !ok || !strings.Contains(body, text) {
			return fmt.Errorf("got %q", body)
		}

		return nil
	})
}

// awaitMail waits until the mail server of the node greets a client of the address.
func (c *unitsCluster) awaitMail(node *lab.Node) {
	c.T.Helper()
	c.AwaitOutput(c.witness, "timeout 5 bash -c 'head -1 </dev/tcp/"+harness.SharedAddress+"/25'", "220 "+node.Name+".example.test")
}

func newPostfixCluster(t *testing.T) *unitsCluster {
	t.Helper()
	c := newUnitsCluster(t, lab.Bookworm, lab.WithPostfix)
	for _, node := range c.Members() {
		harness.Shell(t, node, "postconf smtpd_peername_lookup=no myhostname="+node.Name+".example.test && systemctl restart postfix")
	}

	return c
}

// TestTrialDaemonInASubunit lists postfix.service of Debian 12, which is empty. Its daemon runs in postfix@-.service.
func TestTrialDaemonInASubunit(t *testing.T) {
	t.Parallel()
	const isDown, kill = "! pgrep -x master", "kill -9 $(cat /var/spool/postfix/pid/master.pid)"
	c := newPostfixCluster(t)
	c.Require(c.master, "cssc service add postfix --data disposable", 0, "keeps running on "+c.master.Name)
	c.awaitMail(c.master)
	for _, node := range c.Without(c.master) {
		c.Require(node, "systemctl restart postfix postfix@- && "+isDown, 0)
	}

	t.Log("a daemon that runs without the role is reported, and then stopped")
	const mask = "/run/systemd/system/postfix@-.service.d/zz-cssc-role.conf"
	c.Require(c.vice, "mkdir $(dirname "+mask+") && ln -s /dev/null "+mask+
		" && systemctl daemon-reload && systemctl start postfix@- && pgrep -x master", 0)
	c.AwaitOutput(c.master, "cssc status", "postfix@-.service")
	c.Require(c.vice, "rm "+mask+" && systemctl daemon-reload", 0)
	harness.AwaitSuccess(t, c.vice, isDown)
	c.awaitHealthy()

	t.Log("a stop on request moves nothing")
	c.Require(c.master, "systemctl stop postfix@-", 0)
	c.AwaitOutput(c.vice, "cssc status", "postfix.service was stopped")
	c.Require(c.vice, "cssc service start postfix", 0)
	c.awaitMail(c.master)
	c.awaitHealthy()
	harness.AwaitSuccess(t, c.master, "test $(ps -o etimes= -C master) -gt 15") // a service that has never lasted for 10 s moves no role

	t.Log("without a standby, a killed daemon is restarted in place")
	c.Require(c.vice, "cssc lock --yes", 0)
	c.Require(c.master, kill, 0)
	c.AwaitOutput(c.master, "journalctl -b -u cssc-agent", "postfix@-.service: ")
	harness.AwaitSuccess(t, c.master, "pgrep -x master")
	c.awaitMail(c.master)
	c.Require(c.vice, "cssc unlock", 0)
	c.awaitHealthy()

	t.Log("the guard kills a daemon that would not stop")
	c.Require(c.master, "kill -STOP $(cat /var/spool/postfix/pid/master.pid)", 0)
	c.master.Signal(t, harness.AgentUnit, "STOP")
	c.awaitMail(c.vice)
	c.Require(c.master, isDown, 0)
	c.master.Signal(t, harness.AgentUnit, "CONT")
	c.awaitHealthy()

	t.Log("a daemon that dies and cannot start moves the role")
	c.Require(c.master, "postconf inet_interfaces=192.0.2.77 && "+kill, 0)
	c.awaitMail(c.vice)
}

// TestTrialServiceThatNeedsItsAddress types the command that the plan and cssc verify name for Postfix with inet_interfaces.
func TestTrialServiceThatNeedsItsAddress(t *testing.T) {
	t.Parallel()
	c := newPostfixCluster(t)
	for _, node := range c.Without(c.witness) {
		harness.Shell(t, node, "systemctl stop postfix postfix@- && postconf 'inet_interfaces = 127.0.0.1, "+harness.SharedAddress+"'")
	}
	plan := c.Require(c.master, "cssc service add postfix --data disposable --yes", 0, "/etc/postfix/main.cf:")
	fix := regexp.MustCompile(`cssc address add [^;]*`).FindString(plan)
	if fix == "" {
		t.Fatal("the plan names no fix")
	}
	c.Require(c.vice, "cssc verify", 0, fix)
	c.Require(c.master, fix+" --yes", 0)
	c.Require(c.vice, "cssc verify 2>&1 | grep -v 'its own data' | grep postfix", 1)
	c.awaitHealthy()
	c.Require(c.master, "cssc switchover --yes", 0)
	c.awaitMail(c.vice)
	c.awaitHealthy()
	c.master.PowerCut(t)
	c.awaitMail(c.vice)
}

const (
	unitsQuadlet = `[Container]
Rootfs=/srv/box
Exec=/busybox httpd -f -p 8080 -h /
Network=host
StopTimeout=1
# A node may not load the BPF program for the devices of a control group.
CgroupsMode=disabled
PodmanArgs=--ulimit=host
[Install]
WantedBy=multi-user.target default.target
`
	unitsInitScript = `#!/bin/sh
### BEGIN INIT INFO
# Provides: legacy
# Required-Start:
# Required-Stop:
# Default-Start: 2 3 4 5
# Default-Stop: 0 1 6
### END INIT INFO
case $1 in
start) start-stop-daemon -S -b -m -p /run/legacy.pid -x /usr/bin/busybox -- httpd -f -p 8081 -h /srv/box ;;
stop) start-stop-daemon -K -o -p /run/legacy.pid ;;
esac
`
)

// writeQuadlet installs box.container, which serves the name of the node.
func writeQuadlet(t *testing.T, node *lab.Node) {
	t.Helper()
	node.WriteFile(t, "/etc/containers/storage.conf", "[storage]\ndriver = 'vfs'\nrunroot = '/run/containers'\ngraphroot = '/srv/containers'\n")
	node.WriteFile(t, "/etc/containers/containers.conf", "[containers]\nkeyring = false\n")
	node.WriteFile(t, "/etc/containers/systemd/box.container", unitsQuadlet)
	node.WriteFile(t, "/srv/box/index.html", node.Name)
	harness.Shell(t, node, "cp /usr/bin/busybox /srv/box")
}

// TestTrialGeneratedServices lists a container of Quadlet and an init script, which are enabled and run on all nodes.
func TestTrialGeneratedServices(t *testing.T) {
	t.Parallel()
	const isDown = "! pgrep -x busybox"
	c := newUnitsCluster(t, lab.Trixie, lab.WithPodman)
	for _, node := range c.Members() {
		writeQuadlet(t, node)
		node.WriteFile(t, "/etc/init.d/legacy", unitsInitScript)
		harness.Shell(t, node, "chmod +x /etc/init.d/legacy && update-rc.d legacy defaults && "+
			"systemctl daemon-reload && systemctl start box legacy || { journalctl -u box -u legacy; false; }")
	}
	for _, unit := range []string{"box", "legacy"} {
		c.Require(c.master, "cssc service add "+unit, 0, "keeps running on "+c.master.Name)
	}
	c.Require(c.master, "cssc switchover --yes", 0)
	c.awaitPage("8080", c.vice.Name)
	c.awaitPage("8081", c.vice.Name)
	c.awaitHealthy()
	for _, node := range c.Without(c.master) {
		c.Require(node, isDown, 0)
		node.PowerCut(t)
		c.Boot(t, node)
		c.awaitHealthy()
		c.Require(node, "systemctl show -P WantedBy box legacy | grep -e multi-user -e graphical", 1)
		c.Require(node, "systemctl start box legacy && "+isDown, 0)
		c.Require(node, "cssc verify 2>&1 | grep -v 'legacy.service: each node has' | grep -e box -e legacy", 1)
	}
	c.Require(c.master, "cssc service remove box --dry-run", 0, "remove WantedBy= from its Quadlet file")
	c.master.Signal(t, harness.AgentUnit, "STOP")
	c.awaitPage("8080", c.vice.Name)
	c.Require(c.master, isDown, 0)
}

// TestTrialServiceStoppedByHand stops nginx on the master, which every node must explain alike, and then isolates two targets.
func TestTrialServiceStoppedByHand(t *testing.T) {
	t.Parallel()
	c := newUnitsCluster(t, "", lab.WithNginx)
	c.Require(c.master, "cssc service add nginx --check http://localhost/", 0)
	c.Require(c.master, "systemctl stop nginx", 0)
	for _, node := range c.Members() {
		for _, command := range []string{"cssc status", "cssc explain", "cssc status --json"} { // Cockpit shows the last
			c.AwaitOutput(node, command, "cssc service start nginx")
		}
	}
	c.AwaitOutput(c.vice, "cssc explain nginx", "cssc service start nginx")
	c.Require(c.witness, "cssc service start nginx", 0)
	c.awaitPage("80", "nginx")

	for range lab.Suites() {
		c.awaitHealthy()
		before := c.Show(c.master, "nginx", "InvocationID")
		const dropIn = "/etc/systemd/system/lead.service.d/stay.conf" // the history allows one start of the recorder in a term
		c.master.WriteFile(t, dropIn, "[Unit]\nIgnoreOnIsolate=yes\n")
		c.Require(c.master, "systemctl daemon-reload && systemctl isolate multi-user.target", 0)
		harness.AwaitSuccess(t, c.master, "systemctl is-active nginx && ! systemctl show -P InvocationID nginx | grep "+before)
		c.awaitPage("80", "nginx")
		c.awaitHealthy()
		c.Require(c.master, "rm "+dropIn+" && systemctl daemon-reload && cssc switchover --yes", 0)
	}

	t.Log("a target without the agent leaves the service to the vice")
	c.awaitHealthy()
	c.master.WriteFile(t, "/etc/systemd/system/repair.target", "[Unit]\nAllowIsolate=yes\nRequires=basic.target dbus.service lab-network.service\n")
	c.Require(c.master, "systemctl isolate repair.target", 0)
	harness.AwaitSuccess(t, c.vice, "pgrep -x nginx")
	c.Require(c.master, "! pgrep -x nginx", 0)
	c.awaitPage("80", "nginx")
}
