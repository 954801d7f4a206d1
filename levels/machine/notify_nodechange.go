package machine

import (
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// NodeObservation is the present state of another node.
type NodeObservation struct {
	levels.PeerChange

	// Boot identifies the node's boot; empty if unknown.
	Boot string `json:"boot,omitempty"`
	// IsUnconfirmed means that only gossip considers the node alive, or that only the election considers it silent.
	IsUnconfirmed bool `json:"unconfirmed,omitempty"`
	// IsUnseen means that the node is absent, and that nothing has arrived from it since the agent started.
	IsUnseen bool `json:"unseen,omitempty"`
}

const (
	// unseenDelay is the time that a restarted agent has to find the other nodes.
	unseenDelay = 10 * time.Second
	// gossipLag bounds how long gossip still shows the last state of a node that has failed.
	gossipLag = 30 * time.Second
	// maxQueuedChanges bounds the changes of one node that wait for one registration.
	maxQueuedChanges = 16
)

// nodeWatch holds the nodes that have joined since the first registration for NodeChange. It outlasts the registrations, so
// that a client that registers again learns which nodes have gone meanwhile.
type nodeWatch struct {
	Nodes     []watchedNode `json:"nodes,omitempty"`
	LossDelay time.Duration `json:"loss_delay"`
	// HasObserved is false until the first NodesObserved.
	HasObserved bool `json:"observed,omitempty"`
}

// watchedNode compares what the registrations were told of a node with its last observation.
type watchedNode struct {
	Reported levels.PeerChange `json:"reported"`
	Observed NodeObservation   `json:"observed"`
	// Since is when the observations last changed between present and absent.
	Since levels.Instant `json:"since"`
	// Boot is the last known one. Until StaleUntil, gossip may still replace it by the boot in which the node has joined.
	Boot       string         `json:"boot,omitempty"`
	StaleUntil levels.Instant `json:"stale_until,omitempty"`
	// IsSuspect means that gossip had not noticed the last absence.
	IsSuspect bool `json:"suspect,omitempty"`
}

type queuedChange struct {
	levels.PeerChange

	Initial bool `json:"initial,omitempty"`
}

func isPresent(c levels.PeerChange) bool { return c.Event == levels.PeerJoined }

func (w *nodeWatch) clone() *nodeWatch {
	if w = clone(w); w != nil {
		w.Nodes = slices.Clone(w.Nodes)
	}

	return w
}

// WatchesNodes reports whether the machine needs NodesObserved.
func (m *Machine) WatchesNodes() bool { return m.state.NodeWatch != nil }

// watchNodes begins the watch if necessary, and returns the first calls of a new registration.
func (m *Machine) watchNodes() (changes []queuedChange) {
	if m.state.NodeWatch == nil {
		m.state.NodeWatch = &nodeWatch{}
	}
	for _, node := range m.state.NodeWatch.Nodes {
		changes = append(changes, queuedChange{node.Reported, true})
	}

	return changes
}

func (m *Machine) observeNodes(ev NodesObserved) {
	watch := m.state.NodeWatch
	if watch == nil {
		return
	}
	watch.LossDelay = ev.LossDelay
	if ev.IsComplete {
		m.dropUnlistedNodes(ev.Nodes)
	}
	for _, observed := range ev.Nodes {
		i := slices.IndexFunc(watch.Nodes, func(n watchedNode) bool { return n.Reported.Node == observed.Node })
		switch {
		case i >= 0:
			m.observeNode(&watch.Nodes[i], observed)
		case isPresent(observed.PeerChange):
			watch.Nodes = append(watch.Nodes, watchedNode{Observed: observed, Since: m.now, Boot: observed.Boot})
			m.reportNode(&watch.Nodes[len(watch.Nodes)-1], observed.PeerChange)
		}
	}
	m.settleNodes()
	watch.HasObserved = true
}

// dropUnlistedNodes forgets the nodes that the table no longer has, or has with another address.
func (m *Machine) dropUnlistedNodes(listed []NodeObservation) {
	watch := m.state.NodeWatch
	var remaining []watchedNode
	for _, node := range watch.Nodes {
		last := node.Reported
		switch {
		case slices.ContainsFunc(listed, func(o NodeObservation) bool { return o.Node == last.Node && o.Address == last.Address }):
			remaining = append(remaining, node)
		case isPresent(last):
			last.Event = levels.PeerLeft
			m.reportNode(&node, last)
		}
	}
	watch.Nodes = remaining
}

// observeNode records an observation. A new boot of a node that still counts as present means that its loss was missed.
func (m *Machine) observeNode(node *watchedNode, observed NodeObservation) {
	if isPresent(observed.PeerChange) != isPresent(node.Observed.PeerChange) {
		node.Since = m.now
	}
	node.Observed = observed
	if !isPresent(observed.PeerChange) && !observed.IsUnseen {
		node.IsSuspect = observed.IsUnconfirmed
	}
	if !isPresent(observed.PeerChange) || observed.Boot == "" || observed.Boot == node.Boot {
		if !isPresent(node.Reported) {
			node.StaleUntil = m.now.Add(gossipLag)
		}

		return
	}
	if isPresent(node.Reported) && node.Boot != "" && m.now >= node.StaleUntil {
		m.reportNode(node, levels.PeerChange{Node: observed.Node, Address: observed.Address, Event: levels.PeerLost})
	}
	node.Boot = observed.Boot
	node.StaleUntil = 0
	node.IsSuspect = false
}

// reportAt returns when the observation has lasted long enough to be reported, or 0 if it is no change.
func (n *watchedNode) reportAt(lossDelay time.Duration) levels.Instant {
	var delay time.Duration
	switch observed := &n.Observed; {
	case isPresent(observed.PeerChange) == isPresent(n.Reported):
		return 0
	case observed.IsUnseen:
		delay = max(unseenDelay, lossDelay)
	case observed.Event == levels.PeerLost:
		delay = lossDelay
	case isPresent(observed.PeerChange) && observed.IsUnconfirmed && n.IsSuspect:
		delay = gossipLag
	}

	return max(1, n.Since.Add(delay))
}

// settleNodes reports the changes that have lasted long enough.
func (m *Machine) settleNodes() {
	watch := m.state.NodeWatch
	for i := 0; watch != nil && i < len(watch.Nodes); i++ {
		node := &watch.Nodes[i]
		if at := node.reportAt(watch.LossDelay); at != 0 && m.now >= at {
			m.reportNode(node, node.Observed.PeerChange)
		}
	}
}

func (m *Machine) nodesWake() (at levels.Instant) {
	watch := m.state.NodeWatch
	for i := 0; watch != nil && i < len(watch.Nodes); i++ {
		at = at.Earlier(watch.Nodes[i].reportAt(watch.LossDelay))
	}

	return at
}

// resumeNodes begins the delays again, because the node was not observed while the agent did not run.
func (m *Machine) resumeNodes() {
	watch := m.state.NodeWatch
	for i := 0; watch != nil && i < len(watch.Nodes); i++ {
		watch.Nodes[i].Since = m.now
	}
}

// reportNode queues a change for every registration.
func (m *Machine) reportNode(node *watchedNode, change levels.PeerChange) {
	node.Reported = change
	for i := range m.state.Followers {
		if f := &m.state.Followers[i]; f.Position.Sequence == levels.NodeChange {
			m.limitChanges(f, change.Node)
			f.Changes = append(f.Changes, queuedChange{change, !m.state.NodeWatch.HasObserved})
		}
	}
}

// limitChanges drops the two newest changes of a node if too many wait. They cancel each other out.
func (m *Machine) limitChanges(f *follower, node levels.NodeID) {
	var queued []int
	for i := range f.Changes {
		if f.Changes[i].Node == node {
			queued = append(queued, i)
		}
	}
	if len(queued) < maxQueuedChanges {
		return
	}
	for _, i := range slices.Backward(queued[len(queued)-2:]) {
		f.Changes = slices.Delete(f.Changes, i, i+1)
	}
	registration, _ := m.callbacks.registration(f.ID)
	m.emit(ReportDropped{Reason: fmt.Sprintf("component %s misses two changes of %s, because %d wait for its answer",
		registration.Component, node, maxQueuedChanges)})
}

// deliverPeerChanges begins the next call of each registration that has no open one.
func (m *Machine) deliverPeerChanges() {
	if !slices.ContainsFunc(m.state.Followers, func(f follower) bool { return len(f.Changes) > 0 }) {
		return
	}
	isOpen := lists.Set(m.state.MasterCalls, func(call MasterCall) levels.RegistrationID { return call.Registration.ID })
	for i := range m.state.Followers {
		if f := &m.state.Followers[i]; len(f.Changes) > 0 && !isOpen[f.ID] {
			m.openMasterCall(f.ID, levels.InvocationView{Peer: f.Changes[0].PeerChange, Initial: f.Changes[0].Initial})
			f.Changes = f.Changes[1:]
		}
	}
}
