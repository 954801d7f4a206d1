package sim

import (
	"slices"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// applyRequest sends an operator's request to a node.
func (w *simulation) applyRequest(n *node, f *Fault) {
	if n.machine == nil || n.paused {
		return
	}
	leads := n.leading && !n.lost && !n.planned
	switch f.Kind {
	case KindHandover:
		if leads {
			w.handOver(n, f.Other)
		}
	case KindRestart:
		if leads && n.away == 0 {
			n.away = f.For
			n.stays = f.Record
			n.asked = n.loaded
			w.applyEvents(n, election.RestartRequested{})
		}
	case KindReset, KindFence:
		w.sayFenced(n, f)
	case KindRemove:
		if other := w.resolveNode(f.Other); leads && other != n.index && n.listed>>other&1 == 1 {
			w.applyEvents(n, election.RemovalRequested{Nodes: []election.NodeID{w.nodes[other].id}})
		}
	case KindUnknown, KindCut, KindNetwork, KindReplay, KindStall, KindFreeze, KindKill, KindCrash, KindClock, KindDrift, KindLock, KindDown,
		KindLeave, KindUnsaved, KindTable, KindWipe, KindWreck, KindUpgrade, KindTiming, KindSlow, KindWrite, KindPause:
	}
}

// handOver demotes the master, which then releases its term to the given node.
func (w *simulation) handOver(n *node, to int) {
	n.planned = true
	n.target = ""
	if to != NodeNone {
		if target := w.resolveNode(to); target != n.index {
			n.target = w.nodes[target].id
		} else {
			n.target = w.nodes[(target+1)%w.plan.Nodes].id
		}
	}
	w.finishDemoteIn(n, w.plan.Lease/2)
	if n.serving && n.rand.Uint64()%8 == 0 { // a request before the end of demote must be rejected
		w.applyEvents(n, election.ReleaseRequested{To: n.target})
	}
}

// sayFenced sends an operator's statement that all other nodes are off. A careful operator sends it only if
// that is true, and keeps these nodes off until the faults have ended.
func (w *simulation) sayFenced(n *node, f *Fault) {
	off, careful := w.silentNodes(n)
	if f.Kind != KindReset && n.onlyTakesVotes() { // then the statement may be wrong
		w.applyEvents(n, election.FencingConfirmed{Nodes: off})

		return
	}
	if !careful && (!f.Careless || n.machine.Lease().Term != 0) { // a master that wrongly goes on alone keeps its term
		return
	}
	w.careful = careful
	w.truth.words++
	leap := election.Term(w.truth.words) * 10_000
	if f.Kind == KindReset {
		w.applyEvents(n, election.ResetRequested{Leap: leap})
	} else {
		w.confirmFencing(n, election.FencingConfirmed{Nodes: off, Leap: leap})
	}
	w.careful = false
	for i := range w.nodes {
		if other := &w.nodes[i]; careful && other != n && other.off {
			other.startGen++
			other.keptOff = true
		}
	}
}

// onlyTakesVotes reports whether the node is a master on which a statement ends no pause and no right.
func (n *node) onlyTakesVotes() bool {
	return n.machine.Lease().Term != 0 && !n.machine.IsPaused() && n.config.FenceWindow == 0 && !n.config.Available
}

// silentNodes returns the nodes whose messages are missing. areOff reports whether it would be true that no
// other node can become master.
func (w *simulation) silentNodes(n *node) (off []election.NodeID, areOff bool) {
	areOff = true
	for i := range w.nodes {
		other := &w.nodes[i]
		if other == n || other.boot == 0 && other.listed>>i&1 == 0 {
			continue
		}
		silent := w.t-n.heard[i].true > int64(w.plan.Lease) || n.heard[i].serial == 0
		if silent && n.knows(int8(i)) {
			off = append(off, other.id)
		}
		if state := other.state(); !other.off || !silent || state != nil && len(state.Record.Voters) == 1 {
			areOff = false
		}
	}

	return off, areOff
}

// knows reports whether the node accepts messages of the other one.
func (n *node) knows(other int8) bool {
	return slices.ContainsFunc(n.config.Nodes, func(node election.Node) bool { return node.ID == name(int(other)) })
}

// hasVoters reports whether a quorum of the record still has its state files.
func (w *simulation) hasVoters(record *election.Record) bool {
	sum, all := w.votesIn(record, func(id int) bool { return !w.truth.voters[id].lost })

	return 2*sum > all
}

// shareTable reports whether a node and a founder list each other. A node that has received another node table
// since its newest message does not count: a moment later, those tables would begin two clusters as well. Nor does one that
// has founded its cluster since that message, by a table without the founder.
func (w *simulation) shareTable(founder *node, i int) bool {
	other := &w.nodes[i]
	if f := &w.truth.foundings[other.founding]; founder.heard[i].fresh && f.at > founder.startedAt && f.listed>>founder.index&1 == 0 {
		return false
	}
	listed := founder.listed&(w.plan.Voters|w.plan.Eligible)>>i&1 == 1 && other.listed>>founder.index&1 == 1

	return listed && (other.listed == founder.listed || founder.heard[i].hash != founder.config.Hash)
}

// found records the founding of a cluster. Without an operator's statement no other node may have known a
// master, unless the two do not share a table.
func (w *simulation) found(n *node, word bool) {
	careless := word && !w.careful
	w.checkNoHeir(n, word)
	for i := range w.nodes {
		other := w.nodes[i].state()
		serves := w.nodes[i].serving || w.isMaster(&w.nodes[i]) // even if the agent has lost its state
		remembers := other != nil && (other.Term > 0 || len(other.Record.Voters) > 0)
		if word || i == n.index || !remembers && !serves {
			continue
		}
		if w.shareTable(n, i) && (serves || w.hasVoters(&other.Record)) && !w.truth.foundings[w.nodes[i].founding].careless {
			w.fail("R5", "%s founds a cluster, but %s already has one", n.id, name(i))
		}
		careless = true
	}
	before := w.truth.foundings[n.founding].newest
	if careless || !word {
		before = 0
	}
	if word && n.mem.Record.Term <= before {
		w.fail("I2", "%s founds the cluster again in term %d after a mastership of term %d", n.id, n.mem.Record.Term, before)
	}
	w.truth.foundings = append(w.truth.foundings, founding{careless: careless, newest: before, committed: -1, at: w.t, listed: n.listed})
	n.founding = len(w.truth.foundings) - 1
	n.founds = true
	if !word {
		w.rare.met(RareFounded)
	}
}

// setNode begins or ends a lasting fault of a node.
func (w *simulation) setNode(n *node, f *Fault, begin bool) {
	var event election.Event
	switch f.Kind {
	case KindDrift:
		n.drifting = begin
		w.writeConfig(n)
		event = election.Configured{Config: n.config}
	case KindLock, KindDown:
		n.setStanding(f, begin)
		event = n.readiness()
		if begin && f.Kind == KindLock && n.leading && !n.lost && !n.planned && n.machine != nil {
			w.handOver(n, NodeNone)
		}
	case KindUnsaved:
		n.unsaved += delta(begin)
		if f.Record {
			n.failedTests += delta(begin)
			event = n.readiness()
		}
	case KindSlow:
		n.slowSave = 0
		if begin {
			n.slowSave = f.Every
		}
		w.losesTransfers = begin && f.Record
	case KindLeave:
		event = w.leaveOrJoin(n, begin)
	case KindUnknown, KindCut, KindNetwork, KindReplay, KindStall, KindFreeze, KindKill, KindCrash, KindClock, KindHandover, KindRestart,
		KindReset, KindFence, KindTable, KindWipe, KindWreck, KindRemove, KindUpgrade, KindTiming, KindWrite, KindPause:
	}
	if event != nil && n.machine != nil {
		if n.paused {
			n.todo = append(n.todo, event)
		} else {
			w.applyEvents(n, event)
		}
	}
	if begin && f.Kind == KindUnsaved && f.Record {
		w.failDiskTest(n)
	}
}

func (n *node) setStanding(f *Fault, begin bool) {
	switch {
	case f.Kind == KindLock:
		n.standing.Qualified = !begin
		n.isStuck = begin && f.Record
	case !f.Record:
		n.standing.Up = !begin
	case begin:
		n.standing.Faults++
	default:
		n.standing.Faults = 0
	}
}

// leaveOrJoin begins to leave gracefully, or joins again.
func (w *simulation) leaveOrJoin(n *node, begin bool) election.Event {
	if !begin {
		n.leaving = false
		if n.machine != nil && !n.paused {
			w.applyEvents(n, election.ReadinessChanged{Readiness: n.standing})
		}
		n.left = false

		return election.JoinRequested{}
	}
	if n.machine == nil || n.left {
		return nil
	}
	n.hasLeft = true
	n.leaving = true
	n.leaveBy = w.t + 4*int64(w.plan.Lease)
	w.after(n, w.plan.Renew, eventLeave, n.startGen)

	return election.ReadinessChanged{Readiness: n.standing, Yielding: true, Leaving: true}
}

// tryLeave leaves when the master allows it and no member runs. A master demotes first.
func (w *simulation) tryLeave(n *node) {
	may := !n.paused && !n.told && !n.releasing && n.machine.View().MayLeave
	switch {
	case may, !n.paused && !n.told && w.t > n.leaveBy:
		n.leaving = false
		n.left = true
		if may {
			w.rare.met(RareLeftInOrder)
		}
		w.applyEvents(n, election.LeaveRequested{})
		for i := range w.nodes {
			w.after(&w.nodes[i], 4*w.plan.Lease, eventGossip, 0)
		}

		return
	case !n.paused && n.leading && !n.lost && !n.planned && !n.releasing:
		w.handOver(n, NodeVice)
	}
	w.after(n, w.plan.Renew, eventLeave, n.startGen)
}

// gossip reports to a node which others have left.
func (w *simulation) gossip(n *node) {
	var left []election.NodeID
	for i := range w.nodes {
		if w.nodes[i].left {
			left = append(left, w.nodes[i].id)
		}
	}
	if len(left) > 0 {
		w.applyEvents(n, election.NodesLeft{Nodes: left})
	}
}

func delta(begin bool) int {
	if begin {
		return 1
	}

	return -1
}
