package sim

import (
	"math"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// groundTruth is the true state of the cluster, independent of what the machines know.
type groundTruth struct {
	// voters are all state files of the history, indexed by identity. Index 0 is unused.
	voters []voterFacts
	// foundings are the records without a predecessor. Every other record descends from one of them.
	foundings []founding
	// terms and records are in the order of their creation.
	terms       []termFacts
	records     []recordFacts
	writes      []writeFacts
	pause       pauseFacts
	masterships int
	clusters    int // number of assigned cluster identities
	words       int // number of operator statements
	// acting is the current master, since began. previousMaster is the last one before. -1 means none.
	acting, previousMaster int
	began                  int64
}

// voterFacts is one voter, which is a node with its state file.
type voterFacts struct {
	node int
	// promises are the promises to each node, in true time.
	promises [MaxNodes]promised
	vote     vote // the newest vote
	// stored is the newest record on its disk, which descends from founding.
	stored   election.RecordNumber
	founding int
	lost     bool // the state file is lost
}

// promised is the minimum true time until which a promise is valid: L after it was given.
type promised struct {
	until int64
	term  election.Term
	// made is the newest request of the term that the voter has granted.
	made election.Round
}

type vote struct {
	term election.Term
	to   int
}

// founding is the start of a cluster, or its new start by an operator.
type founding struct {
	// careless reports that the operator's statement was wrong, so masters of older records may exist.
	careless bool
	newest   election.Term // the newest term with a master
	// committed is the index of the newest write that a node has reported as committed, or -1.
	committed int
	// at is its true time, listed the node table of its founder.
	at     int64
	listed uint8
}

// termFacts is a term of the records that descend from one founding.
type termFacts struct {
	founding   int
	term       election.Term
	holder     int   // -1 = none
	unsaved    bool  // the holder could not save its term, which no other node knows
	released   uint8 // the nodes that have released the term
	candidates uint8
	caretakers uint8 // the candidates that want no role
	// caretakerVoters are their state files. A node that has lost its file may ask for the same term again.
	caretakerVoters [8]election.VoterID
	granted         [MaxNodes]uint64 // the voters that have voted for each node
}

// recordFacts identifies a record, whose votes must be the same on all nodes.
type recordFacts struct {
	founding int
	number   election.RecordNumber
	sum      uint64
	voters   uint64
}

func (g *groundTruth) reset() {
	*g = groundTruth{
		voters: append(g.voters[:0], voterFacts{}), foundings: append(g.foundings[:0], founding{committed: -1}),
		terms: g.terms[:0], records: g.records[:0], writes: g.writes[:0],
		acting: -1, previousMaster: -1,
	}
}

// of returns the entry of a term. It is valid until the next call.
func (g *groundTruth) of(founding int, term election.Term) *termFacts {
	for i := len(g.terms) - 1; i >= 0; i-- {
		if t := &g.terms[i]; t.term == term && t.founding == founding {
			return t
		}
	}
	g.terms = append(g.terms, termFacts{founding: founding, term: term, holder: -1})

	return &g.terms[len(g.terms)-1]
}

// newVoter assigns the next identity. Sets of voters are bit masks, so a history can have at most 63 voters.
func (g *groundTruth) newVoter(node int) election.VoterID {
	g.voters = append(g.voters, voterFacts{node: node})

	return election.VoterID(len(g.voters) - 1)
}

// newCluster assigns the next cluster identity. Higher numbers are used for voters that belong to no node.
func (g *groundTruth) newCluster() election.ClusterID {
	g.clusters++

	return election.ClusterID(g.clusters << 16)
}

// loseVoter ends a voter. It answers no requests any more, so its promises last forever.
func (g *groundTruth) loseVoter(id election.VoterID, at int64) {
	v := &g.voters[id]
	v.lost = true
	for i := range v.promises {
		if v.promises[i].until > at {
			v.promises[i].until = math.MaxInt64
		}
	}
}

// votesIn returns the votes of the voters that pass and all votes of a record, independently of package
// election.
func (w *simulation) votesIn(record *election.Record, passes func(id int) bool) (sum, all int) {
	for _, v := range record.Voters {
		all += v.Votes
		if int(v.ID) < len(w.truth.voters) && passes(int(v.ID)) {
			sum += v.Votes
		}
	}

	return sum, all
}

// isVoid reports whether a promise no longer matters, because its receiver cannot act in that term.
func (w *simulation) isVoid(p *promised, to int) bool {
	for i := range w.truth.terms {
		t := &w.truth.terms[i]
		if t.term == p.term && (t.released>>to&1 == 1 || t.holder >= 0 && t.holder != to) || t.term > p.term && t.candidates>>to&1 == 1 {
			return true
		}
	}

	return false
}

// voidOlderPromises ends a voter's promises to other nodes for terms up to the elected one.
func (v *voterFacts) voidOlderPromises(to int, term election.Term) {
	for other := range v.promises {
		if p := &v.promises[other]; other != to && p.term <= term {
			*p = promised{}
		}
	}
}

// end returns the earliest end of a promise for the given lease.
func end(at, lease int64) int64 {
	if lease == int64(election.Endless) || at > math.MaxInt64-lease {
		return math.MaxInt64
	}

	return at + lease
}
