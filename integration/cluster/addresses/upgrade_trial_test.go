//go:build integration && trials

package addresses_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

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
// Goal: the drop-ins of each release work after the upgrade, and the way back interrupts no address.
// Method: each address has another drop-in. The cluster is upgraded, and switches over twice, so that both versions of systemd
// start the units. Then it goes back while the kernel's notifications are recorded, and switches over. All that is
// repeated with the other master, which is cut off at the end.
func TestTrialAddressesSurviveUpgradeAndDowngrade(t *testing.T) {
	const hooks = "ExecStartPre=/bin/true\nExecStartPost=/bin/touch /run/hook-%i"
	for release, dropIns := range map[string][]string{
		lab.SecondRelease: {
			"", hooks, "Restart=always", "ExecStart=\nExecStart=/usr/sbin/cssc-address --role=${ROLE} --interface=host0 ${ADDRESS}",
			"Nice=-3\nWatchdogSec=3s\nExecStartPost=/bin/test -d /proc/${MAINPID}/task",
		},
		"31f96baa": {
			"Environment=OPTIONS=--force", hooks, "ExecStart=/bin/true\nNice=-3", "RestrictAddressFamilies=AF_UNIX AF_NETLINK\nNice=-3",
			"ExecStart=\nExecStart=/usr/sbin/cssc-address --start --interface=host0 ${ADDRESS}",
		},
	} {
		t.Run(release, func(t *testing.T) { checkAddressUpgrade(t, release, dropIns) })
	}
}

func checkAddressUpgrade(t *testing.T, release string, dropIns []string) {
	t.Helper()
	released, err := lab.CommitTree(release)
	if err != nil {
		t.Fatal(err)
	}
	current, err := lab.InstallTree()
	if err != nil {
		t.Fatal(err)
	}
	u, settings := &addressUpgrade{}, lab.ClusterConfig{Size: 3, DBusDaemon: true}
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
		node.WriteFile(t, addressUnitFolder+"-early.service.d/override.conf", "[Service]\nRestart=always\n")
	}
	u.Boot(t)
	for _, moveMaster := range []func(){u.switchOver, u.cutMasterOff} {
		u.installOnAll(released, current, nil)
		for range 2 {
			u.switchOver()
		}
		u.WaitStable().Master.Run(t, "sh", "-ec", "rm /run/hook-"+u.addresses[1]+"; systemctl is-active cssc-address-early.service")
		u.installOnAll(current, released, func(node *lab.Node) {
			if release == lab.SecondRelease {
				node.Run(t, "cssc-agent", "downgrade")
			}
		})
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
	node.Run(t, "sh", "-ec", "systemctl daemon-reload; if test -e /usr/lib/systemd/system/"+holderUnit+"; then systemctl try-restart "+
		holderUnit+"; fi; systemctl try-restart "+harness.GuardUnit+"; systemctl restart "+harness.AgentUnit)
}

// installOnAll changes the version, the master first. Its addresses must stay, and no unit may fail.
func (u *addressUpgrade) installOnAll(from, to string, prepare func(*lab.Node)) {
	t := u.T
	t.Helper()
	before := u.WaitStable()
	u.awaitAddressesOn(before.Master)
	before.Master.Run(t, "sh", "-c", ": >"+fixture.MonitorFile)
	changes := fixture.MonitorAddress(harness.NodeOf(t, before.Master), harness.SharedAddress)
	for _, node := range u.MasterFirst(before) {
		if prepare != nil {
			prepare(node)
		}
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

// TestTrialPrefixSurvivesDowngradeAndUpgrade
//
// Goal: addresses in a network that the interface otherwise lacks stay while the cluster goes back to 0.4, which knows only /32, and
// while it is upgraded again. Afterwards the first one is the source again.
// Method: a client keeps asking both addresses. Each is the source of a route, which the kernel removes if the address is ever missing.
func TestTrialPrefixSurvivesDowngradeAndUpgrade(t *testing.T) {
	const first, second = "203.0.113.5", "203.0.113.2"
	const secondRouteFirst = "ip route delete 203.0.113.0/29 src " + first + " || :" // 0.4 adds them in any order, and appends this one again
	released, err := lab.CommitTree(lab.FourthRelease)
	if err != nil {
		t.Fatal(err)
	}
	current, err := lab.InstallTree()
	if err != nil {
		t.Fatal(err)
	}
	a := newEchoCluster(t, "[[address]]\ninterface = 'host0'\nips = ['"+first+"/29', '"+second+"/29']\n")
	onClient(a, "ip address add 203.0.113.1/29 dev br0")
	for _, way := range []struct{ from, to, prepare, length, sources string }{
		{current, released, "cssc-agent downgrade 0.4", "/32", "203.0.113.1"},
		{released, current, secondRouteFirst, "/29", "203.0.113.1 198.51.100.7"},
	} {
		before := a.WaitStable()
		stopFirst, stopSecond := keepAsking(a, first), keepAsking(a, second)
		harness.Shell(t, before.Master, "ip route replace 198.51.100.0/24 via 203.0.113.1; for ip in "+first+" "+second+
			"; do ip route replace 198.18.0.${ip##*.} dev host0 src $ip; done")
		for _, node := range a.MasterFirst(before) {
			harness.Shell(t, node, way.prepare)
			changeVersion(t, node, way.from, way.to)
		}
		harness.AwaitSuccess(t, before.Master, "test $(ip -o address | grep -c '203.0.113.."+way.length+"') = 2")
		harness.AwaitSuccess(t, before.Master, "for to in "+way.sources+"; do ip route get $to | grep 'src "+first+"' || exit; done")
		if after := a.WaitStable(); after.Term != before.Term {
			t.Errorf("the term has changed from %v to %v", before.Term, after.Term)
		}
		a.Expect(before.Master, 0, "ip route", `^198.18.0.5 `, `^198.18.0.2 `, `^198.51.100.0/24 `)
		stopFirst()
		stopSecond()
		a.Expect(before.Master, 0, "cssc switchover --yes")
		a.Expect(before.Master, 1, "{ ip address; ip route; } | grep -e 'inet 203.0.113' -e '^203.0.113'")
	}
	awaitEcho(a, first)
}

// TestTrialAbandonedDowngradeHeals
//
// Goal: the command changes nothing on a node without a prefix. On the master, the prefix returns if nothing is installed.
// Method: the marker is dated back.
func TestTrialAbandonedDowngradeHeals(t *testing.T) {
	const command, marker = "cssc-agent downgrade 0.4", "/run/cssc-address/no-prefix"
	a := newEchoCluster(t, "[[address]]\ninterface = 'host0'\nip = '203.0.113.5/29'\n")
	roles := a.WaitStable()
	a.Expect(roles.Vice, 0, command+" && test ! -e "+marker, `^Version 0\.4 can run this node, and needs no preparation\. Install it now\.$`)
	for range 2 { // the second command begins the time anew
		a.Expect(roles.Master, 0, command+" && find "+marker+" -mmin -1 && ip -o address", "next 10 minutes", "^"+marker, "203.0.113.5/32")
		harness.Shell(t, roles.Master, "touch -d '-5 min' "+marker)
	}
	harness.Shell(t, roles.Master, "touch -d '-10 min' "+marker)
	harness.AwaitSuccess(t, roles.Master, "ip -o address | grep 203.0.113.5/29")
}

// keepAsking sends a request every 10 ms on one connection, until stop is called. All must be answered.
func keepAsking(a *fixture.AddressCluster, ip string) (stop func()) {
	a.T.Helper()
	conn, ended := awaitEcho(a, ip), make(chan error, 1)
	ctx, cancel := context.WithCancel(a.T.Context())
	var longest time.Duration
	go func() {
		var err error
		for ticks := time.Tick(10 * time.Millisecond); err == nil && ctx.Err() == nil; <-ticks {
			begin := time.Now()
			err = echo(conn)
			longest = max(longest, time.Since(begin))
		}
		ended <- err
	}()

	return func() {
		cancel()
		if err := <-ended; err != nil {
			a.T.Errorf("a request to %s: %v", ip, err)
		}
		a.T.Logf("the longest request to %s took %v", ip, longest)
	}
}

// TestTrialAddressCompatKeys
//
// Goal: with the keys that the upgrade from 0.2 sets, connections outlast a restart of an address's unit, and ip_nonlocal_bind stays
// off. Without them both change. That holds with the holder and with a process of the unit.
// Method: a single node connects to both of its addresses. A member of the master's level 0 records the setting.
func TestTrialAddressCompatKeys(t *testing.T) {
	for name, c := range map[string]struct {
		keys, bind  string
		connections int
	}{"current": {"", "1", 0}, "0.2": {"[compat]\nkeep_connections = true\nno_nonlocal_bind = true\n", "0", 1}} {
		t.Run(name, func(t *testing.T) {
			n := &harness.Node{Node: lab.New(t).Node(t, lab.NodeConfig{}), T: t}
			n.Install(t)
			addresses, text := manyAddresses(2)
			n.WriteConfig(text + c.keys)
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
				if got := strings.Count(n.Run(t, list...), ":9000"); got != c.connections {
					t.Errorf("%s has %d connections after the restart of its unit, want %d", ip, got, c.connections)
				}
			}
			if got := strings.TrimSpace(n.ReadFile(t, "/run/bind")); got != c.bind {
				t.Errorf("ip_nonlocal_bind was %s during the start, want %s", got, c.bind)
			}
		})
	}
}
