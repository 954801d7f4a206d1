package election

import (
	"slices"
	"time"
)

// The owner performs the actions of a step at once, and reports the end of each save later. The machine keeps back what the disk
// does not cover yet:
//
//	renewal          nothing: a change of the record or the value becomes active only after it is saved (draft)
//	promise          until the promise is saved, which a vote or an earlier renewal has usually done; it reports what is on disk
//	vote request     until term, own vote and value are saved; the lease counts from then
//	granted vote     until term, vote and promise are saved
//	other messages   until identity, term and vote are saved

// saving is the state of the saves.
type saving struct {
	// saved is on disk. writing is the state that the owner is saving, or nil.
	saved   State
	writing *State
	// writingSince is the start of the newest save, saveTime the duration of the last successful one.
	writingSince Instant
	saveTime     time.Duration
	// provenUntil ends the time for which that save shows that the disk works.
	provenUntil Instant
	// isFailing reports that the last save has failed. The next one begins at saveAt.
	isFailing bool
	saveAt    Instant
	// held are the messages that wait for a save, the oldest first.
	held []Message
	// openRenewal is the newest granted renewal whose answer is missing, or did not report the newest record and value.
	openRenewal request
}

// request holds what a reply needs of its request.
type request struct {
	from  NodeID
	term  Term
	round Round
	// echo is what the reply asks the master to return, or 0.
	echo uint64
}

// maxHeld limits the messages that wait for a disk that hangs.
const maxHeld = 2 * MaxNodes

// startSave returns the state to save with this step, or nil.
func (m *Machine) startSave() *State {
	if !m.dirty || m.writing != nil || m.now < m.saveAt {
		return nil
	}
	m.dirty = false
	m.countSave()
	next := m.withDraft()
	m.writing = new(next.clone())
	m.writingSince = m.now

	return &next
}

// persisted sends what has waited for the save.
func (m *Machine) persisted() {
	if m.writing == nil {
		return
	}
	m.saved = *m.writing
	m.writing = nil
	m.isFailing = false
	m.saveTime = m.now.Sub(m.writingSince)
	m.isRecordInDoubt = false
	m.provenUntil = m.now.Add(m.config.Lease / 2)
	m.held = slices.DeleteFunc(m.held, func(message Message) bool {
		if message.grantsVote() && m.isElectionOver(message) {
			return true
		}
		isFree := m.maySend(message)
		if isFree {
			m.emit(Send{Message: message})
		}

		return isFree
	})
	m.answerRenewal()
}

// isElectionOver reports whether this voter has moved on while its vote waited for the disk. The vote must then not be sent, because the
// candidate would base its lease on a promise that this voter no longer keeps.
func (m *Machine) isElectionOver(vote Message) bool {
	return m.state.Term != vote.Term || m.state.Promised.Node != vote.To || m.state.Record.Term >= vote.Term
}

func (m *Machine) isDiskProven() bool { return m.now < m.provenUntil }

// proveDisk reports whether a save has just succeeded, and otherwise begins one. A voter saves nothing between elections, so its disk
// may have failed unnoticed. It must not retire another node and then be unable to take over.
func (m *Machine) proveDisk() bool {
	m.dirty = m.dirty || !m.isDiskProven() && m.writing == nil

	return m.isDiskProven()
}

// isCandidacySaved reports whether the disk covers a request for votes. A withdrawn draft must have left it, too.
func (m *Machine) isCandidacySaved() bool {
	hasValue := func(s *State) bool { return s.Value.IsSameWrite(m.state.Value.Stamp) }

	return m.isVoteSaved() && m.isPromiseSaved() && m.survivesRestart(hasValue)
}

// persistFailed reverts what depends on the state that was not saved. A promise stays valid in memory,
// which is safe.
func (m *Machine) persistFailed() {
	m.dirty = true
	m.dropDraft()
	if m.writing != nil {
		m.saved.keepCommonPromise(m.writing)
		m.isRecordInDoubt = m.mayHaveSavedOtherVoters()
		m.writing = nil
		m.held = nil
		m.isFailing = true
		m.saveAt = m.now.Add(m.probeEvery())
	}
	if m.mayLeadUnsaved() { // a failed disk must not stop the last node
		m.countOwnVote()

		return
	}
	if b := m.ballot; b != nil && b.unsaved {
		b.isPreVote = true // no request was sent, and the term may be used again after a restart
	}
	m.abandonBallot("the state file cannot be written")
	if !m.isMaster() {
		m.endOwnPromise()
	}
	m.waitUntil = max(m.waitUntil, m.now.Add(m.config.Lease))
}

// keepCommonPromise reduces the promise to what both states cover, because a failed save may have left either on disk.
func (s *State) keepCommonPromise(other *State) {
	if !s.hasSamePromise(other) {
		s.Promised = Identity{}
	}
	s.PromiseLength = min(s.PromiseLength, other.PromiseLength)
	s.ViceBound = min(s.ViceBound, other.ViceBound)
}

func (s *State) isSameVoter(other *State) bool {
	return s.Voter == other.Voter && s.Cluster == other.Cluster
}

// hasSamePromise reports whether both bind the same voter to the same node and term, for whatever time.
func (s *State) hasSamePromise(other *State) bool {
	return s.isSameVoter(other) && s.Promised == other.Promised && s.PromisedTerm == other.PromisedTerm
}

// savedViceBound returns the least State.ViceBound that a restart could find.
func (m *Machine) savedViceBound() time.Duration {
	bound := min(m.state.ViceBound, m.saved.ViceBound)
	if m.writing != nil {
		return min(bound, m.writing.ViceBound)
	}

	return bound
}

// isVoteSaved reports whether a restart would keep this node's identity, its term and its vote.
func (m *Machine) isVoteSaved() bool {
	d := &m.saved
	s := &m.state
	hasVote := d.Term == s.Term && d.Vote == s.Vote // else it could vote twice in a term

	return d.isSameVoter(s) && hasVote && (len(d.Record.Voters) > 0) == m.hasRecord()
}

// isPromiseSaved reports whether a restart would keep the newest promise.
func (m *Machine) isPromiseSaved() bool {
	return m.survivesRestart(m.coversPromise)
}

// survivesRestart reports whether both states pass that a crash could leave on disk: the saved one, and that of the save in progress.
func (m *Machine) survivesRestart(passes func(*State) bool) bool {
	return passes(&m.saved) && (m.writing == nil || passes(m.writing))
}

func (m *Machine) coversPromise(d *State) bool {
	s := &m.state

	return d.hasSamePromise(s) && d.PromiseLength >= s.PromiseLength && d.ViceBound >= s.ViceBound
}

// isRecordSaved reports whether the active record and value are on disk.
func (m *Machine) isRecordSaved() bool {
	return m.saved.Record.RecordNumber == m.state.Record.RecordNumber && m.saved.Value.Stamp == m.state.Value.Stamp
}

func (m Message) grantsVote() bool { return m.Kind == KindVoteReply && m.Refusal == RefusalNone }

// maySend reports whether the disk covers the message.
func (m *Machine) maySend(message Message) bool {
	switch {
	case message.Kind == KindRenew, message.Kind == KindPromise && message.Refusal == RefusalNone:
		return true
	case m.leadsUnsaved() && !message.grantsVote():
		return true
	case message.Kind == KindRelease:
		return message.Term <= m.saved.Term && m.saved.Voter == m.state.Voter
	case message.Refusal == RefusalUnsaved, message.Resignation != ResignsNot:
		return true
	case message.grantsVote():
		return m.isVoteSaved() && m.isPromiseSaved()
	}

	return m.isVoteSaved()
}

// post sends a complete message, now or after the next save.
func (m *Machine) post(message Message) {
	switch {
	case m.maySend(message):
		m.emit(Send{Message: message})
	case len(m.held) < maxHeld:
		m.held = append(m.held, message)
	}
}

// grantRenewal answers a renewal to which this voter has given its promise.
func (m *Machine) grantRenewal(renewal Message) {
	m.openRenewal = request{from: renewal.From, term: renewal.Term, round: renewal.Round}
	if m.needsEcho(renewal) {
		m.openRenewal.echo = m.echo
	}
	if m.Twin() != "" && m.isUnsaved() && !m.isPromiseSaved() { // it would take over, so the master must not take it for dead
		m.reply(renewal, KindPromise, RefusalUnsaved, Endless)
	}
	m.answerRenewal()
}

// answerRenewal answers the open renewal if the promise is saved. The answer is repeated when record and value are saved, too.
func (m *Machine) answerRenewal() {
	r := m.openRenewal
	if r.from == "" || m.away || !m.isStillPromised(r) {
		m.openRenewal = request{}

		return
	}
	if !m.isPromiseSaved() {
		return
	}
	if m.isRecordSaved() {
		m.openRenewal = request{}
	}
	m.send(Message{
		Kind: KindPromise, To: r.from, Term: r.term, Round: r.round, MasterTerm: m.state.Record.Term, Master: m.state.Master.Node,
		HasViceLease: m.viceLease.Valid(m.now), Echo: r.echo, Right: m.rightState(),
	})
}

// isStillPromised reports whether the promise for the renewal still holds now that it is saved. Otherwise the answer would extend the
// master's lease while this voter is free to elect another node.
func (m *Machine) isStillPromised(r request) bool {
	return m.promise.to.Node == r.from && m.now < m.promise.until && m.state.Record.Term == r.term
}
