package levels

// A registration for NodeChange gets one call at a time: first one for each node that has joined since the watch began,
// then one for each change. The events of a node alternate between PeerJoined and one of the other two.

// PeerEvent says what has happened to another node. The zero value is none.
type PeerEvent string

// The events.
const (
	PeerJoined PeerEvent = "joined" // its agent takes part in the cluster; its init may not be complete
	PeerLeft   PeerEvent = "left"   // it has left in order, or was removed from the node table
	PeerLost   PeerEvent = "lost"   // it is down or unreachable
)

// PeerChange is the subject of a call for NodeChange.
type PeerChange struct {
	Node NodeID `json:"node"`
	// Address is the IP address or host name of the node table, without a port.
	Address string    `json:"address"`
	Event   PeerEvent `json:"event"`
}
