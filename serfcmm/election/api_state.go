package election

import "time"

// State is what a node saves. It contains the record, the value, the term, the vote
// and the newest promise.
type State struct {
	// Voter identifies this state. A node that starts without a state is a new voter.
	Voter VoterID
	// Cluster is the cluster of this node, or 0.
	Cluster ClusterID
	// Record is the newest record that this node has received, or empty. Master is the master of its term.
	Record Record
	Master Identity
	// Value is the newest value of the register that this node has, or zero.
	Value Value
	// Pause is the count of the pause in Value.
	Pause PauseTimer
	// Term is the highest term in which this node has voted or was a candidate. Vote is its vote in that term.
	Term Term
	Vote Identity
	// Promised is the receiver of the newest promise, or empty. It was given in PromisedTerm for at most
	// PromiseLength.
	Promised      Identity
	PromisedTerm  Term
	PromiseLength time.Duration
	// ViceBound is the length of the longest lease that a vice may have, or 0 if that is the shortest one.
	ViceBound time.Duration
	// ReplacedBy is a node of the cluster that an operator has founded in place of this one, or empty.
	ReplacedBy NodeID
	// OutdatedBy is a node with other keys that has stated a newer record, or empty.
	OutdatedBy NodeID
	// Saves is the count of this voter's Mark, or 0 without one. Seen has the marks of other nodes, and must not be modified.
	Saves uint64     `json:",omitempty"`
	Seen  []SeenMark `json:",omitempty"`
	// IsCopy reports that the owner has read the state from a copy of its file, and that this node has known no master since.
	IsCopy bool `json:",omitempty"`
}

// State returns the state in memory, which may be ahead of the disk. The caller must not change its voters.
func (m *Machine) State() State { return m.state }

// MayHaveLed reports whether the state shows that the node was master or a candidate. It is false for nil.
func (s *State) MayHaveLed(self NodeID) bool {
	return s != nil && (s.Promised.Node == self || s.Vote.Node == self || s.Master.Node == self)
}

// clone returns a copy that shares no memory with s.
func (s *State) clone() State {
	c := *s
	c.Record = s.Record.clone()

	return c
}

// Lease is a mastership with its time limits.
type Lease struct {
	Term Term
	// From is when the renewal was sent that a quorum has answered. Until is when the master must stop
	// acting, or Forever.
	From, Until Instant
}
