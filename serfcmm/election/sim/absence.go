package sim

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/decide/absence"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Where the node tables differ, an agent asks the listed nodes that drop its messages, and after a boot those that its table has lost.
// The invariants of check.go judge what follows, and these the answers themselves:
//
//	A1  a master that a node rejects with a later term of its cluster gives up
//	A2  a removed node counts as heir if, and only if, it votes in a later term of the cluster than that of the start
//	A3  no node with an heir founds a cluster by itself

// inquirer is what a node's agent keeps for those questions.
type inquirer struct {
	// askedSince is the record of the start. marks is what the last process has saved.
	askedSince absence.Record
	marks      absence.Marks
	isHeld     bool
	// toldBy is the node whose rejection the current step applies. wasRejected reports that there has ever been one.
	toldBy      *node
	wasRejected bool
}

func recordOf(s *election.State) absence.Record {
	return absence.Record{Cluster: uint64(s.Cluster), Term: uint64(s.Record.Term), Version: s.Record.Version}
}

// beginInquiry follows the start of an agent. In half of the plans no question gets through, as with a closed TCP port.
func (w *simulation) beginInquiry(n *node) {
	n.isHeld = false
	if w.plan.Seed%2 == 0 || n.isRelease2 || w.healed ||
		!slices.ContainsFunc(w.plan.Faults, func(f Fault) bool { return f.Kind == KindTable }) {
		return
	}
	var removed []string
	for i := range w.nodes {
		if (w.plan.Listed&^n.listed)>>i&1 == 1 && !n.isInformed {
			removed = append(removed, string(name(i)))
		}
	}
	if n.mem.Cluster != 0 { // else the copy beside its configuration counts
		n.askedSince = recordOf(n.mem)
	}
	n.machine.Absence().AskRemoved(time.Duration(n.clock.read(w.t)), removed, n.askedSince, n.marks.TakenOverBy, n.marks.TakeoverTerm)
	w.after(n, 1, eventInquire, uint32(n.startedAt))
}

// inquire is one round of questions.
func (w *simulation) inquire(n *node) {
	w.after(n, w.plan.Lease/2, eventInquire, uint32(n.startedAt))
	for i := range w.nodes {
		other := &w.nodes[i]
		if n.machine == nil || n.paused || n.left {
			return
		}
		if other == n || other.machine == nil || other.paused || w.net.cut[n.index][i]+w.net.cut[i][n.index] > 0 {
			continue
		}
		if slices.Contains(n.machine.Absence().Removed(), string(other.id)) {
			w.askRemoved(n, other)
		}
		if n.listed>>i&1 == 1 && !other.knows(int8(n.index)) && (n.master == "" || n.master == n.id) {
			w.reject(n, other)
		}
	}
	if n.machine != nil {
		w.holdForRemoved(n, time.Duration(n.clock.read(w.t)))
	}
}

func (w *simulation) reject(n, by *node) {
	record := by.mem.Record
	event := election.Rejected{
		By: by.id, Cluster: by.mem.Cluster, Record: record.RecordNumber, IsUnlisted: true, HasNoRecord: len(record.Voters) == 0,
	}
	for _, v := range record.Voters {
		event.Votes = append(event.Votes, election.VoteShare{ID: v.ID, Votes: uint8(v.Votes)})
	}
	term := n.machine.Lease().Term
	isDeposed := term != 0 && record.Term > term && by.mem.Cluster == n.mem.Cluster
	n.toldBy = by
	n.wasRejected = true
	w.rare.met(rareRejected)
	w.applyEvents(n, event)
	if isDeposed && n.machine != nil && n.machine.Lease().Term == term {
		w.fail("A1", "%s stays master of term %d although %s rejects it with the record %v", n.id, term, by.id, record.RecordNumber)
	}
}

func (w *simulation) askRemoved(n, other *node) {
	m := n.machine.Absence()
	told := recordOf(other.mem)
	isVoter := other.mayVote(&other.mem.Record)
	hadHeir := m.Marks().TakenOverBy != ""
	m.HearRemoved(time.Duration(n.clock.read(w.t)), absence.Answer{By: string(other.id), Record: told, IsVoter: isVoter})
	isHeir := isVoter && told.Cluster == n.askedSince.Cluster && told.Term > n.askedSince.Term
	if !hadHeir && isHeir != m.Verdict(true, false).IsCertain {
		w.fail("A2", "%s has the marks %+v after the answer %+v of %s", n.id, m.Marks(), told, other.id)
	}
	if isHeir {
		w.rare.met(rareRemovedHeir)
	}
}

// holdForRemoved keeps the node from standing, as the hold of the agent does.
func (w *simulation) holdForRemoved(n *node, now time.Duration) {
	m := n.machine.Absence()
	heir := w.index(election.NodeID(m.Marks().TakenOverBy))
	m.Advance(now, absence.Situation{
		Term: uint64(n.mem.Record.Term), KnowsMaster: n.master != "", HasOtherMaster: n.master != "" && n.master != n.id,
		ListsHeir: heir >= 0 && n.listed>>heir&1 == 1,
	})
	n.marks = m.Marks()
	if n.isHeld != m.AwaitsRemoved() && !n.leaving {
		n.isHeld = !n.isHeld
		w.applyEvents(n, n.readiness())
	}
}

// endInquiry is the operator's statement at the end of the faults, when each removed node is off or listed again.
func (w *simulation) endInquiry(n *node) {
	n.isHeld = false
	if n.machine != nil {
		n.machine.Absence().DeclareHeirOff(time.Duration(n.clock.read(w.t)) + absence.ContactTimeout)
	}
}

// rejectionWait returns how long a node may still wait for one that has rejected it and has fallen silent, with the slowest clock.
func (w *simulation) rejectionWait(n, by *node) time.Duration {
	if !n.wasRejected || n.machine == nil || !n.machine.Absence().IsRejectedBy(absence.Instant(n.clock.read(w.t)), string(by.id)) {
		return 0
	}

	return max(absence.BootTimeout, 3*w.longestLease) * 10 / 9
}

// checkNoHeir checks A3.
func (w *simulation) checkNoHeir(founder *node, word bool) {
	if heir := founder.machine.Absence().Marks().TakenOverBy; heir != "" && !word {
		w.fail("A3", "%s founds a cluster although %s has taken over", founder.id, heir)
	}
}
