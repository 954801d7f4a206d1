package sim

import (
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// heal ends every fault. All members start with the same node table. An unlisted node without a vote is
// switched off.
func (w *simulation) heal() {
	w.printf("all faults have ended")
	w.healed = true
	w.losesTransfers = false
	w.net.cut = [MaxNodes][MaxNodes]int8{}
	w.net.air = NetworkConditions{
		MinDelay: min(w.plan.Network.MinDelay, w.plan.Lease/200), MaxDelay: min(w.plan.Network.MaxDelay, w.plan.Lease/100),
	}
	cluster := w.largestCluster()
	if record := w.newestRecord(cluster, false); record != nil {
		for i := range w.nodes {
			if n := &w.nodes[i]; n.mayVote(record) {
				w.table |= 1 << i
			}
		}
	}
	for i := range w.nodes {
		n := &w.nodes[i]
		n.midway = midStepFault{}
		n.unsaved = 0
		n.slowSave = 0
		n.failedTests = 0
		n.isStuck = false
		w.endInquiry(n)
		if n.writing != nil && n.machine != nil {
			w.scheduleSave(n)
		}
	}
	w.endClients()
	absent := w.chooseAbsent()
	for i := range w.nodes {
		switch n := &w.nodes[i]; {
		case w.table>>i&1 == 0:
			w.printf("%s is switched off permanently", n.id)
			w.settle(n)
			w.powerOff(n)
			n.retired = true
			n.startGen++
		case n.keptOff:
		case absent>>i&1 == 1:
			w.keepAbsent(n)
		default:
			w.joinCluster(n, cluster)
			w.restore(n)
		}
	}
	w.due = w.t + int64(w.recoveryLimit())
	if w.calm.isActive {
		w.push(timedEvent{at: w.t + int64(w.plan.Renew), what: eventCalm})
	} else {
		w.awaitAgreement()
	}
}

// awaitAgreement begins the checks of L1 and L3. Nodes of version 0.2 are upgraded if they could get no vote otherwise.
func (w *simulation) awaitAgreement() {
	w.healedAt = w.t
	for i := range w.nodes {
		if n := &w.nodes[i]; len(w.truth.writes) > 0 && n.wantsRelease2 {
			n.wantsRelease2 = false
			if n.machine != nil {
				w.die(n, &Fault{Kind: KindKill, Record: true})
				n.startGen++
				w.after(n, time.Microsecond, eventStart, n.startGen) // rounds count from the time of the start, which may have been now
			}
		}
	}
	w.due = w.t + int64(w.recoveryLimit())
	w.push(timedEvent{at: w.t + int64(w.plan.Renew), what: eventProbe})
}

// largestCluster returns the cluster that an operator keeps if there are several.
func (w *simulation) largestCluster() election.ClusterID {
	best := election.ClusterID(0)
	most := 0
	for i := range w.nodes {
		state := w.nodes[i].state()
		if state == nil || state.Cluster == 0 || len(state.Record.Voters) == 0 || w.table>>i&1 == 0 {
			continue
		}
		count := 0
		for j := range w.nodes {
			if other := w.nodes[j].state(); other != nil && other.Cluster == state.Cluster {
				count++
			}
		}
		if count > most {
			best = state.Cluster
			most = count
		}
	}

	return best
}

// joinCluster makes a node of another cluster a new voter, like an operator.
func (w *simulation) joinCluster(n *node, cluster election.ClusterID) {
	state := n.state()
	if cluster == 0 || state == nil || state.Cluster == 0 || state.Cluster == cluster {
		return
	}
	n.listed = w.table
	if n.machine == nil || n.paused || n.told || n.leading {
		w.settle(n)
		w.powerOff(n)
		n.standing.Qualified = false
		n.left = false
		n.startGen++
		w.start(n)
	}
	w.writeConfig(n)
	w.applyEvents(n, election.Configured{Config: n.config})
	forget := election.ForgetRequested{Voter: w.truth.newVoter(n.index), Cluster: w.truth.newCluster()}
	w.applyEvents(n, forget)
	if n.mem.Cluster == state.Cluster { // rejected, because it follows a master
		w.settle(n)
		w.powerOff(n)
		n.standing.Qualified = false
		n.startGen++
		w.start(n)
		w.applyEvents(n, forget)
	}
}

func (w *simulation) restore(n *node) {
	n.drifting = false
	n.listed = w.table
	n.config = w.plan.config(n.index)
	w.writeConfig(n)
	n.left = false
	n.leaving = false
	n.keptOff = false
	n.standing = election.Readiness{Qualified: !w.calm.isLocked, Up: true}
	if n.machine == nil {
		n.startGen++
		w.start(n)
	}
	for _, event := range []election.Event{
		election.Configured{Config: n.config}, election.ReadinessChanged{Readiness: n.standing}, election.JoinRequested{},
	} {
		if n.machine != nil {
			w.applyEvents(n, event)
		}
	}
	if n.paused {
		w.resume(n)
	}
	if w.calm.isLocked && n.machine != nil && n.leading && !n.lost && !n.planned && !n.releasing {
		w.handOver(n, NodeNone)
	}
}

// upgrade replaces the agent of an earlier release. A node of Plan.Release2 may go back until its file has a value.
func (w *simulation) upgrade(n *node, f *Fault) {
	goesBack := f.Record && w.plan.Release2>>n.index&1 == 1
	if !n.wantsRelease2 && !goesBack {
		return
	}
	w.killOrCrash(n, &Fault{Kind: KindKill, For: f.For, Record: true}, 0)
	n.wantsRelease2 = goesBack
}
