package election

// One of two nodes that receives nothing neither hands over nor votes, and cannot know that it should let go. But its requests would keep
// the other node from a takeover, so that node drops them. Any message may be lost, so no guarantee depends on this.

// isFromDeafPeer reports whether the message is a request of a node that has answered no probe for a lease. It is false unless this node
// could serve instead.
func (m *Machine) isFromDeafPeer(message Message, sender *peer) bool {
	isUnnoticed := !m.knowsMaster()
	switch message.Kind { //nolint:exhaustive // the others answer this node, or release it
	case KindRenew:
		isUnnoticed = message.Vice != m.config.Self && message.Extends == 0
	case KindProbe, KindPreVote:
	default:
		return false
	}
	switch {
	case !isUnnoticed || !m.mayReplaceDeaf(message):
		sender.unnoticedSince = 0
	case sender.unnoticedSince <= sender.reportedAt:
		sender.unnoticedSince = m.now
	}

	return sender.unnoticedSince != 0 && m.now.Sub(sender.unnoticedSince) >= m.config.Lease
}

// mayReplaceDeaf reports whether this node has the evidence for a takeover, and clients could gain by one. A deaf sender looks like a mute
// receiver, so a third machine must tell them apart. A probe then shows whether the sender serves; only its faults justify a power-off.
func (m *Machine) mayReplaceDeaf(message Message) bool {
	canLead := m.readiness.Up && m.readiness.Qualified && !m.readiness.isUnreachable() && !m.isMaster()
	isSoundOne := message.Readiness.isUnreachable() || m.isPortAnswered
	mayPowerOff := m.mayTakeOver() && m.config.isFenceable(message.From) && message.Readiness.servesWorseThan(m.readiness)

	return canLead && isSoundOne && (m.heedsProbes() || mayPowerOff)
}

// mayBeUnheardBy reports whether a probe must show that the node hears this one.
func (m *Machine) mayBeUnheardBy(id NodeID) bool {
	return m.peers[id] != nil && m.peers[id].unnoticedSince != 0
}
