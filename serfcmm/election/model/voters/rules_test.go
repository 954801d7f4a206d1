package voters

// bug is a planted bug: one rule is omitted.
type bug struct {
	name, start string
	disks       int
	rule        string
	ballots     bool // it is found only if votes are given one by one
}

// needless is a bug without consequences. Its rule only simplifies another one.
const needless = "answer-older"

// plantedBugs returns all bugs that the model must find.
func plantedBugs() []bug {
	return []bug{
		{"step-before-stored", "", 3, "the next change does not wait until a quorum has saved the record", false},
		{"older-answer-counts", "", 3, "an answer with an earlier record of this master counts as one with the current record", false},
		{"two-votes-at-once", "", 3, "a change affects two votes", false},
		{"second-vote-moved", "", 3, "the second vote moves from one voter to another in one change", false},
		{"keep-record-term", "", 3, "a new master keeps the record of an older term until its first change", false},
		{"vote-for-older", "", 3, "a voter votes for a candidate with an older record", false},
		{"record-while-promised", "", 4, "a voter accepts a record from another node than the one that has its promise", true},
		{"record-goes-back", "", 3, "a voter saves every received record, also an older one", false},
		{needless, "", 3, "a voter answers a master with an older record, and keeps its own", false},
		{"store-keeps-term", "", 3, "saving a record of a higher term does not raise the voter's own term", false},
		{"lease-not-recounted", "", 3, "after a change the lease still depends on the promises counted before", false},
		{"wiped-keeps-identity", "", 3, "a voter that has lost its file continues as the same voter", false},
		{"answer-while-promised", "", 3, "a voter supports another node before its promise has expired", false},
		{"promise-to-any-term-dropped", "", 3, "a voter drops its promise to a candidate of a higher term when it receives a renewal", true},
		{"alone-after-boot", "word", 3, "a node with two of three votes is elected by itself", false},
		{"found-with-some", "found", 4, "a new disk founds a cluster when only some listed nodes have reported that they know no term", false},
		{"vote-for-older-value", "value", 3, "a voter votes for a candidate with an older value", false},
		{"step-before-value", "value", 3, "a change of the record does not wait until a quorum has saved the value", false},
		{"keep-value-term", "value", 3, "a new master commits a value with the term of an earlier one", false},
		{"commit-without-quorum", "value", 3, "a value is committed when its master has saved it", false},
		{"older-value-counts", "value", 3, "an answer with an earlier value counts as one with the current value", false},
		{"value-goes-back", "value", 3, "a node saves every value that it has fetched, also an older one", false},
	}
}

// free reports whether the node is not master and has no promise to another node than i.
func (m *model) free(s *state, v, i int) bool {
	if s.disk[v].counts != 0 {
		return false
	}
	for j, other := range s.disk {
		if j != i && other.counts.has(v) && !s.disk[v].forgot.has(j) && m.bug != "answer-while-promised" {
			return false
		}
	}

	return true
}

// freeForMaster reports whether v may answer the master i of the term, and which promises to candidates
// end. The election of i proves that candidates of the same or older terms cannot win.
func (m *model) freeForMaster(s *state, v, i, term int) (dropped set, free bool) {
	if s.disk[v].counts != 0 {
		return 0, false
	}
	for j, other := range s.disk {
		if j == i || !other.counts.has(v) || s.disk[v].forgot.has(j) || m.bug == "answer-while-promised" {
			continue
		}
		isOver := int(other.term) < term || other.asks && int(other.term) == term
		if !isOver && (m.bug != "promise-to-any-term-dropped" || !other.asks) {
			return 0, false
		}
		dropped |= 1 << j
	}

	return dropped, true
}

// stored returns the disks with exactly the record of this master.
func (m *model) stored(s *state, i int) set {
	out := set(0)
	for v, d := range s.disk {
		same := d.record == s.disk[i].record
		if m.bug == "older-answer-counts" {
			same = d.record.term() == s.disk[i].record.term() && d.record <= s.disk[i].record
		}
		if same {
			out |= 1 << v
		}
	}

	return out
}

func (m *model) successors(s *state) {
	for i := range m.disks {
		if s.lost.has(i) {
			continue
		}
		if s.disk[i].counts != 0 {
			m.end(*s, i)
		} else {
			m.elect(s, i)
		}
		m.delayed(s, i)
		if m.maxSerial > 0 {
			m.changeValue(s, i)
		}
		if s.disk[i].counts != 0 && !s.disk[i].asks {
			m.step(*s, i)
		}
		for v := range m.disks {
			if v != i && s.disk[i].counts.has(v) {
				m.uncount(*s, i, v)
			}
			if v != i && s.disk[i].counts != 0 && !s.lost.has(v) {
				m.renew(s, i, v)
			}
		}
		if m.bug == "wiped-keeps-identity" && s.disk[i].record != 0 {
			m.wipe(*s, i)
		}
	}
	m.special(s)
}

// wipe clears a disk that continues as the same voter. This happens only with a planted bug.
func (m *model) wipe(s state, i int) {
	s.disk[i] = disk{}
	for j := range s.disk {
		if s.disk[j].counts.has(i) {
			s.disk[i].forgot |= 1 << j
		}
	}
	m.reach(s, "")
}

// end ends a mastership: the master crashes, hands over or receives a newer record.
func (m *model) end(s state, i int) {
	s.disk[i].counts, s.disk[i].asks = 0, false
	m.reach(s, "")
}

// uncount ends a promise from the master's point of view.
func (m *model) uncount(s state, i, v int) {
	s.disk[i].counts &^= 1 << v
	if s.disk[i].asks || m.leased(&s, i) { // otherwise the mastership ends, see end
		m.reach(s, "")
	}
}

// leased reports whether the promises that this master counts on are a quorum of its record. An agent that
// ends between saving the record and the lease resumes a lease that was counted by the previous record.
func (m *model) leased(s *state, i int) bool {
	d := &s.disk[i]
	if s.votes[d.record].quorum(d.counts) {
		return true
	}
	for r := number(int(d.term), 0); r < d.record; r++ {
		if (m.bug == "lease-not-recounted" || m.torn && r+1 == d.record) && s.votes[r].quorum(d.counts) {
			return true
		}
	}

	return false
}

// elect elects a candidate with the votes of a quorum of its own record.
func (m *model) elect(s *state, i int) {
	c := s.disk[i]
	now := s.votes[c.record]
	if !m.free(s, i, i) || now == 0 {
		return
	}
	for term := int(c.term) + 1; term <= m.maxTerm; term++ {
		if s.isUnheard(i) && term >= s.word.term() {
			break // the term of an operator is higher than any other
		}
		if m.ballots {
			t := *s
			t.disk[i].term, t.disk[i].counts, t.disk[i].asks = uint8(term), 1<<i, true
			m.ballot(t, i)

			continue
		}
		willing := set(0)
		for v := range m.disks {
			if m.votes(s, i, v, term) {
				willing |= 1 << v
			}
		}
		for others := willing; ; others = (others - 1) & willing {
			if now.quorum(others | 1<<i) {
				m.win(*s, i, term, others)
			}
			if others == 0 {
				break
			}
		}
	}
}

// votes reports whether v would vote for i.
func (m *model) votes(s *state, i, v, term int) bool {
	c, d := s.disk[i], s.disk[v]
	older := c.record < d.record && m.bug != "vote-for-older"
	if c.value < d.value && m.bug != "vote-for-older-value" {
		return false
	}

	return v != i && !older && m.free(s, v, i) && int(d.term) < term && (!s.isUnheard(i) || !s.isUnheard(v)) && !s.lost.has(v)
}

// ballot adds a vote to a candidate.
func (m *model) ballot(s state, i int) {
	d := &s.disk[i]
	m.reach(s, "")
	if s.votes[d.record].quorum(d.counts) {
		others := d.counts &^ (1 << i)
		d.asks = false
		m.win(s, i, int(d.term), others)
	}
}

// win begins a mastership. The record gets the term of the new master.
func (m *model) win(s state, i, term int, others set) {
	d := &s.disk[i]
	now := s.votes[d.record]
	alone := now.all() == now.of(i)
	if alone && s.isUnheard(i) {
		return // the operator has excluded this
	}
	if !alone && now.sum(others) == 0 && !isWitnessed(&s, others) && m.bug != "alone-after-boot" {
		return // a master needs the vote of a second node if there is another voter
	}
	said := ""
	if term <= int(s.top) && !s.isUnheard(i) {
		said = "a term has two masters, or is lower than one before"
	}
	s.top = max(s.top, uint8(term))
	s.base[term] = d.record
	m.inherit(&s, i, term)
	for v := range m.disks {
		if others.has(v) && !m.ballots {
			s.disk[v].term = uint8(term)
			s.disk[v].forgot &^= 1 << i
		}
	}
	d.term, d.counts = uint8(term), others|1<<i
	if m.bug != "keep-record-term" {
		d.record = number(term, 0)
		s.votes[d.record] = now
	}
	m.reach(s, said)
}

// isWitnessed reports whether a node that has a record, but no vote in it, is among those that have voted.
func isWitnessed(s *state, others set) bool {
	for v, d := range s.disk {
		if others.has(v) && d.record != 0 {
			return true
		}
	}

	return false
}

// renew lets a node answer the master, whose renewal may contain an older record of its term.
func (m *model) renew(s *state, i, v int) {
	c := s.disk[i]
	if c.asks {
		if m.votes(s, i, v, int(c.term)) {
			t := *s
			t.disk[v].term = c.term
			t.disk[v].forgot &^= 1 << i
			t.disk[i].counts |= 1 << v
			m.ballot(t, i)
		}

		return
	}
	dropped, free := m.freeForMaster(s, v, i, int(c.term))
	if !free {
		return
	}
	for r := min(number(int(c.term), 0), c.record); r <= c.record; r++ {
		older := r < s.disk[v].record
		if s.votes[r] == 0 || older && m.bug != needless && m.bug != "record-goes-back" {
			continue
		}
		t := *s
		t.disk[i].counts |= 1 << v
		t.disk[v].forgot = t.disk[v].forgot&^(1<<i) | dropped
		if !older || m.bug == "record-goes-back" {
			if s.disk[v].term >= c.term && r > s.disk[v].record {
				m.reach(t, "") // the promise was saved with a vote, and the record follows
			}
			m.store(&t, v, r)
		}
		m.acknowledge(&t, i, v)
		m.reach(t, "")
	}
}

func (m *model) store(s *state, v int, r record) {
	d := &s.disk[v]
	d.record = r
	if m.bug != "store-keeps-term" {
		d.term = max(d.term, uint8(r.term()))
	}
}

// delayed delivers a renewal of a mastership that may have ended.
func (m *model) delayed(s *state, v int) {
	if s.disk[v].counts != 0 || s.isUnheard(v) {
		return
	}
	for r := number(1, 0); int(r) < len(s.votes); r++ {
		isNew := r > s.disk[v].record || m.bug == "record-goes-back" && r != s.disk[v].record
		if s.votes[r] == 0 || !isNew {
			continue
		}
		dropped, free := m.freeForMaster(s, v, v, r.term())
		if !free && m.bug != "record-while-promised" {
			continue
		}
		t := *s
		t.disk[v].forgot |= dropped
		m.store(&t, v, r)
		m.reach(t, "")
	}
}

// step changes one vote by one.
func (m *model) step(s state, i int) {
	d := s.disk[i]
	now := s.votes[d.record]
	if d.record.version() >= m.maxVersion || !now.quorum(m.stored(&s, i)) && m.bug != "step-before-stored" {
		return
	}
	if d.value != 0 && !now.quorum(d.acked|1<<i) && m.bug != "step-before-value" {
		return
	}
	m.changed(now, func(one votes, v int) {
		m.write(s, i, one)
		if m.bug != "two-votes-at-once" && m.bug != "second-vote-moved" {
			return
		}
		m.changed(one, func(two votes, w int) {
			moved := now.of(v) == 2 && two.of(v) == 1 && now.of(w) == 1 && two.of(w) == 2
			if two != now && (moved || m.bug == "two-votes-at-once") {
				m.write(s, i, two)
			}
		})
	})
}

func (m *model) changed(now votes, then func(votes, int)) {
	for v := range m.disks {
		if now.of(v) < 2 {
			then(now+1<<(2*v), v)
		}
		if now.of(v) > 0 {
			then(now-1<<(2*v), v)
		}
	}
}

func (m *model) write(s state, i int, to votes) {
	if to == 0 {
		return
	}
	d := &s.disk[i]
	d.record = max(d.record+1, number(int(d.term), 0))
	s.votes[d.record] = to
	if !m.leased(&s, i) {
		d.counts = 0
	}
	m.reach(s, "")
}

// special performs the events that only some starts have.
func (m *model) special(s *state) {
	switch m.start {
	case "word": // a true statement of an operator, once: no other node is or becomes master
		if s.word != 0 {
			return
		}
		for i := range m.disks {
			t := *s
			for v := range t.disk {
				t.disk[v].counts, t.disk[v].asks = 0, false
			}
			m.anew(t, i)
		}
	case "found": // disk 0 is lost, and the last one is its replacement
		m.replaced(s)
	}
}

func (m *model) replaced(s *state) {
	last := m.disks - 1
	if s.lost == 0 {
		t := *s
		t.lost, t.disk[0].counts, t.disk[0].asks = 1, 0, false
		m.reach(t, "")

		return
	}
	all := set(1<<last - 2)
	for v := 1; v < last; v++ {
		if s.disk[v].record == 0 && s.disk[v].term == 0 && !s.told.has(v) {
			t := *s
			t.told |= 1 << v
			m.reach(t, "")
		}
	}
	if s.disk[last].record == 0 && m.free(s, last, last) && (s.told == all || m.bug == "found-with-some" && s.told != 0) {
		m.anew(*s, last)
	}
}

// anew makes a record with one node as its only voter, in a term that no other node reaches. The node is
// elected by it later.
func (m *model) anew(s state, i int) {
	top := int(s.top)
	for _, d := range s.disk {
		top = max(top, int(d.term))
	}
	for term := top + 1; term < m.maxTerm; term++ {
		t := s
		r := number(term, 0)
		t.votes[r] = 1 << (2 * i)
		t.disk[i] = disk{term: uint8(term), record: r}
		t.top, t.committed = uint8(term), r
		if m.start == "word" {
			t.word = r
		}
		m.reach(t, "")
	}
}
