package sim

import (
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// resolveNode returns the node of a fault, given by its number or by its current role.
func (w *simulation) resolveNode(node int) int {
	switch node {
	case NodeMaster:
		for i := range w.nodes {
			if n := &w.nodes[i]; n.leading && !n.lost && n.machine != nil {
				return i
			}
		}

		return 0
	case NodeVice:
		if w.vice >= 0 {
			return w.vice
		}

		return w.plan.Nodes - 1
	}

	return min(max(node, 0), w.plan.Nodes-1)
}

// inject begins a fault and schedules its end.
func (w *simulation) inject(i int) {
	f := &w.plan.Faults[i]
	n := &w.nodes[w.resolveNode(f.Node)]
	w.printf("fault %d: %v", i, f.text())
	end := timedEvent{at: w.t + int64(f.For), what: eventEnd, arg: int32(i), node: int8(n.index), gen: uint32(n.index)}
	switch f.Kind {
	case KindCut:
		w.setCut(f, n.index, 1)
		w.flap(f, i, n.index)
	case KindNetwork:
		w.networkFaults = append(w.networkFaults, i)
		w.updateNetwork()
	case KindReplay:
		w.replay(f.Count)
	case KindStall, KindFreeze:
		w.pause(n, f, i)
	case KindKill, KindCrash:
		w.killOrCrash(n, f, i)
	case KindClock:
		w.setClockError(n, f.ClockError)
	case KindRestart, KindHandover, KindReset, KindFence, KindRemove:
		w.applyRequest(n, f)
	case KindTable:
		w.changeTable(f)
	case KindTiming:
		w.changeTiming(f)
	case KindWipe, KindWreck:
		w.loseDisks(f)
	case KindUpgrade:
		w.upgrade(n, f)
	case KindWrite:
		for j := range f.Count {
			w.addClient(&w.nodes[(n.index+j)%w.plan.Nodes], f.For, !f.Record)
		}
	case KindPause:
		w.requestPause(n, f)
	case KindDrift, KindLock, KindDown, KindLeave, KindUnsaved, KindSlow:
		w.setNode(n, f, true)
	case KindUnknown:
	}
	if f.For > 0 {
		w.push(end)
	}
}

// endFault ends a fault on the affected node.
func (w *simulation) endFault(i int, hit uint32) {
	f := &w.plan.Faults[i]
	n := &w.nodes[hit&0xff]
	switch f.Kind {
	case KindCut:
		w.endCut(f, i, hit)
	case KindNetwork:
		for at, other := range w.networkFaults {
			if other == i {
				w.networkFaults = append(w.networkFaults[:at], w.networkFaults[at+1:]...)

				break
			}
		}
		w.updateNetwork()
	case KindDrift, KindLock, KindDown, KindLeave, KindUnsaved, KindSlow:
		w.setNode(n, f, false)
	case KindUnknown, KindReplay, KindStall, KindFreeze, KindKill, KindCrash, KindClock, KindHandover, KindRestart, KindReset, KindFence,
		KindTable, KindWipe, KindWreck, KindRemove, KindUpgrade, KindTiming, KindWrite, KindPause:
	}
}

// setCut changes the number of faults that disconnect each link.
func (w *simulation) setCut(f *Fault, hit int, by int8) {
	from := f.From
	to := f.To
	if from == 0 && to == 0 {
		from = 1 << hit
		to = 0xff &^ (1 << hit)
	}
	for a := range w.plan.Nodes {
		for b := range w.plan.Nodes {
			out := f.Direction&DirectionOut != 0 && from>>a&1 == 1 && to>>b&1 == 1
			in := f.Direction&DirectionIn != 0 && to>>a&1 == 1 && from>>b&1 == 1
			if a != b && (out || in) {
				w.net.cut[a][b] += by
			}
		}
	}
}

// flapping and open are flags in timedEvent.gen of a cut that repeatedly opens and closes.
const flapping, open = 1 << 8, 1 << 9

func (w *simulation) flap(f *Fault, i, hit int) {
	if f.Every > 0 {
		w.push(timedEvent{at: w.t + int64(f.Every), what: eventEnd, arg: int32(i), gen: uint32(hit) | flapping})
	}
}

func (w *simulation) endCut(f *Fault, i int, hit uint32) {
	index := int(hit & 0xff)
	if f.Every == 0 {
		w.setCut(f, index, -1)

		return
	}
	if hit&flapping == 0 {
		return // it ends with its next change
	}
	next := hit ^ open
	if hit&open == 0 {
		w.setCut(f, index, -1)
		if w.t+int64(f.Every) >= int64(f.At+f.For) {
			return
		}
	} else {
		w.setCut(f, index, 1)
	}
	w.push(timedEvent{at: w.t + int64(f.Every), what: eventEnd, arg: int32(i), gen: next})
}

func (w *simulation) pause(n *node, f *Fault, i int) {
	if n.machine == nil || n.paused {
		return
	}
	if f.MidStep {
		n.midway = midStepFault{f.Kind, i}

		return
	}
	w.pauseFor(n, f)
}

func (w *simulation) pauseFor(n *node, f *Fault) {
	w.settle(n)
	n.paused = true
	n.frozen = f.Kind == KindFreeze
	n.pauseGen++
	w.after(n, f.For, eventResume, n.pauseGen)
}

// resume continues a paused process: first the remaining actions of its last step, then the waiting
// messages and the overdue tick in random order.
func (w *simulation) resume(n *node) {
	w.printf("%s continues", n.id)
	if n.serving && n.armed && n.clock.read(w.t) >= n.record.Until {
		w.rare.met(RareStalled)
	}
	n.frozen = false
	w.settle(n)
	n.paused = false
	n.resumedAt = w.t
	if h := n.held; h != nil {
		n.held = nil
		n.question = h.question
		w.perform(n, &h.result, h.at, len(h.result.Actions))
		n.question = nil
	}
	if n.told && !n.serving && n.leading && !n.lost && n.machine != nil && n.machine.MayAct(n.clock.read(w.t)) {
		n.serving = true // members that the guard killed after a renewal that it did not know are started again
	}
	w.drain(n)
	inbox := n.inbox
	n.inbox = nil
	if n.rand.Uint64()%2 == 0 {
		w.applyEvents(n, election.Ticked{})
	}
	for _, l := range inbox {
		if n.machine == nil || n.paused {
			return
		}
		w.receive(n, l)
	}
	if n.machine != nil && !n.paused {
		w.applyEvents(n, election.Ticked{})
	}
}

func (w *simulation) killOrCrash(n *node, f *Fault, i int) {
	if n.off || n.machine == nil && f.Kind == KindKill {
		return
	}
	if f.MidStep && n.machine != nil && !n.paused {
		n.midway = midStepFault{f.Kind, i}

		return
	}
	w.die(n, f)
}

// die ends the agent or the whole node, and schedules its next start.
func (w *simulation) die(n *node, f *Fault) {
	w.settle(n)
	n.startGen++
	n.stopped = w.t
	w.after(n, f.For, eventStart, n.startGen)
	if f.Kind == KindKill {
		w.stop(n)
		if !f.Record {
			n.record.Term = 0 // the guard has its own copy
		}
		if f.NoState && n.disk != nil {
			n.record.Term = 0
			n.leftovers = true
			n.master = ""
			n.leading = false
			n.lost = false
			n.acted = false
		}

		return
	}
	w.powerOff(n)
	if f.Disk == DiskLost {
		n.disk = nil
	}
}

// loseDisks deletes the state files of several nodes, with a power failure or while the agents run.
func (w *simulation) loseDisks(f *Fault) {
	lost := 0
	for i := range w.nodes {
		n := &w.nodes[i]
		if f.From>>i&1 == 0 || n.disk == nil {
			continue
		}
		lost++
		switch {
		case f.Kind == KindWreck:
			w.die(n, &Fault{Kind: KindCrash, For: f.For, Disk: DiskLost})
		case n.machine != nil:
			n.disk = nil
			w.rare.met(RareWiped)
		}
	}
	if 2*lost > w.plan.Nodes {
		w.rare.met(RareMajorityLost)
	}
}

// changeTable installs a new node table on each node at a random time.
func (w *simulation) changeTable(f *Fault) {
	w.table = f.From
	w.hasTableChanged = true
	for i := range w.nodes {
		if f.From>>i&1 == 1 {
			w.push(timedEvent{at: w.t + int64(randomUpTo(&w.nodes[i].rand, f.For)), what: eventTable, node: int8(i), arg: int32(f.From)})
		}
	}
}

func (w *simulation) installTable(n *node, listed uint8) {
	if w.healed {
		return
	}
	w.printf("%s receives the node table %07b", n.id, listed)
	if listed&^n.listed != 0 {
		w.rare.met(RareTableLonger)
	}
	if n.listed&^listed != 0 {
		w.rare.met(RareTableShorter)
	}
	n.listed = listed
	w.writeConfig(n)
	switch {
	case n.machine != nil:
		w.applyEvents(n, election.Configured{Config: n.config})
	case n.boot == 0 && !n.keptOff:
		w.start(n)
	}
}

// interruptStep pauses or ends the process between the actions of a step.
func (w *simulation) interruptStep(n *node, result election.Result) {
	f := &w.plan.Faults[n.midway.fault]
	n.midway = midStepFault{}
	w.rare.met(RareMidStepFault)
	if n.before.Pause.ID != 0 && n.machine.Lease().Until < n.record.Until {
		w.writeRecord(n) // the owner must record a shorter lease first
	}
	if result.Persist != nil && n.rand.Uint64()%4 != 0 {
		w.beginSave(n, result.Persist)
		result.Persist = nil
	}
	if f.Kind == KindStall {
		n.held = &pausedActions{result: result, at: w.t}
		if n.question != nil {
			question := *n.question
			n.held.question = &question
		}
		w.pauseFor(n, f)

		return
	}
	switch limit := int(n.rand.Uint64() % uint64(len(result.Actions)+4)); {
	case limit <= len(result.Actions):
		w.perform(n, &result, w.t, limit)
	case limit == len(result.Actions)+2:
		w.writeRecord(n) // the process ends before the state is saved
	}
	if n.machine != nil {
		w.printf("%s ends during this step", n.id)
		if result.Persist != nil && n.saved != result.Persist {
			w.notSaved(n, result.Persist)
		}
		w.die(n, f)
	}
}

func (w *simulation) setClockError(n *node, wrong int64) {
	if n.off {
		return
	}
	n.clock.setRate(w.t, wrong)
	n.wake++ // schedule the tick again
	if n.machine != nil && !n.paused {
		w.applyEvents(n, election.Ticked{})
	}
}
