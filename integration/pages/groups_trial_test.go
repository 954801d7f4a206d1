//go:build integration && trials

package pages_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// TestTrialGroupsPage
//
// Goal: the page gives a service a master of its own, moves it, and removes the group. The service runs only where the page says.
// Method: the page is typed on the README's cluster. In between, the commands that cover all groups examine it.
func TestTrialGroupsPage(t *testing.T) {
	t.Parallel()
	const page = "docs/groups.md"
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, Extra: lab.WithNginx}, 4*time.Second)
	n1, n2, n3 := c.Members()[0], c.Members()[1], c.Members()[2]
	c.Boot(t, n1, n2, n3)
	c.WaitRolesAndVotes()
	c.Expect(n1, 0, "cssc service add nginx --role all --check http://localhost/ && cssc address add 192.0.2.100/24")
	requireMailerOn := func(holder *lab.Node) {
		t.Helper()
		for _, node := range c.Members() {
			c.Expect(node, map[bool]int{true: 0, false: 1}[node == holder], "test $(systemctl is-active mailer) = active")
		}
	}
	reader := manual.Open(t, c.Lab, page, "running  n2\n", "running  n2 …\n") // the recorders have levels, which adds a column
	reader.TypeUntil("Operate")
	requireMailerOn(n2)
	c.Expect(n3, 0, "cssc status --wait --check")
	c.Expect(n1, 4, "cssc node remove n2", "it is the master of group www")

	reader.TypeUntil("Move a service, remove a group")
	requireMailerOn(n3)
	c.Expect(n1, 0, "cssc lock n3")
	if body, isServed := c.Get(t.Context(), "http://192.0.2.101/"); !isServed {
		t.Errorf("the lock has ended before the group serves again: %q", body)
	}
	c.Expect(n1, 0, "cssc unlock n3")
	c.Expect(n1, 0, "cssc log", `n3 .*\twww`)
	n1.Run(t, "cssc", "report", "/run/report.tar.gz")
	c.Expect(n1, 0, "tar -tzf /run/report.tar.gz", "state/groups/www/", "units/mailer.service.txt")
	c.Expect(n1, 0, "tar -xzOf /run/report.tar.gz --wildcards '*/doctor.txt' '*/groups/www/n1/status.txt'", "group www serves on", "group=www")

	for _, node := range c.Members() {
		node.Run(t, "systemctl", "unmask", "dpkg-db-backup.timer") // the lab masks it for a faster boot
	}
	c.Expect(n1, 0, "cssc service add dpkg-db-backup.timer")
	n3.WriteFile(t, "/etc/systemd/system/tied.service",
		"[Unit]\nRequires=dpkg-db-backup.timer\n[Service]\nExecStart=sleep infinity\n"+manual.Block(t, page, "ini"))
	n3.Run(t, "systemctl", "enable", "--no-reload", "tied.service")
	c.Expect(n3, 0, "cssc verify", "group www: groups: tied.service: it depends on dpkg-db-backup.timer of the group default")
	n3.Run(t, "systemctl", "disable", "--no-reload", "tied.service")

	reader.TypeUntil("An active-active pair")
	requireMailerOn(n1)
}

// TestTrialActiveActivePair
//
// Goal: in the pair of the page, a web server that fails on either node costs that node its address. A default group that has lost its
// address to another group still fails over.
// Method: the section is typed, and a typo keeps nginx from restarting. Then the first address changes its group, and n1 loses power.
func TestTrialActiveActivePair(t *testing.T) {
	t.Parallel()
	l := lab.New(t)
	manual.Boot(t, l, []lab.NodeConfig{{Extra: lab.WithNginx}, {Extra: lab.WithNginx}})
	manual.OpenSection(t, l, "docs/groups.md", "An active-active pair").TypeRest()
	c, n1, n2 := &harness.Cluster{Cluster: &lab.Cluster{Lab: l}, T: t}, l.Nodes()[0], l.Nodes()[1]
	harness.AwaitSuccess(t, n1, "cssc status --check")
	c.Expect(n1, 4, "cssc service add nginx --role all --group second", "counts for every group already")

	c.Expect(n2, 1, "echo typo >/etc/nginx/conf.d/typo.conf; systemctl restart nginx")
	harness.AwaitSuccess(t, n1, "ip address | grep 192.0.2.101")
	c.Expect(n2, 6, "cssc status --group second --check", "n2 is unhealthy.*nginx")
	c.Expect(n2, 0, "rm /etc/nginx/conf.d/typo.conf")
	harness.AwaitSuccess(t, n1, "cssc status --check")
	c.Expect(n1, 0, "cssc switchover 192.0.2.101 --yes", "n2")

	c.Expect(n1, 0, "cssc address remove 192.0.2.100 --yes && cssc group add first && cssc address add 192.0.2.100/24 --group first")
	harness.AwaitSuccess(t, n2, "cssc status --check")
	n1.PowerCut(t)
	harness.AwaitSuccess(t, n2, "test $(cssc status | grep -c 'master=n2 master_ready=yes') = 3")
	t.Log(n2.Run(t, "cssc", "status"))
}
