//go:build integration

package configuration_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// TestApplyMakesAndChangesACluster: a node that runs alone gets a file of three and keeps its services; two machines
// join; a setting changes everywhere; one node is taken out. Nothing is copied but the keyring.
func TestApplyMakesAndChangesACluster(t *testing.T) {
	t.Parallel()
	c := lab.NewCluster(t, lab.ClusterConfig{Size: 3, Mastership: "lease = \"4s\"\n"})
	n1, n2, n3 := c.Members()[0], c.Members()[1], c.Members()[2]
	whole := n1.ReadFile(t, "/etc/cssc/cssc.toml")
	for _, node := range c.Members() {
		node.WriteFile(t, "/etc/cssc/cssc.toml", "# a node alone\n")
		harness.NodeOf(t, node).InstallUnit("lead.service", "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=cssc-master-0.target\n")
	}
	c.Boot(t)
	life := func() string {
		return strings.TrimSpace(n1.Run(t, "systemctl", "show", "-P", "InvocationID", "lead.service"))
	}
	shows := func(node *lab.Node, what string, wanted ...string) {
		t.Helper()
		lab.Eventually(t, harness.SettleLimit, what, func() error {
			text, _, err := node.Exec("cssc", "status")
			for _, part := range wanted {
				if err == nil && !strings.Contains(text, part) {
					err = fmt.Errorf("want %q in\n%s", part, text)
				}
			}

			return err
		})
	}
	shows(n1, "n1 to serve alone", "node n1 self=yes role=master state=up")
	before := life()
	n1.WriteFile(t, "/etc/cluster.toml", whole)
	t.Log(n1.Run(t, "cssc", "apply", "/etc/cluster.toml"))
	for _, node := range []*lab.Node{n2, n3} {
		t.Log(node.Run(t, "cssc", "join", n1.Address, "--yes"))
	}
	shows(n3, "three voters", "master=n1", "voters=3 voters_heard=3", "node n2 self=no role=vice state=up")
	n3.WriteFile(t, "/etc/cluster.toml", "\xef\xbb\xbf"+strings.ReplaceAll(whole+"[limits]\nhistory_runs = 77\n", "\n", "\r\n"))
	t.Log(n3.Run(t, "cssc", "apply", "/etc/cluster.toml", "--reason", "a test"))
	for _, node := range c.Members() {
		if text := node.ReadFile(t, "/etc/cssc/cssc.toml"); !strings.Contains(text, "history_runs = 77\n") {
			t.Errorf("%s has the file\n%s", node.Name, text)
		}
	}
	if after := life(); after != before {
		t.Errorf("the service of the master is another process: %s, before %s", after, before)
	}
	entry := fmt.Sprintf("[[node]]\nname = %q\naddress = %q\n", n3.Name, n3.Address)
	two := strings.Replace(whole, entry, "", 1)
	if two == whole {
		t.Fatalf("no %q in\n%s", entry, whole)
	}
	n2.WriteFile(t, "/etc/cluster.toml", two)
	t.Log(n2.Run(t, "cssc", "apply", "/etc/cluster.toml", "--yes"))
	shows(n1, "two voters", "master=n1", "voters=2 voters_heard=2")
	if text := n1.Run(t, "cssc", "nodes"); strings.Contains(text, "n3") || life() != before {
		t.Errorf("n3 is still there, or the service was restarted:\n%s", text)
	}
}

// TestNodesMoveAndAreReplaced does what cssc(1) says of a cluster that changes: each node gets another address, the
// machine of the master is replaced by one of the same name, and the running master is removed. There is one master at
// all times, and no service stops but for the dead machine and the removed node.
func TestNodesMoveAndAreReplaced(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 3, 2*time.Second)
	before, lives := f.WaitStable(), f.RecorderProcesses()
	for _, node := range []*lab.Node{f.Spares(before)[0], before.Vice, before.Master} {
		f.Fault("%s gets another address", node.Name)
		move(f, node)
		f.WaitStable()
		f.RequireUnchanged(before, lives)
	}

	f.Fault("the machine of the master %s is replaced", before.Master.Name)
	replaced := before.Master
	replaced.PowerCut(t)
	after := f.WaitViceTakeover(before, f.Without(replaced))
	reinstall(f, replaced)
	replaced.Boot(t)
	waitSilent(f, after.Master, replaced)
	manual.CopyBetweenNodes(t, f.Lab, after.Master, "/etc/cssc/keyring", replaced.Name+":/etc/cssc/keyring")
	t.Log(replaced.Run(t, "cssc", "join", after.Master.Address, "--yes"))
	harness.Shell(t, replaced, "systemctl enable lead.service second.service; cssc reload")
	if now := f.WaitStable(); now.Master != after.Master || now.Term != after.Term {
		t.Errorf("%s leads in term %d after the join, want %s in term %d still", now.Master.Name, now.Term, after.Master.Name, after.Term)
	}
	f.WaitStatusText(replaced, "voters=3") // the others ignore a second machine of a name until the first was silent for 30 s
	f.WaitVotes(after.Master)

	f.Fault("the running master %s is removed", after.Master.Name)
	f.SetMembers(f.Without(after.Master)...)
	typed := f.Members()[0]
	typed.WriteFile(t, "/etc/cluster.toml", f.Text())
	output, code, err := typed.Exec("cssc", "apply", "/etc/cluster.toml", "--yes")
	_, command, found := strings.Cut(strings.TrimSpace(output), "; first run: ")
	if err != nil || code == 0 || !found {
		t.Fatalf("cssc apply without the master: status %d, %v, %q; want the command that comes first", code, err, output)
	}
	typed.Run(t, append(strings.Fields(command), "--yes")...)
	t.Log(typed.Run(t, "cssc", "apply", "/etc/cluster.toml", "--yes"))
	f.WaitVotes(f.WaitRoles().Master)
}

// move gives a node another address. It has both while the file changes.
func move(c *harness.Cluster, node *lab.Node) {
	c.T.Helper()
	old, next := node.Address, strings.Replace(node.Address, "192.0.2.", "192.0.2.10", 1)
	const network = "/etc/systemd/system/lab-network.service"
	node.WriteFile(c.T, network, strings.ReplaceAll(node.ReadFile(c.T, network), old+"/", next+"/"))
	node.Address = next
	harness.Shell(c.T, node, "echo 1 >/proc/sys/net/ipv4/conf/all/promote_secondaries; ip address add "+next+"/24 dev host0")
	node.WriteFile(c.T, "/etc/cluster.toml", c.Text())
	lab.Eventually(c.T, harness.SettleLimit, "cssc apply", func() error { // the node that moved before may not answer yet
		output, code, err := node.Exec("cssc", "apply", "/etc/cluster.toml")
		if err == nil && code != 0 {
			err = errors.New(output)
		}

		return err
	})
	node.Run(c.T, "ip", "address", "delete", old+"/24", "dev", "host0")
}

// waitSilent waits until the master knows that a node is away.
func waitSilent(c *harness.Cluster, master, node *lab.Node) {
	c.T.Helper()
	lab.Eventually(c.T, harness.SettleLimit, node.Name+" is silent", func() error {
		all, err := master.NodeInfos(c.T.Context())
		if slices.ContainsFunc(all, func(info lab.NodeInfo) bool { return info.Name == node.Name && info.Alive }) {
			err = fmt.Errorf("%s knows %+v", master.Name, all)
		}

		return err
	})
}

// reinstall makes a node that is off a new machine of the same name. It has no configuration, and serves alone until it
// joins; so the services of the roles are not enabled yet.
func reinstall(c *harness.Cluster, node *lab.Node) {
	c.T.Helper()
	for _, path := range []string{
		"var/lib/cssc", "etc/cssc/cssc.toml", "etc/cssc/keyring",
		"etc/systemd/system/cssc-master-0.target.wants", "etc/systemd/system/cssc-vice-0.target.wants",
	} {
		if err := os.RemoveAll(filepath.Join(node.Root(), path)); err != nil {
			c.T.Fatal(err)
		}
	}
	node.WriteFile(c.T, "/etc/machine-id", fmt.Sprintf("%016x%016x\n", c.Random.Uint64(), c.Random.Uint64()))
}
