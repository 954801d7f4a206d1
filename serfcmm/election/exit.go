package election

// Exit says what becomes of a master's services if no agent follows the one that ends after [RestartRequested].
type Exit struct {
	// StopAt is when they must begin to stop, or 0 if they keep running. An agent that returns later must not continue the mastership.
	StopAt Instant
	// MayOutlast reports that their stop may outlast the lease, because no node waits for its end.
	MayOutlast bool
}

// Exit plans for an agent that ends now. isStrict means that the node resets itself if a service outlasts the lease.
func (m *Machine) Exit(isStrict bool) Exit {
	switch lease := m.Lease(); {
	case lease.Term == 0:
		return Exit{}
	case lease.Until == Forever:
		if m.rightGrant.isKept && m.graceEnd > m.now && m.successorHasPromised(m.graceEnd) && !m.IsPaused() { // it powers this node off
			return Exit{StopAt: m.restartUntil}
		}

		return Exit{}
	case !isStrict && m.isLastTwin():
		return Exit{StopAt: m.killAt(), MayOutlast: true}
	default:
		return Exit{StopAt: m.ceaseAt()}
	}
}

// isLastTwin reports whether the lease of an available pair ends only for the sake of the addresses. The other node may have been heard
// a moment ago, so its answer to the request for a restart decides.
func (m *Machine) isLastTwin() bool {
	return m.trustsProbe() && m.isQuorum(m.ownVotes()) && (!m.HasCandidate() || m.answers[m.Twin()].until < m.graceEnd)
}
