package election

import (
	"fmt"
	"hash/maphash"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// The explorer runs [Machine.Step] breadth-first over the possible interleavings in clusters of two and
// three nodes. Messages are reordered, lost and repeated, nodes and agents restart, disks are replaced, and
// voters change. After a limit it continues with random walks, the same ones in each run. Every state is
// checked for Machine.Check, I1, I2, I6, I8 and forked records. At the end, every rare state must have been
// reached. All nodes share one clock; the model and package sim cover inexact clocks.

// exploredState is one state of the exploration. Nodes are shared between states until they change.
type exploredState struct {
	t     *testing.T
	plot  exploreCase
	now   Instant
	sites []*exploredNode
	air   []*Message
	spent map[string]int
	// holders are the elected masters by term.
	holders map[Term]NodeID
	records exploredRecords
	horizon Instant
	depth   int
	parent  *exploredState
	move    string
}

// exploredNode is a node: its machine and what survives a restart.
type exploredNode struct {
	machine *Machine
	disk    *State
	// writing is the state of the save in progress, or nil.
	writing *State
	// lease is the saved lease that the next agent of this boot finds.
	lease Lease
	// viceEnd is the latest end of its lease as vice in this boot.
	viceEnd Instant
	wake    Instant
	// off reports that the node is down.
	off bool
	// nextSave is how its next save ends.
	nextSave saveEnd
}

// saveEnd is the way in which a save ends.
type saveEnd uint8

const (
	saveAtOnce saveEnd = iota
	saveLate           // by a move of its own, so that any other may come first
	saveFails
	saveTorn // it reaches the disk, and the agent ends before it learns that
)

// exploreCase is an initial state with the number of faults that may follow.
type exploreCase struct {
	name  string
	nodes []Node
	// votes are the initial votes of the nodes, or nil for one vote for each voter of the table.
	votes []int
	// fresh means that the nodes have no state.
	fresh   bool
	budgets map[string]int
	// slow delays pre-votes and their replies like other messages.
	slow  bool
	begin func(*exploredState)
	// whole requires that all reachable states are explored.
	whole bool
	// horizon limits the simulated time; 0 means no limit.
	horizon time.Duration
	limit   int
}

const (
	walks      = 110
	walkLength = 60
)

func TestExplore(t *testing.T) {
	t.Parallel()
	var lock sync.Mutex
	total, met := 0, rareStates()
	for _, p := range exploreCases() {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			sometimes := rareStates()
			count, depth, whole := explore(t, p, sometimes)
			t.Logf("%s: %d states, all to a depth of %d moves, nothing left: %t", p.name, count, depth, whole)
			if p.whole && !whole {
				t.Errorf("more than %d states, want all of them explored", count)
			}
			lock.Lock()
			defer lock.Unlock()
			total += count
			for name, times := range sometimes {
				*met[name] += *times
			}
		})
	}
	t.Cleanup(func() { // after all subtests
		t.Logf("%d states in all", total)
		for _, name := range slices.Sorted(maps.Keys(met)) {
			if *met[name] == 0 {
				t.Errorf("never met: %s", name)
			} else {
				t.Logf("%7d × %s", *met[name], name)
			}
		}
	})
}

// explore visits the states of a case up to its limit, then continues with random walks. It returns the
// number of visited states, the depth to which all were visited, and whether none is left.
func explore(t *testing.T, p exploreCase, sometimes map[string]*int) (count, depth int, whole bool) {
	t.Helper()
	first := newWorld(t, p)
	if p.begin != nil {
		p.begin(first)
	}
	if p.horizon > 0 {
		first.horizon = first.now.Add(p.horizon)
	}
	seed := maphash.MakeSeed()
	seen := map[uint64]bool{}
	queue := []*exploredState{first}
	for len(queue) > 0 && len(seen) < p.limit {
		here := queue[0]
		queue = queue[1:]
		depth = here.depth
		for _, next := range here.moves() {
			there := here.apply(next, sometimes)
			if key := there.key(seed); !seen[key] {
				seen[key] = true
				queue = append(queue, there)
			}
		}
	}
	random := rand.New(rand.NewPCG(1, uint64(len(p.name))))
	count, whole = len(seen), len(queue) == 0
	for range walks {
		if whole {
			break
		}
		for here := queue[random.IntN(len(queue))]; here.depth < depth+walkLength; count++ {
			moves := here.moves()
			if len(moves) == 0 {
				break
			}
			here = here.apply(moves[random.IntN(len(moves))], sometimes)
		}
	}

	return count, depth, whole
}

// apply performs a move and checks the result.
func (e *exploredState) apply(next move, sometimes map[string]*int) *exploredState {
	there := e.fork(next.name)
	before := there.look()
	next.do(there)
	there.check()
	there.meet(sometimes, before, next)

	return there
}

func newWorld(t *testing.T, p exploreCase) *exploredState {
	t.Helper()
	w := &exploredState{t: t, plot: p, now: Instant(time.Hour), spent: map[string]int{}, holders: map[Term]NodeID{}}
	for i, node := range p.nodes {
		config := Config{
			Self: node.ID, Nodes: p.nodes, Hash: "a", Lease: 160 * time.Millisecond, DriftPermille: 100, RenewEvery: 40 * time.Millisecond, AnsweredEvery: 40 * time.Millisecond,
			CeaseAfter: 100 * time.Millisecond, KillMargin: 20 * time.Millisecond, Stagger: 20 * time.Millisecond,
			RestartGrace: 400 * time.Millisecond,
		}
		if err := config.Validate(); err != nil {
			t.Fatal(err)
		}
		options := Options{
			Config: config, Readiness: Readiness{Qualified: true, Up: true}, Now: w.now, FirstRound: Round(w.now),
			NewVoter: VoterID(i + 1), NewCluster: ClusterID(1000 * (i + 1)), KnewMaster: !p.fresh,
		}
		if !p.fresh {
			options.State = p.state(config)
			if err := w.records.note(options.State.Record); err != nil {
				t.Fatal(err)
			}
			w.records.committed = options.State.Record.RecordNumber
		}
		w.sites = append(w.sites, &exploredNode{disk: options.State, machine: New(options)})
	}
	for i := range w.sites {
		w.step(i, Ticked{})
	}

	return w
}

// state returns the initial state on a node's disk.
func (p exploreCase) state(config Config) *State {
	state := Formed{Config: config}.State()
	for i, votes := range p.votes {
		state.Record.Voters[i].Votes = votes
	}
	state.Record.Voters = slices.DeleteFunc(state.Record.Voters, func(v Voter) bool { return v.Votes == 0 })

	return state
}

// isSettled reports whether all nodes have the record that the master wants.
func (e *exploredState) isSettled(m *Machine) bool {
	return slices.Equal(nextVoters(m.state.Record.Voters, m.state.Voter, m.wishes()), m.state.Record.Voters) &&
		!slices.ContainsFunc(e.sites, func(s *exploredNode) bool {
			return s.machine.state.Record.RecordNumber != m.state.Record.RecordNumber
		})
}

func (e *exploredState) index(id NodeID) int {
	return slices.IndexFunc(e.sites, func(s *exploredNode) bool { return s.machine.config.Self == id })
}

// earliest returns the node with the earliest wake time.
func (e *exploredState) earliest() (int, Instant) {
	best := -1
	for i, s := range e.sites {
		if s.wake != 0 && !s.off && (best < 0 || s.wake < e.sites[best].wake) {
			best = i
		}
	}
	if best < 0 {
		return 0, e.now
	}

	return best, e.sites[best].wake
}

func (e *exploredState) fork(name string) *exploredState {
	return &exploredState{
		t: e.t, plot: e.plot, now: e.now, sites: slices.Clone(e.sites), air: slices.Clone(e.air), spent: maps.Clone(e.spent),
		holders: maps.Clone(e.holders), records: e.records.fork(), horizon: e.horizon,
		depth: e.depth + 1, parent: e, move: name,
	}
}

// step applies an event, sends the messages, and ends the save that it has begun.
func (e *exploredState) step(i int, event Event) {
	before := e.sites[i]
	if before.off {
		return
	}
	s := &exploredNode{machine: before.machine.fork(), disk: before.disk, writing: before.writing, viceEnd: before.viceEnd, nextSave: before.nextSave}
	e.sites[i] = s
	result := s.machine.Step(e.now, event)
	s.wake, s.lease, s.viceEnd = result.Wake, s.machine.Lease(), max(s.viceEnd, s.machine.ViceLease().Until)
	if err := s.machine.Check(); err != nil {
		e.t.Fatalf("%v\n%s", err, e.describe())
	}
	if err := e.records.note(s.machine.state.Record); err != nil {
		e.t.Fatalf("%v\n%s", err, e.describe())
	}
	if lease := s.machine.Lease(); lease.Term != 0 && lease.Term != before.machine.Lease().Term {
		e.elected(lease.Term, before.machine)
	}
	var prompt []Message
	for _, action := range result.Actions {
		if send, ok := action.(Send); ok {
			e.saved(s, send.Message)
			if e.isPrompt(send.Message) {
				prompt = append(prompt, send.Message)
			} else {
				e.send(send.Message)
			}
		}
	}
	if result.Persist != nil {
		end := s.nextSave
		if end == saveAtOnce && withdrawsDraft(before.machine, s.machine) {
			end = saveLate
		}
		if s.writing, s.nextSave = result.Persist, saveAtOnce; end != saveLate {
			e.endSave(i, end)
		}
	}
	for _, message := range prompt {
		if to := e.index(message.To); e.reachable(to) {
			e.step(to, Received{message})
		}
	}
}

// withdrawsDraft reports whether a step has given up a draft. A master whose new quorum has not answered lately saves and
// withdraws it again and again, so other moves must get their turn.
func withdrawsDraft(before, after *Machine) bool {
	return before.hasDraft() && !after.hasDraft() && before.state.Record.RecordNumber == after.state.Record.RecordNumber
}

// endSave ends the node's save in progress.
func (e *exploredState) endSave(i int, end saveEnd) {
	s := *e.sites[i]
	e.sites[i] = &s
	if end != saveFails {
		s.disk = s.writing
	}
	switch s.writing = nil; end {
	case saveFails:
		e.step(i, PersistFailed{})
	case saveTorn:
		e.kill(i, s.lease)
	case saveAtOnce, saveLate:
		e.step(i, Persisted{})
	}
}

// isPrompt reports whether a message is delivered at once, because its order hardly matters. That holds for
// pre-votes, and for probes and reports to nodes with a record.
func (e *exploredState) isPrompt(m Message) bool {
	switch m.Kind {
	case KindPreVote, KindPreVoteReply:
		return !e.plot.slow
	case KindProbe, KindReport:
		return !e.sites[e.index(m.From)].machine.hasRecord() || !e.sites[e.index(m.To)].machine.hasRecord()
	default:
		return false
	}
}

func (e *exploredState) reachable(i int) bool {
	return i >= 0 && !e.sites[i].off && e.sites[i].machine.phase() != PhaseAway
}

// send puts a message in flight. Probes and reports are only sent to nodes without a state. A renewal or
// promise replaces an older one with the same record. Without slow disks, so does a promise that is repeated after a save.
func (e *exploredState) send(m Message) {
	switch m.Kind {
	case KindProbe, KindReport:
		return
	case KindRenew, KindPromise:
		e.air = slices.DeleteFunc(e.air, func(o *Message) bool {
			isRepeated := m.Kind == KindPromise && o.Round == m.Round && e.plot.budgets["slow"] == 0

			return o.Kind == m.Kind && o.From == m.From && o.To == m.To && o.Lease == m.Lease && (o.Record == m.Record || isRepeated) && o.Voter == m.Voter
		})
	default:
		same := func(o *Message) bool {
			return o.Kind == m.Kind && o.From == m.From && o.To == m.To && o.Term == m.Term && o.Round == m.Round && o.Refusal == m.Refusal
		}
		if slices.ContainsFunc(e.air, same) {
			return
		}
	}
	e.air = append(e.air, &m)
}

// restart restarts a node or only its agent.
func (e *exploredState) restart(i int, change func(*Options)) {
	old := e.sites[i]
	options := Options{
		Config: old.machine.config, State: old.disk, Readiness: Readiness{Qualified: true, Up: true}, Now: e.now, FirstRound: old.machine.round + 1000,
		FirstSerial: old.machine.serial + 1000, Left: old.machine.phase() == PhaseAway, NewVoter: 99, NewCluster: ClusterID(10000 + 10*i),
		KnewMaster: true, // the inquiry only delays a node, so the states without it include those with it
	}
	change(&options)
	e.sites[i] = &exploredNode{machine: New(options), disk: options.State, lease: options.Lease}
	e.step(i, Ticked{})
}

// power reboots a node, so that its services have stopped.
func (e *exploredState) power(i int) { e.restart(i, func(*Options) {}) }

// cut stops a node, which stays off.
func (e *exploredState) cut(i int) {
	e.sites[i] = &exploredNode{machine: e.sites[i].machine, disk: e.sites[i].disk, off: true}
}

// kill restarts only the agent, which finds the saved lease.
func (e *exploredState) kill(i int, lease Lease) {
	old, viceEnd := e.sites[i].machine, e.sites[i].viceEnd
	defer func() { e.sites[i].viceEnd = max(e.sites[i].viceEnd, viceEnd) }()
	e.restart(i, func(o *Options) {
		o.ViceLease = old.ViceLease()
		o.Lease, o.DemoteStarted, o.Vice, o.Serving = lease, old.demoteStarted && lease.Term != 0, old.vice, old.serving
	})
}

// replaceDisk reboots a node with an empty disk.
func (e *exploredState) replaceDisk(i int) {
	id := uint64(10*(i+1) + e.spent["wipe"])
	e.restart(i, func(o *Options) { o.State, o.NewVoter, o.NewCluster = nil, VoterID(id), ClusterID(1000*id) })
}

// describe returns the moves that led to this state, and the state.
func (e *exploredState) describe() string {
	var path []string
	for at := e; at != nil; at = at.parent {
		path = append(path, at.move)
	}
	slices.Reverse(path)
	text := "after " + strings.Join(path, ", ") + "\n"
	for _, s := range e.sites {
		text += s.machine.Describe()
		if s.disk != nil {
			text += fmt.Sprintf("  disk %+v\n", *s.disk)
		}
	}
	for _, m := range e.air {
		text += fmt.Sprintf("in flight:  %s→%s %v %d %v, record %v\n", m.From, m.To, m.Kind, m.Term, m.Refusal, m.Record)
	}

	return text
}
