package election

import (
	"time"
)

// voter is the state of a node as a voter.
type voter struct {
	promise  promise
	preVoted preVoted
	// released is the highest term that its master has released. abandonedBy is the last candidate that has
	// given up, in abandonedTerm. Later messages of these terms are ignored.
	released      Term
	abandonedBy   NodeID
	abandonedTerm Term
}

// promise is the commitment to support no other node than to. It ends at until.
type promise struct {
	to    Identity
	term  Term
	until Instant
	// round is the newest request of the term that this process has granted, or 0.
	round Round
	// firmUntil is the part of the promise on which the master may still rely. Shortening it by mistake could allow a second master, so
	// only a renewal with the echo does. After a restart it covers the whole promise, because any other renewal may be a delayed one.
	// Otherwise it omits only the extension for a planned restart: a master of an earlier release asks for less when it loads a shorter
	// lease, but still relies on the old length.
	firmUntil Instant
}

// boundFor returns how long a promise still prevents this voter from supporting the node, or 0.
func (m *Machine) boundFor(to Identity) time.Duration {
	if m.promise.to.is(to) || m.now >= m.promise.until {
		return 0
	}

	return m.promise.until.Sub(m.now)
}

// endOwnPromise ends the promise of this node to itself.
func (m *Machine) endOwnPromise() {
	if m.promise.to.is(m.me()) {
		m.promise = promise{}
	}
}

// forgetPromise ends the promise also on disk, because its receiver is retired.
func (m *Machine) forgetPromise() {
	m.promise = promise{}
	m.state.Promised = Identity{}
	m.state.PromisedTerm = 0
	m.state.PromiseLength = 0
	m.dirty = true
}

// givePromise gives the promise that a vote or renewal asks for. The caller must ensure that no promise to
// another node is unexpired. A longer promise to the same node stays valid unless a newer request of that
// node shortens it.
func (m *Machine) givePromise(question Message) {
	to := question.sender()
	term := question.Term
	if to.Node != m.config.Self {
		m.askedAfter = m.round
	}
	kept := promise{round: question.Round}
	if m.promise.to.is(to) {
		kept = m.keptPromise(question)
		term = max(term, m.promise.term) // else a late renewal and the release of its term would end the promise
	} else {
		m.openRenewal = request{} // its promise has ended
	}
	asked := m.now.Add(m.config.promiseLength(question.Lease))
	m.promise = promise{to: to, term: term, until: max(asked, kept.until), round: kept.round, firmUntil: kept.firmUntil}
	if !m.mayBeForRestart(question) {
		m.promise.firmUntil = max(asked, kept.firmUntil)
	}
	length := m.promise.until.Sub(m.now)
	isCovered := m.state.Promised == to && m.state.PromisedTerm == term && m.state.PromiseLength >= length
	if isCovered && (m.state.PromiseLength == length || length != m.config.promiseLength(question.Lease)) {
		return // do not write the file because a longer promise gets shorter
	}
	m.state.Promised = to
	m.state.PromisedTerm = term
	m.state.PromiseLength = length
	m.dirty = true
}

// isNewest reports whether a request of the node that has the promise is newer than all that this process has granted.
func (m *Machine) isNewest(question Message) bool {
	return question.Term > m.promise.term || question.Term == m.promise.term && question.Round > m.promise.round
}

// isCurrent reports whether a renewal is newer than all that this voter has granted, also in earlier processes.
func (m *Machine) isCurrent(renewal Message) bool {
	return renewal.Echo == m.echo && m.isNewest(renewal)
}

// keptPromise returns what remains of the promise after another request of the same node.
func (m *Machine) keptPromise(question Message) promise {
	kept := m.promise
	if m.isNewest(question) {
		kept.round = question.Round
	}
	givenBack := question.Kind == KindRenew && question.Released == question.Term
	switch {
	case kept.until == Forever, // no request asks for that, but a state file may have it
		givenBack && m.isCurrent(question):
		kept.until = 0
		kept.firmUntil = 0
	case givenBack && m.isNewest(question):
		kept.until = kept.firmUntil
	}

	return kept
}

// mayBeForRestart reports whether the request may be that of a planned restart. A master that is a quorum by itself sends one
// only for its successor.
func (m *Machine) mayBeForRestart(question Message) bool {
	i := m.state.Record.find(question.sender())
	fearsTakeover := question.Window != 0 || i < 0 || !m.isQuorum(m.state.Record.Voters[i].Votes)

	return question.Kind == KindRenew && question.Released == 0 && fearsTakeover
}

// needsEcho reports whether this voter keeps more than the renewal, which it has granted, asks for.
func (m *Machine) needsEcho(renewal Message) bool {
	return renewal.Released == renewal.Term && m.promise.until > m.now.Add(m.config.promiseLength(renewal.Lease)) ||
		m.state.ViceBound > m.viceBoundOf(renewal) || m.givesPauseBack(renewal)
}

// checkVote returns whether to reject a vote or pre-vote, and when the candidate may try again.
func (m *Machine) checkVote(message Message) (Refusal, time.Duration) {
	again := message.Term == m.state.Term && m.state.Vote.is(message.sender())
	switch {
	case !m.hasRecord() || m.state.ReplacedBy != "":
		return RefusalUnproven, Endless
	case m.isFailing:
		return RefusalUnsaved, Endless
	case !message.Readiness.Qualified && !message.Caretaker:
		return RefusalCandidate, Endless
	case m.isMaster() && !m.isStopping():
		return RefusalPromised, m.lease.Until.Sub(m.now)
	case m.serving:
		return RefusalServing, m.config.KillMargin
	case m.isAttempting():
		return RefusalPromised, m.config.Lease / 2
	case m.isOlder(message):
		return RefusalRecord, 0
	case message.Stamp.Compare(m.state.Value.Stamp) < 0:
		return RefusalRecord, m.config.Stagger
	case message.Term < m.state.Term, message.Term <= m.state.Record.Term:
		return RefusalTerm, 0
	case message.Term == m.state.Term && !again:
		return RefusalVoted, 0
	case message.From == m.abandonedBy && message.Term <= m.abandonedTerm:
		return RefusalTerm, 0
	}

	return m.checkObligations(message)
}

// checkObligations is checkVote for a candidate that this node could support, if it were free to.
func (m *Machine) checkObligations(message Message) (Refusal, time.Duration) {
	if m.isPausedAgainst(message.sender()) {
		return RefusalPromised, m.PauseLeft(m.now)
	}
	if m.rejecter() != "" || m.hasTableMaster() {
		return RefusalPromised, m.config.Lease / 2
	}
	if m.isLastMasterStopping() && message.Released != m.state.Record.Term {
		return RefusalServing, m.config.KillMargin
	}
	if m.loss.acceptedUntil != 0 && !message.Caretaker {
		return RefusalPromised, m.config.Lease / 2
	}
	if m.isReleasedTo(message) {
		return RefusalNone, 0
	}
	if left := m.boundFor(message.sender()); left > 0 {
		return RefusalPromised, left
	}
	firstContact := Instant(m.absence.FirstContact())
	isEarly := message.Kind == KindPreVote && m.now < firstContact.Add(m.config.Stagger) // the answers are on their way
	if m.hasOtherVoters() && m.inquiryEnd() != 0 && !isEarly {
		return RefusalPromised, 2 * m.config.Stagger
	}

	return RefusalNone, 0
}

// isOlder reports whether the sender has an older record than this node.
func (m *Machine) isOlder(message Message) bool {
	return message.Record.Compare(m.state.Record.RecordNumber) < 0
}

// isReleasedTo reports whether the master to which this voter is bound has released its term to the candidate.
func (m *Machine) isReleasedTo(message Message) bool {
	return message.Released != 0 && message.Released == m.promise.term && message.Master == m.promise.to.Node
}

// handleVote answers a request for a vote. Term, vote and promise are saved before the answer is sent.
func (m *Machine) handleVote(message Message) {
	if !isValidLease(message.Lease) {
		m.dropMessage(message, "the lease is invalid")

		return
	}
	refusal, left := m.checkVote(message)
	if refusal == RefusalNone {
		m.abandonBallot("voted for " + string(message.From))
		m.endRight("it has voted for " + string(message.From))
		m.endFallbackByVote()
		m.state.Term = message.Term
		m.state.Vote = message.sender()
		m.dirty = true
		m.givePromise(message)
		m.preVoted = preVoted{}
		if message.Released != 0 && message.Released == m.state.Record.Term {
			m.released = message.Released
			m.forgetMaster("released by " + string(m.state.Master.Node))
		}
	}
	m.reply(message, KindVoteReply, refusal, left)
}

// isValidLease checks the lease of a request.
func isValidLease(lease time.Duration) bool { return lease > 0 && lease <= longestLease }

// handleRenewal accepts the sender as master and gives a promise, unless this voter is bound to another node.
func (m *Machine) handleRenewal(message Message) {
	known := m.state.Record.Term
	switch {
	case !isValidLease(message.Lease) || !message.hasRecordOfItsTerm():
		m.dropMessage(message, "the renewal is invalid")

		return
	case message.Term == known && m.state.Master.Node != "" && !m.state.Master.is(message.sender()):
		m.dropMessage(message, "another node holds this term: "+string(m.state.Master.Node))
		m.breakTie(message)

		return
	case m.isReleased(message), message.Term == known && message.Round <= m.lastRound:
		m.stale++

		return
	case m.isOlder(message):
		m.reply(message, KindPromise, RefusalRecord, Endless)

		return
	case message.Term < known:
		m.reply(message, KindPromise, RefusalTerm, Endless)

		return
	}
	if m.isMaster() {
		m.loseMastership("term " + termText(message.Term) + " of " + string(message.From) + " has begun")
	}
	m.abandonBallot("there is a master: " + string(message.From))
	if m.givesPauseBack(message) && m.isCurrent(message) { // a late one may precede a process of the master that is paused again
		m.endPause(string(message.From) + " has given it up")
	}
	refusal, left := m.promiseTo(message)
	if message.Term == m.state.Record.Term && m.state.Master.Node == "" { // a node other than the master has sent the record
		m.state.Master = message.sender()
		m.dirty = true
	}
	switch {
	case refusal == RefusalPromised && message.Term != known:
	case message.Caretaker:
		m.followCaretaker(message, known)
	default:
		m.followMaster(message, message.Term > known)
	}
	m.noteStamp(message)
	if refusal == RefusalNone {
		m.refute(message)
		m.followPause(message)
		m.grantRenewal(message)
	} else {
		m.reply(message, KindPromise, refusal, left)
	}
}

// hasRecordOfItsTerm reports whether the renewal carries the record of a mastership.
// Another one would replace the voters without an election.
func (m Message) hasRecordOfItsTerm() bool {
	return m.Term != 0 && m.Record.Term == m.Term && m.hasValidRecord()
}

// promiseTo answers a renewal. The sender's election proves that a promise to another node for an older
// term no longer matters. The record is saved together with the promise.
func (m *Machine) promiseTo(message Message) (Refusal, time.Duration) {
	if !m.promise.to.is(message.sender()) && m.promise.term <= message.Term {
		m.promise = promise{}
	}
	if left := m.boundFor(message.sender()); left > 0 {
		return RefusalPromised, left
	}
	if message.Record.Compare(m.state.Record.RecordNumber) > 0 {
		m.storeRecord(message, message.sender())
	}
	m.followViceBound(message)
	m.givePromise(message)

	return RefusalNone, 0
}

// handleRelease ends the promise for a term in which the sender never acts again.
func (m *Machine) handleRelease(message Message) {
	if m.promise.to.is(message.sender()) && m.promise.term == message.Term {
		m.promise = promise{}
		m.freeSince = m.now
	}
	m.abandonedBy = message.From
	m.abandonedTerm = message.Term
	if !m.state.Master.is(message.sender()) || m.state.Record.Term != message.Term || message.Term <= m.released {
		return
	}
	m.released = message.Term
	if !message.Readiness.Qualified && (m.knowsMaster() || m.lastMaster == message.From) { // which a caretaker is not
		m.givenUpTerm = message.Term
	}
	m.forgetMaster("released by " + string(message.From))
	if m.wasHandedTerm = message.Target == m.config.Self; m.wasHandedTerm {
		m.delayProbes()
	}
	m.yieldTo(message.Target)
}

// reply answers a request for a vote, or rejects a renewal. A rejection of an older record contains the newer one.
func (m *Machine) reply(question Message, kind Kind, refusal Refusal, left time.Duration) {
	message := Message{
		Kind: kind, To: question.From, Term: question.Term, Round: question.Round,
		Refusal: refusal, Remaining: left, MasterTerm: m.state.Record.Term, Master: m.state.Master.Node,
	}
	if kind != KindPromise {
		message.MasterTerm = m.state.Term
		message.Master = ""
		if question.From == m.abandonedBy { // the candidate may have restarted and forgotten that term
			message.MasterTerm = max(m.state.Term, m.abandonedTerm)
		}
	}
	message.HasViceLease = kind == KindPromise && m.viceLease.Valid(m.now)
	if kind == KindVoteReply {
		message.ViceBound = m.state.ViceBound
	}
	if refusal == RefusalRecord {
		message.Votes = m.state.Record.shares()
	}
	m.send(message)
}
