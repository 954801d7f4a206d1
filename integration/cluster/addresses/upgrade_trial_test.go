//go:build integration && trials

package addresses_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const addressUnitFolder = "/etc/systemd/system/cssc-address"

// addressUpgrade is a cluster with the addresses 192.0.2.100 and up, on which a release and this version are installed in turn.
type addressUpgrade struct {
	*harness.Cluster

	addresses []string
}

// TestTrialAddressesSurviveUpgradeAndDowngrade
//
// Goal: the drop-ins of an address work after the upgrade, and the way back interrupts no address.
// Method: each address has another drop-in. The cluster is upgraded, and switches over twice, so that both versions of systemd
// start the units. Then it goes back while the kernel's notifications are recorded, and switches over. All that is
// repeated with the other master, which is cut off at the end.
func TestTrialAddressesSurviveUpgradeAndDowngrade(t *testing.T) {
	const hooks = "ExecStartPre=/bin/true\nExecStartPost=/bin/touch /run/hook-%i"
	dropIns := []string{
		"Environment=OPTIONS=--force", hooks, "Restart=always", "ExecStart=/bin/true\nNice=-3", "RestrictAddressFamilies=AF_UNIX AF_NETLINK\nNice=-3",
		"ExecStart=\nExecStart=/usr/sbin/cssc-address --role=${ROLE} --interface=host0 ${ADDRESS}",
		"ExecStart=\nExecStart=/usr/sbin/cssc-address --start --interface=host0 ${ADDRESS}",
		"Nice=-3\nWatchdogSec=3s\nExecStartPost=/bin/test -d /proc/${MAINPID}/task",
	}
	released, err := lab.CommitTree(lab.LastRelease)
	if err != nil {
		t.Fatal(err)
	}
	current, err := lab.InstallTree()
	if err != nil {
		t.Fatal(err)
	}
	u, settings := &addressUpgrade{}, lab.ClusterConfig{Size: 3}
	for i := range dropIns {
		u.addresses = append(u.addresses, fmt.Sprint("192.0.2.", 100+i))
		settings.More += fmt.Sprintf("[[address]]\nip = \"%s/24\"\n", u.addresses[i])
	}
	u.Cluster = harness.NewStoppedCluster(t, settings, harness.CalmLease)
	for _, node := range u.Members() {
		replaceTree(t, node, current, released)
		for i, lines := range dropIns {
			node.WriteFile(t, addressUnitFolder+"@"+u.addresses[i]+".service.d/override.conf", "[Service]\n"+lines+"\n")
		}
		node.WriteFile(t, addressUnitFolder+".service.d/override.conf", "[Service]\nNice=-12\n")
	}
	u.Boot(t)
	for _, moveMaster := range []func(){u.switchOver, u.cutMasterOff} {
		u.installOnAll(released, current)
		for range 2 {
			u.switchOver()
		}
		u.WaitStable().Master.Run(t, "rm", "/run/hook-"+u.addresses[1])
		u.installOnAll(current, released)
		moveMaster()
	}
}

func (u *addressUpgrade) cutMasterOff() {
	u.T.Helper()
	before := u.WaitStable()
	u.Isolate(u.T, before.Master)
	u.awaitAddressesOn(u.WaitTakeover(before, u.Without(before.Master)).Master)
	u.HealNetwork()
}

// replaceTree installs a tree, and removes the unit files that only the former one has.
func replaceTree(t *testing.T, node *lab.Node, from, to string) {
	t.Helper()
	node.InstallFrom(t, to)
	paths, _ := filepath.Glob(from + "/usr/lib/systemd/system/*")
	for _, path := range paths {
		name := strings.TrimPrefix(path, from)
		if _, err := os.Stat(to + name); err != nil {
			if err := os.Remove(node.Root() + name); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// changeVersion does what the packages do.
func changeVersion(t *testing.T, node *lab.Node, from, to string) {
	t.Helper()
	replaceTree(t, node, from, to)
	node.Run(t, "systemctl", "daemon-reload")
	for _, unit := range []string{holderUnit, harness.GuardUnit, harness.AgentUnit} {
		node.Run(t, "systemctl", "try-restart", unit)
	}
}

// installOnAll changes the version, the master first. Its addresses must stay, and no unit may fail.
func (u *addressUpgrade) installOnAll(from, to string) {
	t := u.T
	t.Helper()
	before := u.WaitStable()
	u.awaitAddressesOn(before.Master)
	before.Master.Run(t, "sh", "-c", ": >"+fixture.MonitorFile)
	changes := fixture.MonitorAddress(harness.NodeOf(t, before.Master), harness.SharedAddress)
	for _, node := range u.MasterFirst(before) {
		changeVersion(t, node, from, to)
	}
	for _, changes.Address = range u.addresses { // together these outlast the holder's watchdog
		changes.RequireKept("during the change of the version")
	}
	if after := u.WaitStable(); after.Term != before.Term {
		t.Errorf("the term has changed from %v to %v", before.Term, after.Term)
	}
	for _, node := range u.Members() {
		if failed := node.Run(t, "systemctl", "list-units", "--failed", "--no-legend", "cssc-*"); failed != "" {
			t.Errorf("%s has failed units:\n%s", node.Name, failed)
		}
	}
}

func (u *addressUpgrade) switchOver() {
	u.T.Helper()
	before := u.WaitStable()
	before.Master.Run(u.T, "cssc", "switchover", "--yes", "--reason", "test")
	u.awaitAddressesOn(before.Vice)
}

// awaitAddressesOn waits until the node has all addresses, and no other node has any.
func (u *addressUpgrade) awaitAddressesOn(master *lab.Node) {
	u.T.Helper()
	for _, node := range u.Members() {
		lab.Eventually(u.T, harness.SettleLimit, "the addresses on "+master.Name, func() error {
			list := node.Run(u.T, "ip", "-br", "address")
			if count := strings.Count(list, "/32"); node == master && count != len(u.addresses) || node != master && count != 0 {
				return fmt.Errorf("%s has %s", node.Name, list)
			}

			return nil
		})
	}
}

// TestTrialRestartOfAnAddressEndsItsConnections
//
// Goal: the restart of an address's unit ends its connections, and ip_nonlocal_bind is on before the master's services start. That holds
// with the holder and with a process of the unit.
// Method: a single node connects to both of its addresses. A member of the master's level 0 records the setting.
func TestTrialRestartOfAnAddressEndsItsConnections(t *testing.T) {
	n := &harness.Node{Node: lab.New(t).Node(t, lab.NodeConfig{}), T: t}
	n.Install(t)
	addresses, text := manyAddresses(2)
	n.WriteConfig(text)
	n.WriteFile(t, addressUnitFolder+"@"+addresses[1]+".service.d/override.conf", "[Service]\nRestart=always\n")
	n.InstallUnit("record.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/cp /proc/sys/net/ipv4/ip_nonlocal_bind /run/bind\n"+
		"[Install]\nWantedBy=cssc-master-0.target\n")
	n.Boot(t)
	n.Run(t, "systemd-run", "--quiet", "--socket-property=ListenStream=9000", "sleep", "infinity")
	for _, ip := range addresses {
		harness.AwaitOutput(n.T, n.Node, "active/", "sh", "-c", "systemctl is-active --quiet cssc-address@"+ip+" && echo active/")
		n.Run(t, "systemd-run", "--quiet", "bash", "-c", "exec sleep infinity </dev/tcp/"+ip+"/9000")
		list := []string{"ss", "-Htn", "state", "established", "src", ip + ":9000"}
		harness.AwaitOutput(n.T, n.Node, ip, list...)
		n.Run(t, "systemctl", "restart", "cssc-address@"+ip)
		if got := strings.Count(n.Run(t, list...), ":9000"); got != 0 {
			t.Errorf("%s has %d connections after the restart of its unit, want none", ip, got)
		}
	}
	if got := strings.TrimSpace(n.ReadFile(t, "/run/bind")); got != "1" {
		t.Errorf("ip_nonlocal_bind was %s during the start, want 1", got)
	}
}
