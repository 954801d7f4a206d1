package clusterops

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// later delivers a message after a random delay, or calls lost if the receiver does not answer.
func (n *simNode) later(to levels.NodeID, deliver func(*simNode), lost func()) {
	w, process := n.w, n.process
	w.after(time.Duration(1+w.choose(50, "delay"))*time.Millisecond, func() {
		other := w.node(to)
		if other != nil && other.voting() {
			deliver(other)

			return
		}
		w.after(2*time.Second, func() {
			if n.process == process && n.machine != nil && lost != nil {
				lost()
			}
		})
	})
}

func (n *simNode) carryOut(action Action) {
	w := n.w
	switch a := action.(type) {
	case BeginOperation:
		waiting := n.asked[a.RequestID]
		delete(n.asked, a.RequestID)
		n.begin(a.RequestID, waiting, a.Why == "")
	case RejectOperation:
		w.refused++
		waiting := n.asked[a.RequestID]
		delete(n.asked, a.RequestID)
		w.trace("%s: %v", n.id, a.Err)
		if waiting.reply != nil {
			waiting.reply(ItemRejected, 0, a.Err.Error())
		}
	case RequestPermit:
		process := n.process
		n.later(a.To, func(master *simNode) {
			w.requestID++
			id := PeerRequestID(w.requestID)
			w.peerRequests[id] = func(answer PermitReply) {
				master.later(n.id, func(*simNode) {
					if n.process == process {
						n.step(PermitReplied{RequestID: a.RequestID, From: a.To, Answer: answer})
					}
				}, nil)
			}
			master.step(PermitRequested{PeerRequestID: id, From: n.id, Kind: a.Kind, By: a.By})
		}, func() { n.step(PermitReplied{RequestID: a.RequestID, From: a.To}) })
	case ReplyPermit:
		if answer := w.peerRequests[a.PeerRequestID]; answer != nil {
			delete(w.peerRequests, a.PeerRequestID)
			answer(a.Answer)
		}
	case ReportEnd:
		n.later(a.To, func(master *simNode) {
			master.step(PermitReleased{From: n.id, Permit: a.Permit, Number: a.Number})
		}, nil)
	case QueryIdle:
		process := n.process
		n.later(a.To, func(other *simNode) {
			idle, number := other.machine.Idle(n.id, a.Term)
			other.later(n.id, func(*simNode) {
				if n.process == process {
					n.step(IdleReplied{From: a.To, Query: a.Query, Idle: idle, Number: number})
				}
			}, nil)
		}, func() { n.step(IdleReplied{From: a.To, Query: a.Query}) })
	case StartItem:
		w.trace("%s starts %v of %s, keep voting %t", n.id, a.Request.Kind, a.Node, a.Request.KeepVoting)
		n.startItem(a)
	case PersistPlan:
		n.plan = a.Plan
	case ReportStarted:
		w.trace("%s: %v begins", n.id, a.Operation.Kind)
	case ReportFinished:
		w.trace("%s: %v %v: %s", n.id, a.Operation.Kind, a.Operation.Result, a.Operation.Error)
		if a.Operation.Result == levels.ResultDone {
			w.done++
		} else {
			w.failed++
		}
	case Log:
		w.trace("%s: %s", n.id, a.Text)
	}
}

// startItem starts an item on its node and returns the reply as an event.
func (n *simNode) startItem(a StartItem) {
	process := n.process
	answer := func(answer ItemReply, number levels.OperationID, text string) {
		if n.process == process && n.machine != nil {
			n.step(ItemReplied{ID: a.ID, Answer: answer, Number: number, Error: text})
		}
	}
	n.later(a.Node, func(other *simNode) {
		other.request(a.Request, n.id, func(got ItemReply, number levels.OperationID, text string) {
			if other == n {
				n.w.after(0, func() { answer(got, number, text) })

				return
			}
			other.later(n.id, func(*simNode) { answer(got, number, text) }, nil)
		})
	}, func() { answer(ItemUnanswered, 0, "the node is down") })
	n.w.after(5*time.Second, func() { answer(ItemUnanswered, 0, "timeout") }) // ignored after a reply
}

func (n *simNode) request(r levels.OperationRequested, coordinator levels.NodeID, reply func(ItemReply, levels.OperationID, string)) {
	n.w.requestID++
	n.w.asked++
	id := n.w.requestID
	n.asked[id] = simRequest{request: r, reply: reply}
	n.step(OperationRequested{RequestID: id, Request: r, Coordinator: coordinator})
}

// begin stands in for the machine of levels: only a shutdown replaces a running operation.
func (n *simNode) begin(id RequestID, waiting simRequest, hasPermit bool) {
	r := waiting.request
	reply := func(answer ItemReply, number levels.OperationID, text string) {
		if waiting.reply != nil {
			waiting.reply(answer, number, text)
		}
	}
	reason := ""
	switch {
	case n.running != nil && n.running.request.AwaitsStandbys && r.Kind == levels.OperationShutdown:
		n.running.request.AwaitsStandbys = r.AwaitsStandbys
		n.step(OperationBegun{RequestID: id, Number: n.running.number})
		reply(ItemAccepted, n.running.number, "")

		return
	case n.running != nil && (r.Kind != levels.OperationShutdown || n.running.request.Kind == levels.OperationShutdown):
		reason = "in progress"
	case n.state != levels.StateUp && r.Kind != levels.OperationShutdown, n.state == levels.StateLeaving, n.state == levels.StateDown:
		reason = "not up"
	case r.Kind == levels.OperationSwitchover && n.w.master != n.id:
		reason = "not the master"
	}
	if reason != "" {
		n.step(OperationRejected{RequestID: id})
		if stopping(n.currentState()) {
			reply(ItemAccepted, 0, "") // its shutdown is already in progress
		} else {
			reply(ItemRejected, 0, reason)
		}

		return
	}
	if old := n.running; old != nil {
		n.running = nil
		n.step(OperationEnded{Number: old.number, Result: levels.ResultCanceled})
	}
	n.numbers++
	op := &simOperation{number: n.numbers, request: r, hasPermit: hasPermit && waiting.reply == nil}
	n.running = op
	n.w.trace("%s: %v begins, permit %t", n.id, r.Kind, hasPermit)
	if r.Kind == levels.OperationShutdown {
		n.state, n.keepVoting = levels.StateShuttingDown, r.KeepVoting
	}
	n.step(OperationBegun{RequestID: id, Number: op.number})
	reply(ItemAccepted, op.number, "")
	n.continueWith(op)
}

// continueWith runs the two phases of an operation: release the role, then end.
func (n *simNode) continueWith(op *simOperation) {
	w, boot := n.w, n.boot
	w.after(time.Duration(1+w.choose(4, "phase"))*500*time.Millisecond, func() {
		if n.running != op || n.boot != boot || !n.on {
			return
		}
		if n.machine == nil { // the agent restarts; the operation continues afterwards
			n.continueWith(op)

			return
		}
		if op.request.AwaitsStandbys {
			n.awaitStandbys(op)

			return
		}
		if op.phase == 0 {
			op.phase = 1
			if w.master == n.id && op.request.Kind != levels.OperationQualify {
				w.release(cmpOr(op.request.To, w.vice()))
			}
			n.continueWith(op)

			return
		}
		n.end(op)
	})
}

// awaitStandbys keeps the role while the plan lasts, and ends the operation otherwise.
func (n *simNode) awaitStandbys(op *simOperation) {
	op.isDemoted = true
	if n.see(); n.machine.HasPlan() {
		n.continueWith(op)

		return
	}
	n.running, n.state = nil, levels.StateUp
	n.step(OperationEnded{Number: op.number, Result: levels.ResultFailed})
}

func cmpOr(a, b levels.NodeID) levels.NodeID {
	if a != "" {
		return a
	}

	return b
}

func (n *simNode) end(op *simOperation) {
	n.running = nil
	switch op.request.Kind {
	case levels.OperationDisqualify:
		n.qualified = false
	case levels.OperationQualify:
		n.qualified = true
	case levels.OperationShutdown:
		n.state = levels.StateLeaving
	default:
	}
	n.w.trace("%s: %v ends", n.id, op.request.Kind)
	n.step(OperationEnded{Number: op.number, Result: levels.ResultDone})
	if op.request.Kind == levels.OperationShutdown {
		n.leave(op.request.Mode)
	}
}

// leave lets the node leave the cluster. With KeepVoting it first waits for the master's end.
func (n *simNode) leave(mode levels.Mode) {
	w, boot := n.w, n.boot
	if n.keepVoting && w.master != "" && w.master != n.id {
		w.after(100*time.Millisecond, func() {
			if n.boot == boot && n.on {
				n.leave(mode)
			}
		})

		return
	}
	w.trace("%s leaves", n.id)
	n.left, n.machine = true, nil
	n.process++
	if mode == levels.ModeReboot {
		n.reboot(time.Duration(1+w.choose(5, "boot")) * time.Second)
	}
}

// reboot starts the next boot after a delay.
func (n *simNode) reboot(after time.Duration) {
	w := n.w
	n.on, n.running, n.machine = false, nil, nil
	n.process++
	process := n.process
	w.after(after, func() {
		if n.process != process {
			return
		}
		n.boot++
		boot := n.boot
		w.trace("%s boots", n.id)
		n.on, n.left, n.keepVoting, n.state, n.numbers = true, false, false, levels.StateInitializing, 1
		n.start()
		w.after(time.Second, func() {
			if n.boot == boot && n.on && n.state == levels.StateInitializing {
				n.state = levels.StateUp
				n.see()
			}
		})
	})
}

// die simulates a power failure, followed by a reboot.
func (n *simNode) die() {
	n.w.trace("%s: power cut", n.id)
	n.w.faulty = true
	n.state = levels.StateUp // gossip keeps the last state
	n.reboot(time.Duration(3+n.w.choose(20, "outage")) * time.Second)
}

// restart kills the agent and starts it again within the lease.
func (n *simNode) restart() {
	if n.machine == nil {
		return
	}
	n.w.trace("%s: agent restarts", n.id)
	n.w.faulty = true
	n.process++
	n.asked = map[RequestID]simRequest{}
	boot := n.boot
	saved := n.plan.clone()
	n.plan = saved
	n.machine = nil
	n.w.after(300*time.Millisecond, func() {
		if n.boot == boot && n.on && !n.left {
			n.start()
		}
	})
}

func (w *world) busy() []levels.NodeID {
	var busy []levels.NodeID
	for _, n := range w.nodes {
		if n.running != nil && n.running.hasPermit {
			busy = append(busy, n.id)
		}
	}

	return slices.Clone(busy)
}
