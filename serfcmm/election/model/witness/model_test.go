// Package witness is a model of two nodes and a witness that may be restored from a backup. Its tests explore it exhaustively. It assumes
// what the other models show: a promise outlasts the lease that rests on it, and the record changes safely. A request and its answer are
// one step, and any step may not happen, which covers lost messages and nodes that are off.
package witness

import (
	"fmt"
	"math"
)

// flaw removes one rule.
type flaw string

const (
	trustsCopy  flaw = "a copy of the file counts as the file"
	ignoresSeen flaw = "the witness ignores the count that a node has seen"
	votesEarly  flaw = "the witness votes during the first lease after its start"
	// excusesNothing is no flaw of the rules. It shows the case that no rule covers.
	excusesNothing flaw = "the loss by a snapshot that no count reveals is not excused"
)

// setup bounds a search.
type setup struct {
	terms, writes, saves uint8
	flaw                 flaw
}

// The voters. nobody is the zero value of a reference to one.
const (
	nobody = iota
	a
	b
	w
)

func name(voter uint8) string { return [...]string{"", "A", "B", "the witness"}[voter] }

func other(node uint8) uint8 { return a + b - node }

// disk is what a voter has saved. writes has a bit for each write in its value, whose stamp is valueTerm and serial.
type disk struct {
	term, promised            uint8
	valueTerm, serial, writes uint8
	saves                     uint8
}

func (d disk) isOlder(than disk) bool {
	return d.valueTerm < than.valueTerm || d.valueTerm == than.valueTerm && d.serial < than.serial
}

// node is the memory of A or B.
type node struct {
	// leaseBy is the voter on whose promise its lease rests. isOld reports that the witness has given that before its last start.
	leaseBy     uint8
	isOld       bool
	isConnected bool
	seen        uint8
	// isBlind reports that it has connected to a snapshot without having seen a higher count.
	isBlind bool
}

type state struct {
	disks [w + 1]disk
	nodes [b + 1]node
	// backup is valid with hasBackup. isSnapshot reports that the witness runs on one.
	backup                disk
	hasBackup, isSnapshot bool
	hasNoVote, isEarly    bool
	// made counts the writes, and committed has those that were acknowledged.
	made, committed uint8
	isExcused       bool
}

func (s state) violation() string {
	if s.nodes[a].leaseBy != nobody && s.nodes[b].leaseBy != nobody {
		return "two masters"
	}
	for i := a; i <= b; i++ {
		if s.nodes[i].leaseBy != nobody && s.committed&^s.disks[i].writes != 0 && !s.isExcused {
			return "a master lacks a committed write"
		}
	}

	return ""
}

type emitter func(next state, format string, voter uint8)

func (s state) moves(c *setup, emit emitter) {
	for i := uint8(a); i <= b; i++ {
		s.connect(c, i, emit)
		for _, by := range []uint8{other(i), w} {
			if by != w || s.nodes[i].isConnected && !s.hasNoVote {
				s.elect(c, i, by, emit)
				s.renew(c, i, by, emit)
			}
		}
		s.lead(c, i, emit)
	}
	s.restore(c, emit)
}

func (s state) connect(c *setup, i uint8, emit emitter) {
	n := &s.nodes[i]
	if n.isConnected {
		n.seen = max(n.seen, s.disks[w].saves)
		emit(s, "%s learns the count", i)

		return
	}
	isRevealed := n.seen > s.disks[w].saves
	n.isConnected, n.isBlind = true, s.isSnapshot && !isRevealed
	if isRevealed && c.flaw != ignoresSeen {
		discard(&s)
	}
	emit(s, "%s connects", i)
}

// discard makes the witness a new voter.
func discard(s *state) {
	s.disks[w], s.hasNoVote, s.isSnapshot = disk{}, true, false
	s.nodes[a].isBlind, s.nodes[b].isBlind = false, false
}

// save applies a change of a voter's disk.
func save(s *state, c *setup, voter uint8, next disk) {
	if voter == w && next != s.disks[w] {
		next.saves = min(next.saves+1, c.saves)
	}
	s.disks[voter] = next
}

func (s state) elect(c *setup, i, by uint8, emit emitter) {
	own, voter := s.disks[i], s.disks[by]
	term := max(own.term, voter.term) + 1
	if s.nodes[i].leaseBy != nobody || own.promised != nobody || voter.promised != nobody && voter.promised != i || own.isOlder(voter) ||
		by != w && s.nodes[by].leaseBy != nobody || by == w && s.isEarly && c.flaw != votesEarly || term > c.terms {
		return
	}
	own.term, own.valueTerm, voter.term, voter.promised = term, term, term, i
	s.disks[i], s.nodes[i].leaseBy = own, by
	save(&s, c, by, voter)
	s.isExcused = s.isExcused || by == w && s.nodes[i].isBlind && c.flaw != excusesNothing
	emit(s, name(i)+" is elected by %s", by)
}

// renew extends the lease, and commits the master's value.
func (s state) renew(c *setup, i, by uint8, emit emitter) {
	own, voter := s.disks[i], s.disks[by]
	if s.nodes[i].leaseBy == nobody || own.term < voter.term {
		return
	}
	own.promised, own.saves = i, voter.saves
	save(&s, c, by, own)
	s.nodes[i].leaseBy, s.nodes[i].isOld, s.committed = by, false, s.committed|own.writes
	emit(s, name(i)+" renews and commits with %s", by)
	if by != w && s.hasNoVote && s.nodes[i].isConnected { // the former voter, and with it the backup, is in no record any more
		s.hasNoVote, s.hasBackup, s.backup, s.nodes[a].seen, s.nodes[b].seen = false, false, disk{}, 0, 0
		s.disks[w] = own
		emit(s, "%s gives the witness a vote", i)
	}
}

func (s state) lead(c *setup, i uint8, emit emitter) {
	if s.nodes[i].leaseBy == nobody {
		return
	}
	ended := s
	ended.nodes[i].leaseBy, ended.nodes[i].isOld = nobody, false
	emit(ended, "the lease of %s ends", i)
	if s.made < c.writes {
		s.disks[i].serial++
		s.disks[i].writes |= 1 << s.made
		s.made++
		emit(s, "%s writes", i)
	}
}

// settled ends each wait as early as the clocks allow, and forgets what no longer matters. Longer waits only permit fewer steps.
func (s state) settled() state {
	for voter := uint8(a); voter <= w; voter++ {
		if s.nodes[s.disks[voter].promised].leaseBy != voter {
			s.disks[voter].promised = nobody
		}
	}
	s.isEarly, s.backup.promised = s.isEarly && (s.nodes[a].isOld || s.nodes[b].isOld), nobody
	if s.isExcused {
		s.committed, s.made, s.isSnapshot, s.nodes[a].isBlind, s.nodes[b].isBlind = 0, math.MaxUint8, false, false, false
		s.disks[a].writes, s.disks[b].writes, s.disks[w].writes, s.backup.writes = 0, 0, 0, 0
	}

	return s
}

func (s state) restore(c *setup, emit emitter) {
	if !s.hasBackup {
		if s.backup, s.hasBackup = s.disks[w], true; !s.hasNoVote {
			emit(s, "%s is backed up", w)
		}

		return
	}
	for i := a; i <= b; i++ {
		s.nodes[i].isConnected, s.nodes[i].isBlind, s.nodes[i].isOld = false, false, s.nodes[i].leaseBy == w
	}
	s.isEarly = true
	emit(s, "%s restarts", w)
	s.disks[w], s.hasNoVote, s.isSnapshot = s.backup, false, true
	emit(s, "%s returns to the snapshot", w)
	if s.isSnapshot = false; c.flaw != trustsCopy {
		discard(&s)
	}
	emit(s, "%s is restored from the copy", w)
}

// explore searches breadth first, and returns the shortest history that ends in a violation, or nil.
func explore(c *setup) (states int, history []string) {
	type step struct {
		from   state
		format string
		voter  uint8
	}
	steps := map[state]step{{}: {}}
	for queue := []state{{}}; len(queue) > 0; queue = queue[1:] {
		s := queue[0]
		if text := s.violation(); text != "" {
			for history = []string{text}; s != (state{}); s = steps[s].from {
				history = append([]string{fmt.Sprintf(steps[s].format, name(steps[s].voter))}, history...)
			}

			return len(steps), history
		}
		s.moves(c, func(next state, format string, voter uint8) {
			next = next.settled()
			if _, isKnown := steps[next]; !isKnown {
				steps[next], queue = step{s, format, voter}, append(queue, next)
			}
		})
	}

	return len(steps), nil
}
