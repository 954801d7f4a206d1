// Package groups explores who may end a machine when a pair has two masterships: the cluster's, on A, and a group's, on either node.
//
// It takes the rules of one mastership from package fencing: a successor has a right for a window, the master commits nothing alone
// meanwhile, and a node that boots has neither role nor right. Time passes in windows, and an accepted power-off lands within its window.
// A history has up to three faults, and no repair of the link, handover, lock, pause or late message.
package groups

import "slices"

const (
	nodeA, nodeB      = 0, 1
	cluster, group    = 0, 1
	maxFaults, maxAge = 3, 3
)

// The violations. The last three count only in a history with one fault.
const (
	bothOff       = "the nodes switch each other off"
	twoMasters    = "two masters"
	lostWrite     = "an acknowledged write is lost"
	downAfterCut  = "no service after a cut of power or link"
	downAfterHang = "no service after a hang"
	collateral    = "a fault of one group ends the other's master"
)

// design adds to these rules: the cluster's successor fences a silent master, and a confirmation is evidence for both masterships.
type design struct {
	// groupFences lets the group's successor fence, too. masterFences lets the cluster's master do that for it, after delay windows.
	groupFences, masterFences bool
	delay                     int
	// asksDevice takes "off" as evidence when the cluster's master asks about a silent node.
	asksDevice bool
	// longerRight and longerWait add windows to the group's right, and to the wait of its master before a write alone.
	longerRight, longerWait int
	// fencesStuck powers a node off when a service does not stop.
	fencesStuck bool
	// hasWatchdog replaces the devices by watchdogs and a third voter, which has every write. sparesMaster feeds while any lease is valid.
	hasWatchdog, sparesMaster bool
}

type node struct {
	isOff, isHung, hasBooted bool
	// isDoomed is a power-off that its device has accepted. knowsOff is evidence about the other node.
	isDoomed, wasFenced, knowsOff bool
	runs                          [2]bool
}

func (n node) acts() bool { return !n.isOff && !n.isHung }

type mastership struct {
	// master is the first one. isStuck means that it has lost its lease, and its service does not stop.
	master                int
	isStuck, hasLoneWrite bool
}

type state struct {
	nodes [2]node
	roles [2]mastership
	// isCut separates B from all others. age counts the windows since the first silence.
	isCut, hadHang bool
	age, faults    int
}

func (s state) isSilent() bool { return s.isCut || !s.nodes[nodeA].acts() || !s.nodes[nodeB].acts() }

func (s state) serves(i, g int) bool {
	return s.nodes[i].acts() && s.nodes[i].runs[g] && (!s.roles[g].isStuck || s.roles[g].master != i)
}

func (s state) isStuck(i int) bool {
	return s.nodes[i].runs[cluster] && !s.serves(i, cluster) || s.nodes[i].runs[group] && !s.serves(i, group)
}

type move struct {
	text string
	next state
}

// mover collects the moves from one state.
type mover struct {
	design
	state

	moves []move
}

func (m *mover) add(isPossible bool, text string, change func(*state)) {
	if !isPossible {
		return
	}
	next := m.state
	if change(&next); next != m.state {
		m.moves = append(m.moves, move{text, next})
	}
}

func (m *mover) fault(isPossible bool, text string, change func(*state)) {
	m.add(isPossible && m.faults < maxFaults, text, func(s *state) {
		s.faults++
		change(s)
	})
}

func name(i int) string { return "AB"[i : i+1] }

func role(g int) string { return [...]string{"the cluster", "the group"}[g] }

func (m *mover) hasRight(i, g int) bool {
	n := m.nodes[i]

	return n.acts() && !n.hasBooted && !n.runs[g] && m.roles[g].master != i && m.age <= g*m.longerRight
}

func (m *mover) devices(i int) {
	n, other := m.nodes[i], m.nodes[1-i]
	forGroup := m.groupFences || m.masterFences && n.runs[cluster] && m.age >= m.delay
	fences := m.hasRight(i, cluster) || forGroup && m.hasRight(i, group)
	if !m.isSilent() { // a stuck node asks for it, unless it is fencing itself
		fences = m.fencesStuck && m.isStuck(1-i) && !n.isDoomed
	}
	m.add(fences && !n.knowsOff, name(i)+" requests a power-off", func(s *state) { s.nodes[1-i].isDoomed = true })
	m.add(other.isDoomed, name(1-i)+" is switched off", func(s *state) {
		s.nodes[1-i], s.nodes[i].knowsOff = node{isOff: true, wasFenced: true}, n.acts() && !n.hasBooted
	})
	m.add(m.asksDevice && m.serves(i, cluster) && other.isOff, name(i)+" reads off", func(s *state) { s.nodes[i].knowsOff = true })
	for g := range m.roles {
		m.add(n.knowsOff && m.hasRight(i, g), name(i)+" inherits "+role(g), func(s *state) { s.nodes[i].runs[g] = true })
		m.add(m.serves(i, g) && m.roles[g].master == i && (n.knowsOff || m.age > g*m.longerWait), name(i)+" writes alone in "+role(g),
			func(s *state) { s.roles[g].hasLoneWrite = true })
	}
}

func (m *mover) watchdog(i int) {
	isSpared := m.sparesMaster && (m.serves(i, cluster) || m.serves(i, group))
	m.add(m.isStuck(i) && !isSpared, name(i)+" is reset", func(s *state) { s.nodes[i] = node{isOff: true} })
	for g := range m.roles {
		m.add(m.isCut && i == nodeB && m.serves(i, g), "B stops "+role(g), func(s *state) { s.nodes[i].runs[g] = false })
	}
}

// wait lets time pass. Guards and watchdogs have acted by then; an attempt to fence has, unless that is a further fault.
func (m *mover) wait() {
	isIdle, isAging := len(m.moves) == 0, !m.hasWatchdog && m.isSilent() && m.age < maxAge
	m.add(isAging && isIdle, "a window passes", func(s *state) { s.age++ })
	m.fault(isAging && !m.nodes[nodeA].isDoomed && !m.nodes[nodeB].isDoomed, "a window passes unused", func(s *state) { s.age++ })
	for g, r := range m.roles {
		i := 1 - r.master
		isElected := m.nodes[i].acts() && (i == nodeA || !m.isCut) && !m.serves(r.master, g)
		m.add(m.hasWatchdog && isIdle && isElected, name(i)+" has waited, and starts "+role(g), func(s *state) { s.nodes[i].runs[g] = true })
	}
}

func (m *mover) collect() {
	for i := range m.nodes {
		if m.hasWatchdog {
			m.watchdog(i)
		} else {
			m.devices(i)
		}
	}
	m.wait()
	m.fault(!m.isCut, "the link is cut", func(s *state) { s.isCut = true })
	for i, n := range m.nodes {
		m.fault(!n.isOff, name(i)+" loses power", func(s *state) { s.nodes[i] = node{isOff: true, isDoomed: n.isDoomed} })
		m.fault(n.acts(), name(i)+" hangs", func(s *state) { s.nodes[i].isHung, s.hadHang = true, true })
		m.fault(n.isOff, name(i)+" boots without the link", func(s *state) {
			s.nodes[i], s.isCut = node{hasBooted: true, isDoomed: n.isDoomed}, true
		})
	}
	for g, r := range m.roles {
		m.fault(m.serves(r.master, g), role(g)+" cannot stop", func(s *state) { s.roles[g].isStuck = true })
	}
}

// judge reports the violations in one mastership. A stuck service may wait for an operator, as it does without devices.
func (m *mover) judge(g int, report func(violation string, isFound bool)) {
	a, b, own := m.nodes[nodeA], m.nodes[nodeB], m.roles[g]
	isFinal := !slices.ContainsFunc(m.moves, func(one move) bool { return one.next.faults == m.faults })
	isDown := m.faults == 1 && isFinal && !own.isStuck && !m.serves(nodeA, g) && !m.serves(nodeB, g)
	report(bothOff, a.wasFenced && b.wasFenced)
	report(twoMasters, a.runs[g] && b.runs[g])
	report(lostWrite, own.hasLoneWrite && m.nodes[1-own.master].runs[g])
	report(downAfterCut, isDown && !m.hadHang)
	report(downAfterHang, isDown && m.hadHang)
	report(collateral, m.faults == 1 && m.roles[1-g].isStuck && !m.serves(own.master, g))
}

// explore returns a shortest history for each violation.
func explore(d design) (found map[string]string, states int) {
	found, histories, queue := map[string]string{}, map[state]string{}, []state(nil)
	for _, i := range []int{nodeA, nodeB} {
		var s state
		s.nodes[nodeA].runs[cluster], s.nodes[i].runs[group], s.roles[group].master = true, true, i
		histories[s], queue = "the group is on "+name(i), append(queue, s)
	}
	for ; len(queue) > 0; queue = queue[1:] {
		m, history := mover{design: d, state: queue[0]}, histories[queue[0]]
		m.collect()
		report := func(violation string, isFound bool) {
			if isFound && found[violation] == "" {
				found[violation] = history
			}
		}
		m.judge(cluster, report)
		m.judge(group, report)
		for _, one := range m.moves {
			if histories[one.next] == "" {
				histories[one.next], queue = history+"; "+one.text, append(queue, one.next)
			}
		}
	}

	return found, len(histories)
}
