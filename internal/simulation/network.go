package simulation

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

const (
	// gossipTime is how long news take to spread, and suspicionTime how long gossip takes a silent node for alive.
	gossipTime    = 150 * time.Millisecond
	suspicionTime = 5 * time.Second
)

// reaches reports whether packets get from this machine to the other, at least some.
func (m *machine) reaches(to *machine) bool {
	return len(m.faults)+len(to.faults) == 0 || !m.isOffCluster() && !to.isOffCluster() && !to.has(faultDeaf) && !m.hasFor(faultCut, to.name)
}

// isLinked reports whether packets get through in both directions.
func (m *machine) isLinked(other *machine) bool {
	return m == other || m.reaches(other) && other.reaches(m)
}

// latency is constant for each direction of a link, and differs from that of all others.
func (m *machine) latency(to *machine) time.Duration {
	return 200*time.Microsecond + 7*m.skew + to.skew
}

// drops decides the fate of a datagram by its link and its time alone, so that it does not depend on the order of goroutines.
func (m *machine) drops(to *machine) bool {
	if len(m.faults)+len(to.faults) == 0 {
		return false
	}
	percent := max(m.faults[fault{kind: faultLossy}], to.faults[fault{kind: faultLossy}])
	hash := uint64(m.world.now()+m.latency(to)) * 0x9e3779b97f4a7c15

	return !m.reaches(to) || (hash^hash>>29)>>16%100 < uint64(percent)
}

// listener returns the connection of the machine's agent if its port is open, and otherwise nil.
func (m *machine) listener() *peers {
	if m.system == nil || m.system.process == nil || m.system.process.peers == nil || m.system.process.peers.hasLeft {
		return nil
	}

	return m.system.process.peers
}

// accepts reports whether both nodes list each other, and this one can decrypt what the sender sends.
func (n *peers) accepts(sender *peers) bool {
	return n.lists(sender.p.id()) && sender.lists(n.p.id()) && n.decrypts(sender.keys)
}

func (n *peers) decrypts(keys []string) bool {
	return len(keys) == 0 && len(n.keys) == 0 || len(keys) > 0 && slices.Contains(n.keys, keys[0])
}

func (n *peers) lists(node levels.NodeID) bool { return slices.Contains(n.table, node) }

// noteContacts follows each change of who can talk to whom.
func (s *site) noteContacts() {
	for _, w := range s.worlds {
		w.judge.checkContacts()
		w.scheduleGossip()
		if len(w.faults) > 0 || w.isPairWithTwoPorts() { // otherwise the gateway answers, and the neighbors decide nothing
			w.followNetwork()
		}
	}
}

func (w *world) scheduleGossip() {
	if !w.isGossipDue {
		w.isGossipDue = true
		w.after(gossipTime, w.gossip)
	}
}

// gossip passes the state of each node to those that it reaches directly or through a third one.
func (w *world) gossip() {
	w.isGossipDue = false
	for _, m := range w.machines {
		if n := m.listener(); n != nil && m.agent() != nil {
			for _, other := range w.machines {
				n.observe(other)
			}
		}
	}
}

func (m *machine) gossipsWith(other *machine) bool {
	a := m.listener()
	b := other.listener()

	return a != nil && b != nil && m.agent() != nil && other.agent() != nil && m.isLinked(other) && a.accepts(b) && b.accepts(a)
}

func (m *machine) hearsOf(other *machine) bool {
	return m.gossipsWith(other) || m.world.find(func(third *machine) bool { return m.gossipsWith(third) && third.gossipsWith(other) }) != nil
}

// member is what gossip on one node knows about another.
type member struct {
	state levels.GossipState
	// failsAt is when a silent node counts as failed, or 0.
	failsAt time.Duration
}

func (n *peers) observe(other *machine) {
	w := n.p.world
	known := &n.members[other.index]
	next := known.state
	switch {
	case other == n.p.machine || !n.lists(other.id()):
	case n.p.hearsOf(other):
		next = other.listener().published
		known.failsAt = 0
		next.Alive = true
	case !next.Alive:
	case known.failsAt == 0:
		known.failsAt = w.now() + suspicionTime
		w.after(suspicionTime, w.scheduleGossip)
	case w.now() >= known.failsAt:
		next.Alive = false
		next.Left = next.State == levels.StateLeaving
	}
	if next != known.state {
		known.state = next
		notify(n.changed)
	}
}
