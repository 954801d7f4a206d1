package levels

// Membership is what a node says about the cluster that it belongs to. It reveals listed nodes that have founded separate
// clusters, and decides which of those the operator is advised to keep.
type Membership struct {
	// Cluster is a part of the identity of the cluster. It is 0 if the node has no cluster, and in earlier releases.
	Cluster uint32
	// IsEligible means that the node may hold a role, HasServices that units or callbacks take part in its levels.
	IsEligible, HasServices bool
	// IsMaster means that it is the master of that cluster.
	IsMaster bool
	// IsReplaced means that an operator has founded another cluster in place of that one, so that the node elects nobody.
	IsReplaced bool
	// HasOtherKey means that the node shares no key with this one, so that nothing here is authenticated. The receiver sets it.
	HasOtherKey bool
}

// ClusterView is one of several clusters that the listed nodes form by mistake.
type ClusterView struct {
	// Nodes are its reachable nodes, sorted by name. Master is empty if none of them is master.
	Nodes  []NodeID `json:"nodes"`
	Master NodeID   `json:"master,omitempty"`
	// HasServices means that units or callbacks take part in the levels of one of its nodes.
	HasServices bool `json:"has_services"`
	// HasOtherKey means that it shares no key with this node.
	HasOtherKey bool `json:"other_key,omitempty"`
}

// MergeRequest asks a node of another cluster to leave that one, and to join the cluster of this node.
type MergeRequest struct {
	Node NodeID
	// DryRun only checks that the node would do it.
	DryRun bool
	By     string
}
