package sim

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// checkAgreement checks, after the end of the faults, whether all nodes agree. If too many voters are lost,
// an operator helps first.
func (w *simulation) checkAgreement() {
	if w.agreed == 0 && (w.awaitsPause() || w.awaitsDevice()) {
		w.push(timedEvent{at: w.t + int64(w.plan.Renew), what: eventProbe})

		return
	}
	why := w.disagreement()
	if why != "" && w.agreed == 0 {
		w.allowForSoleVoters()
		w.helpCluster()
	}
	switch {
	case w.agreed != 0 && w.truth.masterships != w.agreedOn:
		w.fail("L3", "the master changed without a reason after all nodes agreed")
	case w.agreed == 0 && why == "" && w.beginFinale():
		return
	case w.agreed == 0 && why == "":
		w.agreed = w.t
		w.agreedOn = w.truth.masterships
		w.end = min(w.end, w.t+int64(w.plan.Settle)+1)
		w.printf("all nodes agree")
	case w.agreed == 0 && w.t > w.due && w.truth.acting < 0:
		w.fail("L1", "no master %v after healing: %s", w.sinceHeal(), why)
	case w.agreed == 0 && w.t > max(w.due, w.restartEnd)+int64(w.plan.Lease+w.changesLimit()+w.fencingLimit()):
		w.fail("L3", "%v after healing: %s", w.sinceHeal(), why)
	}
	if w.end == math.MaxInt64 || w.plan.Settle > 0 {
		w.push(timedEvent{at: w.t + int64(w.plan.Renew), what: eventProbe})
	}
}

// soleVoterWait is how long a sole voter waits for other nodes after its start, with the slowest clock, unless three
// leases are longer.
const soleVoterWait = 39 * time.Second

// allowForSoleVoters delays L1 while a sole voter waits for a node that cannot answer, because it is off or in another cluster.
func (w *simulation) allowForSoleVoters() {
	for i := range w.nodes {
		n := &w.nodes[i]
		if n.machine == nil || w.truth.acting >= 0 && !w.calm.isActive || len(n.mem.Record.Voters) != 1 || !n.mayVote(&n.mem.Record) {
			continue
		}
		for j := range w.nodes {
			if other := &w.nodes[j]; n.knows(int8(j)) && (!w.isPresent(other) || other.mem.Cluster != 0 && other.mem.Cluster != n.mem.Cluster) {
				w.due = max(w.due, n.startedAt+int64(max(soleVoterWait, w.longestLease*10/3)+w.recoveryLimit()))
			}
		}
	}
}

// maxWords limits how often an operator founds the cluster again.
const maxWords = 20

// helpCluster simulates an operator after the faults. Fenced nodes start again, one by one, when there is a
// master. If no quorum is left, the operator founds the cluster again.
func (w *simulation) helpCluster() {
	if w.returnEarly() {
		return
	}
	leader := w.leader()
	for i := range w.nodes {
		n := &w.nodes[i]
		if n.keptOff && (leader >= 0 && w.othersFollow(leader) || w.t > w.due) {
			w.truth.foundings[len(w.truth.foundings)-1].careless = w.truth.foundings[len(w.truth.foundings)-1].careless || leader < 0
			w.restore(n)
			w.due = w.t + int64(w.recoveryLimit())

			return
		}
	}
	if leader >= 0 && w.t > w.lastWord+2*int64(w.plan.Lease) {
		w.joinOthers(w.nodes[leader].mem.Cluster)
	}
	record := w.newestRecord(w.largestCluster(), true)
	if leader >= 0 || record == nil || w.sinceHeal() < 2*w.plan.Lease || w.t < w.lastWord+2*int64(w.plan.Lease) ||
		w.truth.words > maxWords || w.canElect(record) || w.isRestarting() {
		return
	}
	if _, isNamed := w.exception(record); !isNamed && w.leavesMajority(w.keptOff()) {
		w.fail("L4", "only an operator can help, for none of the named reasons: voters %v; %s", record, w.reasons())
	}
	for _, knows := range []bool{true, false} { // prefer a node with the record, which keeps the identity of the cluster
		for i := range w.nodes {
			n := &w.nodes[i]
			if w.table>>i&1 == 1 && n.machine != nil && n.table.Eligible && n.table.Vote && !n.told &&
				(n.mem.Record.RecordNumber == record.RecordNumber) == knows && w.beginAnew(n) {
				return
			}
		}
	}
}

// beginAnew simulates an operator who confirms that no other node is master.
func (w *simulation) beginAnew(n *node) bool {
	before := len(w.truth.foundings)
	w.lastWord = w.t
	w.careful = true
	w.truth.words++
	var off []election.NodeID
	for i := range w.nodes {
		if w.nodes[i].machine == nil && n.knows(int8(i)) {
			off = append(off, w.nodes[i].id)
		}
	}
	w.confirmFencing(n, election.FencingConfirmed{Nodes: off, Leap: election.Term(w.truth.words) * 10_000})
	w.careful = false
	if len(w.truth.foundings) == before {
		w.due = max(w.due, w.t+2*int64(w.plan.Lease)+int64(w.recoveryLimit())) // the operator tries again, for example after a late message
		return false
	}
	w.rare.met(RareNoQuorumLeft)
	w.due = w.t + int64(w.recoveryLimit())

	return true
}

// joinOthers makes all nodes of other clusters forget their cluster.
func (w *simulation) joinOthers(cluster election.ClusterID) {
	for i := range w.nodes {
		if n := &w.nodes[i]; !n.retired && !n.keptOff && cluster != 0 && n.mem.Cluster != 0 && n.mem.Cluster != cluster {
			w.joinCluster(n, cluster)
			w.restore(n)
			w.due = w.t + int64(w.recoveryLimit())
		}
	}
}

// othersFollow reports whether all running members have the master's record.
func (w *simulation) othersFollow(leader int) bool {
	for i := range w.nodes {
		if n := &w.nodes[i]; n.machine != nil && n.founding != w.nodes[leader].founding {
			return false
		}
	}

	return true
}

// newestRecord returns the newest record of a cluster, optionally only that of running nodes.
func (w *simulation) newestRecord(cluster election.ClusterID, running bool) *election.Record {
	var newest *election.Record
	for i := range w.nodes {
		n := &w.nodes[i]
		state := n.state()
		if state == nil || running && !w.isPresent(n) || len(state.Record.Voters) == 0 ||
			cluster != 0 && state.Cluster != 0 && state.Cluster != cluster {
			continue
		}
		if newest == nil || state.Record.Compare(newest.RecordNumber) > 0 {
			newest = &state.Record
		}
	}

	return newest
}

// canElect reports whether the remaining voters can elect a master.
func (w *simulation) canElect(record *election.Record) bool { return w.electable(record, true) != 0 }

// hasSecondVoter reports whether another listed voter with a record is present, which confirms a candidate even without a vote. One
// that has replaced a voter of the record must have seen a master, because it may have forgotten its own takeover.
func (w *simulation) hasSecondVoter(n *node) bool {
	for i := range w.nodes {
		other := &w.nodes[i]
		isFormer := func(v election.Voter) bool { return v.Node == other.id && v.ID != other.voter }
		if other != n && w.isPresent(other) && other.table.Vote && len(other.mem.Record.Voters) > 0 && other.mem.Cluster == n.mem.Cluster &&
			(other.mem.Master.Node != "" || !slices.ContainsFunc(n.mem.Record.Voters, isFormer)) {
			return !n.isRelease2
		}
	}

	return false
}

// electable returns the nodes that the present voters can elect: as master, or else as caretaker.
func (w *simulation) electable(record *election.Record, asMaster bool) (nodes uint8) {
	for i := range w.nodes {
		n := &w.nodes[i]
		if !w.isPresent(n) || asMaster && !n.table.Eligible || len(n.mem.Record.Voters) == 0 || w.lacksSuccessor(n, record) {
			continue
		}
		here := func(id int) bool {
			v := &w.truth.voters[id]

			return !v.lost && w.isPresent(&w.nodes[v.node]) && int(w.nodes[v.node].voter) == id && len(w.nodes[v.node].mem.Record.Voters) > 0
		}
		sum, all := w.votesIn(record, here)
		others, _ := w.votesIn(record, func(id int) bool { return here(id) && id != int(n.voter) })
		if 2*sum > all && (others > 0 || w.hasSecondVoter(n) || len(record.Voters) == 1 && n.mayVote(record)) {
			nodes |= 1 << i
		}
	}

	return nodes
}

// disagreement explains what L1 or L3 still lacks, or is empty.
func (w *simulation) disagreement() string {
	leader := w.leader()
	if leader < 0 {
		return w.reasons()
	}
	master := &w.nodes[leader]
	if !master.serving {
		return "the master " + string(master.id) + " does not run its services"
	}
	want := master.machine.View()
	if want.Lease.Until != election.Forever && want.Lease.From <= master.clock.read(w.healedAt) {
		return "no majority has answered the master " + string(master.id) + " since the end of the faults"
	}
	if want.Lease.Until != election.Forever && want.Lease.From < master.clock.read(w.truth.began) {
		return "the lease of " + string(master.id) + " rests only on the votes that have elected it"
	}
	if _, all := w.votesIn(&want.Record, func(int) bool { return false }); all%2 == 0 {
		return "the master " + string(master.id) + " has not ended a change of the voters: " + want.Record.String()
	}
	if want.Vice == "" && w.plan.Eligible&w.table&^(1<<leader) != 0 {
		return "the master " + string(master.id) + " names no vice"
	}

	if why := w.dissent(master, &want); why != "" {
		return why
	}

	return w.missingRight(master)
}

// dissent names a node that does not agree with the master yet, or is empty.
func (w *simulation) dissent(master *node, want *election.View) string {
	for i := range w.nodes {
		n := &w.nodes[i]
		if n.retired {
			continue
		}
		if n.machine == nil || n.paused || n.planned || n.away != 0 {
			return string(n.id) + " is down, or about to hand over or restart"
		}
		view := n.machine.View()
		if n.table.Vote && !view.MayVote && master.removed>>i&1 == 0 {
			return string(n.id) + " cannot vote yet"
		}
		if view.Master != master.id || view.Term != want.Term || view.Vice != want.Vice {
			return fmt.Sprintf("%s knows master %q, vice %q, term %d, and %s itself %q, %q, %d",
				n.id, view.Master, view.Vice, view.Term, master.id, want.Master, want.Vice, want.Term)
		}
		if why := w.divergence(master, n); why != "" {
			return why
		}
	}

	return ""
}

// leader returns the index of the master, or -1.
func (w *simulation) leader() int {
	for i := range w.nodes {
		n := &w.nodes[i]
		if w.isPresent(n) && n.leading && !n.lost && n.machine.MayAct(n.clock.read(w.t)) {
			return i
		}
	}

	return -1
}

// reasons explains for each node why there is no master.
func (w *simulation) reasons() string {
	var all []string
	for i := range w.nodes {
		if n := &w.nodes[i]; n.machine != nil {
			view := n.machine.View()
			all = append(all, fmt.Sprintf("%s is %v (%s)", n.id, view.Phase, view.Why))
		}
	}

	return strings.Join(all, "; ")
}

func (w *simulation) sinceHeal() time.Duration { return time.Duration(w.t - w.healedAt) }

func text(term election.Term) string { return strconv.FormatUint(uint64(term), 10) }

// recoveryLimit returns the time after the faults within which there must be a master: three leases after
// the end of longer promises and the last late message.
func (w *simulation) recoveryLimit() time.Duration {
	extra := max(0, 2*(w.longestLease-w.plan.Lease))
	if w.plan.Network.Delayed > 0 {
		extra = max(extra, w.plan.Network.MaxExtraDelay)
	}
	for i := range w.nodes {
		for _, state := range []*election.State{w.nodes[i].saved, w.nodes[i].mem} { // a save may be in progress
			if state != nil && state.PromiseLength != election.Endless {
				extra = max(extra, state.PromiseLength*5/4-w.plan.Lease)
			}
		}
	}

	return 3*w.plan.Lease + extra + w.releaseWait() + w.inquiryWait() + savesPerElection*w.longestSave()
}

// releaseWait returns how long the nodes that can be elected may wait, if each of them has released the role without a successor.
func (w *simulation) releaseWait() time.Duration {
	able := w.plan.Eligible & w.table &^ w.calm.absent
	for i := range w.nodes {
		if state := w.nodes[i].state(); state == nil || len(state.Record.Voters) == 0 {
			able &^= 1 << i
		}
	}
	if record := w.newestRecord(w.largestCluster(), true); record != nil && ones(w.electable(record, true)) == 1 {
		able = w.electable(record, true)
	}
	fewest := 6
	for i := range w.nodes {
		if able>>i&1 == 1 {
			fewest = min(fewest, w.nodes[i].releases)
		}
	}
	if able == 0 || fewest == 0 {
		return 0
	}

	return time.Second << fewest
}

// savesPerElection is the most saves that an election may wait for: one in progress, a newer record, a newer value and the own vote
// on the candidate, and then one in progress and the vote on a voter.
const savesPerElection = 6

// changesLimit returns the time that the saves add to giving every listed voter its vote. Master and voters save each change in turn.
func (w *simulation) changesLimit() time.Duration {
	return time.Duration(2*(2*w.plan.Nodes+2)) * w.longestSave()
}

// inquiryWait returns how long a node that has known no master may wait for an absent one, with the slowest clock.
func (w *simulation) inquiryWait() (wait time.Duration) {
	for i := range w.nodes {
		for j := range w.nodes {
			if n := &w.nodes[i]; w.isPresent(n) && n.knows(int8(j)) && !w.isPresent(&w.nodes[j]) {
				wait = max(wait, w.rejectionWait(n, &w.nodes[j]))
				if !n.isInformed {
					wait = max(wait, max(2*time.Second, w.longestLease)*10/9)
				}
			}
		}
	}

	return wait
}
