package election

import "time"

// A node of a pair may be able to send, but not to receive. Such a deaf node neither hands over nor votes, and cannot know that it should
// step down. Its requests would keep the other node from ever taking over, so the other node drops them. That is safe, because the election
// tolerates the loss of any message.

// isFromDeafPeer reports whether the message is a request of a node that does not hear this one, which could serve instead.
func (m *Machine) isFromDeafPeer(message Message, sender *peer) bool {
	isPair := len(m.config.Nodes) == 2
	isUnnoticed := !m.knowsMaster()
	switch message.Kind { //nolint:exhaustive // the others answer this node, or release it
	case KindRenew:
		isUnnoticed = message.Vice == "" && message.Extends == 0
	case KindProbe, KindPreVote:
	default:
		return false
	}
	isStandby := m.self().Eligible && m.readiness.Up && m.readiness.Qualified && !m.isMaster()
	switch {
	case !isUnnoticed || !isStandby:
		sender.unnoticedSince = 0
	case sender.unnoticedSince <= sender.reportedAt:
		sender.unnoticedSince = m.now
	}

	return isPair && m.isUnheardFor(message.From, m.config.Lease) && m.mayReplaceDeaf(message)
}

// mayReplaceDeaf reports whether this node could take over by a probe or by fencing, and clients reach only this node. A sender that
// clients still reach may be serving although no probe finds it, and a takeover would make a second master.
func (m *Machine) mayReplaceDeaf(message Message) bool {
	hasEvidence := m.heedsProbes() || m.mayTakeOver() && m.config.isFenceable(message.From)

	return hasEvidence && message.Readiness.isUnreachable() && !m.readiness.isUnreachable()
}

// isUnheardFor reports whether the node has shown for that long that it does not notice this one. Probes then ask it.
func (m *Machine) isUnheardFor(id NodeID, length time.Duration) bool {
	p := m.peers[id]

	return p != nil && p.unnoticedSince > p.reportedAt && m.now.Sub(p.unnoticedSince) >= length
}

// DeafMaster returns the master, or else the last one, if it keeps sending and has answered none of this node's probes for a while.
func (m *Machine) DeafMaster() NodeID {
	id := m.lastMaster
	if m.knowsMaster() {
		id = m.masterID
	}
	if !m.isUnheardFor(id, minViceLeases*m.config.Lease) || !m.isPresent(id) {
		return ""
	}
	if !m.knowsMaster() && len(m.SilentNodes()) > 0 { // a statement would have to name those too
		return ""
	}

	return id
}
