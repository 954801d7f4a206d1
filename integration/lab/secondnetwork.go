package lab

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
)

// Network is one of the networks between the nodes. Faults that name none, such as [Lab.Isolate], affect both.
type Network int

// The networks. The second one is 203.0.113.0/24 or 2001:db8:2::/64, and needs SecondNetwork in [NodeConfig].
const (
	First Network = iota
	Second
)

// Family is the address family of the second network.
type Family int

// The families. Without one, a node has no second network.
const (
	IPv4 Family = iota + 1
	IPv6
)

// The host's end of the second network.
const (
	SecondBridge      = "br2"
	SecondHostAddress = "203.0.113.254"
)

// Interface returns the name of the network's interface in a node.
func (w Network) Interface() string { return [...]string{"host0", "second0"}[w] }

func (w Network) bridge() string { return [...]string{"br0", SecondBridge}[w] }

// address returns the address of a node in the second network.
func (f Family) address(number int) string {
	switch f {
	case IPv4:
		return fmt.Sprintf("203.0.113.%d", number)
	case IPv6:
		return fmt.Sprintf("2001:db8:2::%d", number)
	}

	return ""
}

// buildSecondNetwork creates the bridge for the first node that needs it, and lets the node set up its interface at each boot.
func (n *Node) buildSecondNetwork(ctx context.Context, family Family) error {
	prefix := map[Family]string{IPv4: "/24", IPv6: "/64 nodad"}[family]
	folder := filepath.Join(n.Root(), "etc/systemd/system/lab-network.service.d")
	text := fmt.Sprintf("[Service]\nExecStart=/bin/ip addr add %s%s dev %[3]s\nExecStart=/bin/ip link set %[3]s up\n",
		n.SecondAddress, prefix, Second.Interface())
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(folder, "second.conf"), []byte(text), 0o644); err != nil {
		return err
	}
	l := n.lab
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.hasSecondNetwork {
		return nil
	}
	l.hasSecondNetwork = true
	if err := l.inNetwork(ctx, "ip", "link", "add", SecondBridge, "up", "address", "02:00:00:00:02:fe", "type", "bridge"); err != nil {
		return err
	}

	return l.inNetwork(ctx, "ip", "addr", "add", SecondHostAddress+"/24", "dev", SecondBridge)
}

// port returns the name of the node's port on the bridge of a network.
func (n *Node) port(network Network) string {
	if network == Second {
		return "vs-" + n.machine
	}

	return n.link()
}

// networks returns the networks between nodes that the node is connected to.
func (n *Node) networks() []Network {
	if n.SecondAddress == "" {
		return []Network{First}
	}

	return []Network{First, Second}
}

// CutNetwork drops all frames between the nodes on one network, like a switch that hangs. Heal ends it.
func (l *Lab) CutNetwork(t TB, network Network) {
	t.Helper()
	l.cutOn(t, directionsWhere(l.Nodes(), func(_, _ int) bool { return true }), network)
}

// CutOn is Cut on one network.
func (l *Lab) CutOn(t TB, network Network, from, to *Node) {
	t.Helper()
	l.cutOn(t, []direction{{from, to}}, network)
}

// IsolateOn is Isolate on one network.
func (l *Lab) IsolateOn(t TB, network Network, node *Node) {
	t.Helper()
	l.cutOn(t, splitDirections(l.Nodes(), []*Node{node}), network)
}

// PullCable takes the carrier from the node's interface in a network, until PlugCable or the next boot.
func (n *Node) PullCable(t TB, network Network) {
	t.Helper()
	n.setPort(t, network, "down")
}

// PlugCable ends PullCable.
func (n *Node) PlugCable(t TB, network Network) {
	t.Helper()
	n.setPort(t, network, "up")
}

// HasCarrier reports whether an interface of the running node is up and has a carrier.
func (n *Node) HasCarrier(iface string) bool {
	// A reader of the file "carrier" spins while another process changes any network.
	text, _ := os.ReadFile(n.path("/sys/class/net/" + iface + "/operstate"))

	return string(text) == "up\n"
}

func (n *Node) setPort(t TB, network Network, state string) {
	t.Helper()
	if err := n.lab.inNetwork(context.Background(), "ip", "link", "set", n.port(network), state); err != nil {
		t.Fatalf("change the carrier of %s in node %s: %v", network.Interface(), n.Name, err)
	}
}

// connectSecondLink sets up the port of a node that has just started. The caller holds the mutex.
func (n *Node) connectSecondLink(ctx context.Context) error {
	if n.SecondAddress == "" || n.run.ended() {
		return nil
	}

	return n.lab.inNetwork(ctx, "ip", "link", "set", n.port(Second), "master", Second.bridge(), "up")
}
