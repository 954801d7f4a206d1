package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// node reads one [[node]] entry.
func (r *reader) node(t *table) {
	node := Node{Eligible: true, Vote: true}
	t.require("name", `every [[node]] needs a name, like name = "n1"`)
	named := r.name(t, "name", (*string)(&node.Name))
	if t.text("address", &node.Address) {
		address, err := hostPort(node.Address)
		if err != nil {
			t.problem("address", "%q is not an address: %v; want a host or host:port", node.Address, err)
		}
		node.Address = address
	}
	t.moreAddresses(&node)
	t.flag("eligible", &node.Eligible)
	t.flag("vote", &node.Vote)
	if !named {
		return
	}
	if first, twice := r.nodes[node.Name]; twice {
		t.problem("name", "node %q is listed twice, first at %s:%d; remove one", node.Name, first.File, first.Line)

		return
	}
	r.nodes[node.Name] = t.position("name")
	r.addresses[node.Name] = t.position("address")
	r.config.Nodes = append(r.config.Nodes, node)
}

// hostPort returns the normal form host:port of an address, so that two spellings are equal. The
// port is filled in, names are lower case, and IP addresses have Go's format.
func hostPort(text string) (string, error) {
	host := strings.TrimSuffix(strings.TrimPrefix(text, "["), "]")
	port := strconv.Itoa(DefaultPort)
	if _, err := netip.ParseAddr(host); err != nil && strings.Contains(text, ":") {
		if host, port, err = net.SplitHostPort(text); err != nil {
			return "", errors.New("it contains a colon but is neither host:port nor an IPv6 address")
		}
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil || number == 0 {
		return "", fmt.Errorf("port %q is not a number in 1…65535", port)
	}
	if address, err := netip.ParseAddr(host); err == nil {
		if address = address.Unmap(); address.IsUnspecified() || address.IsMulticast() {
			return "", fmt.Errorf("%s is not the address of one node", address)
		}
		if address.Zone() != "" || address.Is6() && address.IsLinkLocalUnicast() {
			return "", fmt.Errorf("%s is a link-local address, which other nodes cannot use", address)
		}
		host = address.String()
	} else if !validHost(host) {
		return "", fmt.Errorf("%q is neither an IP address nor a host name", host)
	}

	return net.JoinHostPort(strings.ToLower(host), strconv.FormatUint(number, 10)), nil
}

// validHost accepts labels of letters, digits, '-' and '_'. Digits and dots alone are refused,
// because they are a mistyped IP address.
func validHost(host string) bool {
	if host == "" || len(host) > 253 || strings.Trim(host, "0123456789.") == "" {
		return false
	}
	for label := range strings.SplitSeq(strings.TrimSuffix(host, "."), ".") {
		if !isBareName(label) || len(label) > 63 || label[0] == '-' {
			return false
		}
	}

	return true
}

func (r *reader) checkNodes() {
	nodes := r.config.Nodes
	if len(nodes) == 0 {
		return
	}
	index := nodeIndex(nodes, r.config.Local.Node)
	switch {
	case index >= 0:
		r.config.Levels.Eligible = nodes[index].Eligible
	case r.isSet("local.node") || !r.early:
		r.relation(cmp.Or(r.places["local.node"], r.nodes[nodes[0].Name]), "local.node",
			"this node is %q, but no [[node]] has that name; add one, or set [local] node to this node's name in the table", r.config.Local.Node)
	}
	if len(nodes) > election.MaxNodes {
		r.relation(r.nodes[nodes[election.MaxNodes].Name], "node", "%d nodes are listed, at most %d are allowed", len(nodes), election.MaxNodes)
	}
	if len(r.config.EligibleNodes()) == 0 {
		r.relation(r.nodes[nodes[0].Name], "node", "no node is eligible, so there could never be a master; remove one eligible = false")
	}
	if !slices.ContainsFunc(nodes, func(n Node) bool { return n.Vote }) {
		r.relation(r.nodes[nodes[0].Name], "node", "no node has a vote, so there could never be a quorum; remove one vote = false")
	}
	if len(nodes) > 1 {
		r.checkCluster(nodes)
		r.checkNetworks(nodes)
		r.checkVoters()
	}
}

func (r *reader) checkCluster(nodes []Node) {
	first := map[string]levels.NodeID{}
	for _, node := range nodes {
		other, twice := first[node.Address]
		switch {
		case node.Address == "":
			r.relation(r.nodes[node.Name], "node.address", "node %q has no address; a cluster of more than one node needs one for each", node.Name)
		case twice:
			place := r.addresses[other]
			r.relation(r.addresses[node.Name], "node.address", "node %q has the same address %s as node %q at %s:%d; each needs its own",
				node.Name, node.Address, other, place.File, place.Line)
		default:
			first[node.Address] = node.Name
		}
	}
	if r.config.Security.Keyring == "" && !r.config.Security.Insecure {
		r.relation(r.nodes[nodes[1].Name], "security.keyring",
			advice.KeyMissing)
	}
}

// checkVoters warns about numbers of voters that tolerate fewer failures than expected.
func (r *reader) checkVoters() {
	voters := r.config.Voters()
	count := len(voters)
	switch {
	case count == 0, count == 2 && r.config.Mastership.TwoNode != TwoNodeHold:
	case count == 1:
		r.warn(r.nodes[voters[0].Name],
			"only node %q has a vote: without it no other node can become master; remove vote = false from at least two more", voters[0].Name)
	case count == 2:
		r.warn(r.nodes[voters[1].Name], "two voters cannot distinguish a failed node from a broken link: "+
			"the master continues alone when the other is lost, and no node takes over from a lost master (two_node = \"hold\"); "+
			advice.OrThirdVoter)
	case count > election.MaxVoters:
		r.warn(r.nodes[voters[election.MaxVoters].Name],
			"%d nodes have vote = true, but at most %d can vote; set vote = false for the others", count, election.MaxVoters)
	case count%2 == 0:
		r.warn(r.nodes[voters[count-1].Name],
			"%d voters, an even number: to replace a lost master, %d of the other %d must answer, "+
				"so this tolerates no more failures than %d voters; set vote = false for one, or add one", count, count/2+1, count-1, count-1)
	}
}

// warn adds a warning about a node of the table.
func (r *reader) warn(place Problem, format string, args ...any) {
	if place.File == "" { // the last voter is the witness
		place = r.witnessPlace
	}
	place.Key = "node"
	r.warnAt(place, format, args...)
}

// nodeIndex returns the position of a node in the list, or -1.
func nodeIndex(nodes []Node, name levels.NodeID) int {
	return slices.IndexFunc(nodes, func(n Node) bool { return n.Name == name })
}

// isBareName reports whether a name needs no quotes as a TOML key.
func isBareName(name string) bool {
	return name != "" && !strings.ContainsFunc(name, func(c rune) bool { return !tomltext.IsBare(c) })
}
