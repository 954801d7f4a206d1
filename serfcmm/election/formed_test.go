package election

import "slices"

// Formed is a cluster in which every voter of the table has one vote. Master was elected in Term, or is empty.
type Formed struct {
	Config Config
	Term   Term
	Master NodeID
}

// ID returns the identity of a node.
func (f Formed) ID(id NodeID) Identity {
	i := slices.IndexFunc(f.Config.Nodes, func(node Node) bool { return node.ID == id })

	return Identity{Node: id, Voter: VoterID(i + 1)}
}

// State returns the state on this node's disk.
func (f Formed) State() *State {
	state := &State{
		Voter: f.ID(f.Config.Self).Voter, Cluster: 1, Term: f.Term, Record: Record{RecordNumber: RecordNumber{Term: f.Term, Version: 1}},
	}
	if f.Master != "" {
		state.Master, state.Vote = f.ID(f.Master), f.ID(f.Master)
	}
	for _, node := range f.Config.Nodes {
		if node.Vote {
			state.Record.Voters = append(state.Record.Voters, Voter{ID: f.ID(node.ID).Voter, Node: node.ID, Votes: 1})
		}
	}

	return state
}

// Message completes a message of a node of this cluster.
func (f Formed) Message(m Message) Message {
	m.Cluster = 1
	if m.Voter == 0 {
		m.Voter = f.ID(m.From).Voter
	}
	if m.Serial == 0 {
		m.Serial = uint64(m.Round)
	}
	if m.Record == (RecordNumber{}) {
		m.Record = RecordNumber{Term: f.Term, Version: 1}
		if m.Kind == KindRenew || m.Kind == KindPromise {
			m.Record.Term = m.Term
		}
	}
	if m.Kind == KindRenew && m.Votes == nil {
		m.Votes = f.State().Record.shares()
	}

	return m
}
