package setup

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/nodeaddr"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/levels"
)

// NewCluster is the cluster that the command line of cssc init describes.
type NewCluster struct {
	name  string
	nodes []config.Node
	// twoNode is empty without --two-node.
	twoNode string
}

// ParseNewCluster reads the arguments of cssc init. The check of the resulting file finds the remaining mistakes.
func ParseNewCluster(args, votingOnly []string, port uint16) (NewCluster, error) {
	wrong := func(format string, values ...any) (NewCluster, error) {
		return NewCluster{}, cli.Usagef("init: "+format, values...).WithHints("example: cssc init web n1=192.0.2.1 n2=192.0.2.2 n3=192.0.2.3")
	}
	switch {
	case len(args) == 0 || strings.Contains(args[0], "="):
		return wrong("the name of the cluster is missing")
	case len(args) == 1:
		return wrong("NODE=ADDRESS is missing")
	case slices.ContainsFunc(args, func(arg string) bool { return arg != plaintext.ForTerminal(arg) }):
		return wrong("an argument contains a control character")
	}
	c := NewCluster{name: strings.TrimSpace(args[0])}
	for _, arg := range args[1:] {
		name, address, _ := strings.Cut(strings.Trim(arg, " ,"), "=")
		if name == "" || address == "" {
			return wrong("%q is not NODE=ADDRESS", arg)
		}
		node, err := newNode(name, address, port)
		if err != nil {
			return wrong("%q: %v", arg, err)
		}
		node.Eligible = !slices.Contains(votingOnly, name)
		for _, other := range c.nodes {
			if other.Name == node.Name {
				return wrong("%s is listed twice; each node needs a name of its own", name)
			} else if other.Address == node.Address {
				return wrong("%s and %s have the same address %s", other.Name, name, strings.Split(address, ",")[0])
			}
		}
		c.nodes = append(c.nodes, node)
	}
	for _, name := range votingOnly {
		if _, isListed := c.node(levels.NodeID(name)); !isListed {
			return wrong("--voting-only %s: no such node; list it as %[1]s=ADDRESS, too", name)
		}
	}

	return c, nil
}

// WithTwoNode returns the cluster with the value of --two-node.
func (c NewCluster) WithTwoNode(value string) (NewCluster, error) {
	wrong := func(cause string, hints ...string) (NewCluster, error) {
		return c, cli.Usagef("init: --two-node %.40q: %s", value, cause).WithHints(hints...)
	}
	switch {
	case value != config.TwoNodeHold && value != config.TwoNodeAvailable && value != config.TwoNodeFence:
		return wrong("want available or hold", "the choices: "+cli.TwoNodesPage)
	case !c.isPair():
		return wrong("it is for exactly two nodes, of which neither is voting-only", "run the command without --two-node")
	case value == config.TwoNodeFence:
		return wrong("each node needs a fence device first", "run the command without --two-node, and let the other node join",
			`then add two_node = "fence" and the devices: `+cli.TwoNodesPage)
	}
	c.twoNode = value

	return c, nil
}

// isPair reports whether the cluster has two nodes, and both can be master.
func (c NewCluster) isPair() bool {
	return len(c.nodes) == 2 && c.nodes[0].Eligible && c.nodes[1].Eligible
}

// normalAddress spells host:port as the configuration does.
func normalAddress(address string) string {
	if parsed, err := netip.ParseAddrPort(address); err == nil {
		return netip.AddrPortFrom(parsed.Addr().Unmap(), parsed.Port()).String()
	}

	return strings.ToLower(address)
}

func (c NewCluster) node(name levels.NodeID) (config.Node, bool) {
	return lists.Find(c.nodes, func(node config.Node) bool { return node.Name == name })
}

// hasNodes reports whether the cluster has exactly these nodes, in any order.
func (c NewCluster) hasNodes(nodes []config.Node) bool {
	return len(nodes) == len(c.nodes) && !slices.ContainsFunc(nodes, func(node config.Node) bool { return !slices.Contains(c.nodes, node) })
}

// founder returns the entry of this machine, which must be able to be the first master.
func (c NewCluster) founder(name levels.NodeID) (config.Node, error) {
	self, isListed := c.node(name)
	switch {
	case !isListed:
		return self, cli.Refusef("this machine is called %s, and no listed node has that name", name).
			WithHints(fmt.Sprintf("list it as %s=ADDRESS, or rename it: hostnamectl set-hostname %s", name, likelyName(c.nodes)))
	case !self.Eligible:
		return self, cli.Refusef("%s is voting-only, so it cannot be the first master", name).
			WithHints("run this command on the first listed node that is not voting-only, and here the cssc join that it prints")
	default:
		return self, nil
	}
}

// checkFirst refuses on all nodes but one. The same command line on several nodes then founds one cluster, even at the same moment
// or behind a firewall.
func (c NewCluster) checkFirst(name levels.NodeID) error {
	first := c.nodes[slices.IndexFunc(c.nodes, func(node config.Node) bool { return node.Eligible })].Name
	if first == name {
		return nil
	}

	return cli.Refusef("only the first listed node founds the cluster, which is %s, and this machine is %s", first, name).WithHints(
		fmt.Sprintf("run this command on %s, and here the cssc join that it prints", first),
		fmt.Sprintf("to found the cluster here instead, list %s first", name))
}

// appendTo adds the cluster to the text of a machine that has run alone. now is the configuration of that text.
func (c NewCluster) appendTo(text string, now *config.Config, keyringFile string) string {
	var b strings.Builder
	twoNode := ""
	if c.twoNode != "" && c.twoNode != now.Mastership.TwoNode {
		twoNode = fmt.Sprintf("two_node = %q\n", c.twoNode)
	}
	if header := regexp.MustCompile(`(?m)^[ \t]*\[mastership\].*\n`).FindStringIndex(text + "\n"); header != nil {
		text = (text + "\n")[:header[1]] + twoNode + (text + "\n")[header[1]:]
		twoNode = ""
	}
	if text = strings.TrimRight(text, " \t\r\n"); text != "" {
		b.WriteString(text + "\n\n")
	}
	b.WriteString("# The configuration of the cluster, the same on every node; see cssc.toml(5).\n" +
		"# Change it with cssc service, cssc address and cssc node, or edit a copy and run: cssc apply FILE\n")
	if now.Levels.Cluster != c.name || now.Settings["cluster.name"] == "" {
		fmt.Fprintf(&b, "\n[cluster]\nname = %q\n", c.name)
	}
	if now.Security.Keyring == "" && !now.Security.Insecure {
		fmt.Fprintf(&b, "\n[security]\nkeyring = %q  # encrypts the traffic between the nodes\n", keyringFile)
	}
	if twoNode != "" {
		b.WriteString("\n[mastership]\n" + twoNode)
	}
	b.WriteString("\n# The nodes by their host names, in order of preference for roles.\n")
	for _, node := range c.nodes {
		address := node.Address
		if host, port := nodeaddr.Split(address); port == config.DefaultPort {
			address = host
		}
		fmt.Fprintf(&b, "\n[[node]]\nname = %q\naddress = %q\n%s", node.Name, address, moreAddressesLine(node))
		if !node.Eligible {
			b.WriteString("eligible = false  # a voting-only node: it holds no role\n")
		}
	}

	return b.String()
}

// likelyName returns the name of the node that has an address of this machine, or a placeholder.
func likelyName(nodes []config.Node) levels.NodeID {
	own := strings.Split(ownAddresses(), ", ")
	for _, node := range nodes {
		if host, _ := nodeaddr.Split(node.Address); slices.Contains(own, host) {
			return node.Name
		}
	}

	return "NODE"
}

// newNode returns a voter with the addresses of NODE=ADDRESS,ADDRESS. port is that of a first address without one.
func newNode(name, addresses string, port uint16) (node config.Node, err error) {
	if strings.Contains(addresses, "/") {
		return node, errors.New("give the address of a node without a prefix length")
	}
	first, more := nodeaddr.SplitList(addresses)
	node = config.Node{Name: levels.NodeID(name), Address: normalAddress(nodeaddr.AddPort(first, port)), Vote: true}
	node.MoreAddresses, err = config.ParseMoreAddresses(node.Address, more)

	return node, err
}

// moreAddressesLine returns the line of cssc.toml with the further addresses, or nothing for a node with one address.
func moreAddressesLine(node config.Node) string {
	list := nodeaddr.Further(node)
	if len(list) == 0 {
		return ""
	}

	return "more_addresses = [" + strings.Join(lists.Map(list, strconv.Quote), ", ") + "]\n"
}
