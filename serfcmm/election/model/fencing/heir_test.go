package fencing

// Resignation and inheritance, rules 19 to 21, 40 and 41. A and B are the voters. C begins without a vote, but may be a witness or the master.
// The right is given and ended at once, since the pair has its timing. A node may resign whenever the rules allow it: a stop that
// fails only adds a power-off, and that is a reboot.

// votes has the votes of each node.
type votes [nodeD + 1]uint8

// nodes has a bit for each node.
type nodes uint8

func (s nodes) has(i id) bool { return s>>i&1 != 0 }

func (v votes) isQuorum(s nodes) bool {
	lead := 0
	for i, n := range v {
		if s.has(id(i)) {
			lead += int(n)
		} else {
			lead -= int(n)
		}
	}

	return lead > 0
}

func (v votes) voters() (s nodes) {
	for i, n := range v {
		s |= nodes(min(n, 1)) << i
	}

	return s
}

// steps returns the votes after each possible change. The master keeps a vote.
func (v votes) steps(master, last id) (next []votes) {
	for i := nodeA; i <= last; i++ {
		more, less := v, v
		if more[i]++; v[i] < 2 && (i == master || v[master] > 0) {
			next = append(next, more)
		}
		if less[i]--; v[i] > 0 && less[master] > 0 {
			next = append(next, less)
		}
	}

	return next
}

const bothVoters nodes = 1<<nodeA | 1<<nodeB

// stateFile has the record and the value.
type stateFile struct {
	record, stamp number
	votes         votes
	named         id
}

func (f stateFile) successor() id {
	if f.votes.voters() != bothVoters {
		return nobody
	}

	return f.named
}

type resignation struct {
	record, stamp number
	term          uint8
	listsThird    bool
}

type heirNode struct {
	stateFile
	// disk differs from the memory after a failed save.
	disk stateFile
	term uint8
	// A candidate has its votes, and has not counted them yet.
	isCandidate, isMaster bool
	hasRight, listsThird  bool
	// hasFallback is that of a last master. hasLed reports that the record is from a mastership of this node.
	hasFallback, hasLed bool
	// heard is the other voter's answer to a probe that still counts. It may be on its way, or kept.
	heard resignation
}

//nolint:recvcheck // the search calls moves and check on a copy
type heirs struct {
	nodes              [4]heirNode
	committed          number
	newestTerm, writes uint8
	broken             violation
	cutsEarly          bool
}

const inheritStep = "$1 inherits from $2"

func newHeirs(c *setup) heirs {
	file := stateFile{record: number{1, 1}, stamp: number{1, 1}, votes: votes{nodeA: 2, nodeB: 1}, named: nodeB}
	n := heirNode{stateFile: file, disk: file, term: 1, listsThird: c.third}
	s := heirs{nodes: [4]heirNode{nodeA: n, nodeB: n, nodeC: n}, committed: file.stamp, newestTerm: 1, cutsEarly: c.flaw == bothCut}
	s.nodes[nodeA].isMaster = true

	return s
}

func (s heirs) check() violation {
	masters := 0
	for _, n := range s.nodes {
		if n.isMaster {
			masters++
		}
	}
	if masters > 1 {
		return twoMasters
	}
	if s.nodes[nodeA].cutsAtOnce(nodeA, s.cutsEarly) && s.nodes[nodeB].cutsAtOnce(nodeB, s.cutsEarly) {
		return bothFence
	}

	return s.broken
}

// cutsAtOnce reports whether the node would power off a silent one without a delay. Any other attempt waits for the end of that right.
func (n *heirNode) cutsAtOnce(i id, isEarly bool) bool {
	return n.hasRight && (n.hasLed || !n.votes.isQuorum(1<<i) || isEarly)
}

func (n *heirNode) isSaved() bool { return n.disk == n.stateFile }
func (n *heirNode) leads() bool   { return n.isCandidate || n.isMaster }

func (n *heirNode) reboot(c *setup) {
	*n = heirNode{stateFile: n.disk, disk: n.disk, term: n.term, listsThird: n.listsThird, hasFallback: n.hasFallback && c.flaw == savedFallback}
}

// those returns the nodes that pass.
func (s *heirs) those(passes func(n *heirNode) bool) (set nodes) {
	for i := nodeA; i <= nodeC; i++ {
		if passes(&s.nodes[i]) {
			set |= 1 << i
		}
	}

	return set
}

// talks reports whether two nodes accept each other's messages.
func (s *heirs) talks(i, j id) bool {
	return i != j && (max(i, j) < nodeC || s.nodes[min(i, j)].listsThird)
}

// settle commits, ends rights, and drops what no longer matters in an answer.
func (s *heirs) settle(c *setup) {
	for i := nodeA; i <= nodeC; i++ {
		n := &s.nodes[i]
		s.settleFallback(c, i)
		if n.heard.record.before(n.disk.record) && c.flaw != otherRecord {
			n.heard = resignation{}
		}
		if !n.disk.stamp.before(n.heard.stamp) && !n.stamp.before(n.heard.stamp) {
			n.heard.stamp = number{}
		}
		if n.heard.term <= n.term {
			n.heard.term = 0
		}
		if !n.isMaster {
			continue
		}
		saved := s.those(func(o *heirNode) bool { return o.disk.stamp == n.stamp })
		if saved.has(i) && n.votes.isQuorum(saved) && (saved.has(n.successor()) || !s.nodes[n.successor()].hasRight) {
			s.committed = n.stamp
		}
	}
}

// settleFallback gives a master of two its fallback, and ends a fallback or a right that no longer holds.
func (s *heirs) settleFallback(c *setup, i id) {
	if i == nodeC {
		return
	}
	n, j := &s.nodes[i], nodeA+nodeB-i
	isPair := n.votes.voters() == bothVoters && (!n.listsThird && !s.nodes[j].listsThird || c.flaw == fallbackBesideThird)
	isNeeded := n.hasLed || n.votes.isQuorum(1<<i) || c.flaw == fallbackOnTie && !n.votes.isQuorum(1<<j)
	begins := n.isMaster && (s.nodes[j].disk.record == n.record || c.flaw == fallbackUnstored)
	n.hasFallback = isPair && (begins || n.hasFallback && (n.isMaster || isNeeded))
	isElectedRecord := n.record.version == 1 && n.votes.isQuorum(1<<j)
	n.hasRight = n.hasRight && (n.successor() == i || n.hasFallback && (isElectedRecord || c.flaw == rightOnTie))
	n.hasLed = n.isMaster || n.hasLed && (n.hasRight || n.hasFallback)
}

func (s *heirs) lead(n *heirNode) {
	if n.stamp.before(s.committed) {
		s.broken = staleMaster
	} else if n.term <= s.newestTerm {
		s.broken = termFalls
	}
	n.record, n.stamp.term, n.isCandidate, n.isMaster, s.newestTerm = number{n.term, 1}, n.term, false, true, n.term
}

// heirMove offers a move if its condition holds. change gets the next state and the node.
type heirMove func(possible bool, text string, change func(t *heirs, n *heirNode))

func (s heirs) moves(c *setup, emit func(heirs, step)) {
	var t heirs
	var i, j id
	move := func(possible bool, text string, change func(t *heirs, n *heirNode)) {
		if possible {
			t = s
			change(&t, &t.nodes[i])
			t.settle(c)
			emit(t, step{text, i, j})
		}
	}
	// store offers a change that is saved, and the same with a save that fails. One disk fails at a time, and never that of C.
	failing := s.those(func(n *heirNode) bool { return !n.isSaved() })
	store := func(possible bool, text string, change func(t *heirs, n *heirNode)) {
		move(possible, text, func(t *heirs, n *heirNode) { change(t, n); n.disk = n.stateFile })
		if possible && i != nodeC && failing&^(1<<i) == 0 {
			move(true, text+", and cannot save that", change)
		}
	}
	for i = nodeA; i <= nodeC; i++ {
		n := &s.nodes[i]
		move(true, "$1 reboots", func(_ *heirs, n *heirNode) { n.reboot(c) })
		move(!n.isSaved(), "the disk of $1 recovers", func(_ *heirs, n *heirNode) { n.disk = n.stateFile })
		move(n.leads(), "$1 releases its term", func(_ *heirs, n *heirNode) { n.isCandidate, n.isMaster = false, false })
		move(n.hasRight, "the right of $1 ends", func(_ *heirs, n *heirNode) { n.hasRight = false })
		move(c.removal && n.listsThird && i != nodeC && !s.nodes[nodeC].leads(), "$1 loads a file without C",
			func(_ *heirs, n *heirNode) { n.listsThird = false })
		store(n.isCandidate && n.isSaved(), "$1 is elected", func(t *heirs, n *heirNode) { t.lead(n) })
		s.writing(c, i, failing == 0, move)
		s.campaign(c, i, 0, "$1 votes for itself", move)
		for j = nodeA; j <= nodeC; j++ {
			if s.talks(i, j) {
				s.campaign(c, i, 1<<j, "$2 votes for $1", move)
				s.copying(i, j, store)
			}
		}
		if s.talks(i, i%3+1) && s.talks(i, (i+1)%3+1) {
			s.campaign(c, i, 1<<nodeA|1<<nodeB|1<<nodeC, "all vote for $1", move)
		}
		if j = nodeA + nodeB - i; i != nodeC {
			s.resigning(c, i, j, move)
			s.inheriting(c, i, j, store)
		}
	}
}

func (s *heirs) copying(i, j id, store heirMove) {
	n, o := &s.nodes[i], &s.nodes[j]
	store(!n.leads() && n.record.before(o.record), "$1 takes the record of $2", func(_ *heirs, n *heirNode) {
		n.record, n.votes, n.term, n.hasLed = o.record, o.votes, max(n.term, o.record.term), false
	})
	store(!n.leads() && n.stamp.before(o.stamp) && o.stamp.term <= n.record.term, "$1 takes the value of $2",
		func(_ *heirs, n *heirNode) { n.stamp, n.named = o.stamp, o.named })
}

// campaign gives a node the votes of an electorate, unless a lease needs one of them.
func (s *heirs) campaign(c *setup, i id, electors nodes, text string, move heirMove) {
	n, term := &s.nodes[i], uint8(0)
	electors |= 1 << i
	possible := n.votes.isQuorum(electors) && (electors != 1<<i || n.votes.voters() == 1<<i) &&
		(n.successor() == nobody || electors.has(n.successor()))
	for j := nodeA; j <= nodeC; j++ {
		if o := &s.nodes[j]; electors.has(j) {
			possible = possible && !o.leads() && o.isSaved() && !n.record.before(o.record) && !n.stamp.before(o.stamp)
			term = max(term, o.term+1)
		} else if o.leads() {
			possible = possible && o.votes.isQuorum(^electors)
		}
	}
	move(possible && term <= c.terms, text, func(t *heirs, _ *heirNode) {
		for j := nodeA; j <= nodeC; j++ {
			if o := &t.nodes[j]; electors.has(j) {
				o.term, o.isCandidate, o.hasRight = term, j == i, o.hasRight && j == i
				o.hasFallback = o.hasFallback && (j == i || o.votes.isQuorum(1<<j) || c.flaw == voteKeepsFallback)
				if c.flaw != probeBeforeVote {
					o.heard = resignation{}
				}
			}
		}
	})
}

// writing lets a master change value or record. It uses a draft only after the save, which may fail and reach the disk anyway.
func (s *heirs) writing(c *setup, i id, mayFail bool, move heirMove) {
	n := &s.nodes[i]
	if !n.isMaster || !n.isSaved() || s.committed != n.stamp || s.writes == c.versions {
		return
	}
	write := func(possible bool, text string, next stateFile) {
		move(possible, text, func(t *heirs, n *heirNode) { t.writes, n.disk, n.stateFile = t.writes+1, next, next })
		move(possible && mayFail && i != nodeC, text+"; the save fails, but reaches the disk",
			func(t *heirs, n *heirNode) { t.writes, n.disk = t.writes+1, next })
	}
	value := n.stateFile
	value.stamp.version++
	write(true, "$1 writes a value", value)
	value.named = nobody
	write(n.named != nobody && (n.named == i || !s.nodes[n.named].hasRight), "$1 names no successor", value)
	value.named = nodeA + nodeB - i
	write(i != nodeC && n.named != value.named && n.votes.voters() == bothVoters, "$1 names the other voter as successor", value)
	hasRecord, hasValue := func(o *heirNode) bool { return o.disk.record == n.record }, func(o *heirNode) bool { return o.disk.stamp == n.stamp }
	if !n.votes.isQuorum(s.those(hasRecord)) || !n.votes.isQuorum(s.those(hasValue)) {
		return
	}
	record := n.stateFile
	record.record.version++
	for _, record.votes = range n.votes.steps(i, nodeC) {
		if record.votes.voters() == n.votes.voters() {
			write(true, "$1 changes a second vote", record)
		} else {
			write(n.successor() == nobody && (n.listsThird || record.votes[nodeC] == 0), "$1 adds or removes a voter", record)
		}
	}
}

func (s *heirs) resigning(c *setup, i, j id, move heirMove) {
	n, o := &s.nodes[i], &s.nodes[j]
	move(n.isMaster && n.isSaved() && n.successor() == j && s.committed.term == n.term && !o.disk.stamp.before(s.committed) && !o.leads(),
		"$1 gives $2 the right", func(t *heirs, _ *heirNode) { t.nodes[j].hasRight = true })
	may := (!n.isMaster || c.flaw == masterResigns) && (!n.isCandidate || c.flaw == candidateResigns) &&
		(n.disk.votes.voters() == n.votes.voters() || c.flaw == tornResigns)
	move(may, "$1 resigns", func(t *heirs, n *heirNode) {
		n.hasRight = n.hasRight && c.flaw == resignedFences
		n.hasFallback = n.hasFallback && c.flaw == resignedFallsBack
		if c.flaw != bothInherit {
			n.heard = resignation{}
		}
		if !o.isMaster || c.flaw == probeOfMaster {
			t.nodes[j].heard = resignation{n.record, n.stamp, n.term, n.listsThird}
		}
	})
}

func (s *heirs) inheriting(c *setup, i, j id, store heirMove) {
	n := &s.nodes[i]
	term := max(n.term, n.heard.term) + 1
	if c.flaw == ownTerm {
		term = n.term + 1
	}
	if n.leads() || !n.isSaved() || n.votes.voters() != bothVoters || term > c.terms {
		return
	}
	inherit := func(_ *heirs, n *heirNode) {
		n.term, n.votes, n.heard = term, votes{}, resignation{}
		n.record, n.votes[i], n.isCandidate = number{n.term, 0}, 1, true
	}
	store(n.hasRight || n.hasFallback, "$1 powers $2 off and inherits", func(t *heirs, n *heirNode) { t.nodes[j].reboot(c); inherit(t, n) })
	counts := n.heard.record == n.record || c.flaw == otherRecord && n.heard != resignation{}
	hasValue := !n.stamp.before(n.heard.stamp) || c.flaw == olderStamp
	isNeeded := !n.listsThird && (!n.heard.listsThird || c.flaw == ownFileOnly) || c.flaw == thirdElects || c.flaw == namedSuffices && n.named == i
	store(counts && (n.hasRight || hasValue && isNeeded), inheritStep, inherit)
}
