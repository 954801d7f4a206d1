package lab

import (
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
)

const (
	configFile  = "/etc/cssc/cssc.toml"
	keyringFile = "/etc/cssc/keyring"
)

// ClusterConfig describes a cluster to create.
type ClusterConfig struct {
	// Size is the number of nodes. Their suites alternate, the older one first.
	Size int
	// Witnesses names the nodes that vote and never have a role.
	Witnesses []string
	// Mastership has lines of that table, More any tables after it.
	Mastership, More string
	// Suite, unless empty, is that of every node.
	Suite string
	// Extra is installed on every node.
	Extra Extra
	// IPv6 gives the nodes only addresses of that family, and lists them by host name. Each has its own name in
	// /etc/hosts as 127.0.1.1, as Debian installs it.
	IPv6 bool
	// Packages is the version of the nodes' Debian packages, or empty for the files of "make install".
	Packages string
	// Tree, unless empty, replaces the files of "make install"; see [NodeConfig].
	Tree string
	// DBusDaemon, StateDisk, ClientNetwork and Containers are those of [NodeConfig], for every node.
	DBusDaemon, StateDisk, ClientNetwork, Containers bool
	// Volume is that of [NodeConfig], for every node.
	Volume string
	// SecondNetwork is that of [NodeConfig], for every node. The node table lists it in more_addresses.
	SecondNetwork Family
}

// Cluster is a lab whose nodes run cssc with one configuration.
type Cluster struct {
	*Lab

	config  ClusterConfig
	key     string
	members []*Node
}

// NewCluster creates a lab with the nodes n1, n2, … of one cluster, all off.
func NewCluster(t TB, config ClusterConfig) *Cluster {
	t.Helper()
	c := &Cluster{Lab: New(t), config: config, key: NewKey(t)}
	for range config.Size {
		c.AddUnlistedNode(t, "")
	}
	c.members = c.Nodes()
	for _, node := range c.members {
		c.Configure(t, node)
	}

	return c
}

// AddUnlistedNode adds a node that runs cssc, is not in the cluster's table and has no configuration. An
// empty name means the next number. Suites alternate as in the cluster.
func (c *Cluster) AddUnlistedNode(t TB, name string) *Node {
	t.Helper()
	suites := Suites()
	node := c.Node(t, NodeConfig{
		Name: name, Suite: cmp.Or(c.config.Suite, suites[len(c.Nodes())%len(suites)]), Extra: c.config.Extra, IPv6: c.config.IPv6,
		DBusDaemon: c.config.DBusDaemon, StateDisk: c.config.StateDisk, ClientNetwork: c.config.ClientNetwork,
		SecondNetwork: c.config.SecondNetwork, Tree: c.config.Tree, Containers: c.config.Containers, Volume: c.config.Volume,
	})
	switch {
	case c.config.Packages != "":
		node.InstallPackages(t, c.config.Packages, "cssc", "cssc-agent")
	case c.config.Tree == "":
		node.Install(t)

		return node
	}
	if err := Enable(node, "cssc-agent.service"); err != nil {
		t.Fatalf("enable the agent of node %s: %v", node.Name, err)
	}

	return node
}

// Configure writes the cluster's configuration and key to a node in any state.
func (c *Cluster) Configure(t TB, node *Node) {
	t.Helper()
	c.ConfigureAs(t, node, c.key, "")
}

// ConfigureAs is Configure with another key and additional lines.
func (c *Cluster) ConfigureAs(t TB, node *Node, key, more string) {
	t.Helper()
	node.WriteFile(t, configFile, c.Text()+more)
	if c.config.IPv6 {
		var hosts strings.Builder
		hosts.WriteString("127.0.0.1 localhost\n127.0.1.1 " + node.Name + "\n")
		for _, other := range c.Members() {
			if other != node {
				hosts.WriteString(other.Address + " " + other.Name + "\n")
			}
		}
		node.WriteFile(t, "/etc/hosts", hosts.String())
	}
	node.writeFile(t, keyringFile, []byte(key+"\n"), 0o600)
}

// Key returns the cluster's first key.
func (c *Cluster) Key() string { return c.key }

// NewKey returns a key as "cssc keys generate" creates it.
func NewKey(t TB) string {
	t.Helper()
	key := make([]byte, 32)
	if _, err := rand.Read(key); err != nil {
		t.Fatalf("make a key: %v", err)
	}

	return base64.StdEncoding.EncodeToString(key)
}

// Members returns the nodes of the cluster's table.
func (c *Cluster) Members() []*Node { return slices.Clone(c.members) }

// SetMembers replaces the cluster's table, which Configure writes.
func (c *Cluster) SetMembers(nodes ...*Node) { c.members = slices.Clone(nodes) }

// Text returns the configuration file, the same for every node.
func (c *Cluster) Text() string {
	var text strings.Builder
	text.WriteString("[cluster]\nname = \"lab\"\n")
	for _, node := range c.Members() {
		address := node.Address
		if c.config.IPv6 {
			address = node.Name
		}
		fmt.Fprintf(&text, "\n[[node]]\nname = %q\naddress = %q\n", node.Name, address)
		if node.SecondAddress != "" {
			fmt.Fprintf(&text, "more_addresses = [%q]\n", node.SecondAddress)
		}
		if slices.Contains(c.config.Witnesses, node.Name) {
			text.WriteString("eligible = false\n")
		}
	}
	fmt.Fprintf(&text, "\n[mastership]\n%s\n[security]\nkeyring = %q\n%s", c.config.Mastership, keyringFile, c.config.More)

	return text.String()
}

// Boot boots the nodes at the same time, by default all members.
func (c *Cluster) Boot(t TB, nodes ...*Node) {
	t.Helper()
	if len(nodes) == 0 {
		nodes = c.Members()
	}
	for _, node := range nodes {
		node.PowerOn(t)
	}
	for _, node := range nodes {
		node.WaitBoot(t)
	}
}

// Member returns the node with the name.
func (c *Cluster) Member(t TB, name string) *Node {
	t.Helper()
	for _, node := range c.Nodes() {
		if node.Name == name {
			return node
		}
	}
	t.Fatalf("the lab has no node %q", name)

	return nil
}

// Signal sends a signal, such as "STOP", to the main process of a unit.
func (n *Node) Signal(t TB, unit, signal string) {
	t.Helper()
	n.Run(t, "systemctl", "kill", "--kill-who=main", "--signal="+signal, unit) // systemd 247 has no --kill-whom
}
