package sim

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// L4 and L5 are checked between the end of the faults and the return of the last nodes. A minority of the listed voters, which
// usually includes the master, stays off or disconnected. The others get no help from an operator.

// calm is the state of that time.
type calm struct {
	isActive, isLocked bool
	absent             uint8
	began              int64
	// client is the index of the write that L5 requires, if hasClient. It must be done by writeDue.
	client    int
	hasClient bool
	writeDue  int64
}

// isPresent reports whether the node's agent runs and is connected.
func (w *simulation) isPresent(n *node) bool {
	return n.machine != nil && w.calm.absent>>n.index&1 == 0
}

// chooseAbsent begins the calm time and returns the nodes that stay absent. A majority of the listed voters must remain.
func (w *simulation) chooseAbsent() uint8 {
	absent := w.keptOff()
	draw := newRand(w.plan.Seed, 3000)
	if w.plan.Calm == CalmNone || !w.leavesMajority(absent) {
		return 0
	}
	choose := func(i int, percent uint64) {
		if i >= 0 && draw.Uint64()%100 < percent && w.leavesMajority(absent|1<<i) {
			absent |= 1 << i
		}
	}
	for i := range w.nodes {
		if n := &w.nodes[i]; n.machine == nil || n.left {
			choose(i, 60)
		}
	}
	choose(w.leader(), 70)
	for range w.nodes {
		choose(int(draw.Uint64()%uint64(w.plan.Nodes)), 40)
	}
	w.calm = calm{isActive: true, isLocked: w.plan.Calm == CalmLocked, absent: absent & w.table, began: w.t}
	w.printf("the nodes %07b stay absent: %v", w.calm.absent, w.plan.Calm)

	return absent
}

// leavesMajority reports whether the other nodes are a majority of the listed voters.
func (w *simulation) leavesMajority(absent uint8) bool {
	voters := w.table & w.plan.Voters

	return 2*ones(voters&^absent) > ones(voters)
}

// keptOff returns the nodes that an operator has fenced.
func (w *simulation) keptOff() (nodes uint8) {
	for i := range w.nodes {
		if w.nodes[i].keptOff {
			nodes |= 1 << i
		}
	}

	return nodes
}

func (w *simulation) keepAbsent(n *node) {
	if w.plan.Calm == CalmCut && !n.frozen {
		w.setCut(&Fault{Direction: DirectionIn | DirectionOut}, n.index, 1)

		return
	}
	w.settle(n)
	w.powerOff(n)
	n.stopped = w.t
	n.startGen++
}

// checkCalm checks L4, and then L5.
func (w *simulation) checkCalm() {
	if !w.awaitsPause() && w.isCalmOver() {
		w.endCalm()
	} else {
		w.push(timedEvent{at: w.t + int64(w.plan.Renew), what: eventCalm})
	}
}

func (w *simulation) isCalmOver() bool {
	c := &w.calm
	if c.hasClient {
		return w.isWritten()
	}
	if w.isRestarting() {
		w.due = max(w.due, w.t+int64(w.recoveryLimit()))

		return false
	}
	leader := w.leader()
	if leader >= 0 && !c.isLocked && w.isConfirmed(&w.nodes[leader]) {
		w.rare.met(RareCalmMaster)

		return !w.beginWrite(w.newestRecord(w.nodes[leader].mem.Cluster, true))
	}
	if w.t < c.began+int64(w.plan.Lease) || leader >= 0 && w.t <= w.due {
		return false // late messages may still change the record
	}
	w.allowForSoleVoters()
	record := w.newestRecord(w.largestCluster(), true)
	if record == nil || w.electable(record, !c.isLocked)&^w.outdated() == 0 {
		return w.isExcepted(record)
	}
	if c.isLocked {
		return !w.beginWrite(record)
	}
	if w.t > w.due {
		w.fail("L4", "no master %v after the faults, without the nodes %07b: %s", time.Duration(w.t-c.began), c.absent, w.reasons())
	}

	return false
}

// isRestarting reports whether a node of the majority is down for a restart that was requested during the faults.
func (w *simulation) isRestarting() bool {
	for i := range w.nodes {
		if n := &w.nodes[i]; n.machine == nil && !n.off && !n.retired && !n.keptOff && w.calm.absent>>i&1 == 0 && n.stopped >= w.calm.began {
			return true
		}
	}

	return false
}

// isConfirmed reports whether a quorum has answered the master since the start of the calm time.
func (w *simulation) isConfirmed(master *node) bool {
	lease := master.machine.Lease()

	return master.serving && !master.planned && (lease.Until == election.Forever || lease.From > master.clock.read(w.calm.began))
}

// outdated returns the nodes that an upgrade in progress keeps from being elected.
func (w *simulation) outdated() (nodes uint8) {
	hasValue := false
	for i := range w.nodes {
		if n := &w.nodes[i]; w.isPresent(n) {
			hasValue = hasValue || n.mem.Value.Serial != 0
		}
	}
	for i := range w.nodes {
		if w.nodes[i].isRelease2 && hasValue {
			nodes |= 1 << i
		}
	}

	return nodes
}

// isExcepted counts the exception by which the majority may stay without a master. A cluster has until due to be founded.
func (w *simulation) isExcepted(record *election.Record) bool {
	if record == nil && w.t <= w.due {
		return false
	}
	exception, isNamed := w.exception(record)
	if !isNamed {
		w.fail("L4", "a majority without the nodes %07b cannot elect by the voters %v, for none of the named reasons: %s",
			w.calm.absent, record, w.reasons())
	}
	w.printf("%v", exception)
	w.rare.met(exception)

	return true
}

// exception returns why the present nodes cannot elect a master by their newest record, although they are a majority of the listed
// voters. Every reason that it accepts is in cssc-safety(7).
func (w *simulation) exception(record *election.Record) (RareState, bool) {
	hasCandidate := false
	isComplete := true
	for i := range w.nodes {
		n := &w.nodes[i]
		hasCandidate = hasCandidate || w.isPresent(n) && n.table.Eligible
		isComplete = isComplete && (n.retired || w.isPresent(n) && n.mem.Term == 0)
	}
	switch {
	case !hasCandidate && !w.calm.isLocked:
		return RareExceptNoCandidate, true
	case record == nil:
		return RareExceptNoCluster, !isComplete || w.calm.isLocked
	case w.electable(record, !w.calm.isLocked) != 0:
		return RareExceptOldRelease, true
	}
	for i := range w.nodes {
		n := &w.nodes[i]
		if !w.isPresent(n) || len(n.mem.Record.Voters) > 0 && (!n.table.Vote || n.mayVote(record)) {
			continue
		}
		if exception, isNamed := w.whyNoVote(n, record); isNamed {
			return exception, true
		}
	}

	return w.whyOutvoted(record)
}

// whyNoVote returns why a present node is not in the record, or has none.
func (w *simulation) whyNoVote(n *node, record *election.Record) (RareState, bool) {
	isNew := len(n.mem.Record.Voters) == 0 || w.everVoted(record)>>n.voter&1 == 0
	switch {
	case isNew && slices.ContainsFunc(w.truth.voters, func(v voterFacts) bool { return v.node == n.index && v.lost }):
		return RareExceptLost, true
	case isNew:
		return RareExceptNotAdded, true
	case n.hasLeft:
		return RareExceptLeft, true
	case w.isRemoved(n, record) || w.hasTableChanged:
		return RareExceptUnlisted, true
	}

	return 0, false
}

// isRemoved reports whether an operator has taken the node's vote, and no record before this one has given it back.
func (w *simulation) isRemoved(n *node, record *election.Record) bool {
	founding := w.holderOf(record).founding
	wasOut := false
	for _, r := range w.truth.records[n.removedAfter:] {
		if r.founding != founding || r.number.Compare(record.RecordNumber) >= 0 {
			continue
		}
		isOut := r.voters>>n.voter&1 == 0
		if wasOut && !isOut {
			return false
		}
		wasOut = isOut
	}

	return n.removedAfter > 0
}

// holderOf returns the running node whose record this is.
func (w *simulation) holderOf(record *election.Record) *node {
	return &w.nodes[slices.IndexFunc(w.nodes, func(n node) bool { return n.machine != nil && &n.mem.Record == record })]
}

// everVoted returns the voters of the records that precede this one since its founding.
func (w *simulation) everVoted(record *election.Record) (voters uint64) {
	founding := w.holderOf(record).founding
	for _, r := range w.truth.records {
		if r.founding == founding && r.number.Compare(record.RecordNumber) < 0 {
			voters |= r.voters
		}
	}

	return voters
}

// whyOutvoted returns why the absent nodes have more votes than the node table gives them.
func (w *simulation) whyOutvoted(record *election.Record) (RareState, bool) {
	for _, v := range record.Voters {
		if int(v.ID) >= len(w.truth.voters) || w.truth.voters[v.ID].lost {
			return RareExceptLost, true
		}
		if n := &w.nodes[w.truth.voters[v.ID].node]; !w.isPresent(n) && (!n.table.Vote || n.retired) {
			return RareExceptUnlisted, true
		}
	}
	for _, v := range record.Voters {
		if v.Votes == 2 && !w.isPresent(&w.nodes[w.truth.voters[v.ID].node]) {
			return RareExceptChange, true
		}
	}

	return 0, false
}

// beginWrite starts the client of L5 on a node that could be the caretaker. The first write needs every voter upgraded and present.
func (w *simulation) beginWrite(record *election.Record) bool {
	for i := range w.nodes {
		if n := &w.nodes[i]; w.isPresent(n) && n.isRelease2 {
			return false
		}
	}
	able := w.electable(record, false)
	for i := range w.nodes {
		if n := &w.nodes[i]; able>>i&1 == 1 && n.mem.Cluster != 0 && n.mem.Cluster != w.holderOf(record).mem.Cluster {
			able &^= 1 << i
		}
	}
	if able == 0 || w.truth.foundings[w.holderOf(record).founding].committed < 0 {
		return false
	}
	i := int(w.plan.Seed) % w.plan.Nodes
	for able>>i&1 == 0 {
		i = (i + 1) % w.plan.Nodes
	}
	c := &w.calm
	c.client = w.addClient(&w.nodes[i], time.Hour, true)
	c.hasClient = true
	c.writeDue = w.t + int64(w.recoveryLimit()+w.plan.Lease+w.changesLimit())

	return true
}

// isWritten checks L5.
func (w *simulation) isWritten() bool {
	c := &w.clients[w.calm.client]
	switch record := w.newestRecord(c.node.mem.Cluster, true); {
	case c.End != 0 && w.calm.isLocked:
		w.rare.met(RareCalmWrite)
	case c.isOver, w.leader() < 0 && w.electable(record, false)>>c.node.index&1 == 0: // the last master has changed the record since
	default:
		w.allowForSoleVoters()
		if w.t > max(w.calm.writeDue, w.due) {
			w.fail("L5", "no write on %s in %v, without the nodes %07b: %s", c.node.id, time.Duration(w.t)-c.Begin, w.calm.absent, w.reasons())
		}

		return false
	}

	return true
}

// endCalm lets the absent nodes return.
func (w *simulation) endCalm() {
	w.printf("the absent nodes return")
	w.endClients()
	absent := w.calm.absent
	wasLocked := w.calm.isLocked
	cluster := w.largestCluster()
	w.calm = calm{}
	w.net.cut = [MaxNodes][MaxNodes]int8{}
	for i := range w.nodes {
		if n := &w.nodes[i]; !n.retired && !n.keptOff && (wasLocked || absent>>i&1 == 1) {
			w.joinCluster(n, cluster)
			w.restore(n)
		}
	}
	w.awaitAgreement()
}
