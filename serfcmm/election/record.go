package election

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

type (
	// VoterID identifies a voter by its state file. A node that has lost the file has forgotten its
	// promises, so it is another voter. 0 means none.
	VoterID uint64
	// ClusterID identifies a cluster since its founding. 0 means none.
	ClusterID uint64
)

// Identity is a node with the state file by which it votes.
type Identity struct {
	Node  NodeID
	Voter VoterID
}

// is reports whether both are the same voter. If one has no VoterID, as in a statement about a node, only the names are compared.
func (i Identity) is(other Identity) bool {
	hasOnlyNames := i.Voter == 0 || other.Voter == 0

	return i.Node == other.Node && (i.Voter == other.Voter || hasOnlyNames)
}

// MaxVoters limits a record, so that a renewal fits one datagram.
const MaxVoters = 29

// RecordNumber orders records by term, then by version.
type RecordNumber struct {
	Term    Term
	Version uint32
}

// Compare returns a negative number if n is older than other.
func (n RecordNumber) Compare(other RecordNumber) int {
	return cmp.Or(cmp.Compare(n.Term, other.Term), cmp.Compare(n.Version, other.Version))
}

// String returns term and version, such as "3.1".
func (n RecordNumber) String() string { return fmt.Sprintf("%d.%d", n.Term, n.Version) }

// Voter is an entry of a record.
type Voter struct {
	ID VoterID
	// Node is empty until this node has received a message from the voter.
	Node NodeID
	// Votes is 1 or 2. Only a master has 2.
	Votes int
}

// Record lists the voters. Only a master changes it, by one vote at a time, so that quorums of two records
// in use always share a voter (record_reconfigure.go).
type Record struct {
	RecordNumber

	Voters []Voter
}

// String lists the voters, such as "n1:2 n2" if n1 has two votes.
func (r Record) String() string {
	text := make([]string, len(r.Voters))
	for i, v := range r.Voters {
		text[i] = string(cmp.Or(v.Node, NodeID(fmt.Sprintf("?%x", uint64(v.ID)))))
		if v.Votes != 1 {
			text[i] += fmt.Sprintf(":%d", v.Votes)
		}
	}

	return strings.Join(text, " ")
}

// find returns the index of a voter, or -1 if it has no vote.
func (r Record) find(id Identity) int {
	return slices.IndexFunc(r.Voters, func(v Voter) bool { return v.ID == id.Voter })
}

// clone returns a copy that shares no memory with r.
func (r Record) clone() Record {
	r.Voters = slices.Clone(r.Voters)

	return r
}

// VoteShare is a voter in a message.
type VoteShare struct {
	ID    VoterID
	Votes uint8
}

func (r Record) shares() []VoteShare {
	shares := make([]VoteShare, len(r.Voters))
	for i, v := range r.Voters {
		shares[i] = VoteShare{ID: v.ID, Votes: uint8(v.Votes)}
	}

	return shares
}

// isValid reports whether the record is valid.
func (r Record) isValid() bool {
	for i, v := range r.Voters {
		isSame := func(other Voter) bool { return other.ID == v.ID }
		hasValidVotes := v.Votes == 1 || v.Votes == 2
		if v.ID == 0 || !hasValidVotes || slices.ContainsFunc(r.Voters[:i], isSame) {
			return false
		}
	}

	return len(r.Voters) > 0 && len(r.Voters) <= MaxVoters
}

// hasValidRecord reports whether the message contains the voters of its record.
func (m Message) hasValidRecord() bool {
	return m.Cluster != 0 && m.Record.Version > 0 && Record{Voters: m.voters()}.isValid()
}

// voters returns the voters of the message, without names.
func (m Message) voters() []Voter {
	voters := make([]Voter, len(m.Votes))
	for i, share := range m.Votes {
		voters[i] = Voter{ID: share.ID, Votes: int(share.Votes)}
	}

	return voters
}

// hasNewerRecord reports whether the message is a rejection that contains a newer record.
func (m *Machine) hasNewerRecord(message Message) bool {
	return message.Refusal == RefusalRecord && message.Record.Compare(m.state.Record.RecordNumber) > 0 && message.hasValidRecord()
}

// isAhead reports whether another node of this cluster has a newer record, by its last message.
func (m *Machine) isAhead(node Node) bool {
	p := m.peers[node.ID]

	return p.cluster == 0 && p.record.Version > 0 && p.record.Compare(m.state.Record.RecordNumber) > 0
}

// me returns the identity of this node.
func (m *Machine) me() Identity { return Identity{Node: m.config.Self, Voter: m.state.Voter} }

// hasRecord reports whether this node knows the voters. Without a record it cannot vote.
func (m *Machine) hasRecord() bool { return len(m.state.Record.Voters) > 0 }

// isVoter reports whether this node has a vote.
func (m *Machine) isVoter() bool { return m.state.Record.find(m.me()) >= 0 }

// mayVote reports whether the node has a vote by the node table or by the record.
func (m *Machine) mayVote(node Node) bool {
	return node.Vote || slices.ContainsFunc(m.state.Record.Voters, func(v Voter) bool { return v.Node == node.ID })
}

// hasOtherVoters reports whether another node has a vote.
func (m *Machine) hasOtherVoters() bool {
	return len(m.state.Record.Voters) > 1 || m.hasRecord() && !m.isVoter()
}

// isAlone reports whether this node is the whole cluster.
func (m *Machine) isAlone() bool { return len(m.config.Nodes) == 1 && !m.hasOtherVoters() }

// eachVoter calls with for each voter whose current state file is that of the record, including this node.
func (m *Machine) eachVoter(with func(id NodeID, votes int)) {
	me := m.state.Record.find(m.me())
	for i, v := range m.state.Record.Voters {
		if i != me {
			if p := m.peers[v.Node]; p == nil || v.ID != p.voter {
				continue
			}
		}
		with(v.Node, v.Votes)
	}
}

// sumVotes returns the votes of this node and of all others that pass.
func (m *Machine) sumVotes(passes func(NodeID) bool) int {
	sum := 0
	m.eachVoter(func(id NodeID, votes int) {
		if id == m.config.Self || passes(id) {
			sum += votes
		}
	})

	return sum
}

// allVotes returns the votes of all voters.
func (m *Machine) allVotes() int {
	all := 0
	for _, v := range m.state.Record.Voters {
		all += v.Votes
	}

	return all
}

// isQuorum reports whether this is more than half of all votes.
func (m *Machine) isQuorum(votes int) bool { return 2*votes > m.allVotes() }

// isElectorate reports whether the nodes that pass can elect a master. They must be a quorum. If there are
// other voters, the votes of this node alone are not enough. A listed voter that has returned its vote can be the second one: it
// has a record, so it would know of a takeover as well as they would. One with a new state file must have seen a master: otherwise
// its record is a copy of the candidate's, and it may have forgotten its own takeover.
func (m *Machine) isElectorate(passes func(NodeID) bool) bool {
	votes := m.sumVotes(passes)
	isWitness := func(node Node) bool {
		p := m.peers[node.ID]

		isMember := p != nil && p.hasRecord && p.cluster == 0
		if !isMember || !node.Vote || !passes(node.ID) {
			return false
		}

		return p.hasSeenMaster || !m.IsReplaced(node.ID)
	}

	if !m.isQuorum(votes) || !m.includesSuccessor(passes) { // rule 7
		return false
	}
	needsWitness := votes <= m.ownVotes() && m.hasOtherVoters() // else a node with two votes could return after a takeover, and lead

	return !needsWitness || slices.ContainsFunc(m.config.Nodes, isWitness)
}

// storeRecord replaces the record by a newer one and raises the term to that of the record.
func (m *Machine) storeRecord(message Message, master Identity) {
	voters := message.voters()
	for i, v := range voters {
		voters[i].Node = m.nodeOf(v.ID)
	}
	if m.state.Cluster == 0 {
		m.state.Cluster = message.Cluster
	}
	if master.Node == "" && message.Record.Term == m.state.Record.Term {
		master = m.state.Master
	}
	m.state.Record = Record{RecordNumber: message.Record, Voters: voters}
	m.state.Master = master
	if message.Record.Term > m.state.Term {
		m.state.Term = message.Record.Term
		m.state.Vote = master
	}
	m.dirty = true
}

// nodeOf returns the name of a voter, or "" if unknown.
func (m *Machine) nodeOf(id VoterID) NodeID {
	if id == m.state.Voter {
		return m.config.Self
	}
	for _, v := range m.state.Record.Voters {
		if v.ID == id && v.Node != "" {
			return v.Node
		}
	}
	for _, node := range m.config.Nodes {
		if p := m.peers[node.ID]; p != nil && p.voter == id {
			return node.ID
		}
	}

	return ""
}

// nameVoter records the name of a voter of the record.
func (m *Machine) nameVoter(sender Identity) {
	i := m.state.Record.find(sender)
	if i >= 0 && m.state.Record.Voters[i].Node != sender.Node {
		m.state.Record = m.state.Record.clone()
		m.state.Record.Voters[i].Node = sender.Node
		m.dirty = true
	}
}
