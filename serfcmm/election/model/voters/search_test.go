package voters

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"
	"strings"
)

// model is one exploration.
type model struct {
	bug, start          string
	disks               int
	maxTerm, maxVersion int
	maxSerial           int // 0 leaves out the register
	limit               uint64
	// ballots gives votes one by one. torn allows a lease that was counted by the previous record.
	ballots, torn bool

	perms [][]uint8
	seen  table
	next  []state
	moves uint64
	found string // the violation
	text  []byte // buffer for the encoded state
	// The parent and the hash of each state, for the history.
	links  bool
	index  uint32
	parent []uint32
	prints []uint64
}

// reach checks a state and adds it if it is new.
func (m *model) reach(s state, said string) {
	m.moves++
	masters := 0
	for i, d := range s.disk {
		if d.counts == 0 || d.asks {
			continue
		}
		masters++
		if d.record == s.committed || !s.votes[d.record].quorum(m.stored(&s, i)) {
			continue
		}
		r := d.record
		for r.term() > s.committed.term() {
			r = s.base[r.term()]
		}
		if (r < s.committed || r.term() != s.committed.term()) && said == "" {
			said = "two committed records fork"
		}
		s.committed = max(s.committed, d.record)
	}
	if masters > 1 {
		said = "two masters at once"
	}
	if m.maxSerial > 0 {
		said = cmp.Or(said, m.commit(&s))
	}
	s = m.normal(s)
	known := !m.seen.add(m.print(&s))
	if m.found != "" || known && said == "" {
		return
	}
	m.found = said
	m.next = append(m.next, s)
	if m.links {
		m.parent = append(m.parent, m.index)
		m.prints = append(m.prints, m.print(&s))
	}
}

// normal clears what no longer matters, and sorts the disks.
func (m *model) normal(s state) state {
	oldest := record(255)
	for i := range m.disks {
		if !s.lost.has(i) {
			oldest = min(oldest, s.disk[i].record)
		}
		for j := range m.disks {
			if !s.disk[j].counts.has(i) {
				s.disk[i].forgot &^= 1 << j
			}
		}
	}
	for r := record(1); r < oldest && m.bug != "record-goes-back"; r++ {
		s.votes[r] = 0
	}
	for term := 0; term <= s.committed.term(); term++ {
		s.base[term] = 0
	}
	if m.start == "found" {
		return s
	}
	var weight [disks]uint64
	for i := range m.disks {
		weight[i] = s.weight(i)
	}
	best, found := s, false
	for _, p := range m.perms { // p[new] = old
		sorted := true
		for i := 1; i < m.disks && sorted; i++ {
			sorted = weight[p[i-1]] <= weight[p[i]]
		}
		if !sorted {
			continue
		}
		if t := s.renamed(p); !found || bytes.Compare(t.bytes(nil), best.bytes(nil)) < 0 {
			best, found = t, true
		}
	}

	return best
}

// print returns the hash of a state. The probability that two of n states have the same one is about n²/2⁶⁵.
func (m *model) print(s *state) uint64 {
	m.text = append(s.bytes(m.text[:0]), 0, 0, 0, 0, 0, 0, 0)
	h := uint64(0x9E3779B97F4A7C15)
	for text := m.text; len(text) >= 8; text = text[8:] {
		high, low := bits.Mul64(h^binary.LittleEndian.Uint64(text), 0xD6E8FEB86659FD93)
		h = high ^ low + 0xA0761D6478BD642F
	}

	return max(1, h)
}

// table is a set of hashes.
type table struct {
	slots []uint64
	used  uint64
}

func (t *table) add(p uint64) bool {
	if 4*t.used >= 3*uint64(len(t.slots)) {
		old := t.slots
		t.slots, t.used = make([]uint64, max(1<<16, 2*len(old))), 0
		for _, q := range old {
			if q != 0 {
				t.add(q)
			}
		}
	}
	mask := uint64(len(t.slots) - 1)
	for i := p & mask; ; i = (i + 1) & mask {
		switch t.slots[i] {
		case p:
			return false
		case 0:
			t.slots[i] = p
			t.used++

			return true
		}
	}
}

func permutations(n int) [][]uint8 {
	if n == 0 {
		return [][]uint8{{}}
	}
	var out [][]uint8
	for _, p := range permutations(n - 1) {
		for at := 0; at <= len(p); at++ {
			out = append(out, slices.Insert(slices.Clone(p), at, uint8(n-1)))
		}
	}

	return out
}

// starts returns the initial states. All voters have saved their record, and the other disks are empty.
func (m *model) starts() []state {
	shapes := [][]int{{1}, {2, 1}, {1, 1, 1}, {1, 1}, {2, 1, 1}, {1, 1, 1, 1}, {2, 1, 1, 1}, {1, 1, 1, 1, 1}}
	if m.start == "found" {
		shapes = shapes[:1]
	}
	var out []state
	for _, shape := range shapes {
		if len(shape) > m.disks {
			continue
		}
		s := state{committed: 1}
		for i, n := range shape {
			s.votes[1] |= votes(n) << (2 * i)
			s.disk[i].record = 1
		}
		out = append(out, s)
	}

	return out
}

// run explores breadth first, so that the first violation has the fewest events.
func (m *model) run() (depth int, done bool) {
	m.perms = permutations(m.disks)
	m.index = ^uint32(0)
	for _, s := range m.starts() {
		m.reach(s, "")
	}
	at := uint32(0)
	for len(m.next) > 0 {
		level := m.next
		m.next = nil
		depth++
		for i := range level {
			m.index = at
			at++
			m.successors(&level[i])
			if m.found != "" || m.seen.used > m.limit {
				return depth, false
			}
		}
	}

	return depth, true
}

// history returns the states from a start to the violation.
func (m *model) history() []state {
	var prints []uint64
	for i := uint32(len(m.prints) - 1); i != ^uint32(0); i = m.parent[i] {
		prints = append(prints, m.prints[i])
	}
	slices.Reverse(prints)
	again := *m
	again.links, again.next, again.seen, again.found = false, nil, table{}, ""
	var out []state
	for _, s := range m.starts() {
		again.reach(s, "")
	}
	for _, p := range prints {
		if i := slices.IndexFunc(again.next, func(s state) bool { return again.print(&s) == p }); i >= 0 {
			out = append(out, again.next[i])
			again.next, again.seen, again.found = nil, table{}, ""
			again.successors(&out[len(out)-1])
		}
	}

	return out
}

func (s *state) String() string {
	var b strings.Builder
	for i, d := range s.disk {
		fmt.Fprintf(&b, "%c term %d record %d.%d", 'A'+i, d.term, d.record.term(), d.record.version())
		if d.value != 0 {
			fmt.Fprintf(&b, " value %d.%d", d.value.term(), d.value.version())
		}
		if d.counts != 0 {
			b.WriteString(map[bool]string{false: " MASTER by ", true: " asks, has "}[d.asks])
			for v := range disks {
				if d.counts.has(v) {
					b.WriteByte(byte('A' + v))
				}
			}
		}
		if s.lost.has(i) {
			b.WriteString(" lost")
		}
		b.WriteString("; ")
	}
	for r, v := range s.votes {
		if v != 0 {
			fmt.Fprintf(&b, " %d.%d=", record(r).term(), record(r).version())
			for i := range disks {
				if n := v.of(i); n > 0 {
					fmt.Fprintf(&b, "%c%d", 'A'+i, n)
				}
			}
		}
	}

	return b.String()
}
