package election

import "time"

// exploreCases returns the initial states of the explorer.
func exploreCases() []exploreCase {
	return append(electionCases(), recordCases()...)
}

func threeNodes() []Node { return []Node{{"n1", true, true}, {"n2", true, true}, {"n3", true, true}} }

func electionCases() []exploreCase {
	three := threeNodes()
	two := three[:2]
	leading := (*exploredState).elect
	masterless := func(w *exploredState) {
		w.elect()
		w.air = nil
		w.power(0) // its release is lost
		w.air = nil
	}

	half := 80 * time.Millisecond // half a lease

	return []exploreCase{
		{name: "two elect, half a lease long", whole: true, horizon: half, nodes: two, budgets: map[string]int{"lose": 1, "again": 1}, limit: 20000},
		{name: "one of two reboots, half a lease", whole: true, horizon: half, nodes: two, begin: leading, budgets: map[string]int{"power": 1}, limit: 20000},
		{name: "one of two hands over, half a lease", whole: true, horizon: half, nodes: two, begin: leading, budgets: map[string]int{"release": 1}, limit: 20000},
		{name: "three without faults, half a lease", whole: true, horizon: half, nodes: three, begin: leading, budgets: map[string]int{"again": 1}, limit: 20000},
		{name: "an election", nodes: three, begin: nil, budgets: map[string]int{"lose": 1, "again": 1}, limit: 4000},
		{name: "an election with slow pre-votes", nodes: three, slow: true, begin: nil, budgets: map[string]int{"lose": 1}, limit: 4000},
		{name: "a candidate or voter reboots", nodes: three, begin: nil, budgets: map[string]int{"power": 1, "lose": 1}, limit: 4000},
		{name: "an election with slow disks", nodes: three, budgets: map[string]int{"slow": 2, "power": 1}, limit: 4000},
		{name: "a master whose agent restarts", nodes: three, begin: leading, budgets: map[string]int{"kill": 1, "stall": 1, "lose": 2}, limit: 4000},
		{name: "a master that reboots", nodes: three, begin: leading, budgets: map[string]int{"power": 2, "lose": 1}, limit: 4000},
		{name: "a master that stalls", nodes: three, begin: leading, budgets: map[string]int{"stall": 2, "again": 1}, limit: 4000},
		{name: "a master that stalls, slow pre-votes", nodes: three, slow: true, begin: leading, budgets: map[string]int{"stall": 1}, limit: 16000},
		{name: "a master without answers", nodes: three, begin: leading, budgets: map[string]int{"lose": 6, "stall": 1, "plan": 1}, limit: 4000},
		{name: "a handover", nodes: three, begin: leading, budgets: map[string]int{"release": 1, "lose": 2, "again": 1}, limit: 4000},
		{name: "two handovers", nodes: three, begin: leading, budgets: map[string]int{"release": 3, "again": 2}, limit: 4000},
		{name: "a handover and a reboot", nodes: three, begin: leading, budgets: map[string]int{"release": 1, "power": 1, "again": 1}, limit: 4000},
		{name: "a planned restart", nodes: three, begin: leading, budgets: map[string]int{"plan": 1, "kill": 2, "again": 1}, limit: 4000},
		{name: "two nodes", nodes: two, begin: leading, budgets: map[string]int{"release": 1, "power": 1, "lose": 1, "again": 1}, limit: 4000},
		{name: "another vice", nodes: three, begin: (*exploredState).electVice, budgets: map[string]int{"lock": 1, "release": 1, "kill": 1, "lose": 2}, limit: 4000},
		{name: "two nodes without a master", nodes: two, begin: masterless, budgets: map[string]int{"power": 1, "lose": 1, "again": 1}, limit: 4000},
	}
}

// recordCases returns the initial states in which the record changes.
func recordCases() []exploreCase {
	three := threeNodes()
	leading := (*exploredState).elect
	last := func(w *exploredState) { // only n3 is running
		w.elect()
		w.air = nil
		w.cut(0)
		w.cut(1)
		w.now = w.now.Add(time.Second)
		w.step(2, Ticked{})
		w.air = nil
	}
	changing := func(w *exploredState) { // only the failed master has the newest record
		w.elect()
		w.step(0, RemovalRequested{Nodes: []NodeID{"n3"}})
		w.air = nil
		w.cut(0)
	}
	const limit = 2500

	return []exploreCase{
		{name: "a cluster is founded", nodes: three, fresh: true, budgets: map[string]int{"lose": 2, "power": 1, "again": 1}, limit: limit},
		{name: "one becomes three", nodes: three, votes: []int{1, 0, 0}, budgets: map[string]int{"lose": 3, "again": 2}, limit: limit},
		{name: "one becomes three, with reboots", nodes: three, votes: []int{1, 0, 0}, budgets: map[string]int{"power": 2, "stall": 1}, limit: limit},
		{name: "two become three, with agent restarts", nodes: three, votes: []int{1, 1, 0}, budgets: map[string]int{"kill": 1, "torn": 2, "lose": 1}, limit: limit},
		{name: "three become one", nodes: three, begin: leading, budgets: map[string]int{"remove": 1, "power": 1, "lose": 2}, limit: limit},
		{name: "three become one and a handover", nodes: three, begin: leading, budgets: map[string]int{"remove": 1, "release": 1, "again": 2}, limit: limit},
		{name: "an unfinished change", nodes: three, begin: changing, budgets: map[string]int{"power": 1, "lose": 1}, limit: limit},
		{name: "a disk is replaced", nodes: three, begin: leading, budgets: map[string]int{"wipe": 2, "lose": 1, "again": 1}, limit: limit},
		{name: "a disk is replaced and a master reboots", nodes: three, begin: leading, budgets: map[string]int{"wipe": 1, "power": 1, "stall": 1}, limit: limit},
		{name: "an operator's statement", nodes: three, begin: last, budgets: map[string]int{"word": 1, "power": 1, "again": 1}, limit: limit},
		{name: "leaving in order", nodes: three, begin: leading, budgets: map[string]int{"leave": 2, "join": 1, "lose": 1}, limit: limit},
		{name: "two become three, with slow disks", nodes: three, votes: []int{1, 1, 0}, budgets: map[string]int{"slow": 3, "kill": 1}, limit: limit},
		{name: "a disk is full", nodes: three, votes: []int{1, 1, 0}, budgets: map[string]int{"fail": 2, "power": 1}, limit: limit},
	}
}

// elect runs without faults until the master has received messages of all nodes and the record is stable.
func (e *exploredState) elect() {
	e.t.Helper()
	for range 80 {
		e.deliverAll()
		if m := e.sites[0].machine; m.isMaster() && m.vice != "" && e.isSettled(m) {
			return
		}
		e.tickNext()
	}
	e.t.Fatalf("%s: no master to begin with\n%s", e.plot.name, e.describe())
}

// electVice is elect, and runs until the vice has its lease.
func (e *exploredState) electVice() {
	e.t.Helper()
	e.elect()
	for range 1000 {
		if e.sites[1].machine.ViceLease().Valid(e.now) {
			return
		}
		e.tickNext()
		e.deliverAll()
	}
	e.t.Fatalf("%s: the vice gets no lease\n%s", e.plot.name, e.describe())
}

// deliverAll delivers the messages in flight, in their order.
func (e *exploredState) deliverAll() {
	for len(e.air) > 0 {
		message := e.air[0]
		e.air = e.air[1:]
		e.step(e.index(message.To), Received{*message})
	}
}

// tickNext lets time pass until a node is due.
func (e *exploredState) tickNext() {
	i, at := e.earliest()
	e.now = max(e.now, at)
	e.step(i, Ticked{})
}
