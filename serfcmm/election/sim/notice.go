package sim

import (
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// This file detects the rare states. It also records the last message of each node, which the invariants need.

// lastMessage is the content of the newest message of a node, received at the reading at. true is the true time of the last one.
type lastMessage struct {
	standing election.Readiness
	fresh    bool
	// hasRegister reports that its release can store a value.
	hasRegister bool
	// isStuck reports that one of its messages to this process has asked for a power-off.
	isStuck bool
	voter   election.VoterID
	hash    string
	serial  uint64
	at      election.Instant
	true    int64
}

func (w *simulation) noteStart(n *node, options election.Options) {
	n.releaseHeard = 0
	n.resumedUntil = 0
	if until := n.machine.Lease().Until; options.Lease.Term != 0 && until != election.Forever {
		n.resumedUntil = until
	}
	n.heard = [MaxNodes]lastMessage{}
	switch {
	case options.Lease.Term != 0 && options.Now >= options.Lease.Until:
		w.rare.met(RareRecordOver)
	case options.Lease.Term != 0:
		w.rare.met(RareRoleKept)
	}
	if options.Lease.Term != 0 && options.Now < options.Lease.Until && n.stopped != 0 && w.t-n.stopped > int64(w.plan.Lease) {
		w.rare.met(RareGraceKept)
	}
	n.mustReleaseOldTerms = options.Lease.Term == 0
}

// noteReceived records a message before the machine handles it.
func (w *simulation) noteReceived(n *node, l *packet) {
	m := &l.message
	if n.left || !n.knows(l.from) {
		return
	}
	w.noteSender(n, l)
	if l.sent < w.nodes[l.from].startedAt {
		w.rare.met(RareReplayEarlierProcess)
	}
	switch m.Kind {
	case election.KindVoteReply:
		if m.Refusal == election.RefusalNone && n.openCampaign != m.Term && n.newestCampaign > m.Term {
			w.rare.met(RareLateVote)
		}
	case election.KindPromise:
		if n.acted && n.told && m.Refusal == election.RefusalNone && m.Term == n.term {
			w.rare.met(RareTooLate)
		}
	case election.KindRelease:
		n.releaseHeard = m.Term
	case election.KindRenew:
		w.noteShorterPromise(n, l)
	case election.KindUnknown, election.KindPreVote, election.KindPreVoteReply, election.KindVote, election.KindProbe, election.KindReport:
	}
}

// noteSender records what a message says about its sender. A late one of another voter is no sign of life.
func (w *simulation) noteSender(n *node, l *packet) {
	m := &l.message
	h := &n.heard[l.from]
	now := n.clock.read(w.t)
	isNewest := m.Serial > h.serial || now.Sub(h.at) > n.loaded.Lease
	hasVoter := m.Voter != 0
	if isNewest {
		h.standing = m.Readiness
		h.hash = m.Hash
		h.serial = m.Serial
		h.at = now
		h.hasRegister = m.Features != 0
	}
	if isNewest && hasVoter {
		h.voter = m.Voter
	}
	h.isStuck = h.isStuck || m.Resignation == election.ResignsStuck
	h.fresh = m.Unproven || m.Cluster != 0 && n.mem.Cluster != 0 && m.Cluster != n.mem.Cluster
	silent := w.t - h.true
	if !hasVoter || m.Voter == h.voter {
		h.true = w.t
	}
	if n.namedVice == m.From && (!w.couldBeVice(n, int(l.from)) || silent >= viceSilence(n.loaded.Lease)) {
		n.namedAt = 0 // the vice may be replaced
	}
}

// noteShorterPromise records that the master no longer relies on a longer promise, even if the answer is never sent. A
// node ignores late messages of an earlier cluster.
func (w *simulation) noteShorterPromise(n *node, l *packet) {
	m := &l.message
	if m.Cluster != 0 && n.mem.Cluster != 0 && m.Cluster != n.mem.Cluster {
		return
	}
	if p := &w.truth.voters[n.voter].promises[l.from]; m.Released == m.Term && m.Term == p.term && m.Round > p.made {
		p.until = min(p.until, end(w.t, int64(m.Lease)))
	}
}

// noteSent records a message that a node sends.
func (w *simulation) noteSent(n *node, m *election.Message) {
	switch m.Kind {
	case election.KindVoteReply, election.KindPreVoteReply, election.KindPromise:
		w.noteAnswer(n, m)
	case election.KindVote:
		w.noteCampaign(n, m)
	case election.KindRelease:
		w.noteRelease(n, m)
	case election.KindRenew:
		if n.drifting {
			w.rare.met(RareDriftMaster)
		}
		n.openCampaign = 0
	case election.KindUnknown, election.KindPreVote, election.KindProbe, election.KindReport:
	}
}

func (w *simulation) noteAnswer(n *node, m *election.Message) {
	if row, known := refusalRow(m.Refusal); known {
		w.rare.met(row)
		if m.Refusal == election.RefusalRecord && m.Remaining > 0 && m.Remaining != election.Endless {
			w.rare.met(RareOlderValue)
		}
		if m.Refusal == election.RefusalPromised && w.t-n.resumedAt < int64(w.plan.Lease) && n.promisedAt < n.resumedAt &&
			n.saved != nil && n.saved.Promised.Node != n.id {
			w.rare.met(RareRestartWaits)
		}

		return
	}
	if m.Refusal != election.RefusalNone || m.Kind == election.KindPreVoteReply {
		return
	}
	if m.Kind == election.KindPromise {
		w.notePromise(n, m)
	} else {
		w.noteVote(n, m)
	}
	n.promisedAt = w.t
}

func (w *simulation) notePromise(n *node, m *election.Message) {
	if n.saved != nil && n.saved.Term > m.Term {
		w.rare.met(RareOldTermRenewed)
	}
	if n.promisedAt < n.resumedAt && n.resumedAt > int64(w.plan.Lease) {
		w.rare.met(RarePromisedRenewed)
	}
	if n.promisedAt != 0 && w.t-n.promisedAt > 2*int64(w.plan.Lease) {
		w.rare.met(RareLateVoter)
	}
}

func (w *simulation) noteVote(n *node, m *election.Message) {
	for other := range w.nodes {
		p := &w.truth.voters[n.voter].promises[other]
		if w.nodes[other].id == m.To || p.term == 0 {
			continue
		}
		t := w.truth.of(n.founding, p.term)
		if t.holder != other {
			continue
		}
		if t.released>>other&1 == 0 && p.until <= w.t {
			w.rare.met(RareVoteAfterLease)
		}
		if n.question != nil && n.question.message.Released == p.term && n.releaseHeard != p.term && p.until > w.t {
			w.rare.met(RareReleasedByCandidate)
		}
	}
}

func refusalRow(refusal election.Refusal) (RareState, bool) {
	switch refusal {
	case election.RefusalPromised:
		return RareRefusedPromised, true
	case election.RefusalTerm:
		return RareRefusedTerm, true
	case election.RefusalVoted:
		return RareRefusedVoted, true
	case election.RefusalUnproven:
		return RareRefusedUnproven, true
	case election.RefusalServing:
		return RareRefusedServing, true
	case election.RefusalRecord:
		return RareRefusedRecord, true
	case election.RefusalNone, election.RefusalHash, election.RefusalCandidate, election.RefusalAway, election.RefusalUnsaved:
	}

	return 0, false
}

// noteCampaign records a request for votes.
func (w *simulation) noteCampaign(n *node, m *election.Message) {
	n.openCampaign = m.Term
	n.newestCampaign = m.Term
	t := w.truth.of(n.founding, m.Term)
	t.candidates |= 1 << n.index
	if ones(t.candidates) > 1 && t.holder < 0 {
		w.rare.met(RareSplitVote)
	}
	for i := range w.nodes {
		if other := &w.nodes[i]; other != n && other.machine != nil && other.openCampaign != 0 {
			w.rare.met(RareTwoCandidates)
		}
	}
}

func (w *simulation) noteRelease(n *node, m *election.Message) {
	if n.mustReleaseOldTerms && m.Term <= n.term {
		n.mustReleaseOldTerms = false
		w.rare.met(RareReleaseAfterRestart)
	}
	if n.openCampaign == m.Term {
		n.openCampaign = 0
	} else if m.Target == "" && n.term == m.Term {
		w.rare.met(RareReleasedWithoutTarget)
	}
}

// noteElected records the start of a mastership in a term without a master.
func (w *simulation) noteElected(n *node, term election.Term) {
	n.openCampaign = 0
	if !n.mayVote(&n.mem.Record) {
		w.rare.met(RareNonVoterElected)
	}
	newest := w.truth.foundings[n.founding].newest
	last := w.truth.of(n.founding, newest)
	if last.holder < 0 || last.holder == n.index {
		return
	}
	switch old := &w.nodes[last.holder]; {
	case last.released>>last.holder&1 == 1 && old.target == n.id && term == newest+1:
		w.rare.met(RareHandedOver)
	case last.released>>last.holder&1 == 0 && w.vice == n.index:
		w.rare.met(RareViceElected)
	case last.released>>last.holder&1 == 0:
		w.rare.met(RareOtherElected)
	}
}

// recordMaster records that a node acts as master from now on.
func (w *simulation) recordMaster(n *node) {
	if w.truth.previousMaster < 0 || w.truth.previousMaster == n.index {
		return
	}
	old := &w.nodes[w.truth.previousMaster]
	if w.truth.of(old.leads, old.term).released>>old.index&1 == 1 {
		return
	}
	if gap := w.t - old.leaseEnd; gap >= 0 && gap*100 < int64(w.plan.Lease) {
		w.rare.met(RareTightBound)
	}
}

// noteViceLease records the extension of the lease of the vice, before it takes effect.
func (w *simulation) noteViceLease(n *node, next election.Lease) {
	switch {
	case w.viceHolder != n.index && w.viceHolder >= 0:
		w.rare.met(RareViceLeaseMoved)
	case n.viceTerm != next.Term && n.clock.read(w.t) < n.viceEnd:
		w.rare.met(RareViceLeaseKept)
	}
	n.viceTerm = next.Term
}

// viceNamed records the vice that the newest master has named.
func (w *simulation) viceNamed(n *node, vice election.NodeID) {
	if vice != n.namedVice {
		if i := w.index(n.namedVice); i >= 0 && vice == "" && w.couldBeVice(n, i) && n.heard[i].standing.Faults > 0 {
			w.rare.met(RareUnfitVice)
		}
		w.checkPausedVice(n, vice)
		w.checkViceReplaced(n, vice)
		n.namedAt = w.t
		n.viceSince = w.t
	}
	w.vice = w.index(vice)
	n.namedVice = vice
}

// noteRecord records a change of the record by its master.
func (w *simulation) noteRecord(n *node, before, after *election.Record) {
	switch {
	case len(after.Voters) > len(before.Voters):
		w.rare.met(RareVoterAdded)
	case len(after.Voters) < len(before.Voters):
		w.rare.met(RareVoterRemoved)
		if n.removed != 0 {
			w.rare.met(RareRemovedByOperator)
		}
	case len(after.Voters) == 2 && after.Voters[0].Votes != after.Voters[1].Votes:
		w.rare.met(RareSecondVote)
	}
	if !n.mayVote(after) {
		w.rare.met(RareOwnVoteGone)
	}
}

// mayVote reports whether the node has a vote in the record.
func (n *node) mayVote(record *election.Record) bool {
	for _, v := range record.Voters {
		if v.ID == n.voter {
			return true
		}
	}

	return false
}

// noteLost records that a master ceases or has lost its lease.
func (w *simulation) noteLost(n *node) {
	deaf := 0
	mute := false
	for i := range w.nodes {
		if i != n.index && w.nodes[i].mayVote(&n.mem.Record) && w.net.cut[i][n.index] > 0 {
			deaf++
		}
		mute = mute || w.net.cut[n.index][i] > 0
	}
	if voters := len(n.mem.Record.Voters); !mute && 2*(voters-deaf) <= voters {
		w.rare.met(RareOneWay)
	}
}
