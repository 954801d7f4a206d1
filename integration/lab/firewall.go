package lab

import (
	"context"
	"fmt"
)

// Firewall is a list of nftables rules for the packets that reach a node from the other nodes.
type Firewall string

// The firewalls.
const (
	NoFirewall Firewall = "accept"
	// DropClusterTCP drops the connections to the cluster port, and passes its datagrams.
	DropClusterTCP Firewall = "tcp dport 7946 drop"
	// StatefulFirewall does what firewalld does with only the service http: it passes replies, and rejects the rest.
	StatefulFirewall Firewall = "ct state established,related accept; meta l4proto { icmp, ipv6-icmp } accept; tcp dport 80 accept; " +
		"reject with icmpx admin-prohibited"
)

// SetFirewall replaces the firewall in the network namespace of a running node, until its next boot.
func (n *Node) SetFirewall(t TB, rules Firewall) {
	t.Helper()
	if !n.Running() {
		t.Fatalf("set the firewall of %s: the node is off", n.Name)
	}
	script := fmt.Sprintf("add table inet lab; delete table inet lab; "+
		"table inet lab { chain input { type filter hook input priority 0; iifname != \"host0\" accept; %s; }; }", rules)
	if err := command(context.Background(), "nsenter", fmt.Sprintf("--net=/proc/%d/ns/net", n.PID()), "nft", script); err != nil {
		t.Fatalf("set the firewall of %s: %v", n.Name, err)
	}
}
