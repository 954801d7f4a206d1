package sim

import (
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// ViolationError is a violated invariant.
type ViolationError struct {
	// Name is the name of the invariant, such as "I1".
	Name string
	// At is the true time since the start.
	At   time.Duration
	Text string
}

// Error returns the violation in one line.
func (v *ViolationError) Error() string { return fmt.Sprintf("%s at %v: %s", v.Name, v.At, v.Text) }

// Outcome is the result of a run.
type Outcome struct {
	// Violation is nil if all invariants held.
	Violation *ViolationError
	// Steps counts the steps of all machines, Masters the masterships.
	Steps, Masters int
	// End is the true time of the last event. Agreed is the time from the end of the faults until all nodes
	// agreed.
	End, Agreed time.Duration
	// Calls are the writes of the clients. Foundings counts how often a cluster was founded after the start.
	Calls     []Call
	Foundings int
}

// Runner runs plans one after the other and counts the rare states.
type Runner struct {
	// Rare counts the rare states of all runs.
	Rare Tally
	// NewWrite, if set, returns the write of the client with the given index in Outcome.Calls.
	NewWrite func(index int) Write

	w simulation
}

// simulation is a run in progress.
type simulation struct {
	plan  Plan
	t     int64
	end   int64
	queue queue
	nodes []node
	net   network
	truth groundTruth
	rare  *Tally
	log   io.Writer

	newWrite func(index int) Write
	clients  []client
	fetches  []election.ValueFetched

	healed   bool  // all faults have ended
	healedAt int64 // when the last node returned
	calm     calm
	fencing  fencing
	// due is when there must be a master. All nodes must agree soon after.
	due           int64
	agreed        int64 // when all nodes agreed, or 0
	agreedOn      int   // number of masterships at that time
	networkFaults []int // active faults of KindNetwork
	vice          int   // the vice that the newest master has named, or -1
	viceHolder    int   // the last node with the lease of the vice, or -1
	table         uint8 // the newest node table
	careful       bool  // the current statement of an operator is true
	spoiled       bool  // a wrong statement has ended a promise, so two nodes may be master with the same record
	fencedBy      *node // the node that has accepted the last true statement as a founder
	lastWord      int64 // time of an operator's last statement after the faults
	hashes        [128]string
	// longestLease is the longest lease that a node has loaded.
	longestLease time.Duration
	// longestInterval is the longest time between renewals that a node has loaded.
	longestInterval time.Duration
	// restartEnd is the end of the last planned restart, until which its master changes no vote.
	restartEnd      int64
	hasTableChanged bool
	losesTransfers  bool
	steps           int
	broken          *ViolationError
}

// Run runs a plan until its end or the first violation. The same plan always gives the same result.
func (r *Runner) Run(plan Plan) Outcome { return r.run(plan, nil) }

// Trace is Run with a transcript.
func (r *Runner) Trace(plan Plan, transcript io.Writer) Outcome { return r.run(plan, transcript) }

func (r *Runner) run(plan Plan, log io.Writer) (outcome Outcome) {
	w := &r.w
	w.rare = &r.Rare
	w.log = log
	w.newWrite = r.NewWrite
	w.begin(plan)
	defer func() {
		if panicked := recover(); panicked != nil {
			w.fail("panic", "%v", panicked)
		}
		outcome = Outcome{Violation: w.broken, Steps: w.steps, Masters: w.truth.masterships, End: time.Duration(w.t)}
		outcome.Calls = w.calls()
		outcome.Foundings = len(w.truth.foundings) - 1
		if w.agreed != 0 {
			outcome.Agreed = time.Duration(w.agreed - w.healedAt)
		}
		if w.broken != nil {
			w.printf("%s", w.broken.Error())
			w.describe()
		}
	}()
	for w.broken == nil {
		m, more := w.queue.pop()
		if !more || m.at > w.end {
			break
		}
		w.t = max(w.t, m.at)
		w.handle(m)
	}

	return outcome
}

func (w *simulation) begin(plan Plan) {
	w.plan = plan
	w.t = 0
	w.end = math.MaxInt64
	w.healed = false
	w.due = 0
	w.agreed = 0
	w.agreedOn = 0
	w.networkFaults = w.networkFaults[:0]
	w.vice = -1
	w.steps = 0
	w.broken = nil
	w.viceHolder = -1
	w.longestLease = plan.Lease
	w.longestInterval = plan.config(0).AnsweredEvery
	w.hasTableChanged = false
	w.losesTransfers = false
	w.clients = w.clients[:0]
	w.fetches = w.fetches[:0]
	w.healedAt = 0
	w.restartEnd = 0
	w.calm = calm{}
	w.table = plan.Listed
	w.careful = false
	w.spoiled = false
	w.lastWord = 0
	if w.hashes[0] == "" {
		for i := range w.hashes {
			w.hashes[i] = "table " + strconv.Itoa(i)
		}
	}
	w.fencing = fencing{jobs: w.fencing.jobs[:0]}
	w.queue.reset()
	w.net.reset(&w.plan)
	w.truth.reset()
	if cap(w.nodes) < MaxNodes {
		w.nodes = make([]node, MaxNodes)
	}
	w.nodes = w.nodes[:plan.Nodes]
	for i := range w.nodes {
		w.nodes[i] = w.newNode(i)
		if plan.Listed>>i&1 == 1 {
			w.push(timedEvent{at: int64(plan.Boot[i]), what: eventStart, node: int8(i)})
		}
	}
	if !plan.Fresh {
		w.fillDisks()
	}
	for i := range plan.Faults {
		w.push(timedEvent{at: int64(plan.Faults[i].At), what: eventBegin, arg: int32(i)})
	}
	w.push(timedEvent{at: int64(plan.Heal), what: eventHeal})
}

func (w *simulation) push(m timedEvent) { w.queue.push(m) }

// after schedules a timer of a node. It is ignored if the node's timer has another generation by then.
func (w *simulation) after(n *node, delay time.Duration, what eventKind, gen uint32) {
	w.push(timedEvent{at: w.t + int64(delay), what: what, node: int8(n.index), gen: gen})
}

func (w *simulation) handle(m timedEvent) {
	switch m.what {
	case eventDeliver:
		w.deliver(m.arg)
	case eventBegin:
		if !w.healed {
			w.inject(int(m.arg))
		}
	case eventEnd:
		if !w.healed {
			w.endFault(int(m.arg), m.gen)
		}
	case eventHeal:
		w.heal()
	case eventProbe:
		w.checkAgreement()
	case eventPower:
		w.runJob(m)
	case eventFinale:
		w.checkFinale()
	case eventCalm:
		w.checkCalm()
	case eventClient, eventExchange, eventAnswer:
		w.handleClient(m)
	case eventFetch:
		w.answerFetch(&w.nodes[m.arg], &w.nodes[m.node])
	case eventStart:
		if n := &w.nodes[m.node]; m.gen == n.startGen && n.machine == nil {
			w.start(n)
		}
	case eventTiming:
		w.loadTiming(&w.nodes[m.node], int(m.arg))
	case eventTable:
		w.installTable(&w.nodes[m.node], uint8(m.arg))
	case eventTick, eventDemote, eventRested, eventRelease, eventResume, eventLeave, eventGossip, eventViceStopped, eventSaved, eventFetched,
		eventInquire:
		if n := &w.nodes[m.node]; n.machine != nil {
			w.handleTimer(n, m)
		}
	}
}

// handleTimer handles a timer of a running agent unless its generation is old.
func (w *simulation) handleTimer(n *node, m timedEvent) {
	switch {
	case m.what == eventTick && m.gen == n.tickGen:
		w.tick(n)
	case m.what == eventSaved && m.gen == n.saveGen:
		w.endSave(n)
	case m.what == eventInquire && m.gen == uint32(n.startedAt) && !w.healed:
		w.inquire(n)
	case m.what == eventFetched:
		w.applyEvents(n, w.fetches[m.arg])
	case m.what == eventDemote && m.gen == n.demoteGen:
		w.startDemote(n)
	case m.what == eventRested && m.gen == n.restGen:
		w.demoteFinished(n)
	case m.what == eventRelease && m.gen == n.restGen:
		w.giveBack(n, true)
	case m.what == eventLeave && m.gen == n.startGen && n.leaving:
		w.tryLeave(n)
	case m.what == eventViceStopped && m.gen == n.startGen:
		w.stopVice(n)
	case m.what == eventGossip && !n.paused:
		w.gossip(n)
	case m.what == eventResume && m.gen == n.pauseGen && n.paused:
		w.resume(n)
	}
}

// fail records the first violation.
func (w *simulation) fail(name, format string, args ...any) {
	if w.broken == nil {
		w.broken = &ViolationError{Name: name, At: time.Duration(w.t), Text: fmt.Sprintf(format, args...)}
	}
}

func (w *simulation) printf(format string, args ...any) {
	if w.log != nil {
		_, _ = fmt.Fprintf(w.log, "%12v  "+format+"\n", append([]any{time.Duration(w.t)}, args...)...)
	}
}

// describe adds the state of every node to the transcript.
func (w *simulation) describe() {
	for i := range w.nodes {
		n := &w.nodes[i]
		if w.log != nil && n.machine != nil {
			w.printf("%s reads %v, serving %v:\n%s", n.id, n.clock.read(w.t), n.serving, n.machine.Describe())
		}
	}
}

// newRand returns the random generator of a link or node.
func newRand(seed, stream uint64) rand.PCG { return *rand.NewPCG(seed, stream) }

// randomUpTo returns a random duration from 0 to most.
func randomUpTo(draw *rand.PCG, most time.Duration) time.Duration {
	if most <= 0 {
		return 0
	}

	return time.Duration(draw.Uint64() % uint64(most+1))
}
