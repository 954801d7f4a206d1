//go:build integration && trials

package addresses_test

import (
	"regexp"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	addShared = "cssc address add " + harness.SharedAddress + "/24 2>&1"
	// askTime uses a connected socket, which takes only an answer from the address itself.
	askTime = `python3 -c "import socket; s = socket.socket(type=socket.SOCK_DGRAM); s.settimeout(0.5); s.connect(('` +
		harness.SharedAddress + `', 123)); s.send(b'#' + bytes(47)); s.recv(48)"`
)

func newTimeCluster(t *testing.T, config lab.ClusterConfig) *harness.Cluster {
	t.Helper()
	config.Suite, config.Extra = lab.Trixie, lab.WithNTPsec
	c := harness.NewStoppedCluster(t, config, harness.CalmLease)
	for _, node := range c.Members() { // ntpd must not touch the clock, which is the host's
		node.WriteFile(t, "/etc/ntpsec/ntp.conf", "disable ntp\ndisable kernel\nrestrict default\nunrestrict default limited\n")
		node.WriteFile(t, "/etc/systemd/system/ntpsec.service.d/lab.conf", "[Unit]\nConditionCapability=\nConditionVirtualization=\n"+
			"[Service]\nType=exec\nPIDFile=\nCapabilityBoundingSet=~CAP_SYS_TIME\nExecStart=\nExecStart=/usr/sbin/ntpd -n -c /etc/ntpsec/ntp.conf\n")
	}
	c.Boot(t)
	c.WaitVotes(c.WaitStable().Master)

	return c
}

func makeAvailable(t *testing.T, master, vice *lab.Node) {
	t.Helper()
	harness.Shell(t, master, `cssc config show | sed '/^.mastership.$/a two_node = "available"' | cssc apply --yes -`)
	harness.AwaitSuccess(t, vice, "cssc status | grep 'two masters only'")
}

// TestTrialNtpdInAPair
//
// Goal: ntpd finds the address by itself, and the kernel still removes that from a master whose programs all hang.
func TestTrialNtpdInAPair(t *testing.T) {
	for _, kind := range []string{"available", "hold"} {
		t.Run(kind, func(t *testing.T) {
			c := newTimeCluster(t, lab.ClusterConfig{Size: 2})
			roles := c.WaitStable()
			c.Expect(roles.Master, 1, addShared+" | grep ntpd")
			if kind == "available" {
				makeAvailable(t, roles.Master, roles.Vice)
			}
			harness.AwaitSuccess(t, roles.Vice, askTime)
			c.Expect(roles.Master, 0, "cssc switchover --yes")
			harness.AwaitSuccess(t, roles.Master, askTime)
			c.Expect(roles.Vice, 0, "systemctl freeze cssc-agent cssc-guard cssc-address && "+
				"timeout 6.5 sh -c 'while ip address | grep -q "+harness.SharedAddress+"; do :; done'")
			roles.Vice.PowerCut(t) // without agent and guard, nothing else stops its services
		})
	}
}

// TestTrialNotesOfANewAddress types the commands that cssc address add names for ntpd and for an unused network.
func TestTrialNotesOfANewAddress(t *testing.T) {
	c := newTimeCluster(t, lab.ClusterConfig{Size: 3, ClientNetwork: true})
	roles := c.WaitStable()
	notes := roles.Master.Run(t, "sh", "-c", addShared)
	cures := regexp.MustCompile(`(cssc config show|cssc node add).*`).FindAllString(notes, -1)
	if t.Log(notes); len(cures) != 2 {
		t.Fatal("want two commands")
	}
	c.Expect(roles.Vice, 0, "cssc doctor; true", regexp.QuoteMeta(cures[0]), "try-restart ntpsec")
	c.Expect(roles.Vice, 1, askTime)
	for _, cure := range cures {
		t.Log(roles.Master.Run(t, "sh", "-c", cure))
	}
	harness.AwaitSuccess(t, roles.Vice, askTime)
	c.Expect(roles.Vice, 0, "cssc doctor; true", "network 2: client0 has")
	c.Expect(roles.Vice, 1, "cssc doctor | grep -e ntpd -e 'node add'")
	c.Expect(roles.Master, 0, "cssc switchover --yes")
	harness.AwaitSuccess(t, roles.Master, askTime)
}

// TestTrialPortCheckAndItsSwitch
//
// Goal: two networks on one interface share a watch, and port_check ends it without the check of the link.
func TestTrialPortCheckAndItsSwitch(t *testing.T) {
	const watches = "ss -H0p | grep -c cssc-check | grep -x "
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2}, harness.CalmLease)
	c.Boot(t)
	master := c.WaitStable().Master
	for _, node := range c.Members() {
		harness.Shell(t, node, "ip address add 203.0.113."+node.Name[1:]+"/24 dev host0")
	}
	harness.AwaitSuccess(t, master, addShared+" 203.0.113.100/24")
	harness.AwaitSuccess(t, master, "cssc check list | grep -c 'port:.*passing' | grep -x 4")
	harness.AwaitSuccess(t, master, watches+"1")
	c.Expect(master, 0, "(cssc config show; echo source=true; echo '[limits]'; echo port_check=false) | cssc apply --yes -")
	harness.AwaitSuccess(t, master, watches+"0")
	c.Expect(master, 0, "cssc check list", "link:")
	c.Expect(master, 0, "cssc verify", `no effect for 192.0.2.100/24.*dev host0 src 192.0.2.100"`)
}

// TestTrialGatewayAndMasterDieTogether
//
// Goal: the vice does not blame its port, although only the master has ever heard of a third machine.
// Method: the client only answers, and so sends no broadcast.
func TestTrialGatewayAndMasterDieTogether(t *testing.T) {
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2}, harness.CalmLease)
	gateway, client := c.Node(t, lab.NodeConfig{}), c.Node(t, lab.NodeConfig{})
	c.Boot(t, append(c.Members(), gateway, client)...)
	roles := c.WaitStable()
	for _, node := range c.Members() {
		harness.Shell(t, node, "ip route add default via "+gateway.Address)
	}
	harness.AwaitSuccess(t, roles.Master, addShared)
	makeAvailable(t, roles.Master, roles.Vice)
	harness.AwaitSuccess(t, roles.Vice, "grep -r "+gateway.Address+" /var/lib/cssc/ports")
	harness.Shell(t, roles.Master, "bash -c 'echo >/dev/udp/"+client.Address+"/9'")
	harness.AwaitSuccess(t, client, "ip neighbor show "+roles.Vice.Address+" | grep .")
	gateway.PowerCut(t)
	roles.Master.PowerCut(t)
	began := time.Now()
	harness.AwaitSuccess(t, roles.Vice, "ip address | grep "+harness.SharedAddress)
	if t.Logf("the takeover took %v", time.Since(began)); time.Since(began) > 3*harness.CalmLease {
		t.Error("the vice has doubted its network")
	}
}
