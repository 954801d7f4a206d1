package sim

import (
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// With Plan.Fence the nodes have fence devices, and the simulation checks these invariants beside those of check.go:
//
//	F1  only a node without the role begins a power-off, never two that cut the power, and not during a pause or a promise to its target
//	F2  a takeover follows a confirmation of the same process, and its master has every committed write (S1)
//	F3  the master has received a message of the successor within the window before the takeover, unless it is stuck; or the
//	    successor has been master itself within three windows
//	F4  a node neither votes nor is a candidate while its power-off runs
//	L6  after the faults the successor gets its right again, and the status says so
//	L7  what follows from one more fault then (finale.go)

// fencer is what a node's agent does for a takeover.
type fencer struct {
	// right is the saved right of this boot.
	right election.Lease
	// attempt is the power-off that this process runs, job its index in fencing.jobs.
	attempt election.Attempt
	job     int
	// writer is the client that writes the successor, plus 1. poweredOnIn is the last term in which it has powered a node on.
	writer      int
	poweredOnIn election.Term
	// heardAt is when a master last received a message of this node.
	heardAt int64
	// ledAt is its last step that began as master, or 0. wasLeading reports that the last step has ended as master.
	ledAt      int64
	wasLeading bool
}

// fencing is the state of the devices.
type fencing struct {
	jobs []powerJob
	// pending counts the steps of jobs that are still to come, powerOffs those that have cut the power.
	pending, powerOffs int
	finale             finale
}

// powerJob is one run of a fence agent.
type powerJob struct {
	from, target *node
	attempt      election.Attempt
	// sentAt is when the device gets the command, which no cancellation recalls.
	sentAt int64
	// process is the start of the agent that gets the result.
	process int64
	// isMute reports that the device does not confirm, wasOff that the target has had no power since the start of the job.
	isMute, wasOff, isCanceled bool
	// isAsked reports that the target has resigned because it is stuck.
	isAsked bool
}

// Steps of a job, in timedEvent.gen.
const (
	jobCutsPower = iota
	jobEnds
)

// deviceTime bounds an attempt with a working device.
func (p *Plan) deviceTime() time.Duration { return p.Lease }

func (p *Plan) fenceable() (nodes []election.NodeID) {
	for i := range p.Nodes {
		if p.Fence != 0 {
			nodes = append(nodes, name(i))
		}
	}

	return nodes
}

func parseSuccessor(text string) (s election.Successor) {
	if text != "" {
		_, _ = fmt.Sscan(text, &s.Node, &s.Voter, (*int64)(&s.Window)) // successorText has written it
	}

	return s
}

func successorText(s election.Successor) string {
	if s.Node == "" {
		return ""
	}

	return fmt.Sprintf("%s %d %d", s.Node, s.Voter, int64(s.Window))
}

// followFencing does what the agent does after each step.
func (w *simulation) followFencing(n *node) {
	if w.plan.Fence == 0 || n.machine == nil {
		return
	}
	if next := n.machine.Attempt(); next != n.attempt {
		if n.attempt.ID != 0 {
			w.fencing.jobs[n.job].isCanceled = w.t < w.fencing.jobs[n.job].sentAt
			w.rare.met(RarePowerOffCanceled)
		}
		n.attempt = next
		if next.ID != 0 {
			w.beginPowerOff(n)
		}
	}
	if wanted, isDue := n.machine.SuccessorChange(); isDue && (n.writer == 0 || w.clients[n.writer-1].isOver) {
		w.writeSuccessor(n, wanted)
	}
	if i := w.index(n.machine.PoweredOff()); i >= 0 && n.poweredOnIn != n.machine.Lease().Term {
		n.poweredOnIn = n.machine.Lease().Term
		if w.plan.Seed%4 != 0 {
			w.powerOn(&w.nodes[i], randomUpTo(&n.rand, w.plan.deviceTime()))
		}
	}
}

func (w *simulation) writeSuccessor(n *node, wanted election.Successor) {
	index := w.addClient(n, w.plan.Lease, false)
	n.writer = index + 1
	if index >= 0 {
		w.clients[index].write = setClause(index, "successor", func(current election.Value) (string, bool) {
			return successorText(wanted), decodeClauses(current.Data).Successor != wanted
		})
	}
}

// beginPowerOff checks F1 and starts a job. Before the end of the faults its device may be dead, mute or slow.
func (w *simulation) beginPowerOff(n *node) {
	target := &w.nodes[w.index(n.attempt.Node)]
	promise := &w.truth.voters[n.voter].promises[target.index]
	switch {
	case n.attempt.IsQuestion: // it switches nothing
	case w.isMaster(n):
		w.fail("F1", "the master %s powers off %s", n.id, target.id)
	case !n.attempt.OnlyIfOff && target.cutsPower(w.t, n):
		w.fail("F1", "%s powers off %s, which may do the same", n.id, target.id)
	case w.truth.pause.isCommitted && w.lastsPause():
		w.fail("F1", "%s powers off %s in a pause", n.id, target.id)
	case promise.until > w.t && !w.isVoid(promise, target.index):
		w.fail("F1", "%s powers off %s, and has promised it until true time %v", n.id, target.id, time.Duration(promise.until))
	}
	most := w.plan.deviceTime()
	fate := n.rand.Uint64() % 3
	isFaulty := !w.healed && int(n.rand.Uint64()%1000) < w.plan.BadDevices
	if isFaulty && fate == 0 {
		most = 2 * w.plan.Fence
	}
	cuts := randomUpTo(&n.rand, most/2)
	n.job = len(w.fencing.jobs)
	w.fencing.jobs = append(w.fencing.jobs, powerJob{
		from: n, target: target, attempt: n.attempt, process: n.startedAt, sentAt: w.t + int64(randomUpTo(&n.rand, cuts)),
		isMute: isFaulty && fate != 0, isAsked: n.heard[target.index].isStuck,
	})
	if !isFaulty || fate != 1 {
		w.scheduleJob(n.job, jobCutsPower, cuts)
	}
	w.scheduleJob(n.job, jobEnds, cuts+1+randomUpTo(&n.rand, most/2))
}

// cutsPower reports whether the node cuts the power of the other one, or has a right that lets it. One with most votes has no such
// right under another master, and nobody has one against a node without a vote.
func (n *node) cutsPower(now int64, other *node) bool {
	if n.machine == nil {
		return false
	}
	hasOtherMaster := n.mem.Master.Node != n.id
	lead := 0
	isVoter := false
	for _, v := range n.mem.Record.Voters {
		isVoter = isVoter || v.Node == other.id
		if v.ID == n.mem.Voter {
			lead += v.Votes
		} else {
			lead -= v.Votes
		}
	}

	return n.attempt.ID != 0 && !n.attempt.OnlyIfOff && !n.paused ||
		isVoter && n.machine.FenceRight().Valid(n.clock.read(now)) && (lead <= 0 || !hasOtherMaster)
}

func (w *simulation) scheduleJob(index int, step uint32, delay time.Duration) {
	w.fencing.pending++
	w.push(timedEvent{at: w.t + int64(delay), what: eventPower, arg: int32(index), gen: step})
}

// runJob performs a step of a job. Its result also reaches a process that has canceled it.
func (w *simulation) runJob(m timedEvent) {
	w.fencing.pending--
	job := &w.fencing.jobs[m.arg]
	switch n := job.from; {
	case m.gen == jobCutsPower && job.attempt.IsQuestion:
		job.wasOff = job.target.off
	case m.gen == jobCutsPower && !job.isCanceled && (job.target.off || !job.attempt.OnlyIfOff):
		job.wasOff = true
		w.switchOff(job)
	case m.gen == jobEnds && n.paused && n.startedAt == job.process: // else the process would begin the same attempt again
		w.scheduleJob(int(m.arg), jobEnds, w.plan.Lease/16)
	case m.gen == jobEnds && n.machine != nil && n.startedAt == job.process:
		if n.attempt == job.attempt {
			n.attempt = election.Attempt{}
		}
		w.applyEvents(n, election.AttemptEnded{Attempt: job.attempt, IsConfirmed: job.wasOff && !job.isMute})
	}
}

// switchOff switches the target off. Sometimes it boots again at once, even before the confirmation.
func (w *simulation) switchOff(job *powerJob) {
	target := job.target
	w.printf("the device of %s cuts the power", target.id)
	w.fencing.powerOffs++
	if !target.off {
		if job.from.attempt != job.attempt {
			w.rare.met(RarePowerOffLate)
		}
		w.settle(target)
		w.powerOff(target)
		target.stopped = w.t
	}
	target.startGen++
	if w.healed && !w.fencing.finale.isActive || !w.healed && target.rand.Uint64()%3 == 0 {
		w.powerOn(target, randomUpTo(&target.rand, w.plan.deviceTime()/2))
	}
	w.due = max(w.due, w.t+int64(w.plan.deviceTime()+w.recoveryLimit()))
}

func (w *simulation) powerOn(n *node, delay time.Duration) {
	if n.off && !n.keptOff && !n.retired {
		n.startGen++
		w.after(n, 1+delay, eventStart, n.startGen)
	}
}

// tookOver checks F2 and F3.
func (w *simulation) tookOver(n *node, ended election.AttemptEnded) {
	switch job, age := &w.fencing.jobs[n.job], time.Duration(w.t-n.heardAt); {
	case job.attempt != ended.Attempt || job.process != n.startedAt || !job.wasOff:
		w.fail("F2", "%s takes over without a confirmation of its present attempt", n.id)
	case job.isAsked, n.heard[job.target.index].isStuck: // its resignation may arrive during the attempt
		w.rare.met(RareStuckPoweredOff)
	case age > w.plan.Fence && (n.ledAt == 0 || time.Duration(w.t-n.ledAt) > 3*w.plan.Fence*5/4):
		w.fail("F3", "%s takes over, and no master has heard it for %v", n.id, age)
	case !job.target.off:
		w.rare.met(RareFencedNodeBooted)
	}
	w.rare.met(RareTakeover)
	w.succeed(n)
}

// succeed records the founding by one of two voters. Unlike that of an operator, it inherits the committed writes.
func (w *simulation) succeed(n *node) {
	before := w.truth.foundings[n.founding]
	if n.mem.Record.Term <= before.newest && !before.careless {
		w.fail("I2", "%s takes over in term %d after a mastership of term %d", n.id, n.mem.Record.Term, before.newest)
	}
	before.at = w.t
	before.listed = n.listed
	w.truth.foundings = append(w.truth.foundings, before)
	n.founding = len(w.truth.foundings) - 1
	n.founds = true
	w.truth.voters[n.voter].promises = [MaxNodes]promised{}
	w.checkNewest(n, n.mem.Value.Stamp, "takes over with")
}

// checkFencer checks F4 after a step, and records whom a master has heard.
func (w *simulation) checkFencer(n *node) {
	if w.plan.Fence == 0 {
		return
	}
	if n.wasLeading {
		n.ledAt = w.t
	}
	phase := n.machine.View().Phase
	n.wasLeading = phase == election.PhaseLeading || phase == election.PhaseCeasing
	if n.question != nil && n.machine.Lease().Term != 0 {
		w.nodes[n.question.from].heardAt = w.t
	}
	if n.attempt.ID != 0 && n.attempt == n.machine.Attempt() && n.mem.Term != n.before.Term && n.mem.Term != n.mem.Record.Term {
		w.fail("F4", "%s votes for %s during its power-off of %s", n.id, n.mem.Vote.Node, n.attempt.Node)
	}
}

// lacksSuccessor reports whether the record has a successor that cannot vote.
func (w *simulation) lacksSuccessor(n *node, record *election.Record) bool {
	s := decodeClauses(n.mem.Value.Data).Successor
	if w.plan.Fence == 0 || len(record.Voters) != 2 || record.Voters[0].ID != s.Voter && record.Voters[1].ID != s.Voter {
		return false
	}
	other := &w.nodes[w.index(s.Node)]

	return !w.isPresent(other) || len(other.mem.Record.Voters) == 0
}

// fencingLimit returns how much longer the nodes may need to agree: a right that must end, and the flap limit.
func (w *simulation) fencingLimit() time.Duration {
	if w.plan.Fence == 0 {
		return 0
	}

	return (w.plan.Fence+w.plan.Window)*5/4 + 4*w.plan.Lease
}

// successorOf returns the node that must be able to take over from the master once the faults have ended, or nil.
func (w *simulation) successorOf(master *node) *node {
	voters := master.mem.Record.Voters
	if w.plan.Fence == 0 || len(voters) != 2 || master.mem.Value.Serial == 0 || !master.mayVote(&master.mem.Record) {
		return nil
	}
	if i := w.index(master.namedVice); i >= 0 && w.nodes[i].mayVote(&master.mem.Record) && master.removed>>i&1 == 0 {
		return &w.nodes[i]
	}

	return nil
}

// awaitsDevice reports whether a fence agent still runs, which delays L1.
func (w *simulation) awaitsDevice() bool {
	if w.fencing.pending == 0 {
		return false
	}
	w.due = max(w.due, w.t+int64(w.recoveryLimit()))
	if w.t > int64(w.plan.Heal+20*w.plan.Fence)+int64(time.Hour) {
		w.fail("L1", "the power-offs do not end")
	}

	return true
}

// missingRight explains what L6 still lacks, or is empty.
func (w *simulation) missingRight(master *node) string {
	successor := w.successorOf(master)
	if successor == nil {
		return ""
	}
	for _, n := range []*node{master, successor} {
		if s := n.machine.Succession(); !s.IsReady || s.Successor != successor.id {
			return fmt.Sprintf("L6: %s says that %s cannot take over: %s", n.id, successor.id, s.Why)
		}
	}

	return ""
}
