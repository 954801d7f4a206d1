package sim

import (
	"math/rand/v2"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// maxInbox limits the messages that wait for a paused process.
const maxInbox = 256

// node is one machine with its agent, guard, disk and members.
type node struct {
	index   int
	id      election.NodeID
	table   election.Node
	config  election.Config
	loaded  election.Config // the configuration of its machine, which is older than config during a pause
	asked   election.Config // the configuration at its last request for a planned restart
	clock   clock
	rand    rand.PCG
	machine *election.Machine // nil while the agent is down

	disk *election.State // the state file, or nil
	boot int
	// saved is the last state that the current voter has written, even if the file is lost. mem is the
	// machine's state.
	saved, mem *election.State
	voter      election.VoterID
	storage
	fencer
	resigner
	inquirer
	// founding and diskFounding are the foundings of the records in mem and on disk, leads that of the
	// newest mastership. founds reports that the current step has founded a cluster.
	founding, diskFounding, leads int
	founds                        bool
	// listed are the nodes of its node table. drifting reports that it has another configuration.
	listed   uint8
	drifting bool
	// keptOff reports that an operator has fenced it, retired that it is no longer a member.
	keptOff, retired bool
	// isRelease2 reports that its agent is version 0.2, wantsRelease2 that the next one is.
	isRelease2, wantsRelease2 bool
	// removedAfter is the number of records when an operator last removed it, or told a master that it is off; otherwise 0.
	removedAfter int
	// hasLeft reports that it has ever begun to leave.
	hasLeft bool
	// master is the master that it knows. waiting are the exchanges that it has not answered, commands its clients that may
	// need a caretaker.
	master   election.NodeID
	waiting  []exchange
	commands int
	// reported is the newest write that this process has reported as committed.
	reported election.Stamp
	releases int // number of releases without a successor
	// removed are the nodes that an operator has removed through this node as master, declaredOff those that a statement here has named.
	removed, declaredOff uint8
	// off reports that the node has no power until its next start.
	off bool

	paused bool
	frozen bool
	inbox  []packet
	// held are the actions that remain from before a pause.
	held   *pausedActions
	midway midStepFault

	// record is the saved lease, which the guard and the next agent of this boot use. armed reports that
	// the guard kills the members at its end.
	record election.Lease
	armed  bool
	// serving reports that members of the mastership run, told that the machine still considers them running.
	serving, told bool
	// viceRecord is the saved lease of the vice. viceEnd is the latest end of one since the boot, and viceFounding the founding of
	// the record under which it was given.
	viceRecord   election.Lease
	viceEnd      election.Instant
	viceTerm     election.Term
	viceFounding int
	leading      bool
	term         election.Term
	lost, acted  bool
	planned      bool // the demote for a release is in progress
	releasing    bool // the demote has ended, and the release follows
	target       election.NodeID
	away         time.Duration // duration of a planned restart, or 0
	stays        bool          // the planned restart does not happen
	leftovers    bool          // the agent started without the state of this boot, and stops what may run

	standing election.Readiness
	// qualified is the last value sent to the machine.
	qualified bool
	left      bool
	leaving   bool // it waits until the master allows it to leave
	leaveBy   int64
	unsaved   int

	tickGen, demoteGen, restGen, startGen, pauseGen uint32
	wake                                            election.Instant
	namedVice                                       election.NodeID // the vice that it last named as master
	namedAt, viceSince                              int64           // when it named another vice; 0 means that it may replace it
	drifted                                         int64           // when its machine last received a configuration
	todo                                            []election.Event
	question                                        *packet // the request that the current step answers
	received                                        packet  // the newest message
	// openCampaign is the term in which it is a candidate, newestCampaign the highest one in which it ever was.
	openCampaign, newestCampaign election.Term
	// resumedAt is when the process started or last continued after a pause.
	resumedAt int64
	// heard contains the last message of each node.
	heard [MaxNodes]lastMessage
	// startedAt is the start of the current process, stopped the end of the last one. promisedAt is the
	// time of the last promise, leaseEnd the end of the last lease. All are true times.
	startedAt, stopped, promisedAt, leaseEnd int64
	mustReleaseOldTerms                      bool
	// ticks counts wake-ups within a microsecond of each other. ticked is the time of the last one.
	ticks        int
	ticked       int64
	releaseHeard election.Term
}

// midStepFault is a fault that interrupts the next step between its actions.
type midStepFault struct {
	kind  Kind // KindUnknown means none
	fault int
}

// pausedActions are the remaining actions of a step of a paused process.
type pausedActions struct {
	result   election.Result
	at       int64
	question *packet
}

func (w *simulation) newNode(index int) node {
	plan := &w.plan
	n := node{
		index: index, id: name(index), table: plan.table(index), config: plan.config(index), listed: plan.Listed,
		rand: newRand(plan.Seed, uint64(1000+index)), standing: election.Readiness{Qualified: true, Up: true},
		off: true, wantsRelease2: plan.Release2>>index&1 == 1,
	}
	if !plan.Fresh && plan.Listed>>index&1 == 1 {
		n.voter = w.truth.newVoter(index)
		n.disk = &election.State{Voter: n.voter}
	}

	return n
}

// fillDisks writes a record in which every listed voter has a vote.
func (w *simulation) fillDisks() {
	record := election.Record{Version: 1}
	for i := range w.nodes {
		if n := &w.nodes[i]; n.disk != nil && n.table.Vote {
			record.Voters = append(record.Voters, election.Voter{ID: n.voter, Node: n.id, Votes: 1})
		}
	}
	cluster := w.truth.newCluster()
	for i := range w.nodes {
		if n := &w.nodes[i]; n.disk != nil {
			n.disk.Record = record
			n.disk.Cluster = cluster
			w.truth.voters[n.voter].stored = record.RecordNumber
		}
	}
	if w.plan.HasValue {
		w.fillValues()
	}
}

// writeConfig creates the configuration from the node table. It also keeps voters that a shorter table
// omits, as the agent does.
func (w *simulation) writeConfig(n *node) {
	n.config.Hash = w.hashes[n.listed]
	if n.drifting {
		n.config.Hash = "drift"
	}
	nodes := make([]election.Node, 0, w.plan.Nodes)
	for i := range w.nodes {
		if n.listed>>i&1 == 1 {
			nodes = append(nodes, w.nodes[i].table)
		}
	}
	if state := n.state(); state != nil {
		for _, v := range state.Record.Voters {
			if i := w.index(v.Node); i >= 0 && n.listed>>i&1 == 0 {
				nodes = append(nodes, election.Node{ID: v.Node, Vote: true})
			}
		}
	}
	n.config.Nodes = nodes
}

// state returns the state of the node's machine, or else of its disk.
func (n *node) state() *election.State {
	if n.machine != nil {
		return n.mem
	}

	return n.disk
}

// start starts the agent. After a boot it has a new clock, otherwise the saved lease of this boot.
func (w *simulation) start(n *node) {
	if n.off {
		n.off = false
		n.boot++
		n.clock = newClock(w.t, election.Instant(1+randomUpTo(&n.rand, 20*time.Second)), w.wrong(n))
	}
	now := n.clock.read(w.t)
	if n.leftovers {
		n.told = n.disk.MayHaveLed(n.id)
		n.leftovers = n.told
	}
	n.told = n.told || n.record.Term != 0 // the last process ended before it could start its members
	w.writeConfig(n)
	options := election.Options{
		Config: n.config, Lease: n.record, DemoteStarted: n.acted && n.record.Term != 0,
		Vice: n.namedVice, ViceLease: n.viceRecord, FenceRight: n.right, Serving: n.told, Readiness: n.standing,
		Left: n.left, Now: now, FirstRound: election.Round(now), FirstSerial: uint64(w.t) + 1, NewCluster: w.truth.newCluster(),
		Decode: decodeClauses, Boot: uint64(n.boot), KnewMaster: n.master != "",
	}
	w.restoreState(n, &options)
	w.restoreStorage(n, &options)
	options.KnewMaster = options.KnewMaster || n.isRelease2 // which has no inquiry
	n.isInformed = options.KnewMaster
	w.printf("%s starts at its %v: state %+v, lease %v, serving %v, disk %v",
		n.id, now, options.State, options.Lease, options.Serving, n.disk != nil)
	n.machine = election.New(options)
	n.loaded = n.config
	if n.machine.Lease().Term > n.mem.Record.Term { // it continues a mastership that could not be saved
		n.founding = n.leads
	}
	n.leading = false
	n.lost = false
	n.planned = false
	n.releasing = false
	n.away = 0
	n.leaving = false
	n.removed = 0
	n.declaredOff = 0
	n.resumedAt = w.t
	n.startedAt = w.t
	n.openCampaign = 0
	n.qualified = n.standing.Qualified
	n.todo = n.todo[:0]
	n.inbox = n.inbox[:0]
	n.paused = false
	n.frozen = false
	n.held = nil
	n.midway = midStepFault{}
	w.noteStart(n, options)
	w.checkRestored(n)
	w.beginInquiry(n)
	w.applyEvents(n, election.Ticked{})
	w.after(n, 4*w.plan.Lease, eventGossip, 0)
	switch {
	case n.machine == nil || !n.told:
	case n.leftovers: // the agent kills them
		n.acted = true
		w.finishDemoteIn(n, w.plan.Lease/4)
		w.rare.met(RareLeftovers)
	case n.acted:
		n.lost = true
		w.finishDemoteIn(n, w.plan.Lease/2)
	case !n.leading && !n.lost:
		n.lost = true
		n.acted = true
		w.applyEvents(n, election.DemoteStarted{})
		w.finishDemoteIn(n, w.plan.Lease/2)
	}
}

// restoreState passes the state file to the new machine. Without one the node is a new voter.
func (w *simulation) restoreState(n *node, options *election.Options) {
	n.founding = n.diskFounding
	if n.disk != nil {
		state := *n.disk
		options.State = &state
		n.saved = n.disk
		n.mem = n.disk

		return
	}
	if n.voter != 0 {
		w.truth.loseVoter(n.voter, n.stopped)
		w.rare.met(RareNewVoter)
	}
	n.voter = w.truth.newVoter(n.index)
	n.founding = 0
	n.diskFounding = 0
	options.NewVoter = n.voter
	n.saved = nil
	n.mem = &election.State{Voter: n.voter}
}

// wrong returns the current error of a node's clock.
func (w *simulation) wrong(n *node) int64 {
	if rate := n.clock.rate; rate != 0 {
		return rate - million
	}

	return w.plan.ClockErrors[n.index]
}

// stop ends the agent's process. Members and guard continue.
func (w *simulation) stop(n *node) {
	w.interruptSave(n)
	w.dropClients(n)
	n.machine = nil
	n.paused = false
	n.frozen = false
	n.held = nil
	n.midway = midStepFault{}
	n.todo = n.todo[:0]
	n.inbox = n.inbox[:0]
	n.wake = 0
	n.attempt = election.Attempt{}
	n.tickGen++
	n.demoteGen++
	n.restGen++
	n.pauseGen++
}

// powerOff clears everything that is not on disk.
func (w *simulation) powerOff(n *node) {
	w.stop(n)
	n.off = true
	n.serving = false
	n.told = false
	n.record = election.Lease{}
	n.armed = false
	n.viceRecord = election.Lease{}
	n.viceEnd = 0
	n.right = election.Lease{}
	n.leading = false
	n.lost = false
	n.acted = false
	n.leftovers = false
	n.master = ""
	n.isStuck = false
}

// settle performs what the guard would have done until now.
func (w *simulation) settle(n *node) {
	if !n.armed || n.frozen || n.clock.read(w.t) < n.record.Until {
		return
	}
	n.armed = false
	if !n.serving {
		return
	}
	w.printf("%s: the guard kills the members", n.id)
	n.serving = false
	if over := n.clock.when(n.record.Until); n.record.Term != 0 && n.machine != nil && !n.paused && over > n.resumedAt {
		w.fail("guard", "%s: the guard had to kill the members at %v, although the agent was running", n.id, time.Duration(over))
	}
	w.rare.met(RareGuard)
}

// isMaster reports whether the node counts as master: by its lease, by the saved lease that its next agent
// resumes, or by running members.
func (w *simulation) isMaster(n *node) bool {
	if n.off {
		return false
	}
	now := n.clock.read(w.t)
	if n.machine != nil && n.machine.MayAct(now) {
		return true
	}
	if n.machine == nil && n.record.Term != 0 && now < n.record.Until {
		return true
	}

	killed := n.armed && now >= n.record.Until

	return n.serving && !n.frozen && !killed
}

// tick handles the wake-up that the last result requested.
func (w *simulation) tick(n *node) {
	if n.paused {
		return // resume schedules the next one
	}
	if w.t-n.ticked > 1000 {
		n.ticks = 0
	}
	n.ticks++
	n.ticked = w.t
	if n.ticks > 100 {
		w.fail("busy", "%s requests an immediate wake-up for the hundredth time in a row", n.id)
	}
	w.applyEvents(n, election.Ticked{})
}

// rearm schedules the next wake-up.
func (w *simulation) rearm(n *node, wake election.Instant) {
	if wake == n.wake && n.clock.read(w.t) < wake {
		return // it is already scheduled
	}
	n.wake = wake
	n.tickGen++
	if wake == 0 || wake == election.Forever {
		return
	}
	at := max(n.clock.when(wake), w.t+1)
	if at < w.t+int64(time.Hour) {
		w.push(timedEvent{at: at, what: eventTick, node: int8(n.index), gen: n.tickGen})
	}
}

// receive passes a message to the machine.
func (w *simulation) receive(n *node, l packet) {
	n.received = l
	if n.isRelease2 {
		stripRegister(&n.received.message)
	}
	n.question = &n.received
	w.noteReceived(n, n.question)
	w.noteRequest(n, n.question)
	w.applyEvents(n, election.Received{Message: n.received.message})
	n.noteHandled(&n.received.message)
	n.question = nil
}
