package lab

import "context"

// The client network is 198.51.100.0/24. Programs of [Lab.Command] are its clients. Cuts and losses between pairs of nodes do
// not affect it.
const (
	ClientInterface   = "client0" // in a node
	ClientBridge      = "br1"     // on the host
	ClientHostAddress = "198.51.100.254"
)

// buildClientNetwork creates the bridge for the first node that needs it.
func (l *Lab) buildClientNetwork(ctx context.Context) error {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.hasClientNetwork {
		return nil
	}
	l.hasClientNetwork = true
	if err := l.inNetwork(ctx, "ip", "link", "add", ClientBridge, "up", "address", "02:00:00:00:01:fe", "type", "bridge"); err != nil {
		return err
	}

	return l.inNetwork(ctx, "ip", "addr", "add", ClientHostAddress+"/24", "dev", ClientBridge)
}

// CutCarrier pulls the node's cable to the client network until RestoreCarrier, even across boots. The interface stays up and
// keeps its addresses.
func (n *Node) CutCarrier(t TB) {
	t.Helper()
	n.setCarrierCut(t, true)
}

// RestoreCarrier ends CutCarrier.
func (n *Node) RestoreCarrier(t TB) {
	t.Helper()
	n.setCarrierCut(t, false)
}

func (n *Node) setCarrierCut(t TB, isCut bool) {
	t.Helper()
	if n.ClientAddress == "" {
		t.Fatalf("node %s has no client network; set ClientNetwork in its configuration", n.Name)
	}
	n.mutex.Lock()
	n.isCarrierCut = isCut
	err := n.connectClientLink(context.Background())
	n.mutex.Unlock()
	if err != nil {
		t.Fatalf("change the carrier of node %s: %v", n.Name, err)
	}
}

// connectClientLink sets up the port of a running node in the client network. The caller holds the mutex.
func (n *Node) connectClientLink(ctx context.Context) error {
	if n.ClientAddress == "" || n.run == nil || n.run.ended() {
		return nil
	}
	state := "up"
	if n.isCarrierCut {
		state = "down"
	}

	return n.lab.inNetwork(ctx, "ip", "link", "set", n.clientLink(), "master", ClientBridge, state)
}

// clientLink returns the name of the node's port on ClientBridge.
func (n *Node) clientLink() string { return "vc-" + n.machine }
