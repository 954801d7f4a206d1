// Package voters is a model of the rules by which the voters and the value of the register change. It explores every state for a few
// disks, and must find the planted bugs. "make model" runs all of it.
//
// The model simplifies these things without losing a violation:
//
//   - Time. A master counts on a set of promises. Each may expire for the master at any time, and only after that may the voter
//     support another node. The lease rule ensures this order (master_lease.go and its own model). A voter that is bound although no
//     master counts on it has fewer choices, so the model treats it as free.
//   - Elections. A voter is bound until its candidate has won or given up. So all votes may be given when the mastership
//     begins. A vote for a failed candidate only leaves a voter with fewer choices. With ballots, votes are given one by one,
//     which takes many more states.
//   - The network. Messages may be lost, repeated and delayed. A renewal may contain any record of its master, and may arrive
//     after the end of that mastership.
//   - Crashes. A node that is down or has lost its disk makes no move, which every node may do. A lost disk is replaced by a new
//     one without state.
//   - Saves. A change that is not on disk is not visible to another node, so it happens at the end of its save. A promise may be
//     answered before the record of its renewal is saved.
//   - Caretakers. A caretaker is a master that changes no vote.
package voters

import "math/bits"

const (
	disks    = 5
	versions = 4 // versions of a record in one term; 0 is the elected one
	terms    = 6 // number of terms; 0 is before the start
)

// record combines term and version in one number, so that a newer record is greater. 0 means none.
type record uint8

func number(term, version int) record { return record(term*versions + version) }

func (r record) term() int    { return int(r) / versions }
func (r record) version() int { return int(r) % versions }

// set has a bit for each disk.
type set uint8

func (s set) has(i int) bool { return s>>i&1 != 0 }

type disk struct {
	term   uint8 // the highest term in which it has voted or of which it has a record
	record record
	counts set  // the promises that a master or candidate counts on, its own included; empty for other nodes
	forgot set  // the nodes that count on this disk although it is not bound to them
	asks   bool // it is a candidate; only with ballots
	// value is the stamp of its value, with the serial in place of the version. acked are the disks that have reported the
	// value of this master in a promise.
	value record
	acked set
}

// votes has two bits for each disk.
type votes uint16

func (v votes) of(i int) int { return int(v >> (2 * i) & 3) }

func (v votes) sum(s set) int {
	n := 0
	for i := range disks {
		if s.has(i) {
			n += v.of(i)
		}
	}

	return n
}

func (v votes) all() int { return v.sum(1<<disks - 1) }

// quorum reports whether s has more than half of all votes.
func (v votes) quorum(s set) bool { return 2*v.sum(s) > v.all() }

type state struct {
	votes     [terms * versions]votes // votes of every record
	disk      [disks]disk
	base      [terms]record // the record by which the master of each term was elected
	committed record        // the newest record that a quorum has saved, as far as a master knew
	top       uint8         // the highest term with a master
	word      record        // the record with which an operator has founded the cluster again
	told      set           // the nodes that have reported to a replaced disk that they know no term
	lost      set           // the disks that are lost
	// inherited is the value with which the master of each term was elected, decided the newest committed one.
	inherited [terms]record
	decided   record
	stamps    uint32 // a bit for each value that a master has announced
}

// isUnheard reports whether the node does not know yet that an operator has founded the cluster again.
func (s *state) isUnheard(i int) bool { return s.word != 0 && s.disk[i].record < s.word }

// renamed returns the state with the disks in another order.
func (s *state) renamed(p []uint8) state {
	t := *s
	moved := func(of set) set {
		out := set(0)
		for now, old := range p {
			out |= (of >> old & 1) << now
		}

		return out
	}
	t.lost = moved(s.lost)
	for now, old := range p {
		d := s.disk[old]
		d.counts, d.forgot, d.acked = moved(d.counts), moved(d.forgot), moved(d.acked)
		t.disk[now] = d
	}
	for r, v := range s.votes {
		if v != 0 {
			t.votes[r] = 0
			for now, old := range p {
				t.votes[r] |= votes(v.of(int(old))) << (2 * now)
			}
		}
	}

	return t
}

// bytes appends an encoding of the state for hashing and comparison.
func (s *state) bytes(out []byte) []byte {
	for _, v := range s.votes {
		out = append(out, byte(v), byte(v>>8))
	}
	for _, d := range s.disk {
		asks := byte(0)
		if d.asks {
			asks = 1
		}
		out = append(out, d.term, byte(d.record), byte(d.counts), byte(d.forgot)|asks<<7, byte(d.value), byte(d.acked))
	}
	for term, r := range s.base {
		out = append(out, byte(r), byte(s.inherited[term]))
	}
	out = append(out, byte(s.decided), byte(s.stamps), byte(s.stamps>>8), byte(s.stamps>>16))

	return append(out, byte(s.committed), s.top, byte(s.word), byte(s.told), byte(s.lost))
}

// weight returns a key that orders the disks in the normal form of a state.
func (s *state) weight(i int) uint64 {
	d := &s.disk[i]
	w := uint64(d.record)<<16 | uint64(d.term)<<8 | uint64(bits.OnesCount8(uint8(d.counts)))
	if d.asks {
		w |= 1 << 32
	}
	w |= uint64(s.lost>>i&1)<<33 | uint64(d.value)<<35
	for _, v := range s.votes {
		if v != 0 {
			w = w*5 + uint64(v.of(i))
		}
	}

	return w
}
