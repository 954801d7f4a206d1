package election

// A master of two nodes that receives nothing serves no client and can hand over to nobody, but its renewals would keep the other node
// from a takeover. So that node drops them. Any message may be lost, so no guarantee depends on this.

// isFromDeafMaster reports whether the message is a renewal of a master that clients do not reach, and that has not noticed this node for
// a lease. It is false unless this node could serve instead.
func (m *Machine) isFromDeafMaster(message Message, sender *peer) bool {
	if message.Kind != KindRenew {
		return false
	}
	isUnnoticed := message.Vice != m.config.Self && message.Extends == 0
	isFitter := message.Readiness.isUnreachable() && !m.readiness.isUnreachable() && m.readiness.Up && m.readiness.Qualified
	hasEvidence := m.heedsProbes() || m.hasRight() && m.config.isFenceable(message.From)
	switch {
	case !isUnnoticed || !isFitter || !hasEvidence || m.isMaster():
		sender.unnoticedSince = 0
	case sender.unnoticedSince <= sender.reportedAt:
		sender.unnoticedSince = m.now
	}

	return sender.unnoticedSince != 0 && m.now.Sub(sender.unnoticedSince) >= m.config.Lease
}
