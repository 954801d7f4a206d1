package voters

// The rules of the register. A stamp is a record whose version is the serial.

// inherit gives the value of a new master its term.
func (m *model) inherit(s *state, i, term int) {
	d := &s.disk[i]
	if d.value == 0 {
		return
	}
	s.inherited[term] = d.value
	if m.bug != "keep-value-term" {
		d.value = number(term, d.value.version())
		s.stamps |= 1 << d.value
	}
}

// changeValue lets a master write after its last commit, and any other node save a value that a master has ever announced.
func (m *model) changeValue(s *state, i int) {
	d := s.disk[i]
	if d.counts == 0 {
		for value := record(1); int(value) < len(s.votes); value++ {
			isNew := value > d.value || m.bug == "value-goes-back" && value != d.value
			if s.stamps>>value&1 == 1 && isNew && value.term() <= d.record.term() {
				t := *s
				t.disk[i].value = value
				m.reach(t, "")
			}
		}

		return
	}
	if !d.asks && (d.value == 0 || d.value == s.decided) && d.value.version() < m.maxSerial {
		t := *s
		value := number(int(d.term), d.value.version()+1)
		t.disk[i].value, t.disk[i].acked, t.stamps = value, 0, s.stamps|1<<value
		m.reach(t, "")
	}
}

// acknowledge lets a promise report the value on the voter's disk.
func (m *model) acknowledge(s *state, i, v int) {
	if value := s.disk[i].value; value != 0 && (s.disk[v].value == value || m.bug == "older-value-counts") {
		s.disk[i].acked |= 1 << v
	}
}

// commit commits the values that a quorum has reported, and returns a violation or "".
func (m *model) commit(s *state) (said string) {
	for i := range m.disks {
		d := &s.disk[i]
		if d.counts == 0 || d.asks {
			d.acked = 0

			continue
		}
		if !s.hasDecided(d.value) {
			said = "a master lacks a committed value"
		}
		if d.value != 0 && (s.votes[d.record].quorum(d.acked|1<<i) || m.bug == "commit-without-quorum") {
			s.decided = d.value
		}
	}
	oldest := record(255)
	for i := range m.disks {
		oldest = min(oldest, s.disk[i].value)
	}
	if m.bug != "value-goes-back" {
		s.stamps &^= 1<<(oldest+1) - 1
	}
	for term := 0; term <= s.decided.term(); term++ {
		s.inherited[term] = 0
	}

	return said
}

// hasDecided reports whether the value is the newest committed one, or was made on top of it.
func (s *state) hasDecided(value record) bool {
	for value.term() > s.decided.term() {
		value = s.inherited[value.term()]
	}

	return value >= s.decided
}
