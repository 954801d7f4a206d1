package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// The invariants of a pause. I6 also accepts a voter that a pause binds, and is checked again whenever one gets free:
//
//	M1  no other node is elected while a committed pause lasts, unless an operator has made a statement
//	M2  the lease covers a pause as soon as that is committed, and gets shorter only for a write, not even in a new process
//	M3  the vice stays, and the master returns to the short lease before it saves other voters
//	M4  after the faults a pause ends in time. Until then only its master is required, and a node that has missed its end gets free

// FirstPauseSeed begins the 10¹² seeds whose plans have pauses.
const FirstPauseSeed = 2_000_000_000_000

// pauseFacts is the true state of the pauses.
type pauseFacts struct {
	// proposed is the newest pause that a master has accepted. It lasts at least until the true time until.
	proposed election.Pause
	until    int64
	// isCommitted reports that its master has said so. longest is the greatest length of all pauses, or 0 if there was none.
	isCommitted bool
	longest     time.Duration
}

// addPauses adds pauses and resumes, and the faults that they are meant for.
func (g *generator) addPauses() {
	p := &g.plan
	if p.Seed/(FirstPauseSeed/2) != 2 {
		return
	}
	add := func(f Fault) {
		if f.At < p.Heal {
			f.Other = NodeNone
			f.For = min(f.For, p.Heal-f.At)
			p.Faults = append(p.Faults, f)
		}
	}
	p.Heal += g.leases(2, 6)
	at := pick(g, g.leases(1, 2), max(0, g.nearFault()-g.leases(0, 1)))
	for range 1 + g.IntN(3) {
		pause := Fault{Kind: KindPause, At: at, For: g.leases(0.5, 3), Node: NodeMaster, Every: g.leases(1, pick(g, 4, 14.0))}
		add(pause)
		for range g.IntN(3) {
			at += g.leases(0, pick(g, 0.05, 1, 2))
			f := g.faultInPause(at)
			if f.Kind == KindCrash && g.chance(400) { // the node is still off when the operator says so
				f.For += g.leases(2.5, 3)
				add(Fault{Kind: KindFence, At: at + g.leases(1, 2.5), Node: g.IntN(p.Nodes), Careless: true})
			}
			add(f)
		}
		at += g.leases(0, 3)
		if g.chance(500) {
			add(Fault{Kind: KindPause, At: at, For: g.leases(0.5, 3), Node: NodeMaster})
			add(g.faultInPause(at + g.leases(0, pick(g, 0.001, 0.05, 0.5))))
			at += g.leases(0, 2)
		}
	}
}

func (g *generator) faultInPause(at time.Duration) Fault {
	f := Fault{Kind: pick(g, KindCut, KindCut, KindCrash, KindKill), At: at, For: g.leases(0.1, pick(g, 1, 6.0)), Node: g.target()}
	if f.Kind == KindCut {
		g.cut(&f)
	}
	f.Record = f.Kind == KindKill
	f.MidStep = f.Kind != KindCut && g.chance(200)

	return f
}

// requestPause starts a client on the master that pauses for Fault.Every, or resumes if that is 0.
func (w *simulation) requestPause(n *node, f *Fault) {
	index := w.addClient(n, f.For, f.Every == 0)
	if index < 0 {
		return
	}
	clause := ""
	if f.Every > 0 {
		clause = fmt.Sprintf("%d %s %d %d %s", index+1, n.id, n.voter, f.Every, n.namedVice)
	}
	w.clients[index].write = setClause(index, "pause", func(election.Value) (string, bool) { return clause, true })
}

// parsePause reads the clause of requestPause.
func parsePause(text string) (pause election.Pause) {
	if text != "" {
		_, _ = fmt.Sscan(text, &pause.ID, &pause.Master.Node, &pause.Master.Voter, &pause.Length, &pause.Vice) // the vice may be missing
	}

	return pause
}

func pauseOf(state *election.State) election.Pause {
	return parsePause(clauseText(state.Value.Data, "pause"))
}

// isBoundByPause reports whether a pause keeps the voter from supporting another node than the master until the true time, whatever
// happens to its node.
func (w *simulation) isBoundByPause(id int, master *node, until int64) bool {
	n := &w.nodes[w.truth.voters[id].node]
	if w.truth.pause.longest == 0 {
		return false
	}
	if int(n.voter) != id || n.disk == nil || n.disk.Voter != n.voter {
		return true // it has lost its state file
	}
	binds := func(state *election.State) bool {
		if state == nil {
			return true
		}
		end := n.clock.when(state.Pause.End)
		if n.off || state.Pause.Boot != uint64(n.boot) {
			end = w.t + int64(state.Pause.Left)*1000/int64(1000+w.plan.Drift)
		}

		return state.Pause.End != 0 && end >= until && pauseOf(state).Master.Node == master.id
	}

	return binds(n.state()) && binds(n.disk) && binds(n.writing)
}

// checkPause checks I6, M2 and M3 after a step.
func (w *simulation) checkPause(n *node, event election.Event, before election.Lease, persist *election.State) {
	if w.truth.pause.longest == 0 {
		return
	}
	if was, now := n.before.Pause, n.mem.Pause; was.End != 0 && (now.ID != was.ID || now.End < was.End) {
		w.checkLeasesCovered()
	}
	_, isProposal := event.(election.Proposed)
	after := n.machine.Lease()
	if !n.machine.IsPaused() || n.before.Pause.ID != n.mem.Pause.ID || after.Term == 0 || after.Term != before.Term {
		return
	}
	savesVoters := persist != nil && votesChanged(&n.mem.Record, &persist.Record) != 0
	mayChangeVoters := savesVoters || n.writing != nil || n.hasFailed || n.before.Record.RecordNumber != n.mem.Record.RecordNumber
	if after.Until < before.Until && !isProposal && !mayChangeVoters {
		w.fail("M2", "%s shortens its lease from %v to %v in a pause", n.id, before, after)
	}
	if savesVoters && !n.goesAlone {
		w.rare.met(RarePausedVoters)
		if after.Until != election.Forever && after.Until.Sub(n.clock.read(w.t)) > max(3*w.longestLease, w.plan.Grace) {
			w.fail("M3", "%s saves the voters %v in a pause, with the lease %v", n.id, persist.Record, after)
		}
	}
	if !n.serving || len(n.mem.Record.Voters) < 3 || n.clock.read(w.t) < after.From.Add(2*w.longestLease) {
		return
	}
	w.rare.met(RarePauseKept)
}

func (w *simulation) checkLeasesCovered() {
	for i := range w.nodes {
		if n := &w.nodes[i]; !n.off && n.mem != nil {
			w.checkLeaseCovered(n)
		}
	}
}

// checkPausedVice checks M3 when a master names a vice.
func (w *simulation) checkPausedVice(n *node, vice election.NodeID) {
	if i := w.index(n.namedVice); i >= 0 && vice != "" && vice != n.namedVice && n.machine.IsPaused() && n.listed>>i&1 == 1 &&
		n.before.Pause.ID == n.mem.Pause.ID && n.before.Record.Term == n.mem.Record.Term &&
		n.namedAt > max(w.truth.began, n.resumedAt, n.drifted) {
		w.fail("M3", "%s replaces the vice %s by %s in a pause", n.id, n.namedVice, vice)
	}
}

// notePauseEvent records a request that the machine has accepted.
func (w *simulation) notePauseEvent(n *node, event election.Event) {
	facts := &w.truth.pause
	switch event := event.(type) {
	case election.Proposed:
		if next := parsePause(clauseText(event.Data, "pause")); next.ID != pauseOf(&n.before).ID {
			least := int64(next.Length) * int64(1000-3*w.plan.Drift) / 1000
			*facts = pauseFacts{proposed: next, until: w.t + least, longest: max(facts.longest, next.Length)}
		}
	case election.FencingConfirmed:
		isOn := func(id election.NodeID) bool { return !w.nodes[w.index(id)].off }
		w.notePauseStatement(n, slices.ContainsFunc(event.Nodes, isOn))
	case election.ResetRequested:
		w.notePauseStatement(n, false)
	case election.PauseWaived:
		w.rare.met(RarePauseWaived)
		facts.until = min(facts.until, w.t)
	}
}

func (w *simulation) notePauseStatement(n *node, isWrong bool) {
	w.spoiled = w.spoiled || w.plan.hasPauses() && (isWrong || n.founds && !w.careful)
	if n.before.Pause.End != 0 && !n.machine.IsPaused() && !n.founds && !w.spoiled {
		w.rare.met(RarePauseVoided)
	}
}

func (p *Plan) hasPauses() bool {
	return slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind == KindPause })
}

// lastsPause reports whether the newest pause must still be in effect.
func (w *simulation) lastsPause() bool {
	return w.t < w.truth.pause.until && w.truth.words == 0 && len(w.truth.foundings) == 1
}

// checkPauseCommitted checks M2 at the first report of a pause.
func (w *simulation) checkPauseCommitted(n *node) {
	facts := &w.truth.pause
	if facts.isCommitted || !w.lastsPause() || n.mem.Pause.ID != facts.proposed.ID || n.id != facts.proposed.Master.Node {
		return
	}
	facts.isCommitted = true
	w.rare.met(RarePaused)
	_, all := w.votesIn(&n.mem.Record, func(int) bool { return false })
	changesVoters := all%2 == 0 || votesChanged(&n.before.Record, &n.mem.Record) != 0 ||
		n.writing != nil && (votesChanged(&n.mem.Record, &n.writing.Record) != 0 || w.needsOtherVoters(n))
	if lease := n.machine.Lease(); lease.Term != 0 && !n.hasFailed && !changesVoters && n.held == nil && w.longestLease == w.plan.Lease &&
		n.drifted == 0 && n.clock.when(lease.Until) < facts.until-int64(w.plan.Lease)*4 {
		w.fail("M2", "%s reports a pause until true time %v as committed, with the lease %v", n.id, time.Duration(facts.until), lease)
	}
}

// needsOtherVoters reports whether the master has a reason to change its record. That change may be waiting for the end of another save.
func (w *simulation) needsOtherVoters(master *node) bool {
	record := &master.mem.Record
	for i := range w.nodes {
		n := &w.nodes[i]
		isWanted := n.table.Vote && (master.listed&^master.removed)>>i&1 == 1 && !n.leaving && !n.left
		if hasVote := n.mayVote(record); isWanted != hasVote || hasVote && master.declaredOff>>i&1 == 1 {
			return true
		}
	}
	_, all := w.votesIn(record, func(int) bool { return false })

	return all%2 == 0 || slices.ContainsFunc(record.Voters, func(v election.Voter) bool { return v.Votes == 2 && v.ID != master.voter })
}

// checkPauseHonored checks M1 at an election.
func (w *simulation) checkPauseHonored(n *node) {
	switch facts := &w.truth.pause; {
	case !facts.isCommitted && n.id != facts.proposed.Master.Node: // the pause is void, even if a later master commits its value
		facts.until = min(facts.until, w.t)
	case !facts.isCommitted || !w.lastsPause():
	case n.id != facts.proposed.Master.Node:
		w.fail("M1", "%s is elected in the pause of %s until true time %v", n.id, facts.proposed.Master.Node, time.Duration(facts.until))
	default:
		w.rare.met(RarePauseInherited)
	}
}

// awaitsPause reports whether a pause delays L1 to L5, and checks M4.
func (w *simulation) awaitsPause() bool {
	if w.truth.pause.longest == 0 {
		return false
	}
	for i := range w.nodes {
		n := &w.nodes[i]
		if !w.isPresent(n) || !n.machine.IsPaused() || w.hasMissedResume(n) {
			continue
		}
		if since := max(int64(w.plan.Heal), w.healedAt, n.startedAt); w.t > since+int64(4*w.truth.pause.longest+8*w.longestLease) {
			w.fail("M4", "the pause on %s does not end", n.id)
		}
		if w.leader() < 0 && w.mayElectPausedMaster(n) {
			return false
		}
		w.due = max(w.due, w.t+int64(w.recoveryLimit()))

		return true
	}

	return false
}

// hasMissedResume reports whether a running node of the same cluster has a newer value without the node's pause.
func (w *simulation) hasMissedResume(n *node) bool {
	for i := range w.nodes {
		if other := &w.nodes[i]; w.isPresent(other) && other.mem.Cluster == n.mem.Cluster && other.founding == n.founding &&
			(other.table.Vote || other.table.Eligible) && other.mem.Value.Compare(n.mem.Value.Stamp) > 0 && other.mem.Pause.ID == 0 {
			w.rare.met(RareResumeMissed)

			return true
		}
	}

	return false
}

func (w *simulation) mayElectPausedMaster(n *node) bool {
	id := pauseOf(n.mem).Master
	master := &w.nodes[w.index(id.Node)]

	return w.isPresent(master) && master.voter == id.Voter && master.mem.Cluster == n.mem.Cluster &&
		!w.calm.isLocked && master.releases == 0 &&
		master.mem.Value.IsSameWrite(n.mem.Value.Stamp) && w.electable(w.newestRecord(n.mem.Cluster, true), true)>>master.index&1 == 1
}
