package fencing

// Three nodes with one vote each, rules 8 to 19, 22 and 23. A node that is off, or whose agent is stopped, makes no move. A
// power-off by a device or a person is a reboot. Services may run on for any time after the lease.

type trioRecord struct {
	number
	master, holder id
	holderTerm     uint8
	hasPause       bool // for master
}

// mastership is what a master knows. Each set has a bit for each other voter.
type mastership struct {
	isMaster    bool
	short, long uint8 // promises for a lease, and until the end of the pause
	isStored    bool  // a quorum has the present record
	waited      uint8 // ticks since the election
	hasWaived   bool  // the present pause, in memory
}

type trioNode struct {
	record   trioRecord // on disk, as are the next three
	term     uint8
	promised id
	isPaused bool // the time of the pause has not passed here
	mastership
	runs bool
	// promisedTerm is the term of a promise to A.
	promisedTerm uint8
	// ledTerm is the last term as holder, stoppedTerm the last one for which a proof exists anywhere.
	ledTerm, stoppedTerm uint8
	// resetIn is the rest of the watchdog's time. mayFeed reports that the guard has checked the lease and not fed yet.
	resetIn uint8
	mayFeed bool
}

// trioMessage is a renewal, or an answer if voter is set. Then short and long report which promises still last.
type trioMessage struct {
	record      trioRecord
	voter       id
	short, long bool
	// frees has a bit for each voter whose count a renewal ends: its master is not paused, and the voter has had no later one.
	frees uint8
}

//nolint:recvcheck // the search calls moves and check on a copy
type trio struct {
	nodes [4]trioNode
	late  trioMessage
	// confirmed is the record of the pause that the operator relies on, for the check.
	confirmed trioRecord
	// retiredTerm is the last term for which a retirement of A exists anywhere.
	retiredTerm uint8
	// stuckTerm is the last term for which A has resigned as stuck. That ends its pause, and nothing else.
	stuckTerm uint8
	broken    violation
}

const (
	promoteStep  = "$1 promotes"
	watchdogStep = "$1 has waited for the watchdog and names itself as holder"
	resumeStep   = "$1 resumes"
	retiredStep  = "$1 learns that A is retired, and ends the pause"
	stuckStep    = "$1 learns that A is stuck, and ends the pause"
)

// timeout returns the watchdog's timeout in ticks. The devices differ.
func timeout(i id) uint8 { return [...]uint8{nodeA: 2, nodeB: 1, nodeC: 1}[i] }

func newTrio(c *setup) trio {
	var s trio
	record := trioRecord{number: number{1, 1}, master: nodeA}
	if c.holder {
		record.holder, record.holderTerm = nodeA, 1
	}
	for i := nodeA; i <= nodeC; i++ {
		s.store(c, i, record, false)
	}
	a := &s.nodes[nodeA]
	a.mastership, a.runs, a.ledTerm = mastership{isMaster: true, short: 1 << nodeB, isStored: true}, c.holder, record.holderTerm
	s.nodes[nodeB].promise(c, nodeA, 1)

	return s
}

func (s trio) check() violation {
	for i, n := range s.nodes {
		for _, o := range s.nodes[:i] {
			if n.isMaster && o.isMaster {
				return twoMasters
			}
			if n.runs && o.runs {
				return twoRun
			}
		}
	}

	return s.broken
}

// settle ends masterships without a lease, notes proofs, and drops an answer that nobody would read.
func (s *trio) settle(c *setup) {
	for i := nodeA; i <= nodeC; i++ {
		n := &s.nodes[i]
		if n.isMaster && n.short|n.long == 0 {
			n.mastership = mastership{}
			if c.watchdog {
				n.resetIn, n.mayFeed = timeout(i), true
			}
		}
		if !n.isMaster && !n.runs {
			n.stoppedTerm, n.resetIn, n.mayFeed = n.ledTerm, 0, false
		}
	}
	if s.late.voter != nobody && !s.nodes[s.late.record.master].isMaster {
		s.late = trioMessage{}
	}
}

// store saves a record that is not older. Only a newer one can shorten a pause.
func (s *trio) store(c *setup, i id, record trioRecord, isPaused bool) {
	n := &s.nodes[i]
	if c.flaw == oldVoter && i == nodeC {
		record, isPaused = trioRecord{number: record.number, master: record.master}, false
	}
	n.isPaused = isPaused || n.isPaused && n.record == record
	n.record, n.term, n.short, n.long = record, max(n.term, record.term), 0, 0
}

// receive applies a renewal and returns the answer, if there is one.
func (s *trio) receive(c *setup, i id, m trioMessage) trioMessage {
	n := &s.nodes[i]
	if m.record.before(n.record.number) {
		n.isPaused = n.isPaused && (c.flaw != pauseUnordered || m.long)

		return trioMessage{}
	}
	if n.promised != nobody && n.promised != m.record.master && n.term > m.record.term {
		return trioMessage{}
	}
	s.store(c, i, m.record, m.long)
	n.promise(c, m.record.master, m.record.term)
	n.isPaused = n.isPaused && m.frees&(1<<i) == 0
	if c.flaw != lateWaiver {
		s.late.frees &^= 1 << i
	}
	m.voter, m.short, m.frees = i, true, 0

	return m
}

// count applies an answer.
func (s *trio) count(c *setup, m trioMessage) {
	n := &s.nodes[m.record.master]
	if !n.isMaster || n.record.term != m.record.term {
		return
	}
	if m.short {
		n.short |= 1 << m.voter
	}
	isPresent := m.record == n.record
	n.isStored = n.isStored || isPresent
	m.long = m.long && !n.hasWaived
	if m.long && (isPresent && n.isPaused || c.flaw == lateAnswer) {
		n.long |= 1 << m.voter
	}
	if m.long && isPresent && n.isPaused && !s.confirmed.hasPause {
		s.confirmed = n.record
	}
}

// nextVersion begins the next record of a master.
func (n *trioNode) nextVersion(c *setup) {
	n.record.version, n.isStored = n.record.version+1, false
	if c.flaw != resumeKeeps {
		n.long = 0
	}
}

// promise notes the term only if a retirement can ask for it, which saves states.
func (n *trioNode) promise(c *setup, to id, term uint8) {
	if n.promised != to {
		n.promised, n.promisedTerm = to, 0
	}
	if c.retire && to == nodeA {
		n.promisedTerm = max(n.promisedTerm, term)
	}
}

func (n *trioNode) supports(candidate id) bool {
	return !n.isMaster && !n.runs && (n.promised == nobody || n.promised == candidate) && (!n.isPaused || n.record.master == candidate)
}

// trioMove offers a move if its condition holds. change gets the next state and the node.
type trioMove func(possible bool, text string, change func(t *trio, n *trioNode))

func (s trio) moves(c *setup, emit func(trio, step)) {
	var t trio
	var i, j id
	move := func(possible bool, text string, change func(t *trio, n *trioNode)) {
		if possible {
			t = s
			change(&t, &t.nodes[i])
			t.settle(c)
			emit(t, step{text, i, j})
		}
	}
	move(c.watchdog, "a tick passes", func(t *trio, _ *trioNode) { t.tick() })
	for i = nodeA; i <= nodeC; i++ {
		j = nobody
		s.faults(c, i, move)
		s.holding(c, i, move)
		s.pausing(c, i, move)
		if c.retire && i == nodeA {
			s.retiring(c, move)
		} else if s.retiredTerm|s.stuckTerm != 0 {
			s.learning(c, i, move)
		}
		for j = nodeA; j <= nodeC; j++ {
			if i != j {
				s.elections(c, i, j, move)
				s.renewals(c, i, j, move)
			}
		}
	}
}

func (s *trio) tick() {
	for i := nodeA; i <= nodeC; i++ {
		n := &s.nodes[i]
		if n.resetIn > 0 {
			n.resetIn--
			n.runs = n.resetIn > 0
		}
		if n.isMaster && n.record.holderTerm != n.record.term {
			n.waited = min(n.waited+1, 2*timeout(n.record.holder))
		}
	}
}

func (s *trio) faults(c *setup, i id, move trioMove) {
	n := &s.nodes[i]
	move(true, "$1 reboots or stops its services", func(_ *trio, n *trioNode) {
		n.mastership, n.runs, n.isPaused = mastership{}, false, n.isPaused && c.flaw != pauseInMemory
	})
	move(n.promised != nobody, "the promise of $1 expires", func(t *trio, n *trioNode) {
		t.nodes[n.promised].short &^= 1 << i
		t.late.short, n.promised, n.promisedTerm = t.late.short && t.late.voter != i, nobody, 0
	})
	move(n.mayFeed, "the guard of $1 feeds late", func(_ *trio, n *trioNode) { n.resetIn, n.mayFeed = timeout(i), c.flaw == reopenFeeds })
}

func (s *trio) elections(c *setup, i, j id, move trioMove) {
	n, o := &s.nodes[i], &s.nodes[j]
	isOlder, term := n.record.before(o.record.number), max(n.term, o.term)+1
	move(isOlder && n.promised == nobody, "$1 takes the newer record of $2", func(t *trio, _ *trioNode) { t.store(c, i, o.record, o.isPaused) })
	if isOlder || term > c.terms || !n.supports(i) || !o.supports(i) {
		return
	}
	vote := func(t *trio, n *trioNode) { n.term, t.nodes[j].term = term, term; t.nodes[j].promise(c, i, term) }
	move(true, "the vote of $2 for $1 is lost", vote)
	move(true, "$1 is elected with the vote of $2", func(t *trio, n *trioNode) {
		vote(t, n)
		if t.confirmed.hasPause && t.confirmed.master != i {
			t.broken = pauseBroken
		}
		if c.flaw == lastMasterOnly {
			n.record.holder, n.record.holderTerm, n.ledTerm = n.record.master, n.record.term, term
		}
		n.isPaused = n.isPaused && c.flaw != electionEnds
		n.record.number, n.record.master, n.record.hasPause = number{term, 1}, i, n.isPaused
		n.mastership = mastership{isMaster: true, short: 1 << j}
	})
}

func (s *trio) renewals(c *setup, i, j id, move trioMove) {
	n := &s.nodes[i]
	exchange := func(m trioMessage, answered, unanswered, delayed string) {
		move(true, answered, func(t *trio, _ *trioNode) { t.count(c, t.receive(c, j, m)) })
		move(true, unanswered, func(t *trio, _ *trioNode) { t.receive(c, j, m) })
		move(true, delayed, func(t *trio, _ *trioNode) { t.late = t.receive(c, j, m) })
	}
	if n.isMaster {
		m := trioMessage{record: n.record, long: n.isPaused && !n.hasWaived}
		if n.record.hasPause && !m.long {
			m.frees = 1<<nodeA | 1<<nodeB | 1<<nodeC
		}
		exchange(m, "$2 answers a renewal of $1", "$2 receives a renewal of $1", "$2 answers $1; the answer is delayed")
		move(true, "a renewal of $1 is delayed", func(t *trio, _ *trioNode) { t.late = m })
	}
	if s.late.record.master == i && s.late.voter == nobody {
		exchange(s.late, "$2 answers the late renewal", "$2 receives the late renewal", "$2 answers the late renewal; the answer is delayed")
	}
	move(s.late.record.master == i && s.late.voter == j, "$1 receives the late answer of $2", func(t *trio, _ *trioNode) { t.count(c, s.late) })
}

func (s *trio) holding(c *setup, i id, move trioMove) {
	n := &s.nodes[i]
	if !c.holder || !n.isMaster {
		return
	}
	if n.record.holderTerm == n.record.term {
		move(!n.runs && (n.isStored || c.flaw == promoteAtOnce), promoteStep, func(_ *trio, n *trioNode) { n.runs = true })

		return
	}
	name := func(_ *trio, n *trioNode) {
		n.nextVersion(c)
		n.record.holder, n.record.holderTerm, n.ledTerm, n.waited = i, n.record.term, n.record.term, 0
	}
	stopped, wait := s.nodes[n.record.holder].stoppedTerm, 2*timeout(n.record.holder)
	if n.record.holder == nodeA {
		stopped = max(stopped, s.retiredTerm)
	}
	switch c.flaw {
	case singleTimeout:
		wait /= 2
	case ownTimeout:
		wait = 2 * timeout(i)
	}
	move(stopped >= n.record.holderTerm || c.flaw == proofOfAnyTerm && stopped > 0 || c.flaw == noProof, "$1 names itself as holder", name)
	move(c.watchdog && n.waited >= wait, watchdogStep, name)
}

func (s *trio) pausing(c *setup, i id, move trioMove) {
	n := &s.nodes[i]
	mayWrite := c.pause && n.isMaster && n.isStored && n.short != 0 && n.record.version < c.versions
	move(mayWrite && !n.record.hasPause, "$1 begins a pause", func(t *trio, n *trioNode) {
		n.nextVersion(c)
		n.record.hasPause, n.isPaused = true, true
		if c.flaw == pauseUnanswered {
			n.long, t.confirmed = n.short, n.record
		}
	})
	move(mayWrite && n.record.hasPause, resumeStep, func(t *trio, n *trioNode) {
		n.nextVersion(c)
		n.record.hasPause, n.isPaused, n.hasWaived, t.confirmed = false, false, false, trioRecord{}
	})
	move(n.isPaused, "the pause expires on $1", func(t *trio, n *trioNode) {
		n.isPaused, n.long = false, 0
		if master := &t.nodes[n.record.master]; master.record == n.record {
			master.long &^= 1 << i
		}
		t.late.long = t.late.long && t.late.voter != i
		if !n.record.before(t.confirmed.number) {
			t.confirmed = trioRecord{}
		}
	})
	move(c.flaw == releaseEnds && n.isPaused && !s.nodes[n.record.master].isMaster, "$1 learns of the release",
		func(_ *trio, n *trioNode) { n.isPaused = false })
}

// retiring lets A resign, or an operator name it. The retirement of another node would add states, and no new kind of history.
func (s *trio) retiring(c *setup, move trioMove) {
	n := &s.nodes[nodeA]
	hasOwnPause, hasStopped := n.isPaused && n.record.master == nodeA, !n.isMaster && (!n.runs || c.flaw == stuckIsRetired)
	resign := func(t *trio, n *trioNode) {
		if t.retiredTerm = max(t.retiredTerm, n.record.term); c.flaw == unsavedTerm {
			t.retiredTerm = n.term + 1
		}
	}
	giveUpPause := func(t *trio) {
		if t.confirmed.master == nodeA {
			t.confirmed = trioRecord{}
		}
	}
	move(hasStopped && (!hasOwnPause || c.flaw == pausedResigns), "A resigns", resign)
	move(hasStopped && hasOwnPause, "A waives its pause and resigns", func(t *trio, n *trioNode) { giveUpPause(t); resign(t, n) })
	move(c.pause && n.runs && (!n.isMaster || c.flaw == stuckMasterResigns), "A waives its pause and resigns as stuck",
		func(t *trio, n *trioNode) { giveUpPause(t); t.stuckTerm = max(t.stuckTerm, n.record.term) })
	move(n.isMaster && hasOwnPause && n.short != 0, "A waives its pause", func(t *trio, n *trioNode) {
		giveUpPause(t)
		n.hasWaived, n.long = true, 0
	})
	move(n.hasWaived, "the agent of A restarts", func(t *trio, n *trioNode) {
		if n.hasWaived = false; t.late.voter != nobody { // it answers a round of the last process
			t.late = trioMessage{}
		}
	})
	move(true, "A is off, as an operator or a device confirms", func(t *trio, n *trioNode) {
		giveUpPause(t)
		n.mastership, n.runs = mastership{}, false
		t.retiredTerm = max(n.record.term, t.nodes[nodeB].record.term, t.nodes[nodeC].record.term)
	})
}

// learning lets a node hear of the retirement at any later time, directly or from another node.
func (s *trio) learning(c *setup, i id, move trioMove) {
	n := &s.nodes[i]
	move(n.isPaused && n.record.master == nodeA && s.stuckTerm >= n.record.term, stuckStep, func(_ *trio, n *trioNode) { n.isPaused = false })
	if s.retiredTerm == 0 {
		return
	}
	move(n.promised == nodeA && (s.retiredTerm >= n.promisedTerm || c.flaw == laterPromise), "$1 learns that A is retired, and ends its promise",
		func(_ *trio, n *trioNode) { n.promised, n.promisedTerm = nobody, 0 })
	move(n.isPaused && n.record.master == nodeA && (s.retiredTerm >= n.record.term || c.flaw == laterPause), retiredStep,
		func(_ *trio, n *trioNode) { n.isPaused = false })
}
