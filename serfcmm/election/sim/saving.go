package sim

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// shortestSave bounds the steps of a master that saves and withdraws a draft until its new quorum answers.
const shortestSave = 10 * time.Microsecond

// storage is what the simulation knows of a node's saves.
type storage struct {
	// memory is the state of the machine after its last step, before the one before it.
	memory, before election.State
	// writing is the state of the save in progress, or nil. Its record descends from writingFounding.
	writing         *election.State
	writingFounding int
	// isDraft reports that writing has a change that the machine has not made visible, hasDraft the same for the disk.
	isDraft, hasDraft bool
	// floor is the state below whose record and value the disk must not go: all that it has held, except for drafts.
	floor   election.State
	saveGen uint32
	// slowSave replaces the node's entry of Plan.Saves, unless it is 0. hasFailed reports that the last save has failed.
	slowSave  time.Duration
	hasFailed bool
	// requests are the requests for a vote or promise that this process has received.
	requests []request
	// renewedAt is when this process last sent a renewal. isResuming holds until its first step.
	renewedAt  election.Instant
	isResuming bool
	// resumedUntil ends the lease that this process has resumed. Its record may be a draft that the last one was saving.
	resumedUntil election.Instant
	// proposedAt is when the owner last repeated a proposal.
	proposedAt int64
}

// request is a request for a vote or a promise, with what was true at its receipt.
type request struct {
	at       int64
	from     int8
	kind     election.Kind
	term     election.Term
	round    election.Round
	lease    time.Duration
	founding int

	givesBack, isQualified        bool
	hasOlderRecord, hasOlderValue bool
	// isCovered reports that the disk held the promise before the request arrived.
	isCovered, isAnswered bool
	// isRefused reports that the machine had no promise to the sender after this copy.
	isRefused bool
}

// restoreStorage chooses the release of a new process.
func (w *simulation) restoreStorage(n *node, options *election.Options) {
	n.isRelease2 = n.wantsRelease2 && n.mem.Value.Serial == 0
	if n.hasDraft && n.disk != nil && options.Lease.Term != 0 {
		w.rare.met(RareDraftResumed)
	}
	n.floor = *n.mem
	n.hasDraft = false
	n.hasFailed = false
	n.isResuming = true
	n.requests = n.requests[:0]
	n.renewedAt = options.Now
	n.master = ""
	n.reported = election.Stamp{}
}

// saveTime returns the longest time of a save. After the faults every disk is fast enough for the lease.
func (w *simulation) saveTime(n *node) time.Duration {
	switch {
	case n.slowSave > 0:
		return n.slowSave
	case n.index >= len(w.plan.Saves):
		return 0
	case w.healed:
		return min(w.plan.Saves[n.index], w.plan.Lease/4)
	}

	return w.plan.Saves[n.index]
}

func (w *simulation) longestSave() (longest time.Duration) {
	for i := range w.nodes {
		longest = max(longest, w.saveTime(&w.nodes[i]))
	}

	return longest
}

func (w *simulation) beginSave(n *node, state *election.State) {
	n.writing = state
	n.writingFounding = n.founding
	n.isDraft = state.Record.RecordNumber != n.mem.Record.RecordNumber || state.Value.Stamp != n.mem.Value.Stamp
	w.scheduleSave(n)
}

// scheduleSave sets the end of the save in progress. Half of the saves take the longest time.
func (w *simulation) scheduleSave(n *node) {
	n.saveGen++
	most := w.saveTime(n)
	w.after(n, max(shortestSave, 1+min(most, most*9/10+randomUpTo(&n.rand, most/5))), eventSaved, n.saveGen)
}

// endSave reports the end of a save. One that fails may be on disk nevertheless.
func (w *simulation) endSave(n *node) {
	if n.hasFailed = n.unsaved > 0; n.hasFailed {
		w.rare.met(RareUnsaved)
		w.interruptSave(n)
		w.applyEvents(n, election.PersistFailed{})

		return
	}
	w.land(n)
	w.applyEvents(n, election.Persisted{})
}

// interruptSave leaves the old or the new state on disk.
func (w *simulation) interruptSave(n *node) {
	n.saveGen++
	if n.writing != nil && n.rand.Uint64()%2 == 0 {
		w.rare.met(RareSaveLanded)
		w.land(n)
	}
	n.writing = nil
}

// land completes the save in progress, and checks I2 and R1 for it. Only a draft may be withdrawn.
func (w *simulation) land(n *node) {
	state := n.writing
	floor := &n.floor
	n.writing = nil
	if state.Voter != n.voter { // the node has forgotten its cluster since, but a crash now brings the old voter back
		n.disk = state
		n.diskFounding = n.writingFounding

		return
	}
	if state.Voter == floor.Voter &&
		(state.Term < floor.Term || state.Record.Compare(floor.Record.RecordNumber) < 0 || state.Value.Compare(floor.Value.Stamp) < 0) {
		w.fail("R1", "%s: the state file goes back from %+v to %+v", n.id, *floor, *state)
	}
	if d := n.saved; n.hasDraft && d != nil && (state.Record.Compare(d.Record.RecordNumber) < 0 || state.Value.Compare(d.Value.Stamp) < 0) {
		w.rare.met(RareDraftWithdrawn)
	}
	n.hasDraft = n.isDraft
	floor.Term = state.Term
	if !n.isDraft {
		*floor = *state
	}
	w.store(n, state, n.writingFounding)
}

// checkRestored checks R1 for the record with which a process starts, which may be a draft of the last one.
func (w *simulation) checkRestored(n *node) {
	if record := &n.mem.Record; record.Version > 0 && record.Term > 0 {
		w.checkSame(n, record, w.truth.of(n.founding, record.Term).holder == n.index)
	}
}

// checkChanges checks R1, R4 and S4 for the changes that a step has made visible, or has begun to save.
func (w *simulation) checkChanges(n *node, persist *election.State) {
	before := &n.before
	now := n.mem
	if now.Value.Stamp != before.Value.Stamp {
		w.checkValueSaved(n)
	}
	if persist != nil && persist.Record.RecordNumber != now.Record.RecordNumber {
		w.checkStep(n, &now.Record, &persist.Record)
	}
	if now.Record.RecordNumber == before.Record.RecordNumber && len(before.Record.Voters) > 0 || now.Record.Version == 0 {
		return
	}
	if now.Voter == before.Voter && now.Record.Compare(before.Record.RecordNumber) < 0 {
		w.fail("R1", "%s goes back from record %v to %v", n.id, before.Record.RecordNumber, now.Record.RecordNumber)
	}
	writes := w.truth.of(n.founding, now.Record.Term).holder == n.index && now.Master.Voter == now.Voter // not a later voter of the node
	if writes && now.Record.Term == before.Record.Term && !n.founds {
		for _, d := range []*election.State{n.saved, n.writing} {
			if d != nil && (d.Record.RecordNumber != now.Record.RecordNumber || votesChanged(&d.Record, &now.Record) != 0) {
				w.fail("R4", "%s announces record %v (%v), on disk may be %v", n.id, now.Record.RecordNumber, now.Record, d.Record.RecordNumber)
			}
		}
		n.floor.Record = now.Record
		n.hasDraft = false
	}
	w.checkSame(n, &now.Record, writes)
}

// noteRequest records a request before the machine handles it.
func (w *simulation) noteRequest(n *node, l *packet) {
	m := &l.message
	d := n.saved
	if m.Kind != election.KindRenew && m.Kind != election.KindVote {
		return
	}
	isCovered := func(d *election.State) bool {
		return d.Promised == election.Identity{Node: m.From, Voter: m.Voter} && d.PromisedTerm == m.Term && d.Cluster == m.Cluster &&
			d.PromiseLength == n.mem.PromiseLength && d.PromiseLength >= m.Lease+m.Lease*time.Duration(n.loaded.DriftPermille+1)/1000-m.Lease/1000 &&
			d.ViceBound >= max(n.mem.ViceBound, m.ViceBound) && (m.Lease <= 2*time.Second || d.ViceBound >= m.Lease)
	}
	n.requests = append(n.requests, request{
		at: w.t, from: l.from, kind: m.Kind, term: m.Term, round: m.Round, lease: m.Lease, founding: l.founding,
		givesBack: m.Kind == election.KindRenew && m.Released == m.Term, isQualified: m.Readiness.Qualified,
		hasOlderRecord: m.Record.Compare(n.mem.Record.RecordNumber) < 0,
		hasOlderValue:  m.Stamp.Compare(n.mem.Value.Stamp) < 0,
		isCovered:      n.writing != nil && d != nil && !n.isInDoubt() && m.Kind == election.KindRenew && isCovered(d) && isCovered(n.writing),
	})
}

// noteHandled records whether the machine has granted the request that it has just received.
func (n *node) noteHandled(m *election.Message) {
	if last := len(n.requests) - 1; last >= 0 && (m.Kind == election.KindRenew || m.Kind == election.KindVote) && len(n.todo) == 0 {
		n.requests[last].isRefused = n.mem.Promised.Node != m.From ||
			m.Kind == election.KindVote && (n.mem.Term != m.Term || n.mem.Vote.Node != m.From)
	}
}

// isInDoubt reports whether the machine may not know what its disk holds.
func (n *node) isInDoubt() bool { return n.hasFailed || len(n.todo) > 0 }

// requestOf returns the request of a granted answer. Of several copies that is the one just received, or else the first.
func (w *simulation) requestOf(n *node, to int, answer *election.Message) *request {
	matches := func(r request) bool {
		return r.round == answer.Round && int(r.from) == to && r.term == answer.Term && r.kind == answer.Kind-1
	}
	if last := len(n.requests) - 1; n.question != nil && last >= 0 && matches(n.requests[last]) {
		return &n.requests[last]
	}
	if i := slices.IndexFunc(n.requests, func(r request) bool { return matches(r) && !r.hasOlderRecord && !r.isRefused }); i >= 0 {
		return &n.requests[i]
	}

	return nil
}

// checkDelay requires that a promise waits only for a save that it depends on.
func (w *simulation) checkDelay(n *node, question *request, at int64) {
	if at == question.at {
		return
	}
	w.rare.met(RareAnswerHeld)
	isCopy := func(r request) bool {
		return r.at > question.at && r.from == question.from && r.round == question.round
	}
	if question.isCovered && !slices.ContainsFunc(n.requests, isCopy) {
		w.fail("save", "%s answers a renewal after %v, although the promise was on disk", n.id, time.Duration(at-question.at))
	}
}

// checkRenewing requires that a master sends its renewals during a save.
func (w *simulation) checkRenewing(n *node, now election.Instant) {
	getsEach := func(node election.Node) bool { return node.ID != n.id && (node.Vote || node.Eligible) }
	if n.writing == nil || !n.leading || n.lost || n.acted || n.machine.Lease().Term != n.term ||
		!slices.ContainsFunc(n.loaded.Nodes, getsEach) {
		return
	}
	since := max(n.renewedAt, n.clock.read(max(n.resumedAt, n.drifted, n.clock.from)))
	if pause := now.Sub(since); pause > max(n.loaded.AnsweredEvery, w.longestInterval)+time.Microsecond {
		w.fail("save", "%s has sent no renewal for %v during a save", n.id, pause)
	}
}
