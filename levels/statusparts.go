package levels

// GroupView sums up the status of a [[group]] on this node. The whole status has a bus name of its own.
type GroupView struct {
	Name   string `json:"name"`
	Master NodeID `json:"master"`
	Vice   NodeID `json:"vice"`
	Term   Term   `json:"term"`
	// State and Role are those of this node in the group. It is down until the group has started here.
	State NodeState `json:"state"`
	Role  Role      `json:"role"`
	// IsServing is the result of Status.IsServing.
	IsServing bool      `json:"serving"`
	Outage    string    `json:"outage,omitempty"`
	Diagnosis []Problem `json:"diagnosis,omitempty"`
}

// GuaranteeKind names the rule by which a cluster replaces a lost master. Later releases may add kinds.
type GuaranteeKind string

// The kinds of guarantees.
const (
	GuaranteeNone           GuaranteeKind = "none"            // the nodes form several clusters
	GuaranteeSingle         GuaranteeKind = "single"          // only one node can be master
	GuaranteePaused         GuaranteeKind = "paused"          // no node takes over
	GuaranteeHold           GuaranteeKind = "hold"            // a takeover needs an operator
	GuaranteeFence          GuaranteeKind = "fence"           // a takeover needs a power-off
	GuaranteeAvailable      GuaranteeKind = "available"       // a takeover needs a vacant address, so two masters are possible
	GuaranteeMajority       GuaranteeKind = "majority"        // a takeover needs a majority of the voters
	GuaranteeRequireStopped GuaranteeKind = "require-stopped" // an automatic takeover waits until the last master has stopped
)

// Guarantee says how many masters a cluster can have now, and what a takeover needs. It does not say whether a node is fit for one.
type Guarantee struct {
	Kind GuaranteeKind `json:"kind"`
	Text string        `json:"text"`
}

// HolderView is the state of require_stopped.
type HolderView struct {
	// Node is the last node that was allowed to start the master's services, and Term its term. Node is empty if none is recorded.
	Node NodeID `json:"node,omitempty"`
	Term Term   `json:"term,omitempty"`
	// WatchdogWait is how long the next master waits for the watchdog of Node, in microseconds. It is 0 without a watchdog.
	WatchdogWait uint64 `json:"watchdog_wait_usec,omitempty"`
	// HasFenceDevice reports that the next master can power Node off.
	HasFenceDevice bool `json:"fence_device,omitempty"`
	// WaitsFor is set while this node is elected, and lists the nodes that are not known to have stopped.
	WaitsFor []NodeID `json:"waits_for,omitempty"`
}

// NeedsOperator reports whether only an operator can end the next master's wait if the holder falls silent. It is false for nil.
func (h *HolderView) NeedsOperator() bool {
	return h != nil && h.Node != "" && h.WatchdogWait == 0 && !h.HasFenceDevice
}

// Succession says whether two voters with two_node = "fence" or "available" can fail over by themselves.
type Succession struct {
	// Master is the master, or without one the other voter. Successor is the node that would take over from it.
	Master    NodeID `json:"master"`
	Successor NodeID `json:"successor"`
	// Ready reports that the successor has the right to do so, and a working device or probe. Otherwise Why says what is missing.
	Ready bool   `json:"ready"`
	Why   string `json:"why,omitempty"`
	// ByProbe reports two_node = "available": Successor powers nothing off, and takes over if nobody answers for the master's address.
	ByProbe bool `json:"by_probe,omitempty"`
	// Probe is set with ByProbe.
	Probe ProbeState `json:"probe,omitempty"`
	// Fencing reports that this node is trying to power off Master.
	Fencing bool `json:"fencing,omitempty"`
}

// ProbeState is what two nodes have found out about the probe for the master's addresses.
type ProbeState string

// The states of the probe. A node takes over only with ProbeWorks.
const (
	ProbeUntested ProbeState = "untested" // no probe has found the master yet
	ProbeWorks    ProbeState = "works"
	ProbeBlind    ProbeState = "blind" // the master has never answered, or a takeover could damage data
)

// Membership is what a node says about the cluster that it belongs to. It reveals listed nodes that have founded separate
// clusters, and decides which of those the operator is advised to keep.
type Membership struct {
	// Cluster is a part of the identity of the cluster. It is 0 if the node has no cluster.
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

// MaxCheckpoint bounds the data of a checkpoint, in bytes.
const MaxCheckpoint = 8 << 10

// Checkpoint is what the master's service has saved for its successor. The zero value means that there is none.
type Checkpoint struct {
	Data []byte `json:"data"`
	// Version rises with each write, but not by one. Term is that of the master that has written it.
	Version uint64 `json:"version"`
	Term    Term   `json:"term"`
}

// CheckpointView describes a checkpoint without its data, which may be secret.
type CheckpointView struct {
	Component string `json:"component"`
	Version   uint64 `json:"version"`
	Term      Term   `json:"term"`
	Size      int    `json:"size"`
	// Group is set only in a list that covers several groups.
	Group string `json:"group,omitempty"`
}
