//go:build integration && trials

package configuration_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialEditsOfAClusterOfOne adds and removes a service and addresses of both families on a node without any file.
func TestTrialEditsOfAClusterOfOne(t *testing.T) {
	t.Parallel()
	network := lab.New(t)
	n := &harness.Node{Node: network.Node(t, lab.NodeConfig{Suite: lab.Suites()[0]}), T: t}
	n.Install(t)
	n.WriteFile(t, "/etc/systemd/system/web.service", "[Service]\nExecStart=/bin/sleep infinity\n")
	n.BootUp()
	n.Run(t, "test", "!", "-e", "/etc/cssc/cssc.toml")
	requireEdit(t, n.Node, "service remove web", false)
	for _, want := range []bool{true, false} {
		requireEdit(t, n.Node, "service add web", want)
		requireEdit(t, n.Node, "address add "+harness.SharedIPv6+"/64 --interface host0", want)
	}
	if list := n.Run(t, "ip", "-br", "address"); !n.Active("web.service") || !strings.Contains(list, harness.SharedIPv6+"/128") {
		t.Errorf("web.service is active: %v; the addresses:\n%s", n.Active("web.service"), list)
	}
	const used = "2001:db8::7/64"
	if out, err := network.Command(t.Context(), "ip", "address", "add", used, "dev", "br0", "nodad").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	requireRefusedEdit(t, n.Node, "address add "+used+" --interface host0", "is used by another machine")
	requireRefusedEdit(t, n.Node, "address add "+n.Address, "is an address of this node itself")
	requireRefusedEdit(t, n.Node, "address add 192.0.2.255/24", "broadcast")
	requireRefusedEdit(t, n.Node, "address add 203.0.113.7", "no network of this node")
	requireRefusedEdit(t, n.Node, "service add absent", "absent.service")
	requireRefusedEdit(t, n.Node, "node add n2=192.0.2.2", "cssc init")
	requireEdit(t, n.Node, "address remove "+harness.SharedIPv6, true)
	requireEdit(t, n.Node, "service remove web", true)
	if text := n.ReadFile(t, "/etc/cssc/cssc.toml"); text != "" {
		t.Errorf("after the removals the file has %q", text)
	}
	n.WriteFile(t, "/etc/cssc/conf.d/web.toml", "[[service]]\nunit = 'web'\n")
	n.Run(t, "cssc", "reload")
	requireEdit(t, n.Node, "service add web", false)
	requireRefusedEdit(t, n.Node, "service remove web", "conf.d/web.toml")
}

// TestTrialEditsUnderContention lets nine operators edit a file with CRLF at once, three of them in the same way. It then removes
// a running node while another one is off.
func TestTrialEditsUnderContention(t *testing.T) {
	t.Parallel()
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, 4*time.Second)
	for _, node := range c.Members() {
		node.WriteFile(t, "/etc/cssc/cssc.toml", strings.ReplaceAll(c.Text(), "\n", "\r\n"))
	}
	c.Boot(t)
	roles := c.WaitRoles()
	master, vice, spare := roles.Master, roles.Vice, c.Spares(roles)[0]
	var operators sync.WaitGroup
	results := make([]editResult, 9)
	for i := range results {
		operators.Go(func() {
			var err error
			if results[i], err = runEdit(c.Members()[i%3], fmt.Sprintf("address add 192.0.2.%d", 110+max(i, 2))); err != nil {
				t.Error(err)
			}
		})
	}
	operators.Wait()
	text, changes := vice.ReadFile(t, "/etc/cssc/cssc.toml"), strings.Count(fmt.Sprint(results), "true")
	if changes != 7 || strings.Count(text, "[[address]]") != 7 || strings.Count(text, "\n") != strings.Count(text, "\r\n") {
		t.Errorf("%d commands report a change, want 7 with an address each, and CRLF in %q", changes, text)
	}
	for range 2 { // the address that was just removed is not in use
		requireEdit(t, spare, "address add "+harness.ViceAddress+" --role vice", true)
		requireEdit(t, spare, "address remove "+harness.ViceAddress, true)
	}

	vice.PowerCut(t)
	c.WaitRoles(master, spare)
	lab.Eventually(t, harness.SettleLimit, "the master to miss "+vice.Name, func() error {
		if status := master.Run(t, "cssc", "status"); !strings.Contains(status, "voters_heard=2") {
			return fmt.Errorf("got %s", status)
		}

		return nil
	})
	requireRefusedEdit(t, master, "node remove "+spare.Name, vice.Name+" cannot be reached")
	t.Log(master.Run(t, "cssc", "node", "remove", spare.Name, "--force"))
	t.Log(master.Run(t, "cssc", "node", "remove", vice.Name))
	if status := master.Run(t, "cssc", "status"); !strings.Contains(status, "master="+master.Name) || !strings.Contains(status, "voters=1") {
		t.Errorf("after the removals:\n%s", status)
	}
	t.Log(master.Run(t, "cssc", "node", "add", "n4=192.0.2.44"))
}
