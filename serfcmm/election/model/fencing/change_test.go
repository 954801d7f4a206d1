package fencing

// The voters change during a pause of A, rules 24 to 26. The model follows only a lease that outlasts the short promises: that of the
// pause, or the endless one of a master that is a quorum by itself. While it lasts, no other election may be possible. The model
// voters has the short lease, and what follows an election.

const maxChanges = 4

//nolint:recvcheck // the search calls moves and check on a copy
type changes struct {
	records [maxChanges + 1]votes
	// stored is the record of each node. That of A is the newest.
	stored [nodeD + 1]uint8
	// lease has the nodes on whose count of the pause the lease rests. retired are off, and an operator has said so.
	paused, lease, off, retired nodes
	// alone is the record that the operator's statement has caused, or 0.
	alone uint8
}

const returnStep = "$1 boots, and stores the answer of $2"

func newChanges() changes {
	return changes{records: [maxChanges + 1]votes{{nodeA: 1, nodeB: 1, nodeC: 1}}, paused: 1 << nodeA}
}

func (s changes) check() violation {
	for i := nodeB; i <= nodeD && s.lease != 0; i++ {
		var electors nodes
		for j := nodeB; j <= nodeD; j++ {
			if !(s.paused | s.off).has(j) && s.stored[j] <= s.stored[i] {
				electors |= 1 << j
			}
		}
		if electors.has(i) && s.records[s.stored[i]].isQuorum(electors) {
			return twoMasters
		}
	}

	return none
}

// changeMove offers a move if its condition holds. change gets the next state.
type changeMove func(possible bool, text string, change func(t *changes))

func (s changes) moves(c *setup, emit func(changes, step)) {
	var t changes
	var i, j id
	move := func(possible bool, text string, change func(t *changes)) {
		if possible {
			t = s
			change(&t)
			emit(t, step{text, i, j})
		}
	}
	s.mastership(c, move)
	for i = nodeB; i <= nodeD; i++ {
		bit := nodes(1) << i
		j = nobody
		move(!s.off.has(i), "$1 counts the pause", func(t *changes) { t.paused |= bit })
		move(s.paused.has(i), "the pause expires on $1", func(t *changes) {
			if t.paused &^= bit; t.lease.has(i) {
				t.lease = 0
			}
		})
		move(s.alone == 0, "$1 loses power", func(t *changes) { t.off |= bit })
		move(!s.retired.has(i) || c.flaw == noInquiry, "$1 boots", func(t *changes) { t.off &^= bit })
		for j = nodeA; j <= nodeD; j++ {
			isNewer := !s.off.has(j) && s.stored[j] > s.stored[i]
			move(isNewer && !s.off.has(i), "$1 takes the record of $2", func(t *changes) { t.stored[i] = s.stored[j] })
			move(isNewer && s.retired.has(i) && s.stored[j] >= s.alone, returnStep, func(t *changes) {
				t.off, t.retired, t.stored[i] = t.off&^bit, t.retired&^bit, s.stored[j]
			})
		}
	}
}

func (s *changes) mastership(c *setup, move changeMove) {
	version := s.stored[nodeA]
	record, counted := s.records[version], s.records[version]
	if c.flaw == firstQuorum {
		counted = s.records[0]
	}
	var stored nodes
	for i := nodeA; i <= nodeD; i++ {
		if s.stored[i] == version {
			stored |= 1 << i
		}
	}
	for set := nodes(1 << nodeA); set < 2<<nodeD; set += 1 << nodeB {
		move(set&^s.paused == 0 && counted.isQuorum(set), "A takes the long lease", func(t *changes) { t.lease = set })
	}
	if version == c.versions {
		return
	}
	for _, next := range record.steps(nodeA, nodeD) {
		change := func(t *changes) { t.stored[nodeA], t.records[version+1] = version+1, next }
		move(record.isQuorum(stored), "A returns to the short lease and changes a vote", func(t *changes) { change(t); t.lease = 0 })
		move(record.isQuorum(stored) && c.flaw == changeKeeps, "A saves a changed vote, and restarts with its old lease", change)
	}
	move(s.lease != 0 && s.alone == 0 && (!record.isQuorum(^s.off) || c.flaw == unnamedSilent),
		"an operator names the nodes that are off, and A becomes the only voter", func(t *changes) {
			t.stored[nodeA], t.records[version+1] = version+1, votes{nodeA: 1}
			t.alone, t.lease, t.retired = version+1, 1<<nodeA, s.off
		})
}
