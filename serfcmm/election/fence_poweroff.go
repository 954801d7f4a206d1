package election

import (
	"fmt"
	"time"
)

// A node powers another one off for one of three reasons: the other one of two voters is silent, the last master asks for it, or it is
// the new master and waits for a suspect. A master never powers off its silent successor, but asks whether that is off.
//
// During an attempt a node neither votes nor is a candidate. A power-off cannot be recalled, and would hit a new master or the node on
// whose votes that depends.

const (
	// retryDelay is the time between two attempts, unless a right is running out.
	retryDelay = 5 * time.Second
	// longestDamping limits how long FlapLimit delays a power-off.
	longestDamping = 30 * time.Second
)

// Attempt is one attempt to power off a node. The zero value means none.
type Attempt struct {
	// ID differs from that of every other attempt of this boot.
	ID   uint64
	Node NodeID
	// Cause says why, for the history of fencing.
	Cause string
	// OnlyIfOff forbids to cut the power of a node that has some. Its devices must first report that it is off.
	OnlyIfOff bool
	// IsQuestion adds that this report confirms the attempt, and that nothing is switched off or on.
	IsQuestion bool
}

// PortState is what the network check knows of this node's switch port for clients. Of several ports, the highest value counts.
type PortState uint8

// States of a port.
const (
	PortTested   PortState = iota // the check has a verdict, or there is no check
	PortUntested                  // no machine outside the cluster answers, and none is expected to
	PortPending                   // the check has waited for an answer since its start or the new carrier
	PortDown                      // there is no carrier
)

// powerOff is the state of this node's attempts.
type powerOff struct {
	attempt Attempt
	// attemptAt is the earliest time of the next attempt. failedAttempts counts those since the last renewal.
	attemptAt      Instant
	failedAttempts int
	// hasListened reports that a stall has delayed the attempt once since the last renewal.
	hasListened bool
	// listeningEnd is the time until which the master's silence may be a fault of this node. port is that of the last ReadinessChanged.
	listeningEnd Instant
	port         PortState
	// isDeviceFailing is that of the last FenceDevicesChecked.
	isDeviceFailing bool
	// poweredOff is the node whose power-off has made this one the only voter. takeoverTerm is the mastership that has followed, or 0.
	poweredOff   NodeID
	takeoverTerm Term
}

// target is a voter that must be powered off. An attempt may begin at the time at.
type target struct {
	voter                 Identity
	at                    Instant
	cause                 string
	onlyIfOff, isQuestion bool
}

// Attempt returns the power-off that must run now. The owner cancels any other one, and reports the end with AttemptEnded.
func (m *Machine) Attempt() Attempt { return m.powerOff.attempt }

// isAttempting reports whether an attempt runs.
func (m *Machine) isAttempting() bool { return m.powerOff.attempt.ID != 0 }

// delayFirstAttempt gives a new process one lease to hear the other nodes.
func (m *Machine) delayFirstAttempt() { m.powerOff.attemptAt = m.now.Add(m.config.Lease) }

// listenAfterRepair gives a repaired successor the time to hear the master, and its checks the time for a verdict. The silence so far
// proves nothing, because the fault may have been this node's own cable.
func (m *Machine) listenAfterRepair() {
	m.powerOff.listeningEnd = max(m.powerOff.listeningEnd, m.now.Add(max(m.config.Lease, m.verdictDelay)))
}

// followPort prolongs the listening after a new carrier, because the switch may block the port. A verdict leaves one lease of it, in
// which the master's next renewal can arrive.
func (m *Machine) followPort(port PortState) {
	p := &m.powerOff
	switch {
	case port == p.port:
	case port == PortTested:
		p.listeningEnd = min(p.listeningEnd, m.now.Add(m.config.Lease))
	case port != PortUntested || p.port == PortDown:
		p.listeningEnd = m.now.Add(DoubtDelay)
	}
	p.port = port
}

// resetAttempts forgets the failures and delays of earlier attempts, because the master has renewed.
func (m *Machine) resetAttempts() {
	m.powerOff.attemptAt = 0
	m.powerOff.failedAttempts = 0
	m.powerOff.hasListened = false
	if m.powerOff.port != PortPending { // else the renewal may have come over another network
		m.powerOff.listeningEnd = 0
	}
}

// resetAttemptsAsMaster does the same for a new master. It has just heard its voters, and need not listen again.
func (m *Machine) resetAttemptsAsMaster() {
	m.resetAttempts()
	m.powerOff.hasListened = true
}

func (m *Machine) noteDevices(ev FenceDevicesChecked) { m.powerOff.isDeviceFailing = ev.IsFailing }

// PoweredOff returns the node whose confirmed power-off has made this node the master of its present term, or "".
func (m *Machine) PoweredOff() NodeID {
	if m.powerOff.takeoverTerm == 0 || m.powerOff.takeoverTerm != m.Lease().Term {
		return ""
	}

	return m.powerOff.poweredOff
}

// target returns whom this node must power off. Its time is Forever if there is nobody.
func (m *Machine) target() target {
	switch {
	case m.IsPaused() || len(m.config.Fenceable) == 0 || m.isUnsaved():
	case m.isMaster():
		return m.suspectTarget()
	case m.knowsMaster() || m.fencingObstacle() != "":
	case m.stuckVoter().Node != "":
		return target{
			voter: m.stuckVoter(), cause: "its services do not stop",
			at: m.freeSince.Add(time.Duration(m.rank()) * m.config.Lease), // one node is enough
		}
	case m.mayTakeOver() && m.config.isFenceable(m.otherVoter().Node):
		return m.silentTarget()
	}

	return target{at: Forever}
}

// suspectTarget returns a node that may still run the services of an earlier master. It waits one lease, because that node's report of the
// stop may be on its way. A reachable node that is not recorded as the last active node is spared, because it may be a healthy standby.
func (m *Machine) suspectTarget() target {
	for _, s := range m.suspects {
		canReach := !s.IsReplaced && m.config.isFenceable(s.Node) // the device of a replaced node would hit its replacement
		mayBeStandby := s.Voter == 0 && m.isPresent(s.Node)
		if canReach && !mayBeStandby && m.Retirement(s.Identity, s.Term) == EvidenceNone {
			cause := fmt.Sprintf("the services of term %d are not known to have stopped", s.Term)

			return target{voter: s.Identity, at: m.since.Add(m.config.Lease), cause: cause}
		}
	}

	return m.successorTarget()
}

// successorTarget asks the fence device whether an unreachable successor is off. Every write waits until that node's permission to fence
// has ended, and a loss of power ends it early. Any message from the node cancels the question, so that an old answer cannot end a new
// permission. Rule 6.
func (m *Machine) successorTarget() target {
	if !m.mayHaveRight() || !m.isOwnQuorum() {
		return target{at: Forever}
	}
	other := m.otherVoter()
	if !m.successor().is(other) || !m.config.isFenceable(other.Node) {
		return target{at: Forever}
	}
	heardAt := max(m.since, m.peers[other.Node].lastMessageAt)

	return target{voter: other, at: heardAt.Add(m.config.Lease), onlyIfOff: true, isQuestion: true}
}

// stuckVoter returns a node that asks this one to power it off, or the zero value.
func (m *Machine) stuckVoter() Identity {
	for _, id := range m.config.Fenceable {
		isCurrent := m.isPresent(id) || m.powerOff.attempt.Node == id // else the silence after the power-off would cancel its attempt
		if m.resignationOf(id) != ResignsStuck || !isCurrent || !m.readiness.mayReplace(m.peers[id].readiness) {
			continue
		}
		if voter := (Identity{id, m.peers[id].voter}); m.Retirement(voter, m.state.Record.Term) != EvidenceReport { // else it boots already
			return voter
		}
	}

	return Identity{}
}

// silentTarget returns the other one of two voters, to be fenced once it is unreachable. That node may still be serving. So it keeps its
// power if this node would serve worse, and for a while after FlapLimit takeovers, lest the nodes keep fencing each other. Rule 2.
func (m *Machine) silentTarget() target {
	other := m.otherVoter()
	t := target{voter: other, at: m.promise.until, cause: "the master is silent"}
	if m.state.Master.is(m.me()) {
		t.cause = "it is silent, and no master can be elected without it"
	}
	if p := m.peers[other.Node]; !p.isReplaced(other.Voter) {
		t.at = max(t.at, p.lastMessageAt.Add(m.config.promiseLength(m.config.Lease)))
	}
	t.at = t.at.Add(m.verdictDelay)
	t.onlyIfOff = m.now < m.sparedUntil() || !m.servesAsWell()

	return t
}

// sparedUntil returns the time until which a fit successor only asks whether the silent master is off.
func (m *Machine) sparedUntil() Instant {
	return max(m.dampingEnd(), m.cutTime(), m.powerOff.listeningEnd)
}

// dampingEnd returns the time until which FlapLimit lets a silent master keep its power.
func (m *Machine) dampingEnd() Instant {
	return min(m.flapLimitEnd(), m.right.From.Add(min(m.config.FenceWindow/2, longestDamping)))
}

// servesAsWell reports whether clients would get from this one of two voters what they got from the other.
func (m *Machine) servesAsWell() bool {
	return m.readiness.servesAnything() && !m.readiness.servesWorseThan(m.peers[m.otherVoter().Node].readiness)
}

// isUnfitSuccessor reports whether this node could power off the other one of two voters, but would serve worse.
func (m *Machine) isUnfitSuccessor() bool {
	return m.mayTakeOver() && m.config.isFenceable(m.otherVoter().Node) && !m.servesAsWell()
}

// attemptTime returns when maintainPowerOff has work to do, or Forever.
func (m *Machine) attemptTime() Instant {
	switch at := max(m.target().at, m.powerOff.attemptAt); {
	case m.isAttempting():
		return Forever
	case at <= m.now && m.writing != nil: // these steps tell a slow save from a stall
		return m.now.Add(m.config.Lease / 8)
	default:
		return at
	}
}

// maintainPowerOff begins or cancels an attempt.
func (m *Machine) maintainPowerOff() {
	t := m.target()
	isAnswered := m.powerOff.attempt.OnlyIfOff && m.now < t.at // the question to a slow device would keep this node from voting
	isOther := t.voter.Node != m.powerOff.attempt.Node || t.isQuestion != m.powerOff.attempt.IsQuestion
	isUnwanted := isOther || t.onlyIfOff && !m.powerOff.attempt.OnlyIfOff
	if m.isAttempting() && (isUnwanted || isAnswered) {
		m.cancelAttempt("it would no longer help")
	}
	switch at := max(t.at, m.powerOff.attemptAt); {
	case m.isAttempting() || m.now < at:
	case m.now.Sub(at) > m.config.Lease/4 && !m.powerOff.hasListened: // after a stall of this node, messages may be waiting in its socket
		m.powerOff.hasListened = true
		m.powerOff.attemptAt = m.now.Add(m.config.Lease / 2)
	case !m.proveDisk():
		m.powerOff.attemptAt = m.now
	default:
		m.abandonBallot("this node powers off " + string(t.voter.Node))
		m.powerOff.attempt = Attempt{
			ID: uint64(m.nextRound()), Node: t.voter.Node, Cause: t.cause, OnlyIfOff: t.onlyIfOff, IsQuestion: t.isQuestion,
		}
		if !t.onlyIfOff {
			m.note(TopicFencing, "this node powers off %s: %s", t.voter.Node, t.cause)
		}
	}
}

func (m *Machine) cancelAttempt(why string) {
	if m.isAttempting() && !m.powerOff.attempt.OnlyIfOff {
		m.note(TopicFencing, "the power-off of %s is canceled: %s", m.powerOff.attempt.Node, why)
	}
	m.powerOff.attempt = Attempt{}
}

// endAttempt retires the target of a confirmed attempt. Rules 4 and 5.
func (m *Machine) endAttempt(ev AttemptEnded) {
	if ev.Attempt.ID == 0 || ev.Attempt != m.powerOff.attempt {
		return
	}
	t := m.target()
	m.powerOff.attempt = Attempt{}
	if !ev.IsConfirmed || t.voter.Node != ev.Attempt.Node || t.isQuestion != ev.Attempt.IsQuestion {
		m.noteFailedAttempt(ev.Attempt)

		return
	}
	if t.voter == m.otherVoter() && m.mayInherit() {
		m.powerOff.poweredOff = t.voter.Node
		m.powerOff.takeoverTerm = 0
		m.inherit(t.voter, EvidencePowerOff, leap{})
	} else {
		m.retire(t.voter, m.state.Record.Term, EvidencePowerOff)
	}
	if p := m.peers[t.voter.Node]; p != nil {
		p.resignation = ResignsNot
	}
}

func (m *Machine) noteFailedAttempt(failed Attempt) {
	m.powerOff.attemptAt = m.now.Add(retryDelay)
	if failed.OnlyIfOff {
		if m.mayTakeOver() && m.servesAsWell() && !failed.IsQuestion { // the right may end before the delay
			m.powerOff.attemptAt = min(m.powerOff.attemptAt, max(m.now, m.sparedUntil()))
		}

		return
	}
	m.powerOff.failedAttempts++
	if m.hasRight() && !m.isMaster() {
		m.powerOff.attemptAt = m.now.Add(m.config.Lease / 2)
	}
	m.note(TopicFencing, "the power-off of %s is not confirmed in time", failed.Node)
}

// noteTakeover records the first mastership after a confirmed power-off.
func (m *Machine) noteTakeover() {
	if m.powerOff.poweredOff != "" && m.powerOff.takeoverTerm == 0 {
		m.powerOff.takeoverTerm = m.lease.Term
	}
}
