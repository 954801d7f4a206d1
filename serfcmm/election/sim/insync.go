package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// With Plan.InSync, each master runs a replicated service that acknowledges a write after each step. It waits for a node from before
// its addition until its removal is committed. A copy of the data is lost with its node's state file.
//
//	D1  a master's service starts with every acknowledged write, unless an operator has accepted the loss for that node
//	D2  an accepted loss wins one election, and only for a limited time
//	D3  no other node is elected than a member
//
// L1 allows an operator only if no member can be elected, and L3 requires that all eligible nodes become members again.

// FirstInSyncSeed begins the 10¹² seeds whose plans have a replicated service.
const FirstInSyncSeed = 4_000_000_000_000

// replication is the true state of the service. Sets of voters are bit masks.
type replication struct {
	rand rand.PCG
	// acknowledged counts the writes, copies those that each voter has.
	acknowledged int
	copies       [64]int
	services     [MaxNodes]service
	// permittedAt is the time at which an operator has accepted a loss on each node, until that wins an election.
	permittedAt [MaxNodes]int64
	// mayLose are the voters whose service may start with a loss. isUnknown reports a founder that had never heard of the set.
	mayLose   uint64
	isUnknown bool
	changes   int
	helpedAt  int64
}

// service is the replicated service in one mastership of one process.
type service struct {
	process   *election.Machine
	term      election.Term
	isStarted bool
	// awaited are the voters without which it acknowledges nothing.
	awaited uint64
	// change is the mark of the write in progress, which sets members.
	change     string
	members    uint64
	proposedAt int64
}

// generateInSync returns the plan of a seed with a replicated service. One in three has two voters with fence devices.
func generateInSync(seed uint64) Plan {
	plan := Generate(seed - FirstInSyncSeed)
	if seed%3 == 0 {
		plan = generateFencing(seed)
	}
	plan.InSync, plan.Calm = true, CalmNone
	plan.Table, plan.Old, plan.Release2, plan.Hold = false, 0, 0, false
	draw := newRand(seed, 0x696e73796e63)
	for i := range plan.Faults {
		if f := &plan.Faults[i]; f.Kind == KindFence || f.Kind == KindReset {
			f.Careless, f.Record = false, draw.Uint64()%2 == 0
		}
	}
	for range draw.Uint64() % 3 { // a standby is cut off, then the master is lost, and an operator reacts
		at := 2*plan.Lease + randomUpTo(&draw, plan.Heal/2)
		lostAt := at + randomUpTo(&draw, 2*plan.Lease)
		plan.Faults = append(plan.Faults,
			Fault{Kind: KindCut, Direction: DirectionIn | DirectionOut, Node: NodeVice, Other: NodeNone, At: at, For: lostAt - at + 1},
			Fault{Kind: KindCrash, Node: NodeMaster, Other: NodeNone, At: lostAt, For: 2*plan.Lease + randomUpTo(&draw, 4*plan.Lease)},
			Fault{
				Kind: KindFence, Node: int(draw.Uint64() % uint64(plan.Nodes)), Other: NodeNone,
				At: lostAt + plan.Lease + randomUpTo(&draw, 2*plan.Lease), Record: draw.Uint64()%2 == 0, Count: int(draw.Uint64() % 2),
			})
		plan.Heal = max(plan.Heal, lostAt+6*plan.Lease)
	}

	return plan
}

// parseInSync reads a clause such as "n1 4 n2 5".
func parseInSync(text string) election.InSync {
	set, words := election.InSync{IsSet: text != ""}, strings.Fields(text)
	for pair := range slices.Chunk(words, 2) {
		voter, _ := strconv.Atoi(pair[1]) // changeSet has written it
		set.Members = append(set.Members, election.Identity{Node: election.NodeID(pair[0]), Voter: election.VoterID(voter)})
	}

	return set
}

// storedMembers returns the voters in the set of a value, or 0 if it has none.
func storedMembers(value election.Value) (members uint64) {
	for _, member := range parseInSync(clauseText(value.Data, "insync")).Members {
		members |= 1 << member.Voter
	}

	return members
}

func (w *simulation) beginReplication() {
	if w.replication = (replication{rand: newRand(w.plan.Seed, 4000)}); w.plan.InSync {
		w.later(w.plan.Lease, w.runServices)
	}
}

// runServices lets the services change their sets from time to time.
func (w *simulation) runServices() {
	for i := range w.nodes {
		if n := &w.nodes[i]; w.mayServe(n) {
			w.chooseChange(n)
			w.applyEvents(n, election.Ticked{})
		}
	}
	w.later(w.plan.Lease/8+randomUpTo(&w.replication.rand, w.plan.Lease/4), w.runServices)
}

func (w *simulation) mayServe(n *node) bool {
	return n.machine != nil && !n.paused && n.leading && n.serving && !n.lost && n.machine.MayAct(n.clock.read(w.t))
}

// reaches reports whether the master can replicate to the voter. Its agent need not run.
func (w *simulation) reaches(n *node, voter election.VoterID) bool {
	other := &w.nodes[w.truth.voters[voter].node]

	return other.voter == voter && !other.off && !other.frozen && w.net.cut[n.index][other.index] == 0 && w.net.cut[other.index][n.index] == 0
}

// chooseChange removes the members that fail, and adds nodes that have caught up.
func (w *simulation) chooseChange(n *node) {
	r := &w.replication
	s := &r.services[n.index]
	if !s.isStarted || s.change != "" || s.process != n.machine || s.term != n.machine.Lease().Term {
		return
	}
	members := uint64(1) << n.voter
	for i := range w.nodes {
		other, luck := &w.nodes[i], r.rand.Uint64()%16
		identity, isKnown := n.machine.IdentityOf(other.id)
		switch {
		case other == n || other.voter == 0 || !w.reaches(n, other.voter):
		case s.awaited>>other.voter&1 == 1 && (w.healed || luck != 0):
			members |= 1 << other.voter
		case isKnown && identity.Voter == other.voter && other.table.Eligible && (w.healed || luck > 8):
			members, r.copies[other.voter] = members|1<<other.voter, r.copies[n.voter]
		}
	}
	if members != s.awaited {
		w.changeSet(s, members)
	}
}

func (w *simulation) changeSet(s *service, members uint64) {
	var text strings.Builder
	for id := range w.truth.voters {
		if members>>id&1 == 1 {
			fmt.Fprintf(&text, "%s %d ", name(w.truth.voters[id].node), id)
		}
	}
	w.replication.changes++
	s.change, s.members = " "+strconv.Itoa(w.replication.changes)+":insync="+text.String()+";", members
	s.awaited |= members
}

// stepService follows a step of the election.
func (w *simulation) stepService(n *node) {
	if !w.plan.InSync || !w.mayServe(n) {
		return
	}
	s := &w.replication.services[n.index]
	if term := n.machine.Lease().Term; s.process != n.machine || s.term != term {
		*s = service{process: n.machine, term: term}
	}
	if value, err := n.machine.Read(); err == nil {
		w.writeSet(n, s, value)
	}
	if s.isStarted {
		w.acknowledge(n, s)
	}
}

// writeSet continues the change. The first one of a service buries any that its predecessor has left in doubt.
func (w *simulation) writeSet(n *node, s *service, value election.Value) {
	members, self := storedMembers(value), uint64(1)<<n.voter
	switch {
	case s.isStarted || s.change != "":
	case members == 0 || n.machine.HasAcceptedLoss():
		w.changeSet(s, self)
	case members&self != 0:
		w.changeSet(s, members)
	case !n.planned: // the agent has restarted and forgotten the permission
		w.handOver(n, NodeNone)
	}
	switch {
	case s.change == "":
	case strings.Contains(value.Data, s.change):
		if s.change, s.awaited = "", s.members; !s.isStarted {
			s.isStarted = true
			w.checkData(n)
		}
	case n.writing == nil && s.proposedAt != w.t:
		s.proposedAt = w.t
		n.todo = append(n.todo, election.Proposed{Base: value.Stamp, Data: value.Data + s.change})
	}
}

// acknowledge stores a write on all awaited nodes, if they can be reached.
func (w *simulation) acknowledge(n *node, s *service) {
	r := &w.replication
	for id := range w.truth.voters {
		if s.awaited>>id&1 == 1 && !w.reaches(n, election.VoterID(id)) {
			return
		}
	}
	r.acknowledged, r.mayLose = r.acknowledged+1, 0
	for id := range w.truth.voters {
		if s.awaited>>id&1 == 1 {
			r.copies[id] = r.acknowledged
		}
	}
}

// isDataExcused reports whether the guarantee no longer applies, because there may be several clusters.
func (w *simulation) isDataExcused() bool {
	return w.spoiled || w.replication.isUnknown || slices.ContainsFunc(w.truth.foundings, func(f founding) bool { return f.careless })
}

// checkData checks D1.
func (w *simulation) checkData(n *node) {
	r := &w.replication
	missing := r.acknowledged - r.copies[n.voter]
	w.printf("the service starts on %s, and lacks %d writes", n.id, missing)
	switch {
	case missing == 0 || w.isDataExcused():
	case r.mayLose>>n.voter&1 == 1:
		w.proofs[ProofLoss]++
	default:
		w.fail("D1", "the service starts on %s without %d acknowledged writes", n.id, missing)
	}
	r.copies[n.voter] = r.acknowledged
}

// Keys of Outcome.Proofs for the rare states of a replicated service.
const (
	ProofLoss    = "an operator has accepted a loss of data"
	ProofRefusal = "a takeover is refused for a loss of data"
	ProofMember  = "a member is elected while other nodes are out"
)

// noteStatement records an operator's statement or a founding that the machine has accepted.
func (w *simulation) noteStatement(n *node, event election.Event) {
	r := &w.replication
	if statement, is := event.(election.FencingConfirmed); is && statement.AcceptsDataLoss {
		if r.permittedAt[n.index] = w.t; n.founds {
			r.mayLose |= 1 << n.voter
		}
	}
	r.isUnknown = r.isUnknown || n.founds && r.acknowledged > 0 && storedMembers(n.mem.Value) == 0
}

// checkMember checks D2 and D3 at an election.
func (w *simulation) checkMember(n *node) {
	const limitLeases, minLimit = 10, 20 * time.Second // twice the machine's, for clock errors and a ballot
	r, members := &w.replication, storedMembers(n.mem.Value)
	switch since := w.t - r.permittedAt[n.index]; {
	case members == 0 || n.isResuming:
	case !n.machine.HasAcceptedLoss() && members>>n.voter&1 == 0:
		w.fail("D3", "%s is elected, although it is not in sync", n.id)
	case !n.machine.HasAcceptedLoss():
		if members&(members-1) == 0 {
			w.proofs[ProofMember]++
		}
	case r.permittedAt[n.index] == 0 || since > int64(max(minLimit, limitLeases*w.longestLease)):
		w.fail("D2", "%s is elected with a loss of data that no operator has accepted for this election", n.id)
	default:
		r.permittedAt[n.index], r.mayLose = 0, r.mayLose|1<<n.voter
	}
}

// helpWithLoss simulates an operator after the faults, who accepts a loss if other nodes could be elected, but no member.
func (w *simulation) helpWithLoss(record *election.Record) {
	if !w.plan.InSync || record == nil || w.leader() >= 0 || w.t < max(w.healedAt, w.replication.helpedAt)+2*int64(w.plan.Lease) {
		return
	}
	var newest election.Value
	for i := range w.nodes {
		if n := &w.nodes[i]; n.machine != nil && n.mem.Cluster == w.largestCluster() && n.mem.Value.Compare(newest.Stamp) > 0 {
			newest = n.mem.Value
		}
	}
	members, electable := storedMembers(newest), w.electable(record, true)
	var outsider, member *node
	for i := range w.nodes {
		switch n := &w.nodes[i]; {
		case electable>>i&1 == 0:
			if members>>n.voter&1 == 1 && n.machine != nil {
				member = n
			}
		case members == 0 || members>>n.voter&1 == 1:
			return
		case outsider == nil || w.replication.rand.Uint64()%2 == 0:
			outsider = n
		}
	}
	if outsider != nil && w.truth.words <= maxWords {
		w.acceptLoss(outsider, member)
	}
}

// acceptLoss promotes the outsider, unless a member that lacks only votes can found the cluster anew.
func (w *simulation) acceptLoss(outsider, member *node) {
	w.replication.helpedAt, w.due = w.t, max(w.due, w.t+int64(w.recoveryLimit()))
	if member == nil || !w.beginAnew(member) {
		w.truth.words++
		w.applyEvents(outsider, election.FencingConfirmed{AcceptsDataLoss: true, Leap: election.Term(w.truth.words) * 10_000})
	}
}

// missingMember names an eligible node that is not in the master's set yet, or is empty.
func (w *simulation) missingMember(master *node) string {
	for i := range w.nodes {
		if n := &w.nodes[i]; w.plan.InSync && n.table.Eligible && !n.retired && storedMembers(master.mem.Value)>>n.voter&1 == 0 {
			return string(n.id) + " is not in sync"
		}
	}

	return ""
}

// later schedules a function. It runs also if the agent has ended since.
func (w *simulation) later(delay time.Duration, do func()) {
	w.deferred = append(w.deferred, do)
	w.push(timedEvent{at: w.t + int64(delay), what: eventDeferred, arg: int32(len(w.deferred) - 1)})
}

func (r *Report) addProofs(counts map[string]uint64) {
	if r.Proofs == nil {
		r.Proofs = map[string]uint64{}
	}
	for proof, count := range counts {
		r.Proofs[proof] += count
	}
}
