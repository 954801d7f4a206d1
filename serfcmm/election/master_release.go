package election

// setServing records whether services of the mastership run.
func (m *Machine) setServing(serving bool) {
	if serving {
		m.serving = true

		return
	}
	if m.serving && !m.hasRecord() {
		m.probeAt = m.now // the founder can have its report now
	}
	m.serving = false
	if m.restoring {
		m.restoring = false
		m.probeAt = m.now
		m.freeSince = m.now // the others may have waited for this, and go first
		m.reason = "the services of the old mastership have stopped"
	}
	if m.ceasing { // the demote has ended, or promote had not begun
		m.releaseTerm("", "no majority answered") // the next master counts it as an unplanned change
	}
}

// release releases the mastership. On another node it has no effect.
func (m *Machine) release(ev ReleaseRequested) error {
	to := ev.To
	switch {
	case !m.isMaster() || m.isCaretaker:
		return nil
	case m.serving:
		return requestError("release the mastership", ErrServing, "its demote must end first")
	case ev.IsUnplanned:
		m.releaseTerm("", "its services were stopped from outside")

		return nil
	}
	if to == "" && ev.LetsGo {
		m.lettingGoUntil = m.now.Add(lettingGoLeases * m.config.Lease)
		to = m.vice
	} else if to == "" {
		if m.now.Sub(m.since) > m.config.FlapWindow {
			m.failures = 0 // this mastership was stable
		}
		m.failures++
		m.notBefore = m.now.Add(min(firstBackOff<<min(m.failures-1, 10), longestBackOff))
		to = m.vice
	}
	m.releaseTerm(to, "released")

	return nil
}

// lettingGoLeases is how long a master that has stepped down for an unreachable node stays out of the election. Otherwise it would take the
// role back first: the other node needs one lease to be sure, and more if it cannot write to its disk.
const lettingGoLeases = 3

// endLettingGo lets this node stand again.
func (m *Machine) endLettingGo() { m.lettingGoUntil = 0 }

// MayClaim reports whether this master can step down for a node that it cannot reach, without leaving the cluster with no master. That node
// must be electable without this node's vote. This node must be electable without that node's vote, in case that node is dead.
func (m *Machine) MayClaim(id NodeID) bool {
	p := m.peers[id]
	isCandidate := p != nil && m.mayPromote(id) && !m.isRuledOut(id) // else the services would stop in vain
	if !isCandidate || !m.isMaster() || m.IsPaused() {
		return false
	}
	if id == m.Twin() {
		return m.trustsProbe()
	}
	hears := func(other NodeID) bool { return other != id && m.isAnswering(other) && !m.IsUnheardBy(other) }
	votes := m.sumVotes(hears) - m.ownVotes()
	for _, v := range m.state.Record.Voters {
		if v.Node == id && !p.isReplaced(v.ID) { // this process may never have heard it
			votes += v.Votes
		}
	}

	return m.isElectorate(hears) && m.isQuorum(votes)
}

// isRuledOut reports whether the node is known to take no role. A silent one may have been started or unlocked since its last message.
func (m *Machine) isRuledOut(id NodeID) bool {
	p := m.peers[id]
	declines := p.leaving || !p.readiness.Qualified && !p.readiness.InBackoff

	return p.isOff || p.removed || declines && m.isPresent(id)
}

// HasCandidate reports whether another node that has answered within a lease could follow this master.
func (m *Machine) HasCandidate() bool {
	return m.anyEligible(func(id NodeID) bool {
		return id != m.config.Self && m.alive(id, m.config.Lease) && m.peers[id].readiness.Qualified
	})
}

// releaseTerm ends a mastership whose services have stopped, and ends the promises of its voters.
func (m *Machine) releaseTerm(to NodeID, why string) {
	term := m.lease.Term
	to = m.promotableTarget(to)
	m.endMastership(TopicReleased, "has ended", why)
	m.yieldTo(to)
	m.handoverTarget = to
	if to != "" {
		m.waitUntil = m.now.Add(m.config.Lease) // the successor is elected first
		m.handoverRepeatsLeft = handoverRepeats
		m.nextHandoverRepeat = m.now.Add(m.config.RenewEvery)
		m.delayProbes()
	}
	m.sendRelease(term, to, anyNode)
}

// handoverRepeats is how often the release is repeated while no new master is known.
const handoverRepeats = 4

// repeatHandover repeats the release, because one lost message must not prevent the handover.
func (m *Machine) repeatHandover() {
	if m.handoverRepeatsLeft == 0 || m.now < m.nextHandoverRepeat {
		return
	}
	m.handoverRepeatsLeft = m.handoverRepeatsLeft - 1
	m.nextHandoverRepeat = m.now.Add(m.config.RenewEvery)
	if m.state.Record.Term > m.released {
		m.handoverRepeatsLeft = 0

		return
	}
	m.sendReleases(m.votesOrEligible)
}

// loseMastership ends a mastership whose lease has ended.
func (m *Machine) loseMastership(why string) {
	if !m.killIssued && m.serving {
		m.emit(KillMembers{Term: m.lease.Term, Reason: why})
	}
	m.noteLoss()
	m.dropOwnViceLease()
	m.endMastership(TopicLost, "is lost", why)
	m.restoring = m.serving
}

// endMastership clears the state of a mastership, including the promise to itself.
func (m *Machine) endMastership(topic Topic, how, why string) {
	if m.graceUntil != 0 {
		m.emit(RestartGranted{})
	}
	if m.isCaretaker {
		why = m.noMasterReason
		m.note(topic, "term %d of this node as caretaker %s", m.lease.Term, how)
	} else {
		m.note(topic, "the mastership of term %d %s: %s", m.lease.Term, how, why)
	}
	m.released = m.lease.Term
	m.askedAfter = m.round
	m.vacancy.endMastership(m.now)
	m.limitFallback()
	m.master = master{}
	m.dropDraft()
	m.endOwnPromise()
	m.forgetMaster(why)
}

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
