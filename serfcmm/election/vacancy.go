package election

import (
	"time"

	"github.com/cssc-ha/cssc/internal/decide/absence"
)

// With Config.Available, one of two nodes retires a silent other one when nobody answers for the master's addresses. That evidence is
// false while the clients' network separates the nodes, so two masters can result. They keep probing, and one of them gives up as soon
// as they share that network again. The rules are in docs/internals/fencing.md.

// minProbePause keeps the probes within the packets that a switch with ARP inspection allows.
const minProbePause = 250 * time.Millisecond

// DoubtDelay is how long a node that may be losing packets delays its takeover, because the master may be serving unnoticed. A switch port
// with classic spanning tree takes 30 s to forward.
const DoubtDelay = absence.BootTimeout

// trafficWindow tells a client, which repeats its request each second, from a single packet on an otherwise silent port.
const trafficWindow = 3 * time.Second

// ProbeVerdict is what the nodes have found out about the probe while both were healthy.
type ProbeVerdict uint8

// The verdicts. No node has taken over by a probe while the verdict is ProbeUntested.
const (
	ProbeUntested ProbeVerdict = iota
	ProbeWorks
	ProbeBlind // forbids a takeover; the agent reports a failed test as FoundDoubtful instead
)

// Finding is the result of one probe for the master's addresses.
type Finding uint8

// The findings.
const (
	FoundNothingSure Finding = iota // no takeover may rest on this probe
	FoundVacant                     // no other machine answers
	FoundOccupied                   // another machine answers for one of them
	FoundNoLink                     // none of their interfaces has a carrier
	FoundDoubtful                   // the other node does not answer, but this one might not hear it
)

// vacancy is the state of this node's probes.
type vacancy struct {
	// probe is the ID of the probe that runs, or 0. The last one began at probeBegin, and ended at probeEnd with finding.
	probe                uint64
	probeBegin, probeEnd Instant
	finding              Finding
	// occupiedAt is the last time at which the addresses may have been in use. A takeover waits one lease from then.
	occupiedAt Instant
	// doubtFrom is when DoubtDelay began. Unlike occupiedAt, it is not reset by a mastership of this node.
	doubtFrom Instant
	// doubtedAt is the time of the last probe whose answer this node may have lost, or 0.
	doubtedAt Instant
	// countedAt is the beginning of the last probe that had a finding.
	countedAt Instant
	// The last packet on the interfaces of the addresses has arrived between these two times.
	packetAfter, packetBefore Instant
	// trafficAfter is a time after which two packets have arrived within trafficWindow, which shows that this node can receive.
	trafficAfter Instant
	// isTwinAnswering reports that the last answer has come from the other node's hardware.
	isTwinAnswering bool
	// probingTwin is the other node while the value on its disk may let it take over, also after a newer value has ended that.
	probingTwin NodeID
	// claimedUntil ends the time in which this node may be elected without the other one.
	claimedUntil Instant
	// attendedUntil is the result of AttendedUntil, or 0 for Forever.
	attendedUntil Instant
	// alone is the end of a lost mastership in which the other node was silent. Renewals turn it into overlap. isAloneLonger reports that
	// it may have begun under an earlier process.
	alone, overlap Overlap
	isAloneLonger  bool
}

// start begins the wait for a vacancy anew.
func (v *vacancy) start(now Instant) {
	v.occupiedAt = now
	v.doubtFrom = now
}

// beginMastership and endMastership follow the role of this node, whose own addresses no probe finds.
func (v *vacancy) beginMastership() { v.alone = Overlap{} }

func (v *vacancy) endMastership(now Instant) {
	v.occupiedAt = now
	v.attendedUntil = 0
}

// countPackets notes whether a packet has arrived between the last two probes.
func (v *vacancy) countPackets(isQuiet bool) {
	if !isQuiet {
		if v.countedAt < v.packetBefore.Add(trafficWindow) {
			v.trafficAfter = v.packetAfter
		}
		v.packetAfter = v.countedAt
		v.packetBefore = v.probeBegin
	}
	v.countedAt = v.probeBegin
}

// allowCampaign lets this node be elected without the other one until the given time.
func (v *vacancy) allowCampaign(until Instant) { v.claimedUntil = until }

// AddressProbe returns the ID of the probe that must run now, or 0. The owner reports its end with AddressProbed.
func (m *Machine) AddressProbe() uint64 { return m.vacancy.probe }

// Twin returns the other one of two nodes with Config.Available, or "".
func (m *Machine) Twin() NodeID {
	if nodes := m.config.Nodes; m.config.Available && len(nodes) == 2 {
		return nodes[1-m.position(m.config.Self)].ID
	}

	return ""
}

// trustsProbe reports whether a probe can replace the vote of the other node.
func (m *Machine) trustsProbe() bool {
	if m.Twin() == "" || !m.hasRecord() {
		return false
	}
	clauses := m.clauses()

	return clauses.Probe == ProbeWorks && !clauses.InSync.IsSet
}

// awaitsVacancy reports whether this sole voter must probe before it is elected. The other node may have taken over, and would be a second
// master. If the disk of either node has failed, no vote can elect the other node, so this wait also gives it the time to claim the role.
func (m *Machine) awaitsVacancy() bool {
	isCandidate := !m.isMaster() && !m.hasOtherVoters()
	needsProbe := m.trustsProbe() && m.now >= m.vacancy.claimedUntil

	return isCandidate && needsProbe && !m.isTwinAccountedFor()
}

// isTwinAccountedFor reports whether the other node has answered, and would stand in an election instead of claiming the role.
func (m *Machine) isTwinAccountedFor() bool {
	return m.hasReported(m.Twin()) && !m.isUnsaved() && !m.peers[m.Twin()].lacksDisk()
}

// heedsProbes reports whether a finding may change the role. In a pause it would end the promise to the master.
func (m *Machine) heedsProbes() bool { return m.trustsProbe() && !m.IsPaused() }

// lacksDisk reports whether the node has said that it cannot save.
func (p *peer) lacksDisk() bool { return p.cannotSave || p.resignation == ResignsUnsaved }

// twinHeardAt returns when the other node last showed that the pair has a master or can elect one, or 0. The wait for a takeover begins
// then. A node that cannot vote must not restart that wait, or the pair would never get a master. So without a master, the messages of a
// node do not count if it receives nothing, has lost its state, or cannot write to its disk. A node with a working disk takes over first,
// unless clients reach only the other node.
func (m *Machine) twinHeardAt() Instant {
	switch p := m.peers[m.Twin()]; {
	case m.isMaster() && p.rivalSince != 0: // one that hears the refusals gives up within a lease, of which a probe waits half anyway
		return min(p.lastMessageAt, p.rivalSince.Add(m.config.Lease/2))
	case p.cluster != 0, p.hasRecord && m.knowsMaster():
		return p.lastMessageAt
	case !p.hasRecord, m.IsReplaced(m.Twin()) && m.state.Record.find(m.me()) >= 0:
		return 0
	case m.isUnsaved() && (m.readiness.isUnreachable() || !p.readiness.isUnreachable()):
		return min(p.lastMessageAt, m.freeSince.Add(time.Duration(1+m.position(m.config.Self))*m.config.Lease/2))
	case m.isUnsaved(), p.lacksDisk():
		return min(p.lastMessageAt, m.freeSince)
	default:
		return max(min(p.lastMessageAt, m.freeSince), p.reportedAt)
	}
}

// doubtEnd returns when a node that may be losing packets believes a probe that nobody has answered. The wait protects a master that may be
// serving. So it is skipped if the other node is off, or clients did not reach it either, as when the gateway has failed for both.
func (m *Machine) doubtEnd() Instant {
	if p := m.peers[m.Twin()]; p.isOff || p.readiness.isUnreachable() {
		return 0
	}

	return max(m.twinHeardAt(), m.vacancy.doubtFrom).Add(DoubtDelay)
}

// mayBeDeaf reports whether this node has seen no traffic on the interfaces of the addresses since it lost the other node. If it can send
// but not receive, its takeover would draw the clients from a healthy master and serve none of them. So it waits until packets arrive, such
// as those of a client that asks for an address.
func (m *Machine) mayBeDeaf() bool {
	return m.doubtEnd() != 0 && m.vacancy.trafficAfter <= max(m.twinHeardAt(), m.vacancy.occupiedAt)
}

// mayLeadUnsaved reports whether this node needs no disk to be master. Nobody relies on its vote, and the terms of a pair come from
// the clock.
func (m *Machine) mayLeadUnsaved() bool { return m.isAlone() || m.Twin() != "" && !m.hasOtherVoters() }

// leadsUnsaved reports whether this one of a pair goes on without the disk, which has failed or hangs.
func (m *Machine) leadsUnsaved() bool { return m.Twin() != "" && m.mayLeadUnsaved() && m.isUnsaved() }

// claimTime returns the time from which a probe that finds nobody lets this node take over.
func (m *Machine) claimTime() Instant {
	at := max(m.twinHeardAt(), m.vacancy.occupiedAt).Add(m.config.promiseLength(m.config.Lease))
	if !m.isUnpromised() {
		at = max(at, m.promise.until)
	}

	return max(at, m.notBefore, m.lettingGoUntil, m.vacancy.claimedUntil)
}

// addressProbeTime returns when the next probe begins, or Forever.
func (m *Machine) addressProbeTime() Instant {
	if m.vacancy.probe != 0 || !m.heedsProbes() || m.isCaretaker {
		return Forever
	}
	at := Instant(0)
	if m.vacancy.probeEnd != 0 {
		at = m.vacancy.probeEnd.Add(max(m.config.Lease/4, minProbePause))
	}
	if claim := m.claimTime(); !m.isMaster() && m.vacancy.finding == FoundVacant && claim > m.vacancy.probeBegin {
		at = min(at, claim)
	}
	if heard := m.twinHeardAt(); heard != 0 {
		at = max(at, heard.Add(m.config.Lease/2))
	}

	return at
}

func (m *Machine) maintainVacancy() {
	m.maintainAttendance()
	if m.Twin() != "" && m.clauses().Probe != ProbeUntested {
		m.vacancy.probingTwin = m.Twin()
	} else if !m.isMaster() || m.TwinWithoutValue() == "" {
		m.vacancy.probingTwin = ""
	}
	if m.now >= m.addressProbeTime() {
		m.vacancy.probe = uint64(m.nextRound())
		m.vacancy.probeBegin = m.now
	}
}

// endAddressProbe applies a finding, unless the other node has been heard since the probe began.
func (m *Machine) endAddressProbe(ev AddressProbed) {
	if ev.ID == 0 || ev.ID != m.vacancy.probe {
		return
	}
	wasVacant := m.vacancy.finding == FoundVacant
	m.vacancy.probe = 0
	m.vacancy.probeEnd = m.now
	m.vacancy.finding = FoundNothingSure
	if !m.heedsProbes() || m.away || m.twinHeardAt() >= m.vacancy.probeBegin {
		return
	}
	m.noteFinding(ev)
	finding := m.vacancy.finding
	isConfirmed := wasVacant && finding == FoundVacant // rule 27: one lost packet must not make a second master
	switch {
	case m.isMaster():
		m.yieldAddress(finding, ev.HasAddress)
	case isConfirmed && m.vacancy.probeBegin >= m.claimTime() && m.claimObstacle() == "":
		m.inherit(Identity{Node: m.Twin()}, EvidenceVacancy, leap{ev.Time, ev.Leap})
	}
}

// noteFinding records what a result means now.
func (m *Machine) noteFinding(ev AddressProbed) {
	v := &m.vacancy
	v.finding = ev.Finding
	v.isTwinAnswering = ev.IsTwin
	v.countPackets(ev.IsQuiet)
	if v.finding == FoundOccupied && !ev.IsTwin && m.peers[m.Twin()].isOff { // the operator's word outweighs an unknown machine
		v.finding = FoundDoubtful
	}
	switch v.finding {
	case FoundDoubtful:
		v.doubtedAt = m.now
		if m.now >= m.doubtEnd() && !m.mayBeDeaf() {
			v.finding = FoundVacant
		}
	case FoundNoLink:
		v.start(m.now)
		if !m.isPresent(m.Twin()) { // the other node has its chance now, and a new carrier begins a new wait
			m.endLettingGo()
		}
	case FoundOccupied, FoundNothingSure:
		// A broken master may step down and return every few seconds. Its answers do not restart the wait, or this node would never take
		// over.
		mayHaveLetGo := ev.HasDoubt && v.doubtedAt != 0 && m.now < v.doubtedAt.Add(2*DoubtDelay)
		v.occupiedAt = m.now
		if !mayHaveLetGo {
			v.doubtFrom = m.now
		}
	case FoundVacant:
	}
}

// limitEndlessLease returns the end of a lease that the voters support until the given time. Only the agent can give up the addresses when
// a pair has two masters. So an endless lease gets an end when the agent exits, and the guard stops the services unless the next agent
// continues the lease in time. The other node is asked to wait as long.
func (m *Machine) limitEndlessLease(until Instant) Instant {
	switch {
	case until != Forever || !m.trustsProbe():
		return until
	case m.now >= m.killAt():
		return m.lease.Until
	case m.isExiting:
		return m.restartUntil
	}

	return Forever
}

// claimObstacle returns why this node does not take vacant addresses, or "".
func (m *Machine) claimObstacle() string {
	switch {
	case m.candidacyObstacle() != "":
		return m.candidacyObstacle()
	case m.rejecter() != "":
		return string(m.rejecter()) + " rejects it"
	case m.isAttempting() || m.ballot != nil && !m.ballot.isPreVote:
		return "an election is in progress"
	}

	return ""
}

// isTwinServing reports whether the last probe has contradicted a statement that the other node is off.
func (m *Machine) isTwinServing() bool {
	v := &m.vacancy
	isRecent := m.now < v.probeEnd.Add(m.config.Lease+minProbePause)
	isOfTwin := v.finding == FoundOccupied && v.isTwinAnswering // a third machine must not refute a true statement

	return !m.isMaster() && isOfTwin && isRecent
}

// TwinWithoutValue returns the other node if it may take over and does not have this node's value on its disk, or "". A change that must
// not be lost waits for it, or for an operator's statement.
func (m *Machine) TwinWithoutValue() NodeID {
	twin := m.vacancy.probingTwin
	hasSaved := m.isAnswering(twin) && m.hasValue(twin) // rule 31
	if p := m.peers[twin]; p == nil || p.isOff || hasSaved {
		return ""
	}

	return twin
}
