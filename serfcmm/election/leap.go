package election

import (
	"time"

	"github.com/cssc-ha/cssc/internal/decide/absence"
)

// A node that founds the cluster again does not know the terms of the nodes that are off, which may have done the same. The wall
// clock orders these leaps. Nothing else depends on it: with any clock the term rises above all that the node knows.
//
// Nodes of earlier releases drop a term that is more than 1<<32 above their own. The constants keep a leap below that.
const (
	// leapEpoch is the start of 2026 in Unix time. The clock is trusted for leapSeconds from then, until 2051.
	leapEpoch   = 1_767_225_600
	leapSeconds = 800_000_000
	// termsPerSecond lets the terms of the clock outrun those of elections, and gives nodes different terms in one second.
	termsPerSecond = 4
	// leapEra is the largest random leap of earlier releases.
	leapEra = Term(absence.ClockEra)
)

// leap holds the values of an operator's statement that choose the next term.
type leap struct {
	at     time.Time
	random Term
}

// term returns a term of at least lowest for the node with the given position among those that may leap. If the terms are ahead of
// the clock, after random leaps or a wrong clock, it adds whole eras. Nodes that start from the same term add the same number, so the
// clock still orders them.
func (l leap) term(lowest Term, position int) Term {
	seconds := l.at.Unix() - leapEpoch
	if seconds < 0 || seconds >= leapSeconds {
		return lowest + l.random
	}
	term := leapEra + Term(seconds)*termsPerSecond + Term(position%termsPerSecond)
	if term < lowest {
		term += (lowest - term + leapEra - 1) / leapEra * leapEra
	}

	return term
}

// leapTerm returns the term in which this node founds the cluster again.
func (m *Machine) leapTerm(l leap) Term {
	lowest, position, candidates := m.nextTerm(), 0, 0
	for _, node := range m.config.Nodes {
		if p := m.peers[node.ID]; p != nil {
			lowest = max(lowest, p.term+1)
		} else {
			position = candidates
		}
		if node.Vote && node.Eligible {
			candidates++
		}
	}

	return l.term(lowest, position)
}

// breakTie handles a renewal from another master of this node's term, which takes two wrong statements at the same time. One of the
// two gives up. If it is elected again, the other one yields to the higher term.
func (m *Machine) breakTie(renewal Message) {
	if m.isMaster() && renewal.Voter > m.state.Voter && m.state.Record.find(renewal.sender()) < 0 {
		m.loseMastership(string(renewal.From) + " is master of the same term")
	}
}
