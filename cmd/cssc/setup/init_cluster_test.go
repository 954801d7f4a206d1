package setup

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
)

func TestInitWritesAShortFile(t *testing.T) {
	t.Parallel()
	c, err := ParseNewCluster([]string{"web", "n1=192.0.2.1", "n2=2001:DB8:0::2,", "pi=[2001:db8::3]:7950"}, []string{"pi"}, config.DefaultPort)
	if err != nil {
		t.Fatal(err)
	}
	const want = `[limits]
history_runs = 7

# The configuration of the cluster, the same on every node; see cssc.toml(5).
# Change it with cssc service, cssc address and cssc node, or edit a copy and run: cssc apply FILE

[cluster]
name = "web"

[security]
keyring = "/etc/cssc/keyring"  # encrypts the traffic between the nodes

# The nodes by their host names, in order of preference for roles.

[[node]]
name = "n1"
address = "192.0.2.1"

[[node]]
name = "n2"
address = "2001:db8::2"

[[node]]
name = "pi"
address = "[2001:db8::3]:7950"
eligible = false  # a voting-only node: it holds no role
`
	got := c.appendTo("[limits]\nhistory_runs = 7", &config.Config{}, "/etc/cssc/keyring")
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if loaded, err := config.Check(t.TempDir(), config.JoinLocal(got, "node = \"n1\"\n")); err != nil || !c.hasNodes(loaded.Nodes) {
		t.Errorf("the file has the nodes %v, %v; want %v", loaded.Nodes, err, c.nodes)
	}
}

func TestInitTakesSeveralAddresses(t *testing.T) {
	t.Parallel()
	c, err := ParseNewCluster([]string{"web", "n1=192.0.2.1,2001:DB8::1,", "n2=192.0.2.2, [2001:db8::2]:9"}, nil, 7950)
	if err != nil {
		t.Fatal(err)
	}
	text := c.appendTo("", &config.Config{}, "/etc/cssc/keyring")
	for _, want := range []string{"\"192.0.2.1:7950\"\nmore_addresses = [\"2001:db8::1\"]\n", "more_addresses = [\"[2001:db8::2]:9\"]\n"} {
		if !strings.Contains(text, want) {
			t.Errorf("got\n%s\nwant %s", text, want)
		}
	}
	if loaded, err := config.Check(t.TempDir(), config.JoinLocal(text, "node = \"n1\"\n")); err != nil || !c.hasNodes(loaded.Nodes) {
		t.Errorf("the file has the nodes %v, %v; want %v", loaded.Nodes, err, c.nodes)
	}
	if _, err := ParseNewCluster([]string{"web", "n1=192.0.2.1,n2=192.0.2.2"}, nil, 7950); err == nil {
		t.Error("a comma between two nodes is accepted")
	}
}

func TestInitWritesTwoNode(t *testing.T) {
	t.Parallel()
	c, err := ParseNewCluster([]string{"web", "n1=192.0.2.1", "n2=192.0.2.2"}, nil, config.DefaultPort)
	if err == nil {
		c, err = c.WithTwoNode(config.TwoNodeAvailable)
	}
	if err != nil {
		t.Fatalf("two nodes are refused: %v", err)
	}
	for _, before := range []string{"", "[mastership]", "[mastership] # ours\r\nlease = \"3s\"\r\n[limits]\r\nhistory_runs = 7"} {
		text := c.appendTo(before, &config.Config{}, "/etc/cssc/keyring")
		if loaded, err := config.Check(t.TempDir(), config.JoinLocal(text, "node = \"n1\"\n")); err != nil || !loaded.IsAvailable() {
			t.Errorf("two_node is %q, %v, in:\n%s", loaded.Mastership.TwoNode, err, text)
		}
	}
}
