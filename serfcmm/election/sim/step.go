package sim

import (
	"slices"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// applyEvents applies an event and those that its actions cause.
func (w *simulation) applyEvents(n *node, event election.Event) {
	if _, isConfig := event.(election.Configured); isConfig { // an agent that was paused loads only the newest file
		n.todo = slices.DeleteFunc(n.todo, func(other election.Event) bool { _, isConfig := other.(election.Configured); return isConfig })
	}
	n.todo = append(n.todo, event)
	w.drain(n)
}

// drain applies the waiting events.
func (w *simulation) drain(n *node) {
	for len(n.todo) > 0 && n.machine != nil && !n.paused && w.broken == nil {
		next := n.todo[0]
		n.todo = append(n.todo[:0], n.todo[1:]...)
		w.step(n, next)
		if len(n.waiting) > 0 && len(n.todo) == 0 {
			w.serve(n)
		}
	}
}

// step is one pass of the agent's event loop.
func (w *simulation) step(n *node, event election.Event) {
	w.settle(n)
	now := n.clock.read(w.t)
	before := n.machine.Lease()
	record := n.mem.Record.RecordNumber
	result := n.machine.Step(now, event)
	w.steps++
	if w.log != nil {
		w.transcribe(n, now, event, &result)
	}
	if next, isConfig := event.(election.Configured); isConfig {
		w.checkTiming(n, next.Config, before)
		n.drifted = w.t
		n.loaded = next.Config
	}
	isQualified := n.qualified
	if ready, told := event.(election.ReadinessChanged); told {
		isQualified = ready.Readiness.Qualified
		n.qualified = n.qualified || isQualified // the node may count its own vote before the event
	}
	if err := n.machine.Check(); err != nil {
		w.fail("check", "%s: %v", n.id, err)
	}
	n.refusal = result.Err
	if result.Err != nil {
		w.refused(n, event, result.Err)
		event = election.Ticked{} // the request was rejected
	}
	wasTerm := n.mem.Record.Term
	w.trackState(n, event, result.Persist)
	if result.Err == nil {
		w.accepted(n, event)
		w.notePauseEvent(n, event)
	}
	if term := before.Term; n.founds && term != 0 && term == n.machine.Lease().Term { // a single node continues without its state file
		n.leads = n.founding
		w.truth.foundings[n.founding].newest = term
		w.truth.of(n.founding, term).holder = n.index
	}
	w.checkLease(n, before, n.machine.Lease())
	w.checkNewTerm(n, before.Term, wasTerm)
	w.checkChanges(n, result.Persist)
	w.checkPause(n, event, before, result.Persist)
	w.checkRenewing(n, now)
	w.checkFencer(n)
	n.qualified = isQualified
	if n.question != nil {
		w.checkNewer(n, record, before.Term != 0)
	}
	w.rearm(n, result.Wake)
	if n.midway.kind != KindUnknown && len(result.Actions) > 0 {
		w.interruptStep(n, result)
	} else {
		w.perform(n, &result, w.t, len(result.Actions))
	}
	n.founds = false
	w.checkOneMaster(n)
}

// checkNewTerm checks an election that a step has completed. The terms are those of lease and record before the step.
func (w *simulation) checkNewTerm(n *node, leaseTerm, recordTerm election.Term) {
	if term := n.machine.Lease().Term; term != 0 && term != leaseTerm {
		w.checkElected(n, term, false)
	} else if term = n.mem.Record.Term; term > recordTerm && n.mem.Master.Node == n.id && !n.isResuming {
		w.checkElected(n, term, true)
	}
	n.isResuming = false
}

// trackState follows the state of the machine.
func (w *simulation) trackState(n *node, event election.Event, persist *election.State) {
	if persist != nil && n.writing != nil {
		w.fail("save", "%s begins a save before the last one has ended", n.id)
	}
	n.before = *n.mem
	n.memory = n.machine.State()
	n.mem = &n.memory
	w.trackRecord(n, event)
}

// trackRecord records from which founding the machine's record descends.
func (w *simulation) trackRecord(n *node, event election.Event) {
	before := &n.before
	state := n.mem
	if before.Record.RecordNumber == state.Record.RecordNumber && len(before.Record.Voters) > 0 || len(state.Record.Voters) == 0 {
		return
	}
	_, fenced := event.(election.FencingConfirmed)
	_, reset := event.(election.ResetRequested)
	_, forgot := event.(election.ForgetRequested)
	alone := len(state.Record.Voters) == 1 && state.Record.Voters[0].ID == state.Voter
	ended, isAttempt := event.(election.AttemptEnded)
	evidence := n.machine.Retirement(election.Identity{Node: ended.Attempt.Node}, state.Record.Term) // the oldest one that covers the term
	isHeir := alone && len(before.Record.Voters) == 2 && state.Record.Term > before.Record.Term && state.Master.Node == "" &&
		(n.question == nil || n.question.message.Record != state.Record.RecordNumber)
	switch rejected, isRejection := event.(election.Rejected); {
	case isRejection && rejected.Record == state.Record.RecordNumber:
		n.founding = n.toldBy.founding
	case isHeir && isAttempt && (evidence == election.EvidencePowerOff || evidence == election.EvidenceRelease && ended.IsConfirmed):
		w.tookOver(n, ended)
	case alone && (fenced || reset || forgot || len(before.Record.Voters) == 0):
		w.found(n, fenced || reset)
	case isHeir:
		w.inherited(n)
	case n.question != nil && (state.Record.Term == 0 || n.machine.Lease().Term != state.Record.Term):
		n.founding = n.question.founding
	}
}
