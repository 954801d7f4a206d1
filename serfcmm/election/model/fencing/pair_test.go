package fencing

// Two nodes, rules 2 to 7. A master has two votes of three, so its lease has no end. The successor may fence at
// any time: safety does not depend on the master's silence.

type pairRecord struct {
	number
	master, successor id
	// alone reports that master can be elected without the other node: that one is out, or a third is in.
	alone bool
}

type pairNode struct {
	record   pairRecord // on disk
	term     uint8      // on disk
	isOff    bool
	isMaster bool
	hasVote  bool // the other's vote is on its way
	// hasAnswered reports an answer from which a right may count. hasGranted is the master's timer of that right.
	hasAnswered, hasRight, hasGranted bool
	// isFencing and isConfirmed describe the attempt. hadSuccess is the result that its unit still shows.
	isFencing, isConfirmed, hadSuccess bool
	// isReportedOff is the answer of a device to the master that the other node is off, which it has not read yet.
	isReportedOff bool
	// offPending is a power-off of this node that its device has accepted.
	offPending bool
	// isStale is for the check: the other node has served for a whole window, or committed a write, without this one.
	isStale bool
}

type pairMessage struct {
	to     id
	record pairRecord
	// A renewal extends the right, withdraws it, or does neither. An answer counts only if it follows a withdrawal.
	isAnswer, grants, withdraws bool
}

//nolint:recvcheck // the search calls moves and check on a copy
type pair struct {
	nodes      [3]pairNode
	late       pairMessage
	newestTerm uint8
	isPaused   bool
	broken     violation
}

const takeoverStep = "$1 takes over as the only voter"

func newPair() pair {
	record := pairRecord{number: number{1, 1}, master: nodeA, successor: nodeB}

	return pair{newestTerm: 1, nodes: [3]pairNode{
		nodeA: {record: record, term: 1, isMaster: true, hasGranted: true},
		nodeB: {record: record, term: 1, hasRight: true},
	}}
}

func (s pair) check() violation {
	a, b := s.nodes[nodeA], s.nodes[nodeB]
	switch {
	case a.isMaster && b.isMaster:
		return twoMasters
	case a.isFencing && b.isFencing:
		return bothFence
	case s.isPaused && (a.isFencing || b.isFencing):
		return pauseBroken
	}

	return s.broken
}

// endRight ends the right of a node, its attempt, and what could extend the right.
func (s *pair) endRight(i id) {
	n := &s.nodes[i]
	n.hasRight, n.hasAnswered, n.isFencing, n.isConfirmed = false, false, false, false
	s.late.grants = s.late.grants && s.late.to != i
}

func (s *pair) powerOff(c *setup, i id) {
	n := s.nodes[i]
	s.endRight(i)
	s.nodes[i] = pairNode{
		record: n.record, term: n.term, isOff: true, offPending: n.offPending, isStale: n.isStale,
		hasRight: n.hasRight && c.flaw == savedRight,
	}
}

func (s *pair) lead(i id, term uint8, alone bool) {
	if term <= s.newestTerm {
		s.broken = termFalls
	}
	n := &s.nodes[i]
	if n.isFencing, n.isConfirmed = false, false; alone { // otherwise the right stays until the record names another successor
		s.endRight(i)
	}
	n.record = pairRecord{number: number{term, 1}, master: i, successor: n.record.successor, alone: alone}
	n.term, n.isMaster, n.hasVote, n.hasGranted, n.isStale, s.newestTerm = term, true, false, false, false, term
}

// pairMove offers a move if its condition holds. change gets the next state, the node and the other node.
type pairMove func(possible bool, text string, change func(t *pair, n, o *pairNode))

func (s pair) moves(c *setup, emit func(pair, step)) {
	var t pair
	for i := nodeA; i <= nodeB; i++ {
		j := nodeA + nodeB - i
		move := func(possible bool, text string, change func(t *pair, n, o *pairNode)) {
			if possible {
				t = s
				change(&t, &t.nodes[i], &t.nodes[j])
				if t.isIgnored(t.late) {
					t.late = pairMessage{}
				}
				emit(t, step{text, i, j})
			}
		}
		s.faults(c, i, j, move)
		if !s.nodes[i].isOff {
			s.elections(c, i, j, move)
			s.fencing(c, i, j, move)
			s.deliveries(i, move)
		}
		if s.nodes[i].isMaster {
			s.mastership(c, i, j, move)
		}
	}
}

func (s *pair) faults(c *setup, i, j id, move pairMove) {
	n := s.nodes[i]
	move(n.offPending, "the power-off reaches $1", func(t *pair, n, _ *pairNode) { n.offPending = false; t.powerOff(c, i) })
	move(!n.isOff, "$1 loses power", func(t *pair, _, _ *pairNode) { t.powerOff(c, i) })
	move(n.isOff, "$1 boots", func(_ *pair, n, _ *pairNode) { n.isOff = false })
	move(!n.isOff, "the agent of $1 restarts", func(t *pair, n, _ *pairNode) {
		n.hasVote, n.isFencing, n.isConfirmed = false, false, n.hadSuccess && n.hasRight
		n.hasGranted = n.isMaster && !n.record.alone && n.record.successor == j && c.flaw != restartForgets
		t.dropAnswer(i)
	})
	move(true, "a window passes in which $1 does not hear $2", func(t *pair, n, o *pairNode) {
		n.hasGranted, o.isStale = false, o.isStale || n.isMaster
		if c.flaw != endlessRight && !o.isOff {
			t.endRight(j)
		}
	})
}

func (s *pair) elections(c *setup, i, j id, move pairMove) {
	n, o := s.nodes[i], s.nodes[j]
	if n.isMaster {
		return
	}
	term := max(n.term, o.term) + 1
	mayVote := !o.isOff && !o.isMaster && !n.record.before(o.record.number)
	move(mayVote && !n.record.alone && term <= c.terms, "$2 votes for $1", func(t *pair, n, o *pairNode) {
		n.term, o.term, n.hasVote, o.hasVote = term, term, true, false
		if c.flaw != voteKeepsRight {
			t.endRight(j)
		}
	})
	move(n.hasVote, "$1 is elected", func(t *pair, n, _ *pairNode) { t.lead(i, n.term, false) })
	move(n.record.alone && n.record.master == i && n.term < c.terms, "$1 is elected without $2",
		func(t *pair, n, _ *pairNode) { t.lead(i, n.term+1, true) })
	hasTwoVotes := !n.record.alone && n.record.master == i && n.term == n.record.term && n.term < c.terms
	move(hasTwoVotes && (n.record.successor != j || c.flaw == voteForThird), "$1 is elected with the help of a node without a vote",
		func(t *pair, n, _ *pairNode) { t.lead(i, n.term+1, false) })
}

func (s *pair) fencing(c *setup, i, j id, move pairMove) {
	n := s.nodes[i]
	may := n.hasRight && !n.isMaster || !s.isPaused && (c.flaw == masterFences && n.isMaster || c.flaw == anybodyFences && !n.isMaster)
	move(may && !n.isFencing, "$1 requests the power-off of $2", func(_ *pair, n, o *pairNode) { n.isFencing, o.offPending = true, true })
	move(n.isFencing && s.nodes[j].isOff, "the device confirms that $2 is off", func(_ *pair, n, _ *pairNode) {
		n.isConfirmed, n.hadSuccess = true, c.flaw == oldResult
	})
	move(n.isFencing, "the attempt of $1 fails or is canceled", func(_ *pair, n, _ *pairNode) {
		n.isFencing, n.isConfirmed = false, c.flaw == silenceIsOff
	})
	move(n.isConfirmed && !n.isMaster && n.term < c.terms, takeoverStep, func(t *pair, n, _ *pairNode) {
		if n.isStale {
			t.broken = staleMaster
		}
		t.lead(i, n.term+1, true)
	})
}

func (s *pair) mastership(c *setup, i, j id, move pairMove) {
	n := s.nodes[i]
	mayWrite, isFree := n.record.version < c.versions, !n.hasGranted
	name := func(successor id) func(t *pair, n, _ *pairNode) {
		return func(t *pair, n, _ *pairNode) {
			n.record.version, n.record.successor = n.record.version+1, successor
			t.endRight(i)
		}
	}
	move(true, "$1 releases its term", func(_ *pair, n, _ *pairNode) { n.isMaster, n.hasGranted, n.isReportedOff = false, false, false })
	move(mayWrite && !n.record.alone && n.record.successor != j, "$1 names $2 as successor", name(j))
	move(mayWrite && n.record.successor != nobody && (isFree || c.flaw == replaceAtOnce), "$1 names no successor", name(nobody))
	move(mayWrite && (n.record.alone || n.record.successor == nobody || c.flaw == changeAtOnce), "$1 changes the voters",
		func(_ *pair, n, _ *pairNode) { n.record.version, n.record.alone = n.record.version+1, !n.record.alone })
	move(isFree || c.flaw == commitAtOnce, "$1 commits a write without $2", func(_ *pair, _, o *pairNode) {
		o.isStale, o.hasAnswered = true, false
	})
	move(isFree || c.flaw == pauseAtOnce, "$1 confirms a pause", func(t *pair, _, _ *pairNode) { t.isPaused = true; t.endRight(i) })
	move(s.nodes[j].isOff, "an operator tells $1 that $2 is off", func(_ *pair, n, _ *pairNode) { n.hasGranted = false })
	move(s.nodes[j].isOff && n.hasGranted, "a device reports to $1 that $2 is off", func(_ *pair, n, _ *pairNode) { n.isReportedOff = true })
	move(n.isReportedOff, "$1 reads that report", func(_ *pair, n, _ *pairNode) { n.hasGranted, n.isReportedOff = false, false })
	move(s.isPaused, "$1 resumes", func(t *pair, _, _ *pairNode) { t.isPaused = false })
	s.renewals(c, i, j, move)
}

func (s *pair) renewals(c *setup, i, j id, move pairMove) {
	record := s.nodes[i].record
	plain, withdrawing := pairMessage{to: j, record: record}, pairMessage{to: j, record: record, withdraws: true}
	move(true, "a renewal of $1 is delayed", func(t *pair, _, _ *pairNode) { t.late = plain })
	move(true, "$2 receives a renewal", func(t *pair, _, _ *pairNode) { t.receive(plain) })
	move(true, "a withdrawal of $1 is delayed", func(t *pair, _, _ *pairNode) { t.late = withdrawing })
	move(true, "$2 answers a withdrawal", func(t *pair, _, _ *pairNode) { t.receive(t.receive(withdrawing)) })
	move(true, "$2 answers a withdrawal; that is delayed", func(t *pair, _, _ *pairNode) { t.late = t.receive(withdrawing) })
	granting := pairMessage{to: j, record: record, grants: true}
	grant := func(t *pair, n, o *pairNode) {
		n.hasGranted, o.isStale, t.late.withdraws = true, false, false // the answer to an earlier round no longer counts
		n.isReportedOff = n.isReportedOff && c.flaw == oldReport
		t.dropAnswer(i)
	}
	mayGrant := record.successor == j && !record.alone && s.nodes[j].hasAnswered && !s.isPaused
	move(mayGrant, "$1 extends the right", func(t *pair, n, o *pairNode) { grant(t, n, o); t.receive(granting) })
	move(mayGrant, "$1 extends the right; that is delayed", func(t *pair, n, o *pairNode) { grant(t, n, o); t.late = granting })
}

// dropAnswer forgets a late answer to the node, which has ended the round or the process that it belongs to.
func (s *pair) dropAnswer(i id) {
	if s.late.to == i && s.late.isAnswer {
		s.late = pairMessage{}
	}
}

func (s *pair) deliveries(i id, move pairMove) {
	move(s.late.to == i, "$1 receives the late message", func(t *pair, _, _ *pairNode) { t.receive(s.late) })
	move(s.late.to == i, "$1 receives the late message; its answer is delayed", func(t *pair, _, _ *pairNode) { t.late = t.receive(s.late) })
}

// isIgnored reports whether a message has no effect, now or later.
func (s *pair) isIgnored(m pairMessage) bool {
	n := &s.nodes[m.to]

	return m.to == nobody || !m.isAnswer && m.record.before(n.record.number) || m.isAnswer && (!n.isMaster || m.record.term != n.record.term)
}

// receive applies a message and returns the answer, if there is one.
func (s *pair) receive(m pairMessage) pairMessage {
	n := &s.nodes[m.to]
	if n.isOff || s.isIgnored(m) {
		return pairMessage{}
	}
	if m.isAnswer {
		n.hasGranted = false

		return pairMessage{}
	}
	if m.withdraws || m.record.successor != m.to {
		s.endRight(m.to)
	}
	n.record, n.term, n.isMaster, n.hasVote = m.record, max(n.term, m.record.term), false, false
	n.hasAnswered, n.hasRight, n.isFencing, n.isConfirmed = true, n.hasRight || m.grants, false, false
	if !m.withdraws {
		return pairMessage{}
	}

	return pairMessage{to: m.record.master, record: m.record, isAnswer: true}
}
