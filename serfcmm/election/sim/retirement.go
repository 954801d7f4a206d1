package sim

import (
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// A node that cannot save or stop resigns, and a node that was off asks the others before it votes. The invariants of check.go and
// fencing.go judge what follows, and these two the resignation itself:
//
//	T1  only a node without a lease resigns, and it says that nothing runs only if that is true
//	T2  a node goes on alone without a power-off only after the other voter has resigned

// resigner is what a node's agent knows beside its election.Readiness.
type resigner struct {
	// failedTests counts the faults that a test of the disk shows. isStuck reports that no stop of its members ends.
	failedTests int
	isStuck     bool
	// isInformed reports that its machine has known a master since it has started or joined.
	isInformed bool
	// hasResigned reports that it has ever done so. goesAlone reports that it has accepted a statement as master.
	hasResigned, goesAlone bool
	// refusal is the error of its last step.
	refusal error
}

// addBrokenNodes adds a node that cannot save or stop to some plans. It has its own random generator.
func (g *generator) addBrokenNodes() {
	p := &g.plan
	g.Rand = rand.New(rand.NewPCG(p.Seed, 0x62726f6b656e))
	if ones(p.Voters) == 2 && g.chance(600) || p.Fence != 0 && g.chance(300) || g.chance(100) {
		for range 1 + g.IntN(3) {
			f := Fault{Kind: pick(g, KindUnsaved, KindUnsaved, KindLock), At: g.nearFault(), Node: g.target(), Other: NodeNone, Record: true}
			f.At += g.leases(0, pick(g, 0, 1.0))
			if f.At < p.Heal {
				f.For = min(g.leases(0.1, pick(g, 2, 6.0)), p.Heal-f.At)
				p.Faults = append(p.Faults, f)
			}
		}
	}
}

func (n *node) readiness() election.ReadinessChanged {
	return election.ReadinessChanged{Readiness: n.standing, Yielding: n.isHeld, CannotSave: n.failedTests > 0, CannotStop: n.isStuck && n.told}
}

// failDiskTest lets a master give up its pause and its role, as the agent does when its disk fails a test.
func (w *simulation) failDiskTest(n *node) {
	if n.machine == nil || n.paused {
		return
	}
	if n.machine.IsPaused() {
		w.applyEvents(n, election.PauseWaived{})
	}
	if n.machine != nil && n.leading && !n.lost && !n.planned && !n.releasing && !n.machine.IsPaused() && n.machine.HasHeir() {
		w.handOver(n, NodeVice)
	}
}

// checkResignation checks T1. The sender acts in none of its terms again.
func (w *simulation) checkResignation(n *node, message *election.Message) {
	switch {
	case message.Resignation == election.ResignsNot:
		return
	case n.machine.Lease().Term != 0 && n.machine.Lease().Term <= message.Term:
		w.fail("T1", "%s resigns with the lease %v", n.id, n.machine.Lease())
	case message.Resignation == election.ResignsUnsaved && n.serving:
		w.fail("T1", "%s resigns while its members run", n.id)
	}
	n.hasResigned = true
	for i := range w.truth.terms {
		if t := &w.truth.terms[i]; t.term <= max(message.Term, message.Record.Term) && (t.holder == n.index || t.candidates>>n.index&1 == 1) {
			t.released |= 1 << n.index
		}
	}
}

// inherited checks T2.
func (w *simulation) inherited(n *node) {
	if !slices.ContainsFunc(n.before.Record.Voters, func(v election.Voter) bool {
		return v.ID != n.voter && w.nodes[w.truth.voters[v.ID].node].hasResigned
	}) {
		w.fail("T2", "%s goes on alone, and no other voter of %v has resigned", n.id, n.before.Record)
	}
	w.rare.met(RareInherited)
	w.succeed(n)
}

// confirmFencing applies an operator's statement. On a node without a value the operator accepts a loss of data.
func (w *simulation) confirmFencing(n *node, statement election.FencingConfirmed) {
	w.applyEvents(n, statement)
	if n.machine != nil && errors.Is(n.refusal, election.ErrDataLoss) {
		statement.AcceptsDataLoss = true
		w.applyEvents(n, statement)
	}
}

// noteStatement records a statement that the node has accepted.
func (w *simulation) noteStatement(n *node, off []election.NodeID) {
	n.goesAlone = !n.founds && n.machine.Lease().Term != 0
	if w.careful && n.founds {
		w.fencedBy = n
	}
	if n.goesAlone {
		for _, id := range off {
			w.nodes[w.index(id)].removedAfter = len(w.truth.records)
		}
	}
}

// returnEarly starts all fenced nodes at once if they can reach the node that has fenced them, whether or not that is master yet.
func (w *simulation) returnEarly() bool {
	member := w.fencedBy
	if member == nil || w.plan.Seed%2 == 0 || w.keptOff() == 0 || !w.isPresent(member) || member.away != 0 || member.retired ||
		member.founding != len(w.truth.foundings)-1 || member.diskFounding != member.founding || len(member.mem.Record.Voters) == 0 {
		return false
	}
	for i := range w.nodes {
		if n := &w.nodes[i]; n.keptOff && (n.wantsRelease2 || n.disk != nil && n.disk.Cluster != member.mem.Cluster) {
			return false
		}
	}
	for i := range w.nodes {
		if n := &w.nodes[i]; n.keptOff && !n.retired {
			w.restore(n)
		}
	}
	w.rare.met(RareReturnedEarly)
	w.fencedBy = nil
	w.due = w.t + int64(w.recoveryLimit())

	return true
}
