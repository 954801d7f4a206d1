package sim

import (
	"math/rand/v2"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// maxReplays limits the old messages that are kept for replays.
const maxReplays = 512

// network delivers messages. Each link has its own random generator.
type network struct {
	air  NetworkConditions
	cut  [MaxNodes][MaxNodes]int8 // number of faults that disconnect the link
	link [MaxNodes][MaxNodes]rand.PCG
	slab []packet
	free []int32
	old  [maxReplays]packet
	sent int
	// lateUntil is when the last message arrives that was sent before the end of the faults.
	lateUntil int64
}

// packet is a message in flight.
type packet struct {
	message  election.Message
	from, to int8
	sent     int64
	founding int // founding of the sender's record
}

func (n *network) reset(plan *Plan) {
	n.air = plan.Network
	n.sent = 0
	n.lateUntil = 0
	n.slab = n.slab[:0]
	n.free = n.free[:0]
	for from := range plan.Nodes {
		for to := range plan.Nodes {
			n.cut[from][to] = 0
			n.link[from][to] = newRand(plan.Seed, uint64(1+from*MaxNodes+to))
		}
	}
}

func (n *network) put(l packet) int32 {
	if last := len(n.free) - 1; last >= 0 {
		i := n.free[last]
		n.free = n.free[:last]
		n.slab[i] = l

		return i
	}
	n.slab = append(n.slab, l)

	return int32(len(n.slab) - 1)
}

func (n *network) take(i int32) packet {
	n.free = append(n.free, i)

	return n.slab[i]
}

// sendPacket sends a message, which is lost or arrives once or twice.
func (w *simulation) sendPacket(from, to int, message election.Message) {
	n := &w.net
	l := packet{message: message, from: int8(from), to: int8(to), sent: w.t, founding: w.nodes[from].founding}
	n.old[n.sent%maxReplays] = l
	n.sent++
	draw := &n.link[from][to]
	worst := &n.air
	chance := draw.Uint64()
	delay := draw.Uint64()
	if n.cut[from][to] > 0 || int(chance%1000) < worst.Loss {
		return
	}
	took := worst.MinDelay + time.Duration(delay>>16%uint64(worst.MaxDelay-worst.MinDelay+1))
	if int(chance>>10%1000) < worst.Delayed {
		took += randomUpTo(draw, worst.MaxExtraDelay)
	}
	w.schedulePacket(l, took)
	if int(chance>>20%1000) < worst.Duplicate {
		w.schedulePacket(l, took+randomUpTo(draw, worst.MaxDelay+worst.MaxExtraDelay))
	}
}

func (w *simulation) schedulePacket(l packet, took time.Duration) {
	at := w.t + int64(max(took, 1))
	if !w.healed {
		w.net.lateUntil = max(w.net.lateUntil, at)
	}
	w.push(timedEvent{at: at, what: eventDeliver, arg: w.net.put(l)})
}

// replay sends old messages again.
func (w *simulation) replay(count int) {
	draw := &w.net.link[0][0]
	for range count {
		if have := min(w.net.sent, maxReplays); have > 0 {
			w.rare.met(RareReplay)
			w.schedulePacket(w.net.old[draw.Uint64()%uint64(have)], randomUpTo(draw, w.plan.Lease))
		}
	}
}

// deliver delivers a message if the receiver runs.
func (w *simulation) deliver(i int32) {
	l := w.net.take(i)
	n := &w.nodes[l.to]
	isBinding := l.message.Lease > 0 || l.message.Refusal == election.RefusalServing
	if w.calm.isActive && l.sent < w.calm.began && isBinding { // a late message binds its receiver, also to an absent node
		w.due = max(w.due, w.t+int64(w.recoveryLimit()))
	}
	switch {
	case n.machine == nil:
	case n.paused:
		if len(n.inbox) < maxInbox {
			n.inbox = append(n.inbox, l)
		}
	default:
		w.receive(n, l)
	}
}

// stripRegister removes the fields that version 0.2 neither sends nor reads.
func stripRegister(m *election.Message) {
	m.Features = 0
	m.Stamp = election.Stamp{}
	m.Committed = false
	m.Caretaker = false
	m.Readiness.Faults = 0
	m.Resignation = election.ResignsNot
	m.MasterIsOff = false
	m.Readiness.InBackoff = false
	m.Readiness.IsStale = false
}

// transfer returns how long a request of the peer protocol takes from one node to another, or false if it is lost.
func (w *simulation) transfer(from, to *node) (time.Duration, bool) {
	air := &w.net.air
	chance := from.rand.Uint64()
	if from == to {
		return 1, true
	}
	took := 1 + air.MinDelay + randomUpTo(&from.rand, air.MaxDelay-air.MinDelay)
	if int(chance>>10%1000) < air.Delayed {
		took += randomUpTo(&from.rand, air.MaxExtraDelay)
	}

	return took, w.net.cut[from.index][to.index] == 0 && int(chance%1000) >= air.Loss
}

// updateNetwork applies the worst active network fault.
func (w *simulation) updateNetwork() {
	worst := w.plan.Network
	for _, i := range w.networkFaults {
		bad := w.plan.Faults[i].Network
		worst.Loss = max(worst.Loss, bad.Loss)
		worst.Duplicate = max(worst.Duplicate, bad.Duplicate)
		worst.Delayed = max(worst.Delayed, bad.Delayed)
		worst.MaxDelay = max(worst.MaxDelay, bad.MaxDelay)
		worst.MaxExtraDelay = max(worst.MaxExtraDelay, bad.MaxExtraDelay)
	}
	w.net.air = worst
}
