package sim

import (
	"math"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// The invariants. Those with an I are in docs/internals/invariants.md, those with an R concern the record. The others
// follow from the lease rule and detect a violation before two masters meet:
//
//	I1     at most one node is master at any time: by its lease, by the saved lease that its next agent
//	       resumes, or by running members
//	I2     a term has one master, the terms of masterships rise, a voter votes once in a term, and no
//	       saved term falls
//	I3     no node is elected or continues while services of its old mastership stop
//	I6     a lease never ends after the promises of a quorum of the master's record, in true time
//	I7     a node that is not qualified or not eligible gets no vote and no role
//	I8     promise, vote and term are on disk before the message that depends on them
//	R1     no record goes back, a number identifies one record, and a voter does not answer an older record
//	R2     a master that receives a newer record gives up
//	R3     a master is elected by a quorum of its own record, and by another voter if there is one
//	R4     a master changes its record by one vote at a time, each after a quorum has saved the last change
//	R5     no node founds a cluster by itself if another node that it lists has known a master
//	P1     a voter supports no other node during a promise, in true time
//	P2     a node that runs services of a mastership, or has no record, gives no vote
//	S1     a committed write is in the value of every later master and caretaker, and a read returns the newest one
//	S2     the committed writes form one chain: a serial has one, and each replaces the one before
//	S3     a write is reported as committed only after a quorum has saved it
//	S4     no node gets a value before its writer has saved it, and no vote goes to an older value
//	S5     a caretaker has no lease and no role, and no master acts beside it
//	save   no save delays a renewal, or the answer to one whose promise is on disk
//	fence  an operator's statement is rejected if it omits a silent node
//	grace  a planned restart is granted for the requested time
//	timing loading other timing settings neither shortens a lease nor makes its master cease
//	guard  a running agent kills its members in time, before the guard does
//	vice   a master names no vice that cannot take over, or could take over less well than another
//	V1     at most one node has the lease of the vice at any time, in true time
//	sits   a master does not replace a vice that it has just named
//	busy   a machine does not request to be woken repeatedly without doing anything
//	L1     there is a master within three leases after the end of the faults
//	L3     all nodes agree on it, its term and its vice, and every listed voter has a vote, the sum of the votes is odd,
//	       and all have the same committed value
//	L4     a healthy majority of the listed voters has a master while the others are absent, except in the cases of calm.go
//	L5     such a majority commits a write, even if no node is qualified
//
// After a wrong statement of an operator there may be one master of the older and one of the newer record.
// Therefore I1, I2, I6 and S1 to S5 apply to the records of one founding.

// checkOneMaster checks I1 after a step of the node, since only its own step can make it master.
func (w *simulation) checkOneMaster(n *node) {
	if w.broken != nil {
		return
	}
	if !w.isMaster(n) {
		if w.truth.acting == n.index {
			w.truth.acting = -1
			w.truth.previousMaster = n.index
			if w.t-w.truth.began < int64(w.plan.Lease) {
				w.rare.met(RareQuick)
			}
		}

		return
	}
	if w.truth.acting == n.index {
		return
	}
	for i := range w.nodes {
		other := &w.nodes[i]
		if other == n || !w.isMaster(other) {
			continue
		}
		w.checkTwoMasters(n, other)

		return
	}
	w.recordMaster(n)
	w.truth.acting = n.index
	w.truth.began = w.t
}

// checkTwoMasters tolerates two masters only after a wrong statement of an operator.
func (w *simulation) checkTwoMasters(n, other *node) {
	if !w.spoiled && (n.leads == other.leads || !w.truth.foundings[n.leads].careless && !w.truth.foundings[other.leads].careless) {
		w.fail("I1", "%s (%s) and %s (%s) are masters at once", n.id, w.mastership(n), other.id, w.mastership(other))

		return
	}
	w.rare.met(RareTwoClusters)
	if n.machine != nil && other.machine != nil && n.machine.Lease().Term == other.machine.Lease().Term {
		w.rare.met(RareSameTerm)
	}
}

// mastership explains why a node counts as master.
func (w *simulation) mastership(n *node) string {
	now := n.clock.read(w.t)
	switch {
	case n.machine == nil && n.record.Term != 0 && now < n.record.Until:
		return "a record of its lease until " + time.Duration(n.record.Until).String()
	case n.machine != nil && n.machine.MayAct(now):
		lease := n.machine.Lease()

		return "term " + text(lease.Term) + " until its " + time.Duration(lease.Until).String() + ", now " + time.Duration(now).String()
	}

	return "members that run"
}

// checkLease checks I6 after a change of the lease.
func (w *simulation) checkLease(n *node, before, after election.Lease) {
	if after.Term != 0 && before != after {
		w.checkLeaseCovered(n)
	}
}

// checkLeaseCovered checks I6: at the end of the lease, in true time, the promises of a quorum must still
// be valid. A restarted master may have its lease from a quorum of the record before. That has at least half of the votes of this one,
// so no other node can be elected.
func (w *simulation) checkLeaseCovered(n *node) {
	lease := n.record
	if n.machine != nil {
		lease = n.machine.Lease()
	}
	over := n.clock.when(lease.Until)
	if lease.Term == 0 || over <= w.t {
		return
	}
	if lease.Until == election.Forever {
		over = math.MaxInt64
	}
	sum, all := w.votesIn(&n.mem.Record, func(id int) bool {
		v := &w.truth.voters[id]
		p := &v.promises[n.index]

		return id == int(n.voter) || p.until >= over && p.term == lease.Term || v.founding != n.leads && w.truth.foundings[v.founding].careless ||
			w.isBoundByPause(id, n, over)
	})
	blocksElections := lease.Until <= n.resumedUntil && 2*sum == all
	if 2*sum <= all && !blocksElections && !w.spoiled {
		w.fail("I6", "%s holds term %d until true time %v, with promises for that of %d of %d votes",
			n.id, lease.Term, time.Duration(over), sum, all)
	}
}

// checkElected checks the start of a mastership, or of the term of a caretaker.
func (w *simulation) checkElected(n *node, term election.Term, isCaretaker bool) {
	n.leads = n.founding
	w.checkInherited(n, term, isCaretaker)
	w.checkPauseHonored(n)
	t := w.truth.of(n.founding, term)
	newest := &w.truth.foundings[n.founding].newest
	switch {
	case t.holder == n.index && (t.unsaved || n.saved != nil && n.saved.Term < term): // it failed before its term was saved or known to others
	case t.holder >= 0:
		w.fail("I2", "%s is elected in term %d, in which %s was master", n.id, term, name(t.holder))
	case term <= *newest && !w.isForgotten(n, *newest):
		w.fail("I2", "%s is elected in term %d after a mastership of term %d", n.id, term, *newest)
	case !isCaretaker && (!n.table.Eligible || !n.qualified):
		w.fail("I7", "%s is elected: eligible %v, qualified %v", n.id, n.table.Eligible, n.qualified)
	case n.told:
		w.fail("I3", "%s is elected in term %d before the services of its old mastership have stopped", n.id, term)
	}
	granted := t.granted[n.index]
	record := &n.mem.Record
	others, _ := w.votesIn(record, func(id int) bool { return id != int(n.voter) && granted>>id&1 == 1 })
	sum, all := w.votesIn(record, func(id int) bool { return id == int(n.voter) || granted>>id&1 == 1 })
	isWitnessed := granted&^(1<<n.voter) != 0 // a listed voter that has returned its vote counts, too
	if 2*sum <= all || !isWitnessed && (len(record.Voters) > 1 || sum == 0) {
		w.fail("R3", "%s is elected in term %d by %d of %d votes, of which %d are those of others", n.id, term, sum, all, others)
	}
	w.noteElected(n, term)
	t = w.truth.of(n.founding, term)
	t.holder = n.index
	t.unsaved = n.saved == nil || n.saved.Term < term
	w.truth.foundings[n.founding].newest = term
	if !isCaretaker {
		w.truth.masterships++
	}
}

// isForgotten reports whether no disk has the term, because the only voter has led it without being able to save.
func (w *simulation) isForgotten(n *node, term election.Term) bool {
	t := w.truth.of(n.founding, term)

	return len(n.mem.Record.Voters) == 1 && t.holder == n.index && t.unsaved
}

// checkSame checks R1: a record has the same votes on all nodes. Its master or the founder saves it first.
func (w *simulation) checkSame(n *node, record *election.Record, writes bool) {
	sum := uint64(0)
	voters := uint64(0)
	for _, v := range record.Voters {
		sum = sum*0x100000001b3 + uint64(v.ID)<<2 + uint64(v.Votes)
		voters |= 1 << v.ID
	}
	for i := len(w.truth.records) - 1; i >= 0; i-- {
		r := &w.truth.records[i]
		if r.founding == n.founding && r.number == record.RecordNumber {
			if r.sum != sum {
				w.fail("R1", "%s stores record %v with different votes than another node: %v", n.id, r.number, record)
			}

			return
		}
	}
	isInitial := n.founding == 0 && record.Term == 0 // that of fillDisks
	if alone := len(record.Voters) == 1 && record.Voters[0].ID == n.voter; !writes && !alone && !isInitial {
		w.fail("R4", "%s stores record %v, which its master has not: %v", n.id, record.RecordNumber, record)
	}
	w.truth.records = append(w.truth.records, recordFacts{n.founding, record.RecordNumber, sum, voters})
}

// votesChanged returns how many votes differ between two records.
func votesChanged(before, after *election.Record) int {
	changed := 0
	for _, v := range after.Voters {
		changed += v.Votes
		for _, old := range before.Voters {
			if old.ID == v.ID {
				changed += max(v.Votes, old.Votes) - min(v.Votes, old.Votes) - v.Votes
			}
		}
	}
	for _, old := range before.Voters {
		stays := false
		for _, v := range after.Voters {
			stays = stays || old.ID == v.ID
		}
		if !stays {
			changed += old.Votes
		}
	}

	return changed
}

// checkStep checks R4 for a change of the record by its master.
func (w *simulation) checkStep(n *node, before, after *election.Record) {
	if n.goesAlone && len(after.Voters) == 1 && n.before.Pause.End != 0 {
		w.rare.met(RarePausedAlone)

		return // the operator's statement replaces the quorum
	}
	changed := votesChanged(before, after)
	if after.Version != before.Version+1 || changed != 1 {
		w.fail("R4", "%s changes the record from %v to %v", n.id, before, after)
	}
	sum, all := w.votesIn(before, func(id int) bool {
		v := &w.truth.voters[id]

		return v.founding == n.founding && v.stored.Compare(before.RecordNumber) >= 0 ||
			v.founding != n.founding && w.truth.foundings[v.founding].careless
	})
	if 2*sum <= all {
		w.fail("R4", "%s changes record %v, which %d of %d votes have stored", n.id, before.RecordNumber, sum, all)
	}
	w.noteRecord(n, before, after)
}

// checkNewer checks R2 after a renewal.
func (w *simulation) checkNewer(n *node, before election.RecordNumber, wasMaster bool) {
	m := &n.question.message
	if wasMaster && m.Kind == election.KindRenew && m.Cluster == n.mem.Cluster && m.Record.Compare(before) > 0 &&
		n.listed>>n.question.from&1 == 1 && n.machine.Lease().Term != 0 {
		w.fail("R2", "%s stays master although it has received record %v of %s", n.id, m.Record, m.From)
	}
}

// checkVice requires that the named vice can take over, according to its last message.
func (w *simulation) checkVice(n *node, message *election.Message) {
	if message.Vice == "" || n.machine.IsPaused() {
		return
	}
	i := w.index(message.Vice)
	if i < 0 || i == n.index || !w.nodes[i].table.Eligible {
		w.fail("vice", "%s names %s", n.id, message.Vice)

		return
	}
	h := &n.heard[i]
	if h.serial == 0 {
		return // named before this agent restarted, which has not received a message of it yet
	}
	if !h.standing.Qualified || !h.standing.Up && w.hasBetterVice(n, i, message.Hash) {
		w.fail("vice", "%s names %s, whose last message was: %+v, configuration %q", n.id, message.Vice, h.standing, h.hash)
	}
}

// checkViceReplaced requires a reason for the replacement of a vice. It was silent for about three leases or since the
// mastership began, cannot take over, or was named three leases ago and has not ended its init.
func (w *simulation) checkViceReplaced(n *node, next election.NodeID) {
	i := w.index(n.namedVice)
	if i < 0 || next == "" || w.truth.acting != n.index || max(w.truth.began, n.startedAt, n.drifted) > n.namedAt || n.resumedAt == n.namedAt {
		return
	}
	named := w.t - n.namedAt
	heard := w.t - n.heard[i].true
	if n.heard[i].true < w.truth.began {
		return
	}
	if n.heard[i].standing.Up {
		named = 0
	}
	if max(named, heard) < viceSilence(n.loaded.Lease) && w.couldBeVice(n, i) {
		w.fail("sits", "%s replaces %s by %s after %v", n.id, n.namedVice, next, time.Duration(w.t-n.namedAt))
	}
}

// viceSilence returns how long a vice must be silent to be replaced, which is three leases of the slowest clock.
func viceSilence(lease time.Duration) int64 { return int64(lease) * 26 / 10 }

// couldBeVice reports whether the node can be vice, according to its last message.
func (w *simulation) couldBeVice(n *node, i int) bool {
	h := &n.heard[i]

	return h.standing.Qualified && h.hash == n.config.Hash && !h.fresh && !n.isOutdated(h)
}

// isOutdated reports whether the sender cannot store the value that this node has.
func (n *node) isOutdated(sender *lastMessage) bool {
	return !sender.hasRegister && n.mem.Value.Serial != 0
}

// hasBetterVice reports whether another listed node with the same configuration has been up for a long time and the
// named vice is not new.
func (w *simulation) hasBetterVice(n *node, named int, hash string) bool {
	if w.truth.acting != n.index || w.t-max(w.truth.began, n.viceSince, n.drifted) < 4*int64(n.loaded.Lease) {
		return false
	}
	for i := range w.nodes {
		h := &n.heard[i]
		if i != n.index && i != named && n.listed>>i&1 == 1 && w.nodes[i].table.Eligible &&
			h.standing == (election.Readiness{Qualified: true, Up: true}) &&
			h.hash == hash && !h.fresh && !n.isOutdated(h) &&
			w.t-h.true < int64(n.loaded.Lease)/2 && w.t-n.startedAt > 4*int64(n.loaded.Lease) {
			return true
		}
	}

	return false
}

// checkOneVice checks V1 after the lease of the vice was extended. A lease counts until its end even if the node gives it up,
// because the process that uses it may be slow.
func (w *simulation) checkOneVice(n *node) {
	for i := range w.nodes {
		other := &w.nodes[i]
		if other == n || other.off || other.clock.read(w.t) >= other.viceEnd || w.spoiled ||
			n.viceFounding != other.viceFounding && (w.truth.foundings[n.viceFounding].careless || w.truth.foundings[other.viceFounding].careless) {
			continue
		}
		w.fail("V1", "%s and %s have the lease of the vice at once", n.id, other.id)
	}
}

// checkGrace requires that a planned restart is granted for the requested time, minus the duration of the
// request.
func (w *simulation) checkGrace(n *node, granted election.RestartGranted) {
	if granted.Until == 0 || granted.Until == election.Forever || n.asked.RestartGrace == 0 || n.acted {
		return
	}
	least := n.asked.RestartGrace - n.asked.RestartGrace/8 - n.asked.Lease
	if got := granted.Until.Sub(n.clock.read(w.t)); got < least && n.held == nil && w.t-n.resumedAt > int64(n.asked.Lease) {
		w.fail("grace", "%s is granted a restart of %v, but requested %v", n.id, got, n.asked.RestartGrace)
	}
}

func (w *simulation) checkRelease(n *node, message *election.Message) {
	if n.serving && n.term == message.Term {
		w.fail("I3", "%s releases term %d while its members run", n.id, message.Term)
	}
	w.truth.of(n.founding, message.Term).released |= 1 << n.index
	if n.machine.Lease().Term == message.Term {
		w.fail("I3", "%s releases term %d and stays master", n.id, message.Term)
	}
}
