package portwatch

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

const (
	// maxKnown and maxNodes bound the memory, whatever the network sends.
	maxKnown = 16
	maxNodes = 1024
	// These count the questions in a row that a machine has left unanswered while the port worked: until it is no longer watched, and until
	// it is forgotten.
	unwatchAfter = 2
	forgetAfter  = 5
)

// neighbor is a machine on the network of the port.
type neighbor struct {
	ip       netip.Addr
	hardware string
	// isWatched means that it is expected to answer, isHeard that it has done so since the new carrier, and isAsked that it owes an answer.
	isWatched, isHeard, isAsked bool
	misses                      int
	// isAskedAgain means that it still owed an answer at its last question.
	isAskedAgain bool
	// isTold means that the other nodes have lately heard a question to it.
	isTold bool
	// askedAt is the number of the last question to it, or 0.
	askedAt int
}

func isWatched(n *neighbor) bool { return n.isWatched }

// table has the machines that may answer, the oldest first.
type table struct {
	known   []*neighbor
	gateway netip.Addr
	// nodes has the hardware addresses from which the check of another node has asked.
	nodes map[string]bool
	// hasLostNode means that a node has stopped answering while the port worked, and that none has been heard since.
	hasLostNode bool
}

func (t *table) first(matches func(*neighbor) bool) *neighbor {
	found, _ := lists.Find(t.known, matches)

	return found
}

func (t *table) find(ip netip.Addr) *neighbor {
	return t.first(func(n *neighbor) bool { return n.ip == ip })
}

func (t *table) isNode(n *neighbor) bool    { return t.nodes[n.hardware] }
func (t *table) isGateway(n *neighbor) bool { return n.ip == t.gateway && !t.isNode(n) }

// outsider returns the watched machine outside the cluster that has answered, or nil.
func (t *table) outsider() *neighbor {
	return t.first(func(n *neighbor) bool { return n.isWatched && n.isHeard && !t.isNode(n) })
}

// reserve returns a further machine outside the cluster that has answered its last question, or nil.
func (t *table) reserve() *neighbor {
	return t.first(func(n *neighbor) bool { return n.isHeard && n.misses == 0 && t.isFurther(n) })
}

// isFurther reports whether the machine is neither a node nor a watched one, under any address.
func (t *table) isFurther(n *neighbor) bool {
	return !t.isNode(n) && t.first(func(other *neighbor) bool { return other.isWatched && other.hardware == n.hardware }) == nil
}

// isIsolated reports whether only the gateway has been heard, as behind a switch port that reaches no other.
func (t *table) isIsolated() bool {
	gateway := t.find(t.gateway)

	return len(t.nodes) == 0 && gateway != nil && gateway.isHeard &&
		t.first(func(n *neighbor) bool { return n.isHeard && n.hardware != gateway.hardware }) == nil
}

func (t *table) learn(ip netip.Addr, hardware string) *neighbor {
	n := t.find(ip)
	if n == nil {
		if len(t.known) >= maxKnown {
			reserve := t.reserve()
			isSpare := func(n *neighbor) bool { return !n.isWatched && n != reserve && n.ip != t.gateway }
			oldest := cmp.Or(t.first(func(n *neighbor) bool { return isSpare(n) && !t.isNode(n) }), t.first(isSpare))
			t.known = slices.DeleteFunc(t.known, func(n *neighbor) bool { return n == oldest })
		}
		n = &neighbor{ip: ip}
		t.known = append(t.known, n)
	}
	if !n.isWatched {
		n.hardware = cmp.Or(hardware, n.hardware)
	}

	return n
}

// addNode reports whether the node is new.
func (t *table) addNode(hardware string) bool {
	isNew := !t.nodes[hardware] && len(t.nodes) < maxNodes
	if isNew {
		t.nodes[hardware] = true
	}

	return isNew
}

// leastAsked returns the matching machine whose last question is the oldest, or nil. Among new ones, the gateway and nodes are first.
func (t *table) leastAsked(matches func(*neighbor) bool) (best *neighbor) {
	for _, n := range t.known {
		if matches(n) && (best == nil || n.askedAt < best.askedAt || n.askedAt == best.askedAt && (t.isGateway(n) || t.isNode(n))) {
			best = n
		}
	}

	return best
}

// countMisses blames the machines that owe an answer. One that was only expected to answer must show anew that it does.
func (t *table) countMisses() {
	for _, n := range t.known {
		if n.isAsked {
			n.isAsked = false
			n.misses++
		}
		if n.isWatched && n.isHeard && n.misses >= unwatchAfter && t.isNode(n) {
			t.hasLostNode = true
		}
		if n.isWatched && !n.isHeard {
			n.askedAt = 0
		}
		n.isWatched = n.isWatched && n.isHeard && n.misses < unwatchAfter
	}
	t.known = slices.DeleteFunc(t.known, func(n *neighbor) bool { return n.misses >= forgetAfter && n.ip != t.gateway })
}

// chooseWatched keeps two of the watched machines: the best one outside the cluster, and the best other one.
func (t *table) chooseWatched() {
	best := func(matches, isBetter func(*neighbor) bool) *neighbor {
		return cmp.Or(t.first(func(n *neighbor) bool { return matches(n) && isBetter(n) }), t.first(matches))
	}
	one := cmp.Or(best(func(n *neighbor) bool { return n.isWatched && !t.isNode(n) }, t.isGateway), t.first(isWatched))
	other := best(func(n *neighbor) bool { return n.isWatched && n.hardware != one.hardware }, t.isNode)
	for _, n := range t.known {
		n.isWatched = n == one || n == other
	}
}

func (t *table) unwatchAll() {
	for _, n := range t.known {
		n.isWatched = false
	}
}

// isWanted reports whether chooseWatched would keep the machine if it answered, or whether it would be the reserve.
func (t *table) isWanted(n *neighbor) bool {
	switch {
	case t.isGateway(n), len(t.Watched()) < 2:
		return true
	case t.isNode(n):
		return t.first(func(n *neighbor) bool { return n.isWatched && t.isNode(n) }) == nil
	default:
		return t.outsider() == nil || t.reserve() == nil && n.misses < unwatchAfter && t.isFurther(n)
	}
}

// isSilenceTelling reports whether the watched machines are more than one ordinary machine, and more than nodes.
func (t *table) isSilenceTelling() bool {
	one := t.first(func(n *neighbor) bool { return n.isWatched && !t.isNode(n) })

	return one != nil && t.first(func(n *neighbor) bool { return n.isWatched && (t.isGateway(n) || n.hardware != one.hardware) }) != nil
}

// Watched returns the machines that are expected to answer.
func (t *table) Watched() []netip.Addr {
	return lists.FilterMap(t.known, func(n *neighbor) (netip.Addr, bool) { return n.ip, n.isWatched })
}

// NeedsMore reports whether it is worth while to learn of further machines.
func (m *Machine) NeedsMore() bool {
	return m.silence >= doubtAfter || m.outsider() == nil || m.reserve() == nil
}
