//go:build integration && trials

package operations_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// orderText has a server on the master, a unit of a low level, and a program whose callback at shut 5 sends a last request to that server.
const orderText = `
[[service]]
unit = "server.socket"
[[service]]
unit = "low.service"
role = "all"
level = 2
[[service]]
unit = "app.service"
role = "all"
level = 0
`

// groupText adds an address, and a group with a callback.
const groupText = `
[[address]]
ip = "` + harness.SharedAddress + `/24"
[[group]]
name = "other"
[[service]]
unit = "other.service"
role = "all"
level = 0
`

// orderScript is the callback. It takes a second, so that whatever does not wait for it is seen first.
const orderScript = `#!/bin/bash
echo "begin $CSSC_SEQUENCE" >>/lab/order-$HOSTNAME
sleep 1
for last in 1 2 3; do
	test $CSSC_SEQUENCE = shut && timeout 1 bash -c "read name </dev/tcp/192.0.2.$last/7000 && echo served by \$name" >>/lab/order-$HOSTNAME && break
done 2>/dev/null
echo "end $CSSC_SEQUENCE" >>/lab/order-$HOSTNAME
`

func newOrderCluster(t *testing.T, tables string) *harness.Cluster {
	t.Helper()
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, More: orderText + tables}, harness.CalmLease)
	for _, node := range c.Members() {
		write := func(name, text string) { node.WriteFile(t, "/etc/systemd/system/"+name, text) }
		note := func(what string) string { return "/bin/sh -c 'echo " + what + " >>/lab/order-%H'\n" }
		const lasting = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\nExecStop="
		node.WriteScript(t, "/usr/local/bin/app", orderScript)
		write("server.socket", "[Socket]\nListenStream=7000\nAccept=yes\n")
		write("server@.service", "[Unit]\nDefaultDependencies=no\n[Service]\nStandardInput=socket\nExecStart=/bin/echo %H\n")
		write("low.service", lasting+note("stop low"))
		write("app.service", "[Service]\nType=notify\nExecStart=cssc run-callback --component app --demote 3 --shut 5 -- /usr/local/bin/app\n")
		write("other.service", "[Service]\nType=notify\nExecStart=cssc run-callback --group other --component other --demote 3 -- "+
			"sh -c 'echo noboot=$$((CSSC_FLAGS & 1)) >>/lab/group'\n")
		harness.NodeOf(t, node).InstallUnit("ifdown.service", "[Unit]\nDefaultDependencies=no\nWants=network.target\n"+
			"Before=network.target shutdown.target\nConflicts=shutdown.target\n"+lasting+note("network down")+
			"ExecStop=/usr/bin/ip link set host0 down\n[Install]\nWantedBy=multi-user.target\n")
	}
	c.Boot(t)

	return c
}

// requireOrder waits for the reboot of a node, and compares what has happened there with the one order.
func requireOrder(c *harness.Cluster, node *lab.Node, hasRole bool, server string) {
	c.T.Helper()
	if exit := node.WaitExitWithin(c.T, harness.SettleLimit); exit != lab.Rebooted {
		c.T.Errorf("%s %v, want it rebooted", node.Name, exit)
	}
	want := "begin shut\n" + server + "end shut\nstop low\nnetwork down\n"
	if hasRole {
		want = "begin demote\nend demote\n" + want
	}
	if got := c.ReadShared("/lab/order-" + node.Name); !regexp.MustCompile("^" + want + "$").MatchString(got) {
		c.T.Errorf("%s has seen\n%swant\n%s", node.Name, got, want)
	}
}

func beginOrder(c *harness.Cluster, way string) harness.Roles {
	c.T.Helper()
	roles := c.WaitStable()
	c.WaitCheck(0, "")
	for _, node := range c.Members() {
		c.TouchShared("/lab/order-" + node.Name) // empties it
	}
	c.Fault("%s", way)

	return roles
}

// TestTrialShutdownHasOneOrder
//
// Goal: each way to shut down has the same order in each kind of cluster, and the network stays until the end.
func TestTrialShutdownHasOneOrder(t *testing.T) {
	t.Parallel()
	const bypass = "systemctl --no-block start reboot.target"
	for kind, tables := range map[string]string{
		"plain":    "",
		"group":    groupText,
		"replicas": "",
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			c := newOrderCluster(t, tables)
			for _, way := range []string{
				"cssc shutdown --yes --no-wait",
				"busctl call org.cssc.Agent1 /org/cssc/Agent1 org.cssc.Agent1.Manager Shutdown s reboot",
				"systemctl reboot",
				"systemctl reboot; until grep -q demote /lab/order-$(uname -n); do sleep 0.05; done; systemctl restart cssc-agent",
				bypass,
			} {
				master := beginOrder(c, way).Master
				harness.Shell(t, master, way)
				server := "served by (" + strings.ReplaceAll(harness.Names(c.Without(master)), ", ", "|") + ")\n"
				if way == bypass { // systemd stops the master's units only after the callbacks, so no other node can take over before
					server = "(served by " + master.Name + "\n)?"
				}
				requireOrder(c, master, true, server)
				c.Boot(t, master)
			}
			shutDownAllInOrder(c, kind)
		})
	}
}

// shutDownAllInOrder requires that the master serves the last request of each standby.
func shutDownAllInOrder(c *harness.Cluster, kind string) {
	c.T.Helper()
	roles := beginOrder(c, "shutdown of all")
	if c.TouchShared("/lab/group"); kind == "replicas" {
		harness.AwaitSuccess(c.T, roles.Master, `. /run/cssc/role.env; cssc insync add db --term "$CSSC_TERM" `+roles.Vice.Name)
	}
	roles.Vice.Run(c.T, "cssc", "shutdown", "--all", "--reboot", "--yes", "--no-wait")
	for _, node := range c.Without(roles.Master) {
		requireOrder(c, node, node == roles.Vice, "served by "+roles.Master.Name+"\n")
	}
	requireOrder(c, roles.Master, true, "")
	if got := c.ReadShared("/lab/group"); kind == "group" && got != strings.Repeat("noboot=0\n", 2) {
		c.T.Errorf("the master and the vice of the group have seen %q, want that both nodes reboot", got)
	}
}
