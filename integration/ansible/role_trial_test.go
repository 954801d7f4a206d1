//go:build integration && trials

package ansible_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialAnsibleConvergesTheExample runs the example of contrib/ansible on bare nodes, again without a change, with a changed
// file, and after the master, which is the first host of the inventory, was reinstalled.
func TestTrialAnsibleConvergesTheExample(t *testing.T) {
	s := newSite(t)
	nodes, text := s.Nodes(), s.read("cssc.toml")
	requireText(t, s.converge(true, "--check"), "run on n1: cssc init web n1=192.0.2.1 n2=192.0.2.2 n3=192.0.2.3")
	s.requireOutside(nodes...)
	s.converge(true)
	s.requireCluster(text, nodes...)
	fixture.AwaitPage(t, s.Lab, nodes[0])
	for _, node := range nodes {
		harness.AwaitSuccess(t, node, "cssc status --check && systemctl is-active nginx")
	}

	before := s.processes(nodes...)
	s.converge(false)

	changed := text + "\n# It's {{ not }} a template.\n[[check]]\nname = \"odd\"\ncommand = '''test \"a  $b\" != 'a \\n' '''\n"
	s.write("cssc.toml", changed)
	requireText(t, s.converge(true, "--check"), "odd")
	s.requireCluster(text, nodes...)
	const reason = `it's "new"; $HOME ~ *`
	variables, err := json.Marshal(map[string]string{"cssc_reason": reason})
	if err != nil {
		t.Fatal(err)
	}
	s.converge(true, "-e", string(variables))
	s.requireCluster(changed, nodes...)
	var agreed struct{ Reason string }
	if err := json.Unmarshal([]byte(nodes[1].Run(t, "cssc", "config", "show", "--json")), &agreed); err != nil || agreed.Reason != reason {
		t.Errorf("the reason is %q, %v; want %q", agreed.Reason, err, reason)
	}
	if after := s.processes(nodes...); after != before {
		t.Errorf("the processes were\n%s\nand are\n%s", before, after)
	}

	s.reinstall(nodes[0])
	master := fixture.AwaitPage(t, s.Lab, nodes[1:]...)
	before = s.processes(master)
	s.converge(true)
	s.requireCluster(changed, nodes...)
	harness.AwaitOutput(t, nodes[0], "status 0", "sh", "-c", "cssc status --check; echo status $?")
	if after := s.processes(master); after != before {
		t.Errorf("the processes of the master were\n%s\nand are\n%s", before, after)
	}
}

// TestTrialAnsibleFoundsNoSecondCluster hides the cluster from a reinstalled first node in three ways. It also tries files that
// cssc refuses, before and after the cluster exists.
func TestTrialAnsibleFoundsNoSecondCluster(t *testing.T) {
	s := newSite(t)
	nodes, text := s.Nodes(), s.read("cssc.toml")
	s.write("cssc.toml", text+"colour = \"red\"\n")
	s.requireRefusal("cssc.toml:30:1")
	s.requireOutside(nodes...)
	s.write("cssc.toml", text+"[[service]]\nunit = \"absent.service\"\n")
	s.requireRefusal("absent.service")

	s.write("cssc.toml", text)
	s.reinstall(nodes[0])
	s.requireRefusal("because n2, n3 did not answer", "--limit", "n1")
	for _, node := range nodes[1:] {
		node.Run(t, "systemctl", "stop", "cssc-agent", "ssh")
	}
	s.requireRefusal("because n2, n3 did not answer")
	for _, node := range nodes[1:] {
		node.Run(t, "systemctl", "start", "ssh")
	}
	s.requireRefusal("cssc.toml exists on n2, n3")
	s.requireOutside(nodes[0])

	nodes[2].Run(t, "systemctl", "start", "cssc-agent")
	s.converge(true)
	s.requireCluster(text, nodes...)
	fixture.AwaitPage(t, s.Lab, nodes...)
}

// TestTrialAnsibleAddsAHost makes the file from the inventory with a template. Its first node is a witness, and the host that is
// added later gets the packages by name.
func TestTrialAnsibleAddsAHost(t *testing.T) {
	s := newSite(t)
	nodes := s.Nodes()
	const head = "[cluster]\nname = \"db\"\n[security]\nkeyring = \"/etc/cssc/keyring\"\n"
	s.write("cssc.toml.j2", head+`{% for host in groups.web %}
[[node]]
name = "{{ host }}"
address = "{{ hostvars[host].ansible_host }}:7000"
eligible = {{ (host != 'n1') | lower }}
{% endfor %}
`)
	s.write("playbook.yml", "- hosts: web\n  gather_facts: false\n  roles: [{role: cssc, cssc_config: cssc.toml.j2}]\n")
	files, err := json.Marshal(append(s.glob("packages/cssc_*.deb"), s.glob("packages/cssc-agent_*.deb")...))
	if err != nil {
		t.Fatal(err)
	}
	inventory := "[web]\n"
	for _, node := range nodes[:2] {
		inventory += node.Name + " ansible_host=" + node.Address + " cssc_package_files='" + string(files) + "'\n"
	}
	s.write("inventory.ini", inventory)
	s.converge(true)
	text := head + entry(nodes[0], "false") + entry(nodes[1], "true")
	s.requireCluster(text, nodes[:2]...)

	addRepository(s, nodes[2])
	s.write("inventory.ini", inventory+"n3 ansible_host="+nodes[2].Address+"\n")
	requireText(t, s.converge(true, "--check"), "join the cluster of n2")
	s.requireOutside(nodes[2])
	s.converge(true)
	s.requireCluster(text+entry(nodes[2], "true"), nodes...)
	s.converge(false, "--check")
}

// TestTrialAnsibleRemovesAHost requires that the removed host loses the key, and that a later run brings it back.
func TestTrialAnsibleRemovesAHost(t *testing.T) {
	s := newSite(t)
	nodes := s.Nodes()
	two := "[cluster]\nname = \"web\"\n[security]\nkeyring = \"/etc/cssc/keyring\"\n" + entry(nodes[0], "true") + entry(nodes[1], "true")
	three := two + entry(nodes[2], "true")
	s.write("cssc.toml", three)
	s.converge(true)
	s.requireCluster(three, nodes...)

	old := nodes[2].ReadFile(t, harness.KeyringPath)
	s.write("cssc.toml", two)
	requireText(t, s.converge(true, "--limit", "n1,n2"), "rotate the keys, to lock out n3")
	if now := nodes[0].ReadFile(t, harness.KeyringPath); now == old || now != nodes[1].ReadFile(t, harness.KeyringPath) {
		t.Error("the remaining hosts have the old keyring, or different ones")
	}

	s.write("cssc.toml", three)
	s.converge(true)
	s.requireCluster(three, nodes...)
}

func entry(node *lab.Node, eligible string) string {
	return "[[node]]\nname = \"" + node.Name + "\"\naddress = \"" + node.Address + ":7000\"\neligible = " + eligible + "\n"
}

// addRepository makes a folder with the packages the node's only source for apt.
func addRepository(s *site, node *lab.Node) {
	s.t.Helper()
	harness.RunOnHost(s.t, "sh", "-ec", `mkdir "$2"; cd "$2"; cp "$1"/cssc*.deb .; dpkg-scanpackages . >Packages`,
		"sh", s.path("packages"), node.Root()+"/srv/packages")
	node.WriteFile(s.t, "/etc/apt/sources.list", "deb [trusted=yes] file:/srv/packages ./\n")
	node.Run(s.t, node.Apt("update")...)
}

func requireText(t *testing.T, output, text string) {
	t.Helper()
	if _, plan, _ := strings.Cut(output, "Show the plan"); !strings.Contains(plan, text) {
		t.Fatalf("the plan lacks %q:\n%s", text, output)
	}
}
