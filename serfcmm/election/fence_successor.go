package election

// The successor of two voters may power off a silent master and take over while its right lasts (fence_right.go, fence_poweroff.go).

// RightState is what a successor reports of its right.
type RightState uint8

// States of a right.
const (
	RightNone     RightState = iota
	RightHeld                //
	RightNoDevice            // the right is held, but the devices of the master have failed their check
	RightUnfit               // the right is held, but the successor would serve worse, so it takes over only from a master that is off
)

// String returns a predicate for the successor.
func (r RightState) String() string {
	return enumText(r, []string{
		"has no permission to fence", "can take over", "has the permission to fence, but no working fence device",
		"would serve worse, so it takes over only from a master that is off",
	})
}

// fenceRight is the right of this node as successor, and what may extend it.
type fenceRight struct {
	Lease

	// answer is the serial of an answer to the master at the time answeredAt, or 0.
	answer     uint64
	answeredAt Instant
}

// FenceRight returns the time for which this node may power off the master and take over. The owner must keep it for the next
// process of this boot, before it performs the actions of a step.
func (m *Machine) FenceRight() Lease { return m.right.Lease }

// hasRight reports whether this node may take over after a power-off. It then has every committed value. A new master keeps its
// right, whomever it names, until it takes the quorum from the other node (fence_fallback.go). Rules 2 and 3.
func (m *Machine) hasRight() bool {
	isInForce := m.right.Valid(m.now) && !m.away && !m.IsPaused()
	if !isInForce || m.config.FenceWindow == 0 || m.otherVoter().Node == "" {
		return false
	}
	isKeptAsMaster := m.hasFallback() && m.isOtherQuorum() && m.state.Record.Version == 1

	return m.successor().is(m.me()) || isKeptAsMaster
}

func (m *Machine) rightState() RightState {
	switch {
	case !m.hasRight():
		return RightNone
	case m.powerOff.isDeviceFailing || !m.config.isFenceable(m.otherVoter().Node):
		return RightNoDevice
	case !m.servesAsWell() || !m.readiness.Qualified:
		return RightUnfit
	}

	return RightHeld
}

// followRight applies a renewal. If the master has received an answer, the right counts from before that answer was sent. So a late
// renewal cannot revive a right that has ended. Rules 3 and 5.
func (m *Machine) followRight(renewal Message) {
	m.cancelAttempt("the master has renewed its lease")
	m.resetAttempts()
	r := &m.right
	hadRight := m.hasRight()
	switch {
	case renewal.Window == 0:
		m.endRight("the master has withdrawn it")
	case r.answer != 0 && renewal.Extends >= r.answer && renewal.Extends <= m.serial: // a higher one is from another process
		until := r.answeredAt.Add(m.config.masterLease(renewal.Window))
		r.Lease = Lease{Term: renewal.Term, From: r.answeredAt, Until: max(r.Until, until)}
		r.answer = 0
	}
	if r.answer == 0 || renewal.Extends == 0 {
		r.answer = m.serial + 1
		r.answeredAt = m.now
	}
	if !m.hasRight() {
		r.Lease = Lease{}
	} else if !hadRight {
		m.note(TopicFencing, "this node is the successor: if %s falls silent, it powers that node off and takes over", renewal.From)
	}
}

// endRight ends the right, and what could extend it.
func (m *Machine) endRight(why string) {
	if m.right.Term != 0 {
		m.note(TopicFencing, "the right of this node to take over has ended: %s", why)
	}
	m.right = fenceRight{}
}

// maintainTakeover ends a right that is over.
func (m *Machine) maintainTakeover() {
	switch {
	case m.right.Term == 0:
	case !m.right.Valid(m.now):
		m.endRight("the master has not extended it in time")
	case !m.hasRight():
		m.endRight("this node is no longer the successor")
	}
}
