package clusterops

import (
	"fmt"
	"slices"
	"time"

	"pgregory.net/rapid"

	"github.com/cssc-ha/cssc/levels"
)

// world simulates a cluster of machines with a simple election. Gossip is late, operations take time,
// and messages to a stopped node are lost.
type world struct {
	t     *rapid.T
	now   levels.Instant
	queue []happening
	count int
	nodes []*simNode
	// master and term are the result of the election. vacant is the end of the last mastership.
	master    levels.NodeID
	term      levels.Term
	vacant    levels.Instant
	requestID RequestID
	// log is printed if a test fails.
	log []string
	// asked and refused count requests, done and failed the cluster-wide operations.
	asked, refused, done, failed int
	// faulty reports that a node or an agent has failed.
	faulty bool
	// peerRequests are the permit requests without a reply.
	peerRequests map[PeerRequestID]func(PermitReply)
}

type happening struct {
	at  levels.Instant
	seq int
	do  func()
}

// simNode is a node with the state that survives a restart of its agent.
type simNode struct {
	w    *world
	id   levels.NodeID
	on   bool // powered
	left bool
	// process counts the starts of the agent, so that late events do not reach the next process.
	process int
	boot    int
	state   levels.NodeState
	machine *Machine
	plan    *Plan
	numbers levels.OperationID
	running *simOperation
	// qualified is false while the node is locked.
	qualified  bool
	keepVoting bool
	// gossiped is the state that the other nodes see.
	gossiped Node
	// asked are the requests that wait for BeginOperation or RejectOperation.
	asked map[RequestID]simRequest
	wakes int
	late  int
}

type simRequest struct {
	request levels.OperationRequested
	reply   func(ItemReply, levels.OperationID, string)
}

type simOperation struct {
	number    levels.OperationID
	request   levels.OperationRequested
	hasPermit bool
	phase     int
	isDemoted bool
}

func newSim(t *rapid.T, size int) *world {
	w := &world{t: t, now: levels.Instant(time.Minute), peerRequests: map[PeerRequestID]func(PermitReply){}}
	for i := range size {
		n := &simNode{
			w: w, id: levels.NodeID(fmt.Sprintf("n%d", i+1)), on: true, state: levels.StateUp, qualified: true, boot: 1, numbers: 1,
			asked: map[RequestID]simRequest{},
		}
		w.nodes = append(w.nodes, n)
	}
	w.master, w.term = "n1", 1
	for _, n := range w.nodes {
		n.gossiped = n.currentState()
	}
	for _, n := range w.nodes {
		n.start()
	}
	w.every(100*time.Millisecond, w.elect)
	w.every(200*time.Millisecond, w.gossip)
	w.run(2 * time.Second)

	return w
}

func (w *world) choose(n int, what string) int { return rapid.IntRange(0, n-1).Draw(w.t, what) }

func (w *world) trace(format string, args ...any) {
	w.log = append(w.log, fmt.Sprintf("%8.3f ", time.Duration(w.now).Seconds())+fmt.Sprintf(format, args...))
}

func (w *world) after(d time.Duration, do func()) {
	w.count++
	w.queue = append(w.queue, happening{w.now.Add(d), w.count, do})
}

func (w *world) every(d time.Duration, do func()) {
	w.after(d, func() {
		do()
		w.every(d, do)
	})
}

func (w *world) run(span time.Duration) {
	end := w.now.Add(span)
	for {
		best := -1
		for i := range w.queue {
			if best < 0 || w.queue[i].at < w.queue[best].at || w.queue[i].at == w.queue[best].at && w.queue[i].seq < w.queue[best].seq {
				best = i
			}
		}
		if best < 0 || w.queue[best].at > end {
			w.now = end

			return
		}
		next := w.queue[best]
		w.queue = slices.Delete(w.queue, best, best+1)
		w.now = max(w.now, next.at)
		next.do()
		w.checkInvariants()
	}
}

func (w *world) node(id levels.NodeID) *simNode {
	for _, n := range w.nodes {
		if n.id == id {
			return n
		}
	}

	return nil
}

func (w *world) fatal(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	for _, line := range w.log {
		text += "\n" + line
	}
	w.t.Fatal(text)
}

// voting reports whether the node's agent runs and votes.
func (n *simNode) voting() bool { return n.on && !n.left && n.process > 0 && n.machine != nil }

func (w *world) majority() bool {
	count := 0
	for _, n := range w.nodes {
		if n.voting() {
			count++
		}
	}

	return count > len(w.nodes)/2
}

// mayHoldRole reports whether the node can be master or vice.
func (n *simNode) mayHoldRole() bool {
	busy := n.running != nil && (n.running.request.Kind == levels.OperationShutdown || n.running.request.Kind == levels.OperationDisqualify)

	return n.voting() && n.state == levels.StateUp && n.qualified && !busy
}

func (w *world) vice() levels.NodeID {
	for _, n := range w.nodes {
		if n.mayHoldRole() && n.id != w.master && w.master != "" {
			return n.id
		}
	}

	return ""
}

// elect ends the mastership of a node that cannot be master, and elects another one after a lease.
func (w *world) elect() {
	if m := w.node(w.master); m != nil && (!m.voting() || !w.majority()) {
		w.release("")
	}
	if w.master == "" && w.now >= w.vacant.Add(2*time.Second) && w.majority() {
		for _, n := range w.nodes {
			if n.mayHoldRole() {
				w.setMaster(n.id)

				return
			}
		}
	}
}

func (w *world) release(to levels.NodeID) {
	w.trace("%s is no longer master", w.master)
	w.master, w.vacant = "", w.now
	if n := w.node(to); n != nil && n.mayHoldRole() {
		w.setMaster(to)

		return
	}
	w.updateAll()
}

func (w *world) setMaster(id levels.NodeID) {
	w.term++
	w.master = id
	w.trace("%s is master of term %d", id, w.term)
	w.updateAll()
}

// gossip updates the state that other nodes see, sometimes late.
func (w *world) gossip() {
	for _, n := range w.nodes {
		if n.late++; n.late > 2 || w.choose(3, "lag") > 0 { // at most 600 ms late
			n.gossiped, n.late = n.currentState(), 0
		}
	}
	w.updateAll()
}

func (w *world) updateAll() {
	for _, n := range w.nodes {
		n.see()
	}
}

// currentState returns the node's exact state.
func (n *simNode) currentState() Node {
	node := Node{
		Node: n.id, Vote: true, Eligible: true, Alive: n.voting(), Left: n.left, State: n.state, Qualified: n.qualified, InStep: true,
		Incarnation: fmt.Sprintf("%s-%d", n.id, n.boot), Role: levels.RoleSpare,
	}
	if !n.qualified {
		node.Role = levels.RoleOffline
	}
	if n.running != nil {
		node.Operation, node.Number = n.running.request.Kind, n.running.number
	}
	if n.machine != nil && n.machine.plan != nil && n.machine.planChecked {
		node.Operation, node.Number = n.machine.plan.Kind, n.machine.plan.ID
	}

	return node
}

func (n *simNode) see() {
	if n.machine == nil {
		return
	}
	w := n.w
	cluster := Cluster{Master: w.master, Term: w.term, IsMaster: w.master == n.id, Ready: true}
	vice := w.vice()
	for _, other := range w.nodes {
		node := other.gossiped
		if other == n {
			node = n.currentState()
			node.Operation, node.Number = 0, 0
			if n.running != nil {
				node.Operation, node.Number = n.running.request.Kind, n.running.number
			}
		}
		switch other.id {
		case w.master:
			node.Role = levels.RoleMaster
		case vice:
			node.Role = levels.RoleVice
		}
		cluster.Nodes = append(cluster.Nodes, node)
	}
	cluster.AwaitsStandbys = n.running != nil && n.running.isDemoted && n.running.request.AwaitsStandbys
	n.step(ClusterObserved{cluster})
}

func (n *simNode) start() {
	n.process++
	n.asked = map[RequestID]simRequest{}
	n.machine = New(Options{
		Config:      Config{Self: n.id, Limits: DefaultLimits(10 * time.Minute)},
		Incarnation: fmt.Sprintf("%s-%d", n.id, n.boot), Plan: n.plan.clone(),
	})
	n.see()
}

func (n *simNode) step(event Event) {
	result := n.machine.Step(n.w.now, event)
	if err := n.machine.Check(); err != nil {
		n.w.fatal("%s: %v after %T", n.id, err, event)
	}
	if result.Wake != 0 {
		n.wakes++
		wake, process := n.wakes, n.process
		n.w.after(max(0, result.Wake.Sub(n.w.now)), func() {
			if n.process == process && n.wakes == wake && n.machine != nil {
				n.step(Ticked{})
			}
		})
	}
	for _, action := range result.Actions {
		n.carryOut(action)
	}
}
