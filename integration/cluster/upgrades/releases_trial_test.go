//go:build integration && trials

package upgrades_test

import (
	"encoding/csv"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// releasedCluster is a cluster that was set up for an earlier release, behind a balancer that checks the paths of that release.
type releasedCluster struct {
	*fixture.HaproxyCluster

	release string
}

// addressDropIns are drop-ins of the address's unit that work with each release.
var addressDropIns = map[string]string{
	lab.SecondRelease: "Restart=always\nExecStart=\nExecStart=/usr/sbin/cssc-address --role=${ROLE} --interface=${INTERFACE} ${ADDRESS}\n",
	lab.ThirdRelease:  "ExecStart=\nExecStart=/usr/sbin/cssc-address --start --role=${ROLE} --interface=${INTERFACE} ${ADDRESS}\n",
}

// TestTrialUpgradeChangesNothing
//
// Goal: clients, a load balancer and scripts see the same cluster before and after an upgrade by apt, and after the way back.
// Method: the cluster has a drop-in of its address, a failed unit of init and a failing ExecStop=. The same switchovers run with the
// release and after the upgrade, and their results are compared. During each installation the kernel must keep the address.
func TestTrialUpgradeChangesNothing(t *testing.T) {
	for _, release := range []string{lab.SecondRelease, lab.ThirdRelease} {
		t.Run(release, func(t *testing.T) {
			c := newReleasedCluster(t, release)
			before := c.exercise()
			if release == lab.SecondRelease {
				c.requireMaskedGuardRefused()
			}
			c.installEverywhere(lab.NewerVersion)
			if after := c.exercise(); !slices.Equal(after, before) {
				t.Errorf("after the upgrade:\n%s\nbefore it:\n%s", strings.Join(after, "\n"), strings.Join(before, "\n"))
			}
			t.Logf("with both versions:\n%s", strings.Join(before, "\n"))
			c.requireNewSettingRefused()
			c.installEverywhere(release)
			roles, _ := c.settle()
			if got := c.switchover(roles.Vice); got != "exit status 0, moved: true" {
				t.Errorf("switchover after the way back: %s", got)
			}
		})
	}
}

func newReleasedCluster(t *testing.T, release string) *releasedCluster {
	t.Helper()
	config := lab.ClusterConfig{
		Size: 3, Packages: release, DBusDaemon: true, More: fixture.EndpointsText + "[[address]]\nip = \"" + harness.SharedAddress + "/24\"\nlevel = 1\n",
	}
	c := &releasedCluster{&fixture.HaproxyCluster{Cluster: harness.NewStoppedCluster(t, config, 4*time.Second)}, release}
	for _, node := range c.Members() {
		n := harness.NodeOf(t, node)
		n.InstallUnit("service.service", "[Service]\nType=notify\nExecStart=/usr/bin/probe answer :9000\n[Install]\nWantedBy=cssc-master-0.target\n")
		n.InstallUnit("side.service", "[Service]\nType=exec\nExecStartPre=/usr/bin/test ! -e /run/broken\nExecStart=/bin/sleep infinity\n"+
			"[Install]\nWantedBy=cssc-init-3.target\n")
		n.InstallUnit("untidy.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n"+
			"ExecStop=/usr/bin/test ! -e /run/untidy\n[Install]\nWantedBy=cssc-master-2.target\n")
		n.WriteFile(t, "/etc/systemd/system/cssc-address@"+harness.SharedAddress+".service.d/local.conf", "[Service]\n"+addressDropIns[release])
	}
	c.Balancer = c.Node(t, lab.NodeConfig{Name: "lb", Extra: lab.WithHAProxy})
	c.Balancer.WriteFile(t, "/etc/haproxy/haproxy.cfg", c.balancerConfig())
	c.Balancer.Copy(t, lab.BuildProgram(t, "./integration/cmd/probe"), "/usr/bin/probe")
	c.Boot(t, append(c.Members(), c.Balancer)...)
	c.Balancer.Background(t, "/usr/bin/probe", "ask", "/lab/served", harness.SharedAddress+":9000")
	first := c.WaitStable()
	harness.Shell(t, first.Master, "touch /run/broken; systemctl kill --signal=KILL side.service")
	lab.Eventually(t, harness.SettleLimit, "the unit to fail", func() error {
		if harness.NodeOf(t, first.Master).Active("side.service") {
			return errors.New("it is active")
		}

		return nil
	})
	lab.Eventually(t, harness.SettleLimit, "the handover of 0.3 for that unit", func() error {
		if roles, _ := c.settle(); release == lab.ThirdRelease && roles.Master == first.Master {
			return errors.New("the master is the same")
		}

		return nil
	})

	return c
}

func (c *releasedCluster) balancerConfig() string {
	var text strings.Builder
	text.WriteString("defaults\n mode http\n timeout connect 5s\n timeout client 1m\n timeout server 1m\n timeout check 5s\n" +
		"listen stats\n bind 127.0.0.1:8404\n stats uri /\n")
	for _, path := range []string{"master", "vice", "ready"} {
		fmt.Fprintf(&text, "backend %s\n option httpchk GET /%[1]s\n default-server check port 7947 inter 100ms fall 1 rise 1\n", path)
		for _, node := range c.Members() {
			fmt.Fprintf(&text, " server %s %s:9000\n", node.Name, node.Address)
		}
	}

	return text.String()
}

// serverState is what the balancer knows of one path of one node. downs counts how often it has taken the server out.
type serverState struct {
	isUp  bool
	downs string
}

// servers returns the balancer's servers by "path/node".
func (c *releasedCluster) servers() map[string]serverState {
	c.T.Helper()
	_, table, _ := strings.Cut(c.Balancer.Run(c.T, "/usr/bin/probe", "get", "http://127.0.0.1:8404/;csv"), "\n")
	rows, err := csv.NewReader(strings.NewReader(table)).ReadAll()
	if err != nil || len(rows) == 0 {
		c.T.Fatalf("the balancer's statistics: %v\n%s", err, table)
	}
	status, downs := slices.Index(rows[0], "status"), slices.Index(rows[0], "chkdown")
	servers := map[string]serverState{}
	for _, row := range rows[1:] {
		if strings.HasPrefix(row[1], "n") {
			servers[row[0]+"/"+row[1]] = serverState{row[status] == "UP", row[downs]}
		}
	}

	return servers
}

// settle waits until the nodes agree on their roles, and the balancer uses the master, the vice, and every node whose unit of init runs.
func (c *releasedCluster) settle() (roles harness.Roles, servers map[string]serverState) {
	c.T.Helper()
	lab.Eventually(c.T, harness.SettleLimit, "the balancer to follow", func() error {
		roles, servers = c.WaitStable(), c.servers()
		want := map[string]bool{}
		for _, node := range c.Members() {
			want["master/"+node.Name], want["vice/"+node.Name] = node == roles.Master, node == roles.Vice
			want["ready/"+node.Name] = harness.NodeOf(c.T, node).Active("side.service")
		}
		if !maps.EqualFunc(servers, want, func(got serverState, isUp bool) bool { return got.isUp == isUp }) {
			return fmt.Errorf("got %v, want up: %v", servers, want)
		}

		return nil
	})

	return roles, servers
}

// exercise switches over with a failing ExecStop=, then without, and back. It returns what an operator and the balancer see.
func (c *releasedCluster) exercise() (seen []string) {
	c.T.Helper()
	first, _ := c.settle()
	harness.Shell(c.T, first.Master, "touch /run/untidy")
	seen = append(seen, "with a failing ExecStop=: "+c.switchover(first.Vice))
	harness.Shell(c.T, first.Master, "rm /run/untidy")
	if c.WaitStable().Master == first.Master {
		seen = append(seen, "without it: "+c.switchover(first.Vice))
	}
	seen = append(seen, "back: "+c.switchover(first.Master))
	_, code, _ := first.Vice.Exec("cssc", "join", "--yes", first.Master.Address)
	seen = append(seen, fmt.Sprintf("join on a member exits with %d", code))
	for _, node := range c.Members() {
		if c.release == lab.SecondRelease { // 0.3 reports the failed unit on every node, and keeps restarting it
			_, code, _ := node.Exec("cssc", "status", "--check")
			starts := strings.Count(node.Journal(c.T, "-u", "side.service"), "Starting ")
			seen = append(seen, fmt.Sprintf("%s: status --check exits with %d, %d starts of the unit of init", node.Name, code, starts))
		}
	}

	return seen
}

func (c *releasedCluster) switchover(to *lab.Node) string {
	c.T.Helper()
	from, before := c.settle()
	c.Fault("switchover")
	output, code, err := from.Master.Exec("cssc", "switchover", "--yes", "--to", to.Name)
	if err != nil {
		c.T.Fatalf("switchover: %v\n%s", err, output)
	}
	if code != 0 {
		c.T.Logf("the switchover to %s exits with %d:\n%s", to.Name, code, output)
	}
	roles, after := c.settle()
	c.WaitServedBy(roles.Master)
	for name := range after {
		if c.release == lab.SecondRelease && strings.HasPrefix(name, "ready/") && after[name] != before[name] {
			c.T.Errorf("the switchover has changed %s from %+v to %+v", name, before[name], after[name])
		}
	}

	return fmt.Sprintf("exit status %d, moved: %v", code, roles.Master == to)
}

// installEverywhere installs a version node by node. Only the node whose agent restarts may miss a check of the balancer.
func (c *releasedCluster) installEverywhere(version string) {
	t := c.T
	t.Helper()
	roles, before := c.settle()
	recorders := c.RecorderProcesses()
	address := fixture.MonitorAddress(harness.NodeOf(t, roles.Master), harness.SharedAddress)
	for _, node := range c.MasterFirst(roles) {
		c.Fault("%s gets version %s", node.Name, version)
		if version == lab.SecondRelease {
			node.Run(t, "cssc-agent", "downgrade")
		}
		node.InstallPackages(t, version, "cssc", "cssc-agent")
		fixture.WaitVersion(harness.NodeOf(t, node), lab.PackageVersion(version))
		address.RequireKept("after " + node.Name + " got version " + version)
		c.WaitServedBy(roles.Master)
		_, after := c.settle()
		for name, state := range after {
			// The first renewal of a master of 0.3 says that it is not ready.
			mayMiss := strings.HasSuffix(name, "/"+node.Name) || version == lab.ThirdRelease && node == roles.Master
			if !mayMiss && state != before[name] {
				t.Errorf("version %s on %s has changed %s from %+v to %+v", version, node.Name, name, before[name], state)
			}
		}
		before = after
	}
	c.RequireUnchanged(roles, recorders)
	harness.Shell(t, roles.Master, "pkill -x ip; rm "+fixture.MonitorFile)
	if version == lab.NewerVersion {
		c.WaitSameState()
	}
}

// requireMaskedGuardRefused tries the upgrade on a node that would take no role afterwards.
func (c *releasedCluster) requireMaskedGuardRefused() {
	node := c.Spares(c.WaitStable())[0]
	harness.Shell(c.T, node, "ln -s /dev/null /run/systemd/system/"+harness.GuardUnit)
	c.requireRefused(node, lab.NewerVersion, "systemctl unmask cssc-guard")
	harness.Shell(c.T, node, "rm /run/systemd/system/"+harness.GuardUnit+"; test ! -e /etc/cssc/compat.toml")
}

// requireNewSettingRefused tries the way back with a setting that the release does not know.
func (c *releasedCluster) requireNewSettingRefused() {
	const file = "/etc/cssc/conf.d/new.toml"
	node := c.WaitStable().Master
	node.WriteFile(c.T, file, "[limits]\narp_rate = 10\n")
	c.requireRefused(node, c.release, file+":2: limits.arp_rate")
	if output, code, _ := node.Exec("cssc-agent", "downgrade"); code != 1 || !strings.Contains(output, file+":2") {
		c.T.Errorf("cssc-agent downgrade: status %d, want that it names the setting:\n%s", code, output)
	}
	harness.Shell(c.T, node, "rm "+file+"; test ! -e /run/cssc/downgrade")
}

func (c *releasedCluster) requireRefused(node *lab.Node, version, reason string) {
	c.T.Helper()
	const installed = "dpkg-query -W -f '${db:Status-Status} ${Version}\\n' cssc cssc-agent"
	before := node.Run(c.T, "sh", "-c", installed)
	output, code, err := node.Exec(node.CopyPackages(c.T, version, "cssc", "cssc-agent")...)
	if after := node.Run(c.T, "sh", "-c", installed); err != nil || code == 0 || !strings.Contains(output, reason) || after != before {
		c.T.Fatalf("install %s: status %d (%v), want it refused with %q:\n%s\n%s", version, code, err, reason, output, after)
	}
}
