package election

// One of two nodes that receives nothing serves no client, and neither hands over nor votes. But its requests would keep the other node
// from a takeover, so that node drops them. Any message may be lost, so no guarantee depends on this.

// isFromDeafPeer reports whether the message is a request of a node that clients do not reach, and that has not noticed this one for a
// lease. It is false unless this node could serve instead.
func (m *Machine) isFromDeafPeer(message Message, sender *peer) bool {
	isUnnoticed := !m.knowsMaster() // so this node sends probes
	switch message.Kind {           //nolint:exhaustive // the others answer this node, or release it
	case KindRenew:
		isUnnoticed = message.Vice != m.config.Self && message.Extends == 0
	case KindProbe, KindPreVote:
	default:
		return false
	}
	isFitter := message.Readiness.isUnreachable() && !m.readiness.isUnreachable() && m.readiness.Up && m.readiness.Qualified
	hasEvidence := m.heedsProbes() || m.mayTakeOver() && m.config.isFenceable(message.From)
	switch {
	case !isUnnoticed || !isFitter || !hasEvidence || m.isMaster():
		sender.unnoticedSince = 0
	case sender.unnoticedSince <= sender.reportedAt:
		sender.unnoticedSince = m.now
	}

	return sender.unnoticedSince != 0 && m.now.Sub(sender.unnoticedSince) >= m.config.Lease
}
