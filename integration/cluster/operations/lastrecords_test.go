//go:build integration

package operations_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// lastRecordsText has a server and its address in a group, a shipper on all nodes, and a primary beside the server.
const lastRecordsText = `
[[service]]
unit = "server.socket"
%[1]s
[[service]]
unit = "primary.service"
%[1]s
[[address]]
ip = "` + harness.SharedAddress + `/24"
%[1]s
[[service]]
unit = "shipper.service"
role = "all"
`

// TestShutdownOfAllLosesNoLastRecord has units that send a last record when they stop: a shipper on each node to the master's address,
// and the master's primary to the replica on the vice. A receiver writes what arrives to a shared file.
func TestShutdownOfAllLosesNoLastRecord(t *testing.T) {
	t.Parallel()
	t.Run("without replicas", func(t *testing.T) {
		c, roles := newShippingCluster(t, fmt.Sprintf(lastRecordsText, ""))
		requireLastRecords(c, roles)
	})
	t.Run("with replicas", func(t *testing.T) {
		c, roles := newShippingCluster(t, fmt.Sprintf(lastRecordsText, ""))
		harness.AwaitSuccess(t, roles.Master, `. /run/cssc/role.env; cssc insync add db --term "$CSSC_TERM" `+roles.Vice.Name)
		failShutdownOfAll(c, roles)
		requireLastRecords(c, roles, "replica on "+roles.Vice.Name+" has primary of "+roles.Master.Name)
	})
	t.Run("with the server in a group", func(t *testing.T) {
		c, roles := newShippingCluster(t, fmt.Sprintf(lastRecordsText, `group = "logs"`)+"[[group]]\nname = \"logs\"\nprefer = \"n1\"\n")
		requireLastRecords(c, roles)
	})
}

func newShippingCluster(t *testing.T, tables string) (*harness.Cluster, harness.Roles) {
	t.Helper()
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, More: tables}, 2*time.Second)
	var addresses []string
	for _, node := range c.Members() {
		addresses = append(addresses, node.Address)
	}
	for _, node := range c.Members() {
		write := func(name, text string) { node.WriteFile(t, "/etc/systemd/system/"+name, text) }
		for name, port := range map[string]string{"server": "7000", "replica": "7001"} {
			write(name+"@.service", "[Service]\nStandardInput=socket\n"+
				"ExecStart=/bin/sh -c 'read record; echo %p on %H has $$record >>/lab/records; echo saved'\n")
			write(name+".socket", "[Socket]\nListenStream="+port+"\nAccept=yes\n")
		}
		harness.NodeOf(t, node).InstallUnit("replica.socket", "[Socket]\nListenStream=7001\nAccept=yes\n[Install]\nWantedBy=cssc-vice-0.target\n")
		harness.NodeOf(t, node).InstallUnit("veto.service",
			"[Service]\nType=oneshot\nExecStart=/usr/bin/test ! -e /lab/veto-%H\n[Install]\nWantedBy=cssc-demote-0.target\n")
		write("shipper.service", senderText("7000", harness.SharedAddress))
		write("primary.service", senderText("7001", addresses...))
	}
	c.Boot(t)
	roles := c.WaitStable()
	c.WaitCheck(0, "")

	return c, roles
}

// senderText returns a unit that needs a second to collect its last record, so that a receiver which does not wait for it is gone.
func senderText(port string, addresses ...string) string {
	text := "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\nExecStop=/bin/sleep 1\n"
	for _, address := range addresses {
		text += "ExecStop=-/usr/bin/timeout 3 bash -c 'exec 3<>/dev/tcp/" + address + "/" + port + " && echo %N of %H >&3 && read <&3'\n"
	}

	return text
}

// failShutdownOfAll lets the demote of the master fail when the clients have stopped. They must run again.
func failShutdownOfAll(c *harness.Cluster, roles harness.Roles) {
	c.T.Helper()
	c.Fault("shutdown of all that the master cannot follow")
	c.TouchShared("/lab/veto-" + roles.Master.Name)
	c.Expect(roles.Master, 1, "cssc shutdown --all --poweroff --yes", "failed: the master")
	c.RemoveShared("/lab/veto-" + roles.Master.Name)
	for _, node := range c.Members() {
		harness.AwaitSuccess(c.T, node, "systemctl is-active shipper.service")
	}
	if after := c.WaitStable(); after != roles {
		c.T.Errorf("%s is master and %s vice, want the roles unchanged", after.Master.Name, after.Vice.Name)
	}
	c.TouchShared("/lab/records") // empties it
}

// requireLastRecords shuts all nodes down. The server must have the record of each standby.
func requireLastRecords(c *harness.Cluster, roles harness.Roles, more ...string) {
	c.T.Helper()
	c.Fault("shutdown of all")
	roles.Master.Run(c.T, "cssc", "shutdown", "--all", "--poweroff", "--yes", "--no-wait")
	for _, node := range c.Members() {
		node.WaitExit(c.T)
	}
	for _, node := range c.Without(roles.Master) {
		more = append(more, "has shipper of "+node.Name)
	}
	records := strings.Split(c.ReadShared("/lab/records"), "\n")
	for _, want := range more {
		if !slices.ContainsFunc(records, func(record string) bool { return strings.HasSuffix(record, want) }) {
			c.T.Errorf("the records are %q, want one that ends with %q", records, want)
		}
	}
}
