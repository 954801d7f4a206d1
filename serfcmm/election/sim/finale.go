package sim

import (
	"time"
)

// L7: when two voters say that they can fail over, one more fault follows, and no operator helps.
//
//	fault                          what must happen
//	the master is lost             the successor is master within its promise, the device's time and a save
//	  … and the link stays dead    the fenced node boots, then the new master; that leads again, and no more power is cut
//	the successor is lost          the master stays, and commits a write within the window
//	the master's agent restarts    it stays master, and no power is cut
//
// Then all nodes return, and must agree once more.

// finale is the state of that time.
type finale struct {
	isActive, isOver  bool
	master, successor *node
	// step is checked until it holds, at the latest at due. It may set the next step.
	step func() (isDone bool)
	what string
	due  int64
	// powerOffs is the number that the finale allows.
	powerOffs int
}

// beginFinale injects the last fault, unless that has happened or the cluster has no successor.
func (w *simulation) beginFinale() bool {
	if w.plan.Fence == 0 || w.fencing.finale.isOver || w.successorOf(&w.nodes[w.leader()]) == nil {
		return false
	}
	master := &w.nodes[w.leader()]
	f := &w.fencing.finale
	*f = finale{isActive: true, master: master, successor: w.successorOf(master), powerOffs: w.fencing.powerOffs}
	quiet := max(w.recoveryLimit(), time.Duration(w.net.lateUntil-w.t))
	w.await("late messages have arrived", w.plan.Network.MaxExtraDelay+quiet+w.plan.Lease, w.whenLater(quiet, w.lastFault))
	w.push(timedEvent{at: w.t + int64(w.plan.Renew), what: eventFinale})

	return true
}

func (w *simulation) await(what string, limit time.Duration, step func() bool) {
	f := &w.fencing.finale
	f.what = what
	f.due = w.t + int64(limit)
	f.step = step
}

// whenLater returns a step that calls next after the delay.
func (w *simulation) whenLater(delay time.Duration, next func()) func() bool {
	at := w.t + int64(delay)

	return w.when(func() bool { return w.t >= at }, next)
}

// when returns a step that calls next once the condition holds.
func (w *simulation) when(holds func() bool, next func()) func() bool {
	return func() bool {
		if !holds() {
			return false
		}
		w.fencing.finale.step = nil
		next()

		return true
	}
}

func (w *simulation) lastFault() {
	f := &w.fencing.finale
	if !f.master.leading || w.successorOf(f.master) != f.successor || w.missingRight(f.master) != "" {
		return // a late message has changed something
	}
	switch fault := f.master.rand.Uint64() % 8; {
	case fault == 0:
		w.loseSuccessor()
	case fault == 1 && w.plan.Grace > 0:
		w.restartMaster()
	default:
		w.loseMaster(fault)
	}
}

func (w *simulation) loseMaster(fault uint64) {
	f := &w.fencing.finale
	w.printf("the master %s is lost", f.master.id)
	w.setCut(&Fault{Direction: DirectionIn | DirectionOut}, f.master.index, 1)
	if fault%2 == 0 {
		w.die(f.master, &Fault{Kind: KindCrash, For: time.Hour})
	}
	f.powerOffs++
	promise := max(w.plan.Lease, f.successor.mem.PromiseLength)
	limit := (promise+f.successor.loaded.Stagger*2)*5/4 + w.plan.deviceTime() + 2*w.longestSave() + w.net.air.MaxDelay
	if w.plan.FlapLimit > 0 {
		limit += w.plan.Fence * 5 / 9
	}
	w.await("the successor is master", limit, w.when(func() bool { return w.leader() == f.successor.index }, func() {
		w.rare.met(RareFinaleTakeover)
		if w.plan.Nodes == 2 && w.plan.Lease >= 2*time.Second && w.plan.Seed%3 == 0 {
			w.rebootBehindDeadLink()
		}
	}))
}

func (w *simulation) rebootBehindDeadLink() {
	f := &w.fencing.finale
	w.powerOn(f.master, 0)
	w.die(f.successor, &Fault{Kind: KindCrash, For: w.plan.Lease})
	wait := max(soleVoterWait, w.plan.Lease*10/3) + w.plan.Lease
	w.await("there is a master again", wait+w.recoveryLimit(), w.when(func() bool { return w.leader() >= 0 }, func() {
		w.rare.met(RareFinaleDeadLink)
	}))
}

func (w *simulation) loseSuccessor() {
	f := &w.fencing.finale
	w.printf("the successor %s is lost", f.successor.id)
	w.die(f.successor, &Fault{Kind: KindCrash, For: time.Hour})
	client := w.addClient(f.master, time.Hour, false)
	limit := w.plan.Fence*5/4 + 2*w.plan.Lease + 4*w.longestSave()
	w.await("the master has committed a write", limit, w.when(func() bool { return w.clients[client].End != 0 }, func() {
		w.rare.met(RareFinaleAlone)
	}))
}

func (w *simulation) restartMaster() {
	f := &w.fencing.finale
	if w.plan.Grace < 2*w.plan.Lease {
		return
	}
	w.applyRequest(f.master, &Fault{Kind: KindRestart, For: w.plan.Grace - w.plan.Lease*3/4})
	w.await("the restart is over", 2*w.plan.Grace+4*w.plan.Lease, w.whenLater(w.plan.Grace+3*w.plan.Lease, func() {
		w.rare.met(RareFinaleRestart)
	}))
}

// checkFinale runs the present step. After the last one all nodes return.
func (w *simulation) checkFinale() {
	f := &w.fencing.finale
	switch {
	case w.fencing.powerOffs > f.powerOffs:
		w.fail("L7", "power is cut without need, before %s", f.what)
	case !f.step() && w.t > f.due:
		w.fail("L7", "not in time: %s: %s", f.what, w.reasons())
	case f.step != nil:
		w.push(timedEvent{at: w.t + int64(w.plan.Renew), what: eventFinale})
	default:
		w.endFinale()
	}
}

func (w *simulation) endFinale() {
	f := &w.fencing.finale
	f.isActive = false
	f.isOver = true
	w.net.cut = [MaxNodes][MaxNodes]int8{}
	for _, n := range []*node{f.master, f.successor} {
		if n.machine == nil {
			w.restore(n)
		}
	}
	w.awaitAgreement()
}
