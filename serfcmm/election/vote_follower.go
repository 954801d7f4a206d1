package election

import (
	"slices"
	"strconv"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/absence"
)

// follower is what a node knows about its master.
type follower struct {
	masterID NodeID // empty while no master is known
	vice     NodeID
	// mayLeaveNow reports that the master does not need this node, which is about to leave.
	mayLeaveNow    bool
	masterProgress Progress
	viceLease      viceLease
	lastRound      Round
	// knownUntil is when a silent master counts as lost.
	knownUntil Instant
	// viceDeadline ends the wait for a new master that may name this node as vice.
	viceDeadline Instant
	// lastVice is the vice of the last master. It is the first candidate, lastMaster the last one. A master
	// that has rebooted is a candidate in the order of the table.
	lastVice, lastMaster NodeID
	// formerVice is the newest vice that a master has named, which may be this node.
	formerVice NodeID
	// stoppingUntil is the time until which services of the mastership of stoppingTerm count as running, according to its master.
	stoppingUntil Instant
	stoppingTerm  Term
	// noMasterReason explains why no master is known.
	noMasterReason string
	// masterChanges are the times of the unplanned changes of master, the newest first.
	masterChanges []Instant
	// unplanned reports that the newest of them began the present mastership.
	unplanned  bool
	loggedHash string // the last different configuration of a master that was logged

	tableMaster tableMaster
}

// knowsMaster reports whether a master is known, which may be this node.
func (m *Machine) knowsMaster() bool { return m.masterID != "" }

// hasOtherMaster reports whether another node is known as master.
func (m *Machine) hasOtherMaster() bool { return m.knowsMaster() && !m.isMaster() }

// receive checks a message and handles it. It drops messages of unlisted nodes, for other nodes, or with
// impossible values.
func (m *Machine) receive(message Message) {
	sender := m.peers[message.From]
	switch {
	case sender == nil:
		m.dropMessage(message, "not in the node table")

		return
	case message.To != m.config.Self:
		m.dropMessage(message, "it is for "+strconv.Quote(string(message.To)))

		return
	case message.Kind == KindUnknown || message.Kind > KindReport:
		m.dropMessage(message, "unknown kind")

		return
	case max(message.Term, message.MasterTerm, message.Released, message.Record.Term) > max(m.state.Term, m.highestRefusedTerm)+maxTermAhead:
		m.dropMessage(message, "the term is too high")

		return
	case m.away, m.isFromDeafPeer(message, sender):
		return
	case m.mayBeFromDeafRival(message):
		m.renewNow()

		return
	}
	if message.IsVersion1 {
		m.dropVersion1(message)

		return
	}
	if message.Voter == m.state.Voter {
		m.dropMessage(message, "it has a copy of this node's voter state; stop its agent and remove there: /var/lib/cssc/vote.json")

		return
	}
	if !m.checkMarks(&message, sender) || !m.updateSender(sender, message) {
		m.stale++

		return
	}
	if sender.cluster != 0 {
		m.dropMessage(message, advice.OfOtherCluster)
		m.noteOtherCluster(message.From, message.Record.of(sender.cluster))
		if message.Kind == KindProbe {
			m.answerProbe(message)
		}

		return
	}
	m.noteRival(message, sender)
	m.dispatch(message, sender)
	if message.Kind != KindRenew { // whose answer must already have the stamp
		m.noteStamp(message)
	}
}

// updateSender applies what a message says about its sender, unless a newer one has already arrived. If none was newer for a
// lease, every message counts as new, because the sender may have restarted after its clock was set back. It returns
// false for a message of an earlier state file, which must not count as an answer of the current voter.
func (m *Machine) updateSender(sender *peer, message Message) bool {
	replaced := message.Voter != 0 && message.Voter != sender.voter
	if m.isNewestOf(sender, &message) {
		if message.Leaving != sender.leaving {
			m.renewNow() // it waits for the permission to leave
		}
		m.noteReplacement(&message, sender)
		sender.serial = message.Serial
		sender.readiness = message.Readiness
		sender.hash = message.Hash
		sender.leaving = message.Leaving
		sender.newestAt = m.now
		sender.isUnproven = message.Unproven
		sender.features = message.Features
		sender.record = message.Record
		sender.stamp = message.Stamp
		sender.isCommitted = message.Committed
		if replaced {
			m.replaceVoter(sender, message.sender())
		}
		sender.cluster = 0
		if message.Cluster != 0 && m.state.Cluster != 0 && message.Cluster != m.state.Cluster {
			sender.cluster = message.Cluster
		}
	} else if replaced {
		return false
	}
	sender.lastMessageAt = m.now
	sender.isOff = false
	m.absence.Hear(absence.Instant(m.now))

	return true
}

func (m *Machine) isNewestOf(sender *peer, message *Message) bool {
	return message.Serial > sender.serial || m.now.Sub(sender.newestAt) > m.config.Lease
}

// replaceVoter records that the node has another state file. Answers of the previous one no longer count.
func (m *Machine) replaceVoter(sender *peer, id Identity) {
	sender.voter = id.Voter
	sender.reportedAt = 0
	sender.hasRecord = false
	sender.term = 0
	sender.removed = false
	sender.resignation = ResignsNot
	sender.hasSeenMaster = false
	delete(m.answers, id.Node)
	if m.ballot != nil {
		delete(m.ballot.answers, id.Node)
	}
	m.nameVoter(id)
}

// maxTermAhead limits how far a received term may exceed the known ones, so that a faulty node cannot
// exhaust the numbers. A new node must accept the sum of all leaps of its cluster.
const maxTermAhead = Term(1) << 40

func (m *Machine) dispatch(message Message, sender *peer) {
	sender.update(message)
	m.noteNewerTerm(message)
	m.noteStopping(message, sender)
	m.noteEvidence(message, sender)
	switch message.Kind {
	case KindPreVote:
		m.handlePreVote(message)
	case KindVote:
		m.handleVote(message)
	case KindRenew:
		m.requestTerms(message.From)
		m.handleRenewal(message)
	case KindRelease:
		m.handleRelease(message)
	case KindProbe:
		m.leaveSharedTerm(message)
		m.requestTerms(message.From)
		if m.hasRecord() || !m.serving { // otherwise a cluster could be founded while the old mastership's services run
			m.answerProbe(message)
		}
		m.sendReleases(func(node Node) bool { return node.ID == message.From })
	case KindPreVoteReply, KindVoteReply:
		m.countReply(message)
	case KindPromise:
		m.recordPromise(message)
	case KindReport:
		m.noteReport(message)
		if message.Round > m.firstRound && message.Round <= m.round {
			sender.reportedAt = m.now
			sender.mustReport = false
			sender.hearsMasterUntil = m.now.Add(min(message.Remaining, 2*m.probeEvery()))
		}
	case KindUnknown:
	}
}

// requestTerms sends the next probe soon if a node without a record has received a message of a node that
// has not reported its term. The pause limits what two nodes send that cannot report to each other.
func (m *Machine) requestTerms(from NodeID) {
	if m.hasRecord() || m.hasReported(from) {
		return
	}
	m.peers[from].mustReport = true
	if !m.serving { // else setServing does it
		last := m.probedAt
		if m.isFounder() {
			last = m.peers[from].askedAt
		}
		m.probeAt = min(m.probeAt, max(m.now, last.Add(m.reportPause())))
	}
}

// reportPause is the time between two probes for the same missing report.
func (m *Machine) reportPause() time.Duration { return m.config.RenewEvery / 8 }

// update applies what a message says about the sender's state file. Record and term only rise, so a late
// message changes nothing.
func (p *peer) update(message Message) {
	p.hasRecord = p.hasRecord || !message.Unproven
	if message.Kind == KindReport || message.Kind == KindPreVoteReply || message.Kind == KindVoteReply {
		p.cannotSave = message.Refusal == RefusalUnsaved
	}
	if message.Kind == KindProbe || message.Kind == KindReport {
		p.term = max(p.term, message.Term)
		p.viceBound = max(p.viceBound, message.ViceBound)
		p.hasSeenMaster = p.hasSeenMaster || message.Master != ""
		p.master = message.Master
	}
}

// sendState completes and sends a probe or report, which contains the state of this node.
func (m *Machine) sendState(message Message, to NodeID) {
	message.To = to
	message.Term = m.state.Term
	message.ViceBound = m.state.ViceBound
	message.MasterTerm = m.state.Record.Term
	message.Master = m.state.Master.Node
	if m.isStopping() && message.Refusal == RefusalNone {
		message.Refusal = RefusalServing
	}
	m.send(message)
}

// followMaster applies the content of a renewal.
func (m *Machine) followMaster(message Message, isNew bool) {
	if isNew {
		m.awaitViceChoice()
		m.reason = "term " + termText(message.Term) + " of " + string(message.From)
	} else if !m.knowsMaster() {
		m.awaitViceChoice()
		m.reason = "renewal of " + string(message.From)
	}
	m.absence.Follow()
	m.saveMarks()
	m.endLettingGo()
	m.masterID = message.From
	m.vice = message.Vice
	m.lastMaster = message.From
	m.lastVice = message.Vice
	m.formerVice = message.Vice
	m.mayLeaveNow = message.MayLeave
	m.masterProgress = message.Progress
	m.lastRound = message.Round
	m.extendViceLease(message)
	m.followRight(message)
	if message.Released == message.Term { // the master no longer needs a longer promise
		m.knownUntil = 0
	}
	m.knownUntil = max(m.knownUntil, m.now.Add(m.config.promiseLength(message.Lease)))
	m.wasHandedTerm = false
	m.hasYielded = false
	m.hasWaited = false
	m.timeouts = 0
	m.splits = 0
	m.preVoted.changes = 0
	newestChange := Instant(0)
	if len(m.masterChanges) > 0 {
		newestChange = m.masterChanges[0].Add(m.config.Lease / 2) // ages arrive with different delays
	}
	m.masterChanges = m.masterChanges[:0]
	for _, age := range message.MasterChanges[:min(len(message.MasterChanges), MaxChanges)] {
		m.masterChanges = append(m.masterChanges, m.now-Instant(max(0, age)))
	}
	reportsNewLoss := len(m.masterChanges) > 0 && m.masterChanges[0] > newestChange
	m.unplanned = m.unplanned && !isNew || reportsNewLoss
	m.noteOverlap()
	if drift := message.Hash; drift != m.config.Hash && drift != m.loggedHash {
		m.note(TopicDrift, "the master %s has another configuration (%s, here %s): this node gets a role only after all others",
			message.From, drift, m.config.Hash)
	}
	m.loggedHash = message.Hash
}

// checkMasterTimeout ends the knowledge of a master that is silent.
func (m *Machine) checkMasterTimeout() {
	if m.hasOtherMaster() && m.now >= m.knownUntil {
		m.forgetMaster(string(m.masterID) + " is silent")
	}
}

// forgetMaster records that no master is known.
func (m *Machine) forgetMaster(why string) {
	m.masterID = ""
	m.vice = ""
	m.masterProgress = Progress{}
	m.lastRound = 0
	m.knownUntil = 0
	m.noMasterReason = why
	m.reason = why
	m.waitUntil = 0
	m.freeSince = m.now
	m.probeAt = m.now
}

// probe asks the nodes that may vote for their state while no master is known. Under a master it asks those that are not
// in the record, while that has a voter without a name.
func (m *Machine) probe() {
	if m.now < m.probeAt || m.knowsMaster() && !m.hasUnnamedVoter() && !m.isUnheardFor(m.masterID, 0) {
		return
	}
	m.probeAt = m.now.Add(m.probeEvery())
	m.probedAt = m.now
	round := m.nextRound()
	passes := m.votesOrEligible
	switch {
	case m.isFounder():
		passes = m.mustProbe
	case m.knowsMaster():
		passes = func(node Node) bool {
			isUnnamed := m.votesOrEligible(node) && m.state.Record.find(Identity{node.ID, m.peers[node.ID].voter}) < 0

			return isUnnamed || m.isUnheardFor(node.ID, 0)
		}
	case m.inquiryEnd() != 0, m.now < m.catchUpUntil: // both wait for the state of a node that is ahead, even if it has no vote
		rejecter := m.rejecter()
		passes = func(node Node) bool { return m.votesOrEligible(node) || m.knowsMore(node) || node.ID == rejecter }
	}
	m.eachNode(passes, func(id NodeID) { m.sendState(Message{Kind: KindProbe, Round: round}, id) })
}

// mustProbe decides whether the founder asks a node now. All nodes must report that they know no cluster, or a second cluster could be
// founded. Nodes that have reported are asked less often, because hundreds of repeated answers would keep delaying the missing one.
func (m *Machine) mustProbe(node Node) bool {
	p := m.peers[node.ID]
	switch next := p.askedAt.Add(m.reportPause()); {
	case p.askedAt == 0, m.now >= p.askedAt.Add(m.probeEvery()/2), p.mustReport && m.now >= next:
		p.mustReport = false
		p.askedAt = m.now

		return true
	case p.mustReport:
		m.probeAt = min(m.probeAt, next)
	}

	return false
}

// delayProbes delays the next probe during a handover, because its answers would delay the votes.
func (m *Machine) delayProbes() { m.probeAt = m.now.Add(m.config.RenewEvery) }

// hasUnnamedVoter reports whether the record has a voter of which this node does not know the name.
func (m *Machine) hasUnnamedVoter() bool {
	return slices.ContainsFunc(m.state.Record.Voters, func(v Voter) bool { return v.Node == "" })
}

func (m *Machine) probeEvery() time.Duration { return max(m.config.Lease/2, 100*time.Millisecond) }

// alive reports whether a message from the node has arrived within the given time.
func (m *Machine) alive(id NodeID, within time.Duration) bool {
	if id == m.config.Self {
		return true
	}
	p := m.peers[id]

	return p != nil && p.lastMessageAt != 0 && m.now.Sub(p.lastMessageAt) <= within
}

// isPresent reports whether the node answers the probes.
func (m *Machine) isPresent(id NodeID) bool { return m.alive(id, 2*m.probeEvery()) }

// reportRole determines the role and reports a change.
func (m *Machine) reportRole() {
	next := RoleDecided{Term: m.state.Record.Term, Master: m.masterID, Vice: m.vice, Reason: m.reason}
	self := m.config.Self
	switch {
	case m.isCaretaker:
	case m.ceasing, m.restoring:
		next.Lost = true
		next.Master = ""
		next.Vice = ""
	case m.isMaster():
		next.Role = RoleMaster
		next.Unplanned = m.unplanned
	case !m.knowsMaster():
	case m.vice == self && m.couldBeVice():
		next.Role = RoleVice
		next.Unplanned = m.unplanned
	default:
		next.Role = RoleFollower
		next.Provisional = m.isViceUndecided()
		next.Unplanned = m.unplanned
	}
	before := m.lastRole
	before.Reason = next.Reason
	if before != next {
		m.lastRole = next
		m.emit(next)
	}
	m.reportProgress()
}

func (m *Machine) couldBeVice() bool { return m.readiness.Qualified && m.self().Eligible }

// awaitViceChoice starts the time within which a master without a vice may name this node.
func (m *Machine) awaitViceChoice() { m.viceDeadline = m.now.Add(3 * m.config.RenewEvery) }

// isViceUndecided reports whether this node may still be named as vice before the end of its init.
func (m *Machine) isViceUndecided() bool {
	isOpen := m.vice == "" && m.now < m.viceDeadline

	return isOpen && m.couldBeVice() && !m.readiness.Up
}

func (m *Machine) reportProgress() {
	next := MasterProgressed{}
	if m.hasOtherMaster() {
		next = MasterProgressed{Master: m.masterID, Term: m.state.Record.Term, Progress: m.masterProgress}
	}
	if next != m.lastProgress && next.Master != "" {
		m.emit(next)
	}
	m.lastProgress = next
}

func termText(term Term) string { return strconv.FormatUint(uint64(term), 10) }
