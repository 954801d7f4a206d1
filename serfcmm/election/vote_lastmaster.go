package election

// A master that has lost its lease may fail to stop a service, such as a busy mount. It then states RefusalServing in its probes,
// reports and replies. A node that receives this neither votes nor is a candidate, until the services have stopped or that master
// is silent. The lease rule does not depend on it.

// isStopping reports whether services of a lost mastership may still run on this node.
func (m *Machine) isStopping() bool { return m.serving && (m.ceasing || m.restoring) }

// noteStopping applies what the newest message of the last master says about its services.
func (m *Machine) noteStopping(message Message, sender *peer) {
	statesServices := message.Kind == KindProbe || message.Kind == KindReport && message.Refusal != RefusalRecord
	if message.Serial == sender.serial && statesServices {
		sender.isStopping = message.Refusal == RefusalServing
	}
	if message.From != m.state.Master.Node || message.Serial != sender.serial {
		return
	}
	if message.Refusal == RefusalServing && m.released < m.state.Record.Term {
		m.stoppingTerm = m.state.Record.Term
		m.stoppingUntil = m.now.Add(2 * m.probeEvery())
		m.abandonBallot(m.stoppingText())
	} else if message.Refusal == RefusalNone || message.Kind == KindReport && message.Refusal == RefusalUnsaved {
		m.stoppingUntil = min(m.stoppingUntil, m.now)
	}
}

// stoppingEnd returns the time until which the last master's services count as running, or 0.
func (m *Machine) stoppingEnd() Instant {
	if m.stoppingTerm != m.state.Record.Term {
		return 0
	}

	return m.stoppingUntil
}

func (m *Machine) isLastMasterStopping() bool { return m.now < m.stoppingEnd() }

// awaitsLastMaster reports whether a pre-vote that is won stays open for the reply of the last master. After an outage of the whole
// network, that master returns at about the same time as the voters. An ordinary takeover does not wait.
func (m *Machine) awaitsLastMaster() bool {
	last := m.state.Master.Node
	_, replied := m.ballot.answers[last]
	isLate := (m.timeouts > 0 || m.hasYielded) && !m.hasWaited

	mayStillServe := !replied && m.peers[last] != nil && m.released < m.state.Record.Term

	return isLate && mayStillServe && m.now < m.ballot.until
}

func (m *Machine) stoppingText() string {
	return "services of the last master " + string(m.state.Master.Node) + " have not stopped"
}

// stoppingNode returns a node that answers that services of its mastership still run, or "". This node may not know of that mastership.
func (m *Machine) stoppingNode() NodeID {
	for _, node := range m.config.Nodes {
		if p := m.peers[node.ID]; p != nil && p.isStopping && m.isPresent(node.ID) {
			return node.ID
		}
	}
	if m.isLastMasterStopping() {
		return m.state.Master.Node
	}

	return ""
}
