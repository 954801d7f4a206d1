package sim

import (
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// checkSend checks a message that a node has sent in a step at the time at.
func (w *simulation) checkSend(n *node, to int, message *election.Message, at int64) {
	switch message.Kind {
	case election.KindVoteReply, election.KindPromise:
		if message.Refusal == election.RefusalNone {
			w.checkAnswer(n, to, message, at)
		}
	case election.KindVote:
		w.checkCandidate(n, message)
	case election.KindRenew:
		n.renewedAt = n.clock.read(at)
		w.viceNamed(n, message.Vice) // a ceasing master reports no vice in its role
		w.checkVice(n, message)
	case election.KindRelease:
		w.checkRelease(n, message)
	case election.KindReport:
		w.checkResignation(n, message)
	case election.KindUnknown, election.KindPreVote, election.KindPreVoteReply, election.KindProbe:
	}
	w.noteSent(n, message)
}

// checkAnswer checks P1, P2, I2, I7, I8 and R1 for a granted vote or a promise.
func (w *simulation) checkAnswer(n *node, to int, message *election.Message, at int64) {
	voting := message.Kind == election.KindVoteReply
	switch {
	case len(n.mem.Record.Voters) == 0:
		w.fail("P2", "%s answers %s and has no record", n.id, message.To)
	case voting && n.machine.MayAct(n.clock.read(at)):
		w.fail("P2", "%s votes for %s while it is the master itself", n.id, message.To)
	case n.told && voting:
		w.fail("P2", "%s votes for %s while services of its own mastership run", n.id, message.To)
	}
	question := w.requestOf(n, to, message)
	if question == nil {
		w.fail("send", "%s answers round %d of %s, which it has not received", n.id, message.Round, message.To)

		return
	}
	if question.hasOlderRecord {
		w.fail("R1", "%s answers %s, which has an older record than %v", n.id, message.To, n.mem.Record.RecordNumber)
	}
	remaining := question.lease - time.Duration(at-question.at)
	w.checkSaved(n, n.saved, message, remaining)
	if n.writing != nil {
		w.checkSaved(n, n.writing, message, remaining)
	}
	isFirst := !question.isAnswered
	question.isAnswered = true
	if !isFirst {
		return // it repeats the promise, with a newer record or value
	}
	w.checkDelay(n, question, at)
	w.checkBound(n, to, message, question.at)
	if voting {
		w.checkVote(n, to, message, question)
	}
	w.recordPromise(n, to, message, question)
}

// recordPromise records a promise, which counts from the receipt of its request.
func (w *simulation) recordPromise(n *node, to int, message *election.Message, question *request) {
	me := &w.truth.voters[n.voter]
	if message.Kind == election.KindPromise { // the election of this term ends the promises for all older ones
		me.voidOlderPromises(to, message.Term)
	}
	p := &me.promises[to]
	if p.term != message.Term && w.isVoid(p, to) {
		*p = promised{}
	}
	next := end(question.at, int64(question.lease))
	before := p.until
	isNewest := message.Term > p.term || message.Term == p.term && message.Round > p.made
	if !question.givesBack || !isNewest {
		next = max(next, before) // otherwise the master has shortened a longer promise
	}
	if isNewest {
		p.made = message.Round
	}
	p.until = next
	p.term = max(p.term, message.Term)
	if next < before {
		w.checkLeaseCovered(&w.nodes[to])
	}
}

// checkBound checks P1.
func (w *simulation) checkBound(n *node, to int, message *election.Message, at int64) {
	promises := &w.truth.voters[n.voter].promises
	for other := range w.nodes {
		p := &promises[other]
		if other == to || other == n.index || p.until <= at {
			continue
		}
		if message.Kind == election.KindPromise && p.term <= message.Term {
			continue // the election of that term ends the promises for all older ones
		}
		if master := w.index(n.mem.Master.Node); master >= 0 && master != other && n.mem.Record.Term > p.term {
			continue // the same, if a release has dropped the answer to that master while it waited for a save
		}
		if !w.isVoid(p, other) && !w.spoiled {
			w.fail("P1", "%s answers %s in term %d, and has promised %s in term %d until true time %v",
				n.id, name(to), message.Term, name(other), p.term, time.Duration(p.until))
		}
	}
}

// checkSaved checks I8 for a reply and a state that a crash may leave on disk. A promise may precede
// the record of its term, and reports the record and the value that are on disk.
func (w *simulation) checkSaved(n *node, d *election.State, message *election.Message, lease time.Duration) {
	hasEnded := message.Kind == election.KindVoteReply && lease <= 0 // its promise, while the vote waited for the disk
	switch {
	case d == nil:
		w.fail("I8", "%s answers %s without a state file", n.id, message.To)
	case hasEnded && d.Term > message.Term: // the term is over
	case !hasEnded && (d.Promised.Node != message.To || d.PromisedTerm < message.Term || d.PromiseLength < lease):
		w.fail("I8", "%s answers %s in term %d for %v, on disk is a promise to %q in term %d for %v",
			n.id, message.To, message.Term, lease, d.Promised.Node, d.PromisedTerm, d.PromiseLength)
	case message.Kind == election.KindVoteReply && (d.Term != message.Term || d.Vote.Node != message.To):
		w.fail("I8", "%s votes for %s in term %d, on disk is a vote for %q in term %d", n.id, message.To, message.Term, d.Vote.Node, d.Term)
	case message.Kind != election.KindPromise:
	case message.Stamp.Compare(d.Value.Stamp) > 0:
		w.fail("I8", "%s reports the value %v to %s, on disk is %v", n.id, message.Stamp, message.To, d.Value.Stamp)
	case d.Term < message.Term || message.Record.Compare(d.Record.RecordNumber) > 0:
		w.fail("I8", "%s promises %s in term %d with record %v, on disk is record %v",
			n.id, message.To, message.Term, message.Record, d.Record.RecordNumber)
	}
}

// checkVote checks I2 and I7 for a vote.
func (w *simulation) checkVote(n *node, to int, message *election.Message, q *request) {
	last := &w.truth.voters[n.voter].vote
	if message.Term < last.term || message.Term == last.term && last.to != to {
		w.fail("I2", "%s votes for %s in term %d after a vote for %s in term %d", n.id, message.To, message.Term, name(last.to), last.term)
	}
	last.term = message.Term
	last.to = to
	if q.hasOlderValue {
		w.fail("S4", "%s votes for %s, which has an older value than %v", n.id, message.To, n.mem.Value.Stamp)
	}
	w.truth.of(q.founding, message.Term).granted[to] |= 1 << n.voter
	if w.truth.of(q.founding, message.Term).caretakers>>to&1 == 0 && (w.plan.Eligible>>to&1 == 0 || !q.isQualified) {
		w.fail("I7", "%s votes for %s: eligible %v, qualified %v", n.id, message.To, w.plan.Eligible>>to&1 == 1, q.isQualified)
	}
}

// checkCandidate checks I8 and P1 for a candidate, which votes for itself.
func (w *simulation) checkCandidate(n *node, message *election.Message) {
	if d := n.saved; d == nil || d.Term != message.Term || d.Vote.Node != n.id {
		w.fail("I8", "%s is a candidate in term %d; on disk is %+v", n.id, message.Term, d)
	}
	if n.told {
		w.fail("P2", "%s is a candidate while services of its old mastership run", n.id)
	}
	if d := n.saved; d != nil && !d.Value.IsSameWrite(message.Stamp) {
		w.fail("I8", "%s is a candidate with the value %v; on disk is %v", n.id, message.Stamp, d.Value.Stamp)
	}
	if message.Caretaker {
		w.truth.of(n.founding, message.Term).caretakers |= 1 << n.index
		w.truth.of(n.founding, message.Term).caretakerVoters[n.index] = message.Voter
	}
	w.checkBound(n, n.index, message, w.t)
	last := &w.truth.voters[n.voter].vote
	if message.Term == last.term && last.to != n.index || message.Term < last.term {
		w.fail("I2", "%s votes for itself in term %d after a vote for %s in term %d", n.id, message.Term, name(last.to), last.term)
	}
	last.term = message.Term
	last.to = n.index
}
