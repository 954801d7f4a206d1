package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// perform does the agent's work for the result of a step at the time at. It begins to save the state, saves the lease,
// then performs at most limit actions.
func (w *simulation) perform(n *node, result *election.Result, at int64, limit int) {
	if result.Persist != nil {
		w.beginSave(n, result.Persist)
	}
	w.writeRecord(n)
	w.writeViceRecord(n)
	n.right = n.machine.FenceRight()
	for _, action := range result.Actions[:limit] {
		if n.machine == nil {
			return // the agent has stopped for its planned restart
		}
		switch action := action.(type) {
		case election.Send:
			w.send(n, action.Message, at)
		case election.RoleDecided:
			w.roleDecided(n, action)
		case election.KillMembers:
			w.kill(n)
		case election.RestartGranted:
			w.restartGranted(n, action)
		case election.Log:
		case election.FetchValue:
			w.fetch(n, action.From)
		case election.ValueCommitted:
			w.checkCommitted(n, action.Value)
			w.checkPauseCommitted(n)
		case election.MasterProgressed:
		}
	}
	w.followFencing(n)
}

// store puts a state on the disk.
func (w *simulation) store(n *node, state *election.State, founding int) {
	if t := w.truth.of(founding, state.Term); t.holder == n.index && n.leading {
		t.unsaved = false
	}
	n.disk = state
	n.saved = state
	n.diskFounding = founding
	me := &w.truth.voters[state.Voter]
	if len(state.Record.Voters) > 0 {
		me.stored = state.Record.RecordNumber
		me.founding = founding
	}
	w.noteStored(state)
}

// notSaved records that a state file was not written.
func (w *simulation) notSaved(n *node, state *election.State) {
	if t := w.truth.of(n.founding, state.Term); t.holder == n.index && (n.saved == nil || n.saved.Term < state.Term) {
		t.unsaved = true
	}
}

// writeRecord saves the lease for the guard and the next agent. An empty lease disarms the guard.
func (w *simulation) writeRecord(n *node) {
	lease := n.machine.Lease()
	if lease == n.record {
		return
	}
	if lease.Term != 0 {
		n.leaseEnd = n.clock.when(lease.Until)
	}
	if lease.Term == 0 && n.told {
		n.record.Term = 0 // the guard keeps its deadline until all members have stopped

		return
	}
	n.record = lease
	n.armed = lease.Term != 0 && lease.Until != election.Forever
}

// writeViceRecord saves the lease of the vice for the next agent.
func (w *simulation) writeViceRecord(n *node) {
	next := n.machine.ViceLease()
	if next == n.viceRecord {
		return
	}
	n.viceRecord = next
	if next.Until <= n.viceEnd || n.clock.read(w.t) >= next.Until {
		return
	}
	w.noteViceLease(n, next)
	n.viceEnd = next.Until
	n.viceFounding = n.founding
	w.viceHolder = n.index
	w.checkOneVice(n)
}

func (w *simulation) send(n *node, message election.Message, at int64) {
	to := w.index(message.To)
	if to < 0 || to == n.index || message.From != n.id {
		w.fail("send", "%s sends %v from %q to %q", n.id, message.Kind, message.From, message.To)

		return
	}
	w.checkSend(n, to, &message, at)
	if n.isRelease2 {
		stripRegister(&message)
	}
	w.sendPacket(n.index, to, message)
}

// index returns the index of a node, or -1.
func (w *simulation) index(id election.NodeID) int {
	for i := range w.nodes {
		if w.nodes[i].id == id {
			return i
		}
	}

	return -1
}

// roleDecided starts the members or their demote, as package levels does.
func (w *simulation) roleDecided(n *node, d election.RoleDecided) {
	n.master = d.Master
	n.isInformed = n.isInformed || d.Master != ""
	switch {
	case d.Role == election.RoleMaster && !d.Lost:
		if n.lost && n.term == d.Term {
			w.mastershipKept(n)
		}
		n.lost = false
		if !n.leading || n.term != d.Term || !n.told && !n.releasing {
			w.elected(n, d.Term)
		}
		w.viceNamed(n, d.Vice)
	case d.Lost:
		n.lost = true
		w.noteLost(n)
		w.demote(n)
	default:
		n.leading = false
		if n.told {
			w.demote(n)
		}
	}
}

func (w *simulation) elected(n *node, term election.Term) {
	n.leading = true
	n.term = term
	n.planned = false
	n.acted = false
	n.demoteGen++
	n.restGen++
	// Check the lease before the first side effect, because the agent may have been paused since the step.
	n.serving = n.machine.MayAct(n.clock.read(w.t))
	n.told = true
	n.todo = append(n.todo, election.ServingChanged{Serving: true})
	w.after(n, randomUpTo(&n.rand, w.plan.Lease), eventViceStopped, n.startGen)
}

// stopVice ends the services that an elected node may have had as vice.
func (w *simulation) stopVice(n *node) {
	if n.paused || n.machine.ViceLease().Term != 0 {
		return
	}
	n.viceEnd = 0
	w.applyEvents(n, election.ViceStopped{})
}

// mastershipKept handles the return from ceasing to leading.
func (w *simulation) mastershipKept(n *node) {
	if n.acted {
		w.fail("I3", "%s continues in term %d after the start of its demote", n.id, n.term)
	}
	w.rare.met(RareMastershipKept)
	n.demoteGen++
}

// demote schedules the demote of a lost lease, unless one for a release is in progress.
func (w *simulation) demote(n *node) {
	if !n.told || n.acted {
		return
	}
	if n.planned {
		n.acted = true
		n.todo = slices.Insert(n.todo, 0, election.Event(election.DemoteStarted{})) // before the events that a pause has queued

		return
	}
	n.demoteGen++
	w.after(n, randomUpTo(&n.rand, w.plan.Lease/3), eventDemote, n.demoteGen)
}

func (w *simulation) startDemote(n *node) {
	if n.acted || !n.told {
		return
	}
	if n.paused {
		w.after(n, w.plan.Lease/16, eventDemote, n.demoteGen)

		return
	}
	n.acted = true
	w.finishDemoteIn(n, w.plan.Lease*8/10)
	w.applyEvents(n, election.DemoteStarted{})
}

func (w *simulation) finishDemoteIn(n *node, most time.Duration) {
	n.restGen++
	w.after(n, randomUpTo(&n.rand, most), eventRested, n.restGen)
}

// demoteFinished handles the end of a demote and continues the operation.
func (w *simulation) demoteFinished(n *node) {
	if n.isStuck && !n.leaving {
		w.applyEvents(n, n.readiness())
	}
	if n.paused || n.isStuck {
		w.after(n, w.plan.Lease/16, eventRested, n.restGen)

		return
	}
	release := n.planned && n.leading
	n.serving = false
	n.told = false
	n.acted = false
	n.planned = false
	n.leftovers = false
	w.applyEvents(n, election.ServingChanged{})
	n.releasing = release && n.rand.Uint64()%2 == 0
	if n.releasing {
		w.after(n, randomUpTo(&n.rand, w.plan.Lease/4), eventRelease, n.restGen)

		return
	}
	w.giveBack(n, release)
}

// giveBack releases the role after its members have stopped.
func (w *simulation) giveBack(n *node, release bool) {
	if n.paused {
		w.after(n, w.plan.Lease/16, eventRelease, n.restGen)

		return
	}
	n.releasing = false
	if release && n.machine != nil && n.leading { // also while the master ceases
		w.applyEvents(n, election.ReleaseRequested{To: n.target})
	}
}

// kill kills the members at once. Their targets stop a little later.
func (w *simulation) kill(n *node) {
	if !n.told {
		return
	}
	if n.serving {
		w.rare.met(RareKilled)
	}
	n.serving = false
	if !n.acted {
		n.acted = true
		n.todo = append(n.todo, election.DemoteStarted{})
	}
	w.finishDemoteIn(n, w.plan.Lease/8)
}

// restartGranted stops the agent for the planned duration.
func (w *simulation) restartGranted(n *node, granted election.RestartGranted) {
	if n.stays && n.away != 0 && granted.Until != 0 {
		w.rare.met(RareGraceUnused)
	}
	if n.away == 0 || n.stays || granted.Until == 0 && n.rand.Uint64()%2 == 0 {
		n.away = 0
		n.stays = false

		return
	}
	w.checkGrace(n, granted)
	away := n.away
	if granted.Until != 0 && granted.Until.Sub(n.clock.read(w.t)) > w.plan.Lease {
		w.rare.met(RareGrace)
	}
	n.startGen++
	w.after(n, away, eventStart, n.startGen)
	w.printf("%s stops for a planned restart of %v", n.id, away)
	n.stopped = w.t
	w.stop(n)
}

// refused simulates the operator's reaction to a rejected request.
func (w *simulation) refused(n *node, event election.Event, err error) {
	if errors.Is(err, election.ErrConflict) {
		w.rare.met(RareConflict)
	}
	if _, release := event.(election.ReleaseRequested); release && n.leading && !n.lost && !n.told {
		n.serving = true
		n.told = true
		n.todo = append(n.todo, election.ServingChanged{Serving: true})
	}
}

func (w *simulation) accepted(n *node, event election.Event) {
	switch event := event.(type) {
	case election.FencingConfirmed:
		w.rare.met(RareFenced)
		w.noteStatement(n, event.Nodes)
		for _, id := range event.Nodes {
			n.declaredOff |= 1 << w.index(id)
		}
		promises := &w.truth.voters[n.voter].promises
		for i := range w.nodes {
			if !n.founds && !slices.Contains(event.Nodes, w.nodes[i].id) {
				continue
			}
			if !n.founds && promises[i].until > w.t && !w.nodes[i].off {
				w.spoiled = true
			}
			promises[i] = promised{}
		}
	case election.ResetRequested:
		w.rare.met(RareReset)
		w.truth.voters[n.voter].promises = [MaxNodes]promised{}
	case election.ReleaseRequested:
		if event.To == "" {
			n.releases++
			w.due = max(w.due, w.t+int64(w.recoveryLimit()))
		}
	case election.RestartRequested:
		w.restartEnd = n.clock.when(n.clock.read(w.t).Add(max(n.loaded.RestartGrace, n.loaded.Lease)))
	case election.LeaveRequested:
		w.rare.met(RareLeft)
		n.isInformed = false
	case election.ForgetRequested:
		w.rare.met(RareForgot)
		w.truth.loseVoter(n.voter, w.t)
		n.voter = event.Voter
		n.saved = nil
		n.reported = election.Stamp{}
		if !n.founds {
			n.founding = 0
		}
	case election.RemovalRequested:
		for _, id := range event.Nodes {
			n.removed |= 1 << w.index(id)
			w.nodes[w.index(id)].removedAfter = len(w.truth.records)
		}
	case election.Proposed:
		w.noteProposed(n, event)
	}
}
