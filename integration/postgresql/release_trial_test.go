//go:build integration && trials

package postgresql_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

func clientPackages() []string { return []string{"libcssc0", "python3-cssc"} }

// wholeCluster has the database in the group db, and the example programs of the last release in the default group.
type wholeCluster struct {
	*database.Database

	t     *testing.T
	tally *fixture.PairCluster
	// version is that of the new packages.
	version string
	// primary is the node on which the examples must serve.
	primary *lab.Node
}

// TestTrialReleaseUpgradesAWholeCluster
//
// Goal: the packages of "make dist" upgrade a pair of the last release with groups, a witness, PostgreSQL and the example programs as that
// release builds them, and the way back works too. No package restarts a service or changes a role, and no acknowledged write is lost.
// Method: clients write while the commands of the page are typed on each machine. In the mixed cluster, each version hands both groups
// over to the other. Each version then has to survive a switchover and a power cut, after which the examples load its libraries.
func TestTrialReleaseUpgradesAWholeCluster(t *testing.T) {
	newWholeCluster(t, lab.DistVersion, true).upgradeAndReturn()
}

// TestTrialThreeNodesUpgradeAndReturn is part of every release check. It differs from [TestTrialReleaseUpgradesAWholeCluster] in that
// the third machine is a node, and that the nodes have all compat files.
func TestTrialThreeNodesUpgradeAndReturn(t *testing.T) {
	c := newWholeCluster(t, lab.NewerVersion, false)
	for _, node := range c.Nodes() {
		fixture.WriteCompatFiles(t, node)
		node.Run(t, "cssc", "reload")
	}
	c.awaitExamples("with the compat files")
	c.upgradeAndReturn()
}

func (c *wholeCluster) upgradeAndReturn() {
	t := c.t
	t.Helper()
	for _, way := range []struct{ version, folder string }{{c.version, "new"}, {lab.LastRelease, "old"}} {
		master, vice := c.Settle("before the " + way.folder + " packages")
		third, install := c.Nodes()[2], pageLine(t, "docs/upgrade.md", "./"+way.folder+"/")
		for _, node := range c.Nodes() {
			copyPackages(t, node, way.version, way.folder)
			node.WriteFile(t, "/etc/apt/apt.conf.d/unattended", "APT::Get::Assume-Yes true; APT::Install-Recommends false;\n")
		}
		c.changePackages(master, master, install)
		c.changePackages(master, third, install)
		for _, next := range []*lab.Node{vice, master} {
			c.switchOverExamples()
			c.switchOverDatabase(next)
		}
		c.changePackages(master, vice, install)
		requireInstalled(t, master, lab.PackageVersion(way.version), clientPackages()...)
		requireInstalled(t, vice, lab.PackageVersion(way.version), clientPackages()...)
		harness.AwaitOutput(t, third, lab.PackageVersion(way.version), "sh", "-c", "/proc/$(pidof -s cssc-witness || pidof -s cssc-agent)/exe --version")
		vice.Run(t, "systemctl", "restart", database.Unit)
		c.Settle("after the restart of the standby")
		if c.switchOverExamples(); c.primary != master {
			c.switchOverExamples()
		}
		cutPowerOfMaster(t, c.Database, master, vice)
		c.primary = vice
		c.awaitExamples("after the power cut")
		// The examples that have started with this version serve too.
		c.switchOverExamples()
		c.switchOverExamples()
	}
}

func newWholeCluster(t *testing.T, version string, hasWitness bool) *wholeCluster {
	t.Helper()
	if _, err := lab.Packages(lab.Deb, version); err != nil { // the builds would starve the nodes
		t.Fatal(err)
	}
	examples := fixture.BuildReleasedExamples(t, lab.LastRelease)
	d := database.New(t, database.Config{
		Suite: lab.Trixie, Extra: lab.WithPostgreSQLPython, UsesPackages: true, Release: lab.LastRelease, HasWitness: hasWitness, Group: "db",
	})
	d.RaisePriority()
	harness.Shell(t, d.Servers[0], "cssc address add --yes 192.0.2.101/24")
	servers := &lab.Cluster{Lab: d.Lab}
	servers.SetMembers(d.Servers...)
	c := &wholeCluster{Database: d, t: t, version: version, tally: examples.Install(t, servers)}
	for _, node := range d.Servers {
		node.InstallPackages(t, lab.LastRelease, clientPackages()...)
		harness.Shell(t, node, "systemctl daemon-reload; cssc sync")
		if strings.Contains(node.ReadFile(t, "/run/cssc/role.env"), `ROLE="master"`) {
			c.primary = node
		}
	}
	if c.primary == nil {
		t.Fatal("the default group has no master")
	}
	c.awaitExamples("at the beginning")

	return c
}

// changePackages types the commands on a node. master is that of the database.
func (c *wholeCluster) changePackages(master, node *lab.Node, commands string) {
	c.t.Helper()
	before := c.describeServers()
	typeUnderLoad(c.t, c.Database, master, node, commands)
	c.awaitExamples("after the packages of " + node.Name)
	if after := c.describeServers(); after != before {
		c.t.Errorf("%s on %s has changed the roles, the processes or the configuration from\n%s\nto\n%s", commands, node.Name, before, after)
	}
}

// describeServers returns their roles, their processes and their configuration.
func (c *wholeCluster) describeServers() string {
	c.t.Helper()
	var all strings.Builder
	for _, node := range c.Servers {
		all.WriteString(node.Run(c.t, "sh", "-ec", `grep -e ROLE= -e TERM= /run/cssc/role.env /run/cssc/groups/db/role.env
			systemctl show -p Id -p MainPID porter-c porter-go porter-python porter-shell tally tally-writer`))
		all.WriteString(fixture.ConfigSummary(c.t, node))
	}

	return all.String()
}

func (c *wholeCluster) standby() *lab.Node {
	if c.primary == c.Servers[0] {
		return c.Servers[1]
	}

	return c.Servers[0]
}

func (c *wholeCluster) switchOverExamples() {
	c.t.Helper()
	c.primary.Run(c.t, "cssc", "switchover", "--yes", "--group", "default")
	c.primary = c.standby()
	c.awaitExamples("after the switchover of the examples to " + c.primary.Name)
}

func (c *wholeCluster) switchOverDatabase(next *lab.Node) {
	c.t.Helper()
	next.Run(c.t, "cssc", "switchover", "--yes", "--group", "db")
	if master, _ := c.Settle("after the switchover of the database to " + next.Name); master != next {
		c.t.Fatalf("the master of the database is %s, want %s", master.Name, next.Name)
	}
}

// awaitExamples waits until the primary alone has the address and all doors of its term, the clients of tally write and have lost nothing,
// and the status is healthy.
func (c *wholeCluster) awaitExamples(when string) {
	c.t.Helper()
	harness.AwaitOutput(c.t, c.primary, "192.0.2.101/", "ip", "address")
	term := c.primary.Run(c.t, "sh", "-ec", ". /run/cssc/role.env; echo term $CSSC_TERM")
	for _, language := range []string{"c", "go", "python", "shell"} {
		lab.Eventually(c.t, harness.SettleLimit, "the porter in "+language+" "+when, func() error {
			door := "/run/porter-" + language + "/open"
			here, there := c.primary.ReadFile(c.t, door), c.standby().ReadFile(c.t, door)
			if there != "" {
				c.t.Fatalf("%s: the standby %s has the door %s of %s", when, c.standby().Name, door, there)
			}
			if here != term {
				return fmt.Errorf("the door of %s is %q, want %q", c.primary.Name, here, term)
			}

			return nil
		})
	}
	c.tally.WaitEntries(when)
	c.Settle(when)
	if third := c.Nodes()[2]; third.Name != "w" {
		harness.AwaitSuccess(c.t, third, "cssc status --check")
	}
}
