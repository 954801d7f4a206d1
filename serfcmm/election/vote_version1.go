package election

// A node that sends version 1 of the messages counts votes by its node table, and gets no answer. Its quorums are those of the record that
// internal/upgrade derives from that table, so its mastership usually ends before this node can be elected. The exception is a master
// whose operator has declared the other voters off: it needs no answers, and cannot hear that they are back. So while such a master
// renews, this node does not lead, stand or vote.

// tableMaster is the last node that has sent a renewal in version 1. It counts as master until the given time.
type tableMaster struct {
	node  NodeID
	until Instant
}

// dropVersion1 drops a message of version 1. It ignores the master of an earlier term, because a recorded renewal may be replayed.
func (m *Machine) dropVersion1(message Message) {
	m.dropMessage(message, "the node has no record of the voters: upgrade it")
	if message.Kind != KindRenew || message.Term < m.state.Record.Term || !isValidLease(message.Lease) {
		return
	}
	m.tableMaster = tableMaster{node: message.From, until: m.now.Add(m.config.promiseLength(message.Lease))}
	why := string(message.From) + " is the master of term " + termText(message.Term)
	m.abandonBallot(why)
	if m.isMaster() {
		m.loseMastership(why)
	}
}

// hasTableMaster reports whether such a master may still act. A node that has stated a record since then has been upgraded.
func (m *Machine) hasTableMaster() bool {
	p := m.peers[m.tableMaster.node]

	return p != nil && m.now < m.tableMaster.until && p.record.Version == 0
}

func (m *Machine) tableMasterText() string {
	return string(m.tableMaster.node) + " is the master, and runs a release that this node cannot follow; upgrade it"
}
