package fencing

// Two nodes with two_node = "available", rules 27 to 31. A node may probe at any time: no rule depends on the length of a silence. The
// clocks of the nodes order their claims only by second. Nobody probes for a master's address before that master has added it, so two
// masters may begin together; the model then requires that exactly one of them gives up. A doubt that has ended is a probe in a separated
// network, and a master that lets go releases its term. A node whose disk has failed takes over like any other, and forgets that at a boot.
// A node that receives nothing may wait longer, and a master may release its term at any time, so neither needs a move of its own.

const (
	claimsBlindly  flaw = "27 a node takes over without a probe"
	aloneByVotes   flaw = "27 a sole voter is elected again without a probe"
	unprovenProbe  flaw = "28 a probe counts that has never found the master"
	nobodyYields   flaw = "29 both masters keep the address"
	bothYield      flaw = "29 both masters give up"
	sharedTerms    flaw = "30 both nodes take the same term from the clock"
	changeAlone    flaw = "31 a change is acknowledged without the other node"
	higherTermWins flaw = "31 the configuration of the higher term replaces a newer one"
	nextGeneration flaw = "31 a change without the other node skips no generation"

	claimStep = "$1 finds the address vacant, and takes over"
)

type claimantDisk struct {
	isSole                    bool
	term, generation, changes uint8
}

type claimant struct {
	isOff, isMaster, hasAddress bool
	// isSole reports that the record on its disk has no other voter. isDeclared is the operator's word that the other node is off.
	isSole, isDeclared bool
	term               uint8
	// generation and change identify its configuration: each bit is one change.
	generation, changes uint8
	// disk is what a boot finds after isUnsaved was set.
	isUnsaved bool
	disk      claimantDisk
	// bootsAfter is the second in which such a node has lost its power. A boot takes longer than that.
	bootsAfter uint8
}

//nolint:recvcheck // the search calls moves and check on a copy
type claimants struct {
	nodes [3]claimant
	// isCut is about the cluster's messages, isSeparated about the clients' network. In a blind network no probe is answered.
	isCut, isSeparated, isBlind bool
	second                      uint8
	// written counts the changes, acknowledged has their bits. terms has a bit for each term that had a master.
	written, acknowledged uint8
	terms                 uint32
	broken                violation
}

func newClaimants() claimants {
	return claimants{terms: 1 << 1, nodes: [3]claimant{nodeA: {isMaster: true, hasAddress: true, term: 1}, nodeB: {term: 1}}}
}

func (s claimants) check() violation { return s.broken }

func (s *claimants) isAnswered(j id) bool {
	return s.nodes[j].hasAddress && !s.isSeparated && !s.isBlind
}

// mayStay reports whether a master keeps its role when the other node answers for the address.
func (s *claimants) mayStay(c *setup, i id) bool {
	return c.flaw == nobodyYields || s.nodes[i].hasAddress && i == nodeA && c.flaw != bothYield
}

func (s *claimants) lead(i id, term uint8) {
	if s.terms&(1<<term) != 0 {
		s.broken = sharedTerm
	}
	if s.nodes[nodeA+nodeB-i].hasAddress && !s.isSeparated {
		s.broken = twoMasters
	}
	s.terms |= 1 << term
	s.nodes[i].isMaster, s.nodes[i].term = true, term
}

func (s claimants) moves(c *setup, emit func(claimants, step)) {
	for i := nodeA; i <= nodeB; i++ {
		j := nodeA + nodeB - i
		move := func(possible bool, text string, change func(t *claimants, n, o *claimant)) {
			if possible {
				t := s
				change(&t, &t.nodes[i], &t.nodes[j])
				emit(t, step{text, i, j})
			}
		}
		s.faults(c, i, move)
		if !s.nodes[i].isOff {
			s.claims(c, i, j, move)
			s.changes(c, i, j, move)
		}
	}
}

type claimantMove func(possible bool, text string, change func(t *claimants, n, o *claimant))

func (s *claimants) faults(c *setup, i id, move claimantMove) {
	n, o := s.nodes[i], s.nodes[nodeA+nodeB-i]
	move(!n.isOff, "$1 loses power", func(_ *claimants, n, _ *claimant) {
		if n.isOff, n.isMaster, n.hasAddress = true, false, false; n.isUnsaved {
			n.isSole, n.term, n.generation, n.changes = n.disk.isSole, n.disk.term, n.disk.generation, n.disk.changes
			n.bootsAfter = s.second
		}
	})
	move(c.retire && !n.isUnsaved, "the disk of $1 fails", func(_ *claimants, n, _ *claimant) {
		n.isUnsaved, n.disk = true, claimantDisk{n.isSole, n.term, n.generation, n.changes}
	})
	move(n.isOff && (!n.isUnsaved || s.second > n.bootsAfter) && (!o.isDeclared || !o.isOff && !s.isCut), "$1 boots", func(t *claimants, _, o *claimant) {
		if t.nodes[i].isOff, t.nodes[i].bootsAfter = false, 0; o.isDeclared { // the statement holds until it has reached the other node
			t.meet(c)
		}
	})
	move(n.isMaster, "$1 releases its term", func(_ *claimants, n, _ *claimant) { n.isMaster, n.hasAddress = false, false })
	move(true, "the link of the cluster fails or returns", func(t *claimants, _, _ *claimant) { t.isCut = !t.isCut })
	move(true, "the network of the clients splits or heals", func(t *claimants, _, _ *claimant) { t.isSeparated = !t.isSeparated })
	move(*s == newClaimants(), "the network answers no probe", func(t *claimants, _, _ *claimant) { t.isBlind = true })
	move(s.second < c.terms, "a second passes", func(t *claimants, _, _ *claimant) { t.second++ })
}

func (s *claimants) claims(c *setup, i, j id, move claimantMove) {
	const perSecond = 4
	n, o := s.nodes[i], s.nodes[j]
	term := s.second*perSecond + uint8(i)
	if c.flaw == sharedTerms {
		term = s.second * perSecond
	}
	isProven, isSilent := !s.isBlind || c.flaw == unprovenProbe, s.isCut || o.isOff
	isVacant := isProven && !s.isAnswered(j) || c.flaw == claimsBlindly || c.flaw == aloneByVotes && n.isSole
	move(!n.isMaster && isSilent && isVacant && term > n.term, claimStep, func(t *claimants, n, _ *claimant) {
		n.isSole = true
		t.lead(i, term)
	})
	move(n.isMaster && !n.hasAddress, "$1 adds the address", func(_ *claimants, n, _ *claimant) { n.hasAddress = true })
	move(n.isMaster && o.isMaster && s.isAnswered(j), "the masters probe", func(t *claimants, n, o *claimant) {
		stays, otherStays := s.mayStay(c, i), s.mayStay(c, j) || !s.isAnswered(i)
		if stays == otherStays {
			t.broken = notOneRemains
		}
		n.isMaster, n.hasAddress, o.isMaster, o.hasAddress = stays, stays, otherStays, otherStays
	})
	move(!isSilent, "the nodes meet", func(t *claimants, _, _ *claimant) { t.meet(c) })
}

// meet ends the lower term, and brings both nodes to one configuration.
func (s *claimants) meet(c *setup) {
	winner, loser := &s.nodes[nodeA], &s.nodes[nodeB]
	if loser.term > winner.term || loser.term == winner.term && loser.isMaster {
		winner, loser = loser, winner
	}
	if loser.generation > winner.generation && c.flaw != higherTermWins {
		winner.generation, winner.changes = loser.generation, loser.changes
	}
	winner.isSole, winner.isDeclared = false, false
	loser.isMaster, loser.hasAddress, loser.isSole, loser.isDeclared = false, false, false, false
	loser.term, loser.generation, loser.changes = winner.term, winner.generation, winner.changes
	if s.acknowledged&^winner.changes != 0 {
		s.broken = changeLost
	}
}

func (s *claimants) changes(c *setup, i, j id, move claimantMove) {
	n, o := s.nodes[i], s.nodes[j]
	write := func(t *claimants, n *claimant) uint8 {
		bit := uint8(1) << t.written
		t.written, n.generation, n.changes = t.written+1, n.generation+1, n.changes|bit

		return bit
	}
	mayWrite := n.isMaster && !n.isUnsaved && s.written < c.versions
	isShared := !s.isCut && !o.isOff && !o.isMaster && o.term == n.term && o.changes == n.changes
	isShared = isShared && !o.isUnsaved
	move(n.isMaster && o.isOff && !o.isDeclared, "an operator tells $1 that $2 is off", func(_ *claimants, n, _ *claimant) {
		n.isDeclared = true
	})
	move(mayWrite && isShared, "both save a change", func(t *claimants, n, o *claimant) {
		t.acknowledged |= write(t, n)
		o.generation, o.changes = n.generation, n.changes
	})
	move(mayWrite && isShared, "$1 saves a change, and the outcome is unknown", func(t *claimants, n, _ *claimant) { write(t, n) })
	move(mayWrite && (n.isDeclared || c.flaw == changeAlone), "$1 acknowledges a change alone", func(t *claimants, n, _ *claimant) {
		if t.acknowledged |= write(t, n); c.flaw != nextGeneration {
			n.generation++
		}
	})
}
