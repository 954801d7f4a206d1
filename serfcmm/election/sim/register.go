package sim

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// writeFacts is a value that a writer has accepted.
type writeFacts struct {
	stamp election.Stamp // with the term of the proposal
	// base is the index of the write that it replaces, or -1.
	base int
	// savedBy are the voters that have ever had it on disk. isCommitted reports that a node has said so.
	savedBy     uint64
	isCommitted bool
}

// firstData is the value of a plan with HasValue. It is also an empty state of package agreed.
const firstData = "{}"

// fillValues puts a committed value on every disk.
func (w *simulation) fillValues() {
	value := election.Value{Serial: 1, Digest: election.DigestOf(firstData), Data: firstData}
	w.truth.writes = append(w.truth.writes, writeFacts{stamp: value.Stamp, base: -1, isCommitted: true})
	w.truth.foundings[0].committed = 0
	for i := range w.nodes {
		if n := &w.nodes[i]; n.disk != nil {
			n.disk.Value = value
			w.noteStored(n.disk)
		}
	}
}

// writeOf returns the index of a write, or -1.
func (g *groundTruth) writeOf(stamp election.Stamp) int {
	return slices.IndexFunc(g.writes, func(f writeFacts) bool { return f.stamp.IsSameWrite(stamp) })
}

// contains reports whether a write is the other one or was made on top of it. Every write contains -1.
func (g *groundTruth) contains(write, other int) bool {
	for write > other {
		write = g.writes[write].base
	}

	return write == other
}

func (w *simulation) noteProposed(n *node, event election.Proposed) {
	if !n.mem.Value.IsSameWrite(event.Base) {
		w.fail("S2", "%s has the value %v, and accepts a proposal for %v", n.id, n.mem.Value.Stamp, event.Base)
	}
	w.checkNewest(n, event.Base, "accepts a proposal for")
	stamp := election.Stamp{Term: n.mem.Record.Term, Serial: event.Base.Serial + 1, Digest: election.DigestOf(event.Data)}
	if w.truth.writeOf(stamp) < 0 {
		w.truth.writes = append(w.truth.writes, writeFacts{stamp: stamp, base: w.truth.writeOf(event.Base)})
	}
}

func (w *simulation) noteStored(state *election.State) {
	if i := w.truth.writeOf(state.Value.Stamp); i >= 0 {
		w.truth.writes[i].savedBy |= 1 << state.Voter
	}
}

// checkValueSaved checks S4 for a value that a machine has made visible.
func (w *simulation) checkValueSaved(n *node) {
	value := &n.mem.Value
	i := w.truth.writeOf(value.Stamp)
	switch {
	case value.Serial == 0 && n.mem.Voter != n.before.Voter:
	case value.Compare(n.before.Value.Stamp) < 0:
		w.fail("S4", "%s goes back from the value %v to %v", n.id, n.before.Value.Stamp, value.Stamp)
	case i < 0 || w.truth.writes[i].savedBy == 0:
		w.fail("S4", "%s has the value %v, which its writer has not saved", n.id, value.Stamp)
	case n.hasDraft && n.saved != nil && n.saved.Value.Stamp == value.Stamp:
		n.floor.Value = *value
		n.hasDraft = false
	}
}

// checkNewest checks S1: a writer works with a value that has every committed write.
func (w *simulation) checkNewest(n *node, stamp election.Stamp, verb string) {
	committed := w.truth.foundings[n.founding].committed
	if !w.truth.contains(w.truth.writeOf(stamp), committed) && !w.spoiled {
		w.fail("S1", "%s %s the value %v, which lacks the committed write %v", n.id, verb, stamp, w.truth.writes[committed].stamp)
	}
}

// checkInherited checks S1 and S5 at an election.
func (w *simulation) checkInherited(n *node, term election.Term, isCaretaker bool) {
	w.checkNewest(n, n.mem.Value.Stamp, "is elected with")
	if !isCaretaker {
		if asked := w.truth.of(n.founding, term); asked.caretakers>>n.index&1 == 1 && asked.caretakerVoters[n.index] == n.mem.Voter {
			w.fail("S5", "%s has asked for term %d as a caretaker, and has a lease", n.id, term)
		}

		return
	}
	w.rare.met(RareCaretaker)
	for i := range w.nodes {
		if other := &w.nodes[i]; other.leads == n.founding && w.isMaster(other) && !w.spoiled {
			w.fail("S5", "%s is caretaker in term %d while %s is master (%s)", n.id, term, other.id, w.mastership(other))
		}
	}
}

// checkRead checks the value that a writer returns to a client, which must be committed and the newest.
func (w *simulation) checkRead(n *node, value election.Value) {
	w.checkNewest(n, value.Stamp, "returns")
	if i := w.truth.writeOf(value.Stamp); value.Serial != 0 && (i < 0 || !w.truth.writes[i].isCommitted) {
		w.fail("S3", "%s returns the value %v, which it has not reported as committed", n.id, value.Stamp)
	}
}

// checkCommitted checks S2 and S3. The first report of a write comes from its master, and the others repeat it.
func (w *simulation) checkCommitted(n *node, value election.Value) {
	n.reported = value.Stamp
	i := w.truth.writeOf(value.Stamp)
	if i < 0 || election.DigestOf(value.Data) != value.Digest {
		w.fail("S2", "%s reports the value %v as committed, which no client has proposed", n.id, value.Stamp)

		return
	}
	write := &w.truth.writes[i]
	newest := &w.truth.foundings[n.founding].committed
	isWriter := n.mem.Master.Node == n.id && value.Term == n.mem.Record.Term || len(n.loaded.Nodes) == 1
	if write.isCommitted && (!isWriter || w.truth.contains(*newest, i)) {
		return
	}
	hasSaved := func(id int) bool { return write.savedBy>>id&1 == 1 }
	sum, all := w.votesIn(&n.before.Record, hasSaved)
	if 2*sum <= all { // the same step may have changed the record, before or after the commit
		sum, all = w.votesIn(&n.mem.Record, hasSaved)
	}
	if 2*sum <= all && !write.isCommitted {
		w.fail("S3", "%s reports the value %v as committed, which %d of %d votes have saved", n.id, value.Stamp, sum, all)
	}
	if !w.truth.contains(i, *newest) && !w.spoiled {
		w.fail("S2", "%s commits %v, which does not follow the committed %v", n.id, value.Stamp, w.truth.writes[*newest].stamp)
	}
	if !write.isCommitted {
		w.noteCommitted(i, value.Term)
	}
	*newest = i
	for ; i >= 0; i = w.truth.writes[i].base {
		w.truth.writes[i].isCommitted = true
	}
}

func (w *simulation) noteCommitted(i int, term election.Term) {
	write := &w.truth.writes[i]
	w.rare.met(RareWritten)
	if write.stamp.Term != term {
		w.rare.met(RareWriteInherited)
	}
	for j, other := range w.truth.writes {
		if j != i && other.base == write.base && other.savedBy&(other.savedBy-1) != 0 {
			w.rare.met(RareWriteBuried)
		}
	}
}

// divergence explains why a node has not converged on the master's value, or is empty. A master without a value replaces none.
func (w *simulation) divergence(master, n *node) string {
	want := master.mem.Value.Stamp
	if want.Serial == 0 || n.mem.Value.Stamp == want && n.reported.IsSameWrite(want) && n.machine.IsCurrent() {
		return ""
	}

	return fmt.Sprintf("%s has the value %v and knows %v as committed, but %s has %v", n.id, n.mem.Value.Stamp, n.reported, master.id, want)
}

// fetch begins the transfer of another node's value.
func (w *simulation) fetch(n *node, from election.NodeID) {
	source := &w.nodes[w.index(from)]
	if took, arrives := w.transfer(n, source); arrives {
		w.push(timedEvent{at: w.t + int64(took), what: eventFetch, node: int8(n.index), arg: int32(source.index)})
	}
}

func (w *simulation) answerFetch(source, n *node) {
	took, arrives := w.transfer(source, n)
	if !arrives || w.losesTransfers || source.machine == nil || source.paused {
		return
	}
	w.fetches = append(w.fetches, election.ValueFetched{
		Cluster: source.mem.Cluster, Value: source.machine.Value(), PauseLeft: source.machine.PauseLeft(source.clock.read(w.t)),
	})
	w.push(timedEvent{at: w.t + int64(took), what: eventFetched, node: int8(n.index), arg: int32(len(w.fetches) - 1)})
}
