//go:build integration && trials

package addresses_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	clientAddressEntry = "[[address]]\nip = \"" + harness.ClientAddress + "/24\"\n"
	// bindsPresent listens on the addresses that exist at its start.
	bindsPresent = "for ip in $(ip -4 -o address | sed 's/.* inet //; s,/.*,,'); do probe web $ip:8080 /broken & done; wait\n"
)

// TestTrialAddressThatRefusesFailsTheStatus
//
// Goal: both nodes of a pair name the cure, also under a new master, and the cure works.
func TestTrialAddressThatRefusesFailsTheStatus(t *testing.T) {
	const (
		entries = clientAddressEntry + "[[check]]\nname = \"web\"\nunit = \"web.service\"\ntcp = \"127.0.0.1:8080\"\n"
		refusal = "web.service does not listen on " + harness.ClientAddress + ":8080; .*--level 0"
	)
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2, ClientNetwork: true, More: entries}, harness.CalmLease)
	for _, node := range c.Members() {
		node.WriteFile(t, "/etc/web.sh", bindsPresent)
		harness.NodeOf(t, node).InstallUnit("web.service", "[Service]\nExecStart=/bin/sh /etc/web.sh\n[Install]\nWantedBy=cssc-master-1.target\n")
	}
	c.Boot(t)
	roles := c.WaitRoles()
	requireRefusal := func(master *lab.Node) {
		for _, node := range c.Members() {
			harness.AwaitSuccess(t, node, "cssc status | grep 'master "+master.Name+" refuses clients'")
			c.Expect(node, 6, "cssc status --check", refusal)
			c.Expect(node, 6, "cssc doctor", "verdict=fail .*"+refusal)
		}
	}
	requireRefusal(roles.Master)
	c.Expect(roles.Master, 1, "cssc switchover --yes", "refuses clients")
	requireRefusal(roles.Vice)

	c.Expect(roles.Vice, 0, "systemctl restart web")
	harness.AwaitSuccess(t, roles.Master, "cssc status --check")
	c.Expect(roles.Vice, 0, `cssc config show | sed '/^..address..$/a level = 0' | cssc apply --yes -`)
	c.Expect(roles.Vice, 0, "cssc switchover --yes")
	harness.AwaitSuccess(t, roles.Vice, "cssc status --check")
}

// TestTrialPortDiesWhileTheGatewayIsSilent
//
// Goal: an untested port is shown and is no alarm. The role leaves the dead port when the vice has an answer, and not before.
func TestTrialPortDiesWhileTheGatewayIsSilent(t *testing.T) {
	const untested = "cssc check list | grep -c 'port:.*passing.*untested' | grep -x "
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2, ClientNetwork: true, More: clientAddressEntry}, harness.CalmLease)
	setLink := func(words ...string) {
		if out, err := c.Command(t.Context(), append([]string{"ip", "link", "set"}, words...)...).CombinedOutput(); err != nil {
			t.Fatalf("set %v: %v: %s", words, err, out)
		}
	}
	c.Boot(t)
	roles := c.WaitStable()
	for _, node := range c.Members() {
		harness.Shell(t, node, "ip route replace default via "+lab.ClientHostAddress)
	}
	harness.AwaitSuccess(t, roles.Master, untested+"0")
	setLink(lab.ClientBridge, "arp", "off")
	harness.AwaitSuccess(t, roles.Master, untested+"2")
	c.SleepLeases(2)
	c.Expect(roles.Master, 0, "cssc status --check")

	port := roles.Master.Port(lab.ClientInterface)
	setLink(port, "nomaster", "arp", "off") // or the lab itself would answer on it
	c.SleepLeases(4)
	c.RequireSameMaster(roles)
	c.Expect(roles.Master, 0, untested+"2")

	setLink(lab.ClientBridge, "arp", "on")
	began := lab.Now()
	harness.AwaitSuccess(t, roles.Vice, "ip address | grep "+harness.ClientAddress)
	t.Logf("the address has moved after %v", lab.Now()-began)
	c.Expect(roles.Vice, 6, "cssc status --check", "only other nodes get answers")
	setLink(port, "master", lab.ClientBridge)
	harness.AwaitSuccess(t, roles.Vice, "cssc status --check")
}
