package election

import (
	"strings"
	"time"
)

// candidate is the state of a node as a candidate.
type candidate struct {
	ballot *ballot
	// waitUntil delays the next ballot because of the last one. notBefore delays it because this node has
	// released the role without a successor, failures times in a row.
	waitUntil Instant
	notBefore Instant
	failures  int
	// lettingGoUntil ends the time that this node leaves to one that it does not hear.
	lettingGoUntil Instant
	// freeSince is the time at which this node started, founded the cluster, or lost its master.
	freeSince Instant
	// timeouts counts the ballots without enough answers. Each one doubles the next timeout, up to a limit.
	timeouts int
	// hasYielded reports that this node could not be a candidate for a time after it had lost its master.
	hasYielded bool
	// hasWaited reports that a won pre-vote has waited in vain for the last master, and that no ballot has timed out since.
	hasWaited bool
	// splits counts the pre-votes in a row that this node has lost to other candidates or to promises.
	splits int
	// highestRefusedTerm is the highest term that a rejection contained.
	highestRefusedTerm Term
	// wasHandedTerm reports that the last master has named this node as its successor.
	wasHandedTerm bool
	// handoverTarget is the successor that this node has named. The message is repeated handoverRepeatsLeft
	// times.
	handoverTarget      NodeID
	handoverRepeatsLeft int
	nextHandoverRepeat  Instant
	// givenUpTerm is the newest term whose master gave up the role because it may hold none, for example after
	// a failed promote.
	givenUpTerm Term
	// needsCaretaker reports that a read or a write of the register waits on this node.
	needsCaretaker bool
	// loss lets this node be a candidate although it may lack data.
	loss dataLoss
}

// ballot is one round of pre-votes or votes.
type ballot struct {
	isPreVote bool
	term      Term
	round     Round
	sent      Instant
	until     Instant
	planned   bool
	// isCaretaker reports that this node wants no role.
	isCaretaker bool
	// unsaved reports that the term of the ballot is not on disk yet.
	unsaved bool
	// endsEarly reports that an answer has shortened the ballot.
	endsEarly bool
	// hasRival reports that another node has asked for pre-votes since.
	hasRival bool
	answers  map[NodeID]ballotReply
}

type ballotReply struct {
	refusal Refusal
	retryAt Instant // when to try again
}

const (
	firstBackOff   = time.Second
	longestBackOff = time.Minute
)

// resetBackoff ends all delays of the next ballot.
func (m *Machine) resetBackoff() {
	m.failures = 0
	m.notBefore = 0
	m.waitUntil = 0
}

// candidacyObstacle returns why this node cannot be a candidate at any time, or "".
func (m *Machine) candidacyObstacle() string {
	if why := m.fencingObstacle(); why != "" || !m.yielding {
		return why
	}

	return "it is releasing its role, or waits for services of another node to stop"
}

// fencingObstacle returns why this node could not be master even if the last one were retired, or "".
func (m *Machine) fencingObstacle() string {
	switch {
	case !m.hasRecord():
		return "it is " + m.phase().String()
	case m.state.ReplacedBy != "":
		return m.replacedText()
	case m.ownObstacle() != "":
		return m.ownObstacle()
	case m.isPausedAgainst(m.me()):
		return "the cluster is paused"
	case !m.isPromotable():
		return m.outOfSyncText(nil)
	}

	return ""
}

const notQualified = "it is not qualified"

// ownObstacle returns why this node could not be master whatever an operator states, or "".
func (m *Machine) ownObstacle() string {
	switch {
	case m.away || m.holdsRole() || m.restoring:
		return "it is " + m.phase().String()
	case !m.self().Eligible:
		return "it is not eligible"
	case !m.readiness.Qualified:
		return notQualified
	case m.serving:
		return "services of its old mastership still run"
	case m.hasTableMaster():
		return m.tableMasterText()
	case m.isFailing && !m.isAlone() && m.Twin() == "":
		return "it cannot write its state file"
	}

	return ""
}

// holdsRole reports whether this node is master, and not only caretaker.
func (m *Machine) holdsRole() bool {
	return m.isMaster() && !m.isCaretaker
}

// candidacyTime returns when this node becomes a candidate, or Forever. Before that, its master must be silent and its
// promise to another node must have expired.
func (m *Machine) candidacyTime() Instant {
	if m.isMaster() || m.isAttempting() || m.candidacyObstacle() != "" { // a master asks at each renewal, and the text costs an allocation
		return Forever
	}
	if m.isFailing && !m.mayLeadUnsaved() { // it could not save its own vote
		return Forever
	}
	if m.wasHandedTerm && m.isUnpromised() {
		return max(m.now, min(m.register.fetchUntil, m.freeSince.Add(m.fetchTimeout()))) // the voters would refuse an older value
	}
	free := max(m.freeSince, m.knownUntil, m.promise.until, m.stoppingEnd())
	if !m.hasOtherMaster() { // else the machine wakes at knownUntil, and the ranks would be computed at each renewal
		free = free.Add(time.Duration(m.rank()+m.driftRank()+m.faultRank()) * m.config.Stagger)
	}

	return max(free, m.waitUntil, m.notBefore, m.lettingGoUntil, m.inquiryEnd())
}

// isUnpromised reports whether this node has no unexpired promise to another node.
func (m *Machine) isUnpromised() bool { return m.boundFor(m.me()) == 0 }

// rank returns this node's position in the order of the candidates.
func (m *Machine) rank() int { return m.rankOf(m.config.Self) }

// rankOf orders the candidates: the last vice, the node table, and the last master.
func (m *Machine) rankOf(id NodeID) int {
	rank := 0
	if m.lastVice == id {
		return 0
	}
	if m.lastVice != "" {
		rank = 1
	}
	for _, node := range m.config.Nodes {
		switch {
		case !node.Eligible || node.ID == m.lastVice:
		case node.ID == id && m.lastMaster != id:
			return rank
		case node.ID != m.lastMaster:
			rank++
		}
	}

	return rank
}

// driftRank delays a node whose configuration differs from that of most voters behind all others.
func (m *Machine) driftRank() int {
	same := 0
	others := 0
	m.eachVoter(func(id NodeID, votes int) {
		if p := m.peers[id]; p == nil || p.hash == m.config.Hash {
			same += votes
		} else if p.hash != "" {
			others += votes
		}
	})
	if others > same {
		return len(m.state.Record.Voters)
	}

	return 0
}

// runCandidacy starts a ballot when it is time, and ends one that has timed out.
func (m *Machine) runCandidacy() {
	if m.isPreVoting() && m.now >= m.ballot.until && m.ballotObstacle() == "" {
		m.decideBallot() // it may be won, and have waited only for the last master
	}
	if b := m.ballot; b != nil && m.now >= b.until {
		if !b.endsEarly {
			m.timeouts = min(m.timeouts+1, 2)
			m.hasWaited = false
		}
		m.loseBallot("no majority in time")
	}
	if m.ballot != nil {
		if why := m.ballotObstacle(); why != "" {
			m.abandonBallot(why)
		}

		return
	}
	at := m.candidacyTime()
	m.wasHandedTerm = m.wasHandedTerm && at != Forever
	switch {
	case m.now >= at && m.wasHandedTerm:
		m.campaign(&ballot{term: m.nextTerm(), planned: m.released != 0})
	case m.now >= at:
		m.preVote(&ballot{})
	case m.now >= m.caretakerTime():
		m.preVote(&ballot{isCaretaker: true})
	}
}

func (m *Machine) isPreVoting() bool { return m.ballot != nil && m.ballot.isPreVote }

// ballotObstacle returns why the open ballot must end, or "".
func (m *Machine) ballotObstacle() string {
	switch {
	case !m.ballot.isCaretaker:
		return m.candidacyObstacle()
	case !m.mayTakeCare():
		return "the cluster state needs no caretaker any more"
	}

	return ""
}

func (m *Machine) nextTerm() Term {
	return max(m.state.Term, m.state.Record.Term, m.highestRefusedTerm) + 1
}

// preVote asks whether this node would win an election. It raises no term.
func (m *Machine) preVote(b *ballot) {
	m.ballot = b
	b.isPreVote = true
	b.term = m.nextTerm()
	m.sendBallot(m.ballotTimeout())
	m.decideBallot()
}

// ballotTimeout returns the timeout of one ballot. It grows after a timeout, because a slow network may
// still be fast enough for the lease.
func (m *Machine) ballotTimeout() time.Duration {
	return max(m.config.Lease/8, 20*time.Millisecond) << m.timeouts
}

// campaign begins to save the new term and the own vote. After that, countOwnVote asks for the others.
func (m *Machine) campaign(b *ballot) {
	m.wasHandedTerm = false
	m.preVoted.changes = 0
	m.vacancy.allowCampaign(0)
	m.state.Term = b.term
	m.state.Vote = m.me()
	m.dirty = true
	m.givePromise(Message{Kind: KindVote, From: m.config.Self, Voter: m.state.Voter, Term: b.term, Lease: m.config.Lease})
	m.note(TopicCampaign, "this node is a candidate in term %d", b.term)
	m.ballot = b
	b.unsaved = true
	b.sent = m.now
	b.until = Forever
	b.answers = map[NodeID]ballotReply{}
}

// sendBallot sends the requests of the ballot.
func (m *Machine) sendBallot(timeout time.Duration) {
	b := m.ballot
	b.round = m.nextRound()
	b.sent = m.now
	b.until = m.now.Add(timeout)
	b.answers = map[NodeID]ballotReply{}
	message := Message{Kind: KindVote, Term: b.term, Round: b.round, Lease: m.config.Lease, Caretaker: b.isCaretaker}
	if b.isPreVote {
		message.Kind = KindPreVote
		message.Lease = 0
	}
	if m.released != 0 && m.released == m.state.Record.Term {
		message.Released = m.released
		message.Master = m.state.Master.Node // for voters that have not received the release
	}
	mayAnswer := func(node Node) bool { return m.mayVote(node) || m.isAhead(node) } // its refusal delivers the newer record
	m.eachNode(mayAnswer, func(id NodeID) {
		message.To = id
		m.send(message)
	})
}

// countOwnVote counts the own vote as soon as the term is on disk. It may be enough.
func (m *Machine) countOwnVote() {
	if !m.hasUnsavedBallot() {
		return
	}
	b := m.ballot
	b.unsaved = false
	// The voters' disks may be as slow as this one, and busy with another save.
	m.sendBallot(2*m.ballotTimeout() + min(2*m.now.Sub(b.sent), m.config.CeaseAfter))
	m.decideBallot()
}

func (m *Machine) hasUnsavedBallot() bool { return m.ballot != nil && m.ballot.unsaved }

// countReply counts a reply to the current ballot and drops every other one.
func (m *Machine) countReply(message Message) {
	b := m.ballot
	if b == nil || !b.isAnsweredBy(message) {
		m.stale++

		return
	}
	again := Forever
	if message.Remaining != Endless && message.Remaining >= 0 && message.Remaining <= longestLease*2 {
		again = m.now.Add(message.Remaining)
	}
	b.answers[message.From] = ballotReply{refusal: message.Refusal, retryAt: again}
	m.noteLongPromise(message, again)
	m.raiseViceBound(message.ViceBound)
	if message.Refusal != RefusalNone {
		m.highestRefusedTerm = max(m.highestRefusedTerm, message.MasterTerm)
	}
	if m.hasNewerRecord(message) {
		m.abandonBallot(string(message.From) + " has a newer record of the voters")
		m.storeRecord(message, Identity{})

		return
	}
	if b.isPreVote && message.Refusal == RefusalPromised && again != Forever {
		// The silent node usually is the failed master, so try again as soon as this voter is free.
		b.until = min(b.until, max(again, m.now.Add(time.Millisecond)))
		b.endsEarly = true
	}
	m.decideBallot()
}

// isAnsweredBy reports whether the reply belongs to this ballot. A pre-vote or a vote of an earlier one binds its voter to nothing.
func (b *ballot) isAnsweredBy(reply Message) bool {
	return b.round == reply.Round && b.term == reply.Term && b.isPreVote == (reply.Kind == KindPreVoteReply)
}

// decideBallot ends a ballot that is won or can no longer be won.
func (m *Machine) decideBallot() {
	b := m.ballot
	refused := 0
	for _, v := range m.state.Record.Voters { // a voter whose disk is lost refuses, too
		if b.answers[v.Node].refusal != RefusalNone {
			refused += v.Votes
		}
	}
	switch won := m.isElectorate(b.isGranted); {
	case won && b.isPreVote && m.awaitsLastMaster():
	case won && b.isPreVote && m.hasOutdatedPreVotes():
		m.hasWaited = true
		m.preVote(&ballot{isCaretaker: b.isCaretaker})
	case won && b.isPreVote:
		m.campaign(&ballot{term: b.term, isCaretaker: b.isCaretaker})
	case won:
		m.elected()
	case !m.isQuorum(m.allVotes() - refused), m.isSplit():
		m.loseBallot("refused: " + m.refusals())
	}
}

// hasOutdatedPreVotes reports whether a rival may have got the pre-votes while this node waited. Both would then split the votes.
func (m *Machine) hasOutdatedPreVotes() bool {
	return m.mayHaveRival() && m.now >= m.ballot.until && !m.hasWaited
}

// isSplit reports whether another candidate has votes of this term, and only silent voters could still decide the ballot. With slow
// disks, waiting for them would take seconds.
func (m *Machine) isSplit() bool {
	b := m.ballot
	hasRival := false
	for _, answer := range b.answers {
		hasRival = hasRival || answer.refusal == RefusalVoted
	}
	mayGrant := func(id NodeID) bool { return m.isPresent(id) && b.answers[id].refusal == RefusalNone }

	return hasRival && !b.isPreVote && !m.isElectorate(mayGrant)
}

// isGranted reports whether the node has voted for this one.
func (b *ballot) isGranted(id NodeID) bool {
	answer, there := b.answers[id]

	return there && answer.refusal == RefusalNone
}

// refusals lists the rejections of a lost ballot for the log.
func (m *Machine) refusals() string {
	var refused []string
	for _, node := range m.config.Nodes {
		if refusal := m.ballot.answers[node.ID].refusal; refusal != RefusalNone {
			refused = append(refused, string(node.ID)+" "+refusal.String())
		}
	}

	return strings.Join(refused, ", ")
}

// loseBallot ends a ballot and sets the time of the next one: when enough of the voters are free, or after
// a delay that depends on the rank.
func (m *Machine) loseBallot(why string) {
	pause := m.now.Add(m.ballotTimeout() + time.Duration(m.rank())*m.config.Stagger)
	if free := m.votersFreeAt(); free < m.now.Add(2*m.config.Lease) {
		pause = max(free, m.now.Add(time.Millisecond)).Add(time.Duration(m.rank()+m.splitRank()) * m.config.Stagger)
		m.splits++
	}
	m.noMasterReason = "no majority: " + why
	m.abandonBallot(why)
	m.waitUntil = pause
}

// votersFreeAt returns when enough of the voters that have answered are free to vote for this node, or Forever.
func (m *Machine) votersFreeAt() Instant {
	answers := m.ballot.answers
	free := Forever
	for _, last := range answers {
		isFree := func(id NodeID) bool {
			answer, there := answers[id]

			return there && answer.retryAt <= last.retryAt
		}
		if last.retryAt < free && m.isElectorate(isFree) {
			free = last.retryAt
		}
	}

	return free
}

// splitRank returns an additional rank after several lost pre-votes. It differs between nodes and attempts.
// Otherwise candidates that know different vices could prevent each other from winning forever. It takes both
// steps of SplitMix64: by a single product, two nodes could get equal ranks in every attempt.
func (m *Machine) splitRank() int {
	if m.splits < 2 {
		return 0 // voters that were still bound to the last master
	}
	mixed := uint64(m.state.Voter) ^ uint64(m.round)
	mixed = (mixed ^ mixed>>30) * 0xbf58476d1ce4e5b9
	mixed = (mixed ^ mixed>>27) * 0x94d049bb133111eb

	return int(mixed >> 61)
}

// abandonBallot ends a ballot. It releases the votes of a campaign and ignores later ones, so this node
// never acts in that term.
func (m *Machine) abandonBallot(why string) {
	b := m.ballot
	if b == nil {
		return
	}
	m.ballot = nil
	if b.isPreVote {
		return
	}
	m.note(TopicElected, "this node is not elected in term %d: %s", b.term, why)
	m.endOwnPromise()
	m.sendRelease(b.term, "", m.mayVote)
}

// yieldTo delays this node, so that the named successor is elected first. That node may need a save before it asks for votes.
func (m *Machine) yieldTo(target NodeID) {
	if target != "" && target != m.config.Self {
		m.lastVice = target
		m.waitUntil = m.now.Add(2*m.config.Stagger + m.config.CeaseAfter/2)
	}
}
