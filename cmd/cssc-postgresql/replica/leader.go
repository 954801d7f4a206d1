package replica

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

const (
	// heartbeatInterval separates the records that show whether the primary can write and the standbys receive.
	heartbeatInterval = time.Second
	// disconnectDelay is how long a standby must be gone while the primary still writes. A primary that fails also closes
	// the connection, and then the standby must stay in the set.
	disconnectDelay = 100 * time.Millisecond
	// viewDelay is how long the view may differ from the set that this machine has written.
	viewDelay        = 3 * time.Second
	maintainInterval = 10 * time.Second
	// sessionDelay is how long after its start a standby that admits no session is promoted without one. Its recovery may still fail
	// before, and the other members should stay for that.
	sessionDelay = 3 * time.Second
)

// leader is the state of one term as master.
type leader struct {
	term        uint64
	since       time.Duration
	peers       []*peer
	isPromoting bool
	// formerMembers leave the set for a promotion, and will need the log from there.
	formerMembers []string
	// position is that of the last sample, or 0.
	position                        LSN
	heartbeatAt, maintainAt, freeAt time.Duration
	// committedAt is when the primary was last known to confirm commits and read its tables, or when it was asked to begin.
	committedAt time.Duration
	// hasBarrier is set while a barrier runs, which may be one of an earlier term.
	hasBarrier bool
}

// peer is what the master knows of another node.
type peer struct {
	name string
	// mayBeMember is false only after a removal that has succeeded, and isMember true only after such an addition.
	mayBeMember, isMember bool
	// agreedAt is when the view last agreed with isMember.
	agreedAt time.Duration
	isLost   bool
	link
}

// link is what one run of the primary knows of a standby.
type link struct {
	Standby

	isConnected, wasConnected bool
	// doubtedAt is since when it has been absent or without progress, or 0.
	doubtedAt time.Duration
	// isJoining makes commits wait for it. isInBarrier means that the running barrier began after that.
	isJoining, isInBarrier bool
	// required is the position after that barrier, or 0.
	required LSN
	// unreplayed is what it had flushed at unreplayedAt, and has not replayed yet.
	unreplayed   LSN
	unreplayedAt time.Duration
	// confirmed is how far commits no longer wait for it. awaited is the primary's position at awaitedAt, which it has yet to confirm.
	confirmed, awaited LSN
	awaitedAt          time.Duration
}

// confirmed returns the position up to which the commits of a primary no longer wait for a standby.
func (s *Sample) confirmed(standby Standby) LSN {
	if s.WaitsForReplay {
		return standby.Replayed
	}

	return standby.Flushed
}

func (l *link) update(standby Standby, sample *Sample, now time.Duration) {
	l.Standby = standby
	l.confirmed = sample.confirmed(standby)
	l.wasConnected = true
	if l.confirmed >= l.awaited {
		l.awaited = sample.Position
		l.awaitedAt = now
	}
	if standby.Replayed >= l.unreplayed {
		l.unreplayed = standby.Flushed
		l.unreplayedAt = now
	}
}

func (l *leader) forgetServer() {
	l.isPromoting = false
	l.position = 0
	for _, p := range l.peers {
		p.link = link{}
	}
}

// forgetDoubts keeps a fault of the primary from counting against the standbys.
func (l *leader) forgetDoubts() {
	for _, p := range l.peers {
		p.doubtedAt = 0
		p.awaited = 0
	}
}

func (l *leader) names(matches func(*peer) bool) []string {
	return lists.FilterMap(l.peers, func(p *peer) (string, bool) { return p.name, matches(p) })
}

func (l *leader) peer(name string) *peer {
	found, _ := lists.Find(l.peers, func(p *peer) bool { return p.name == name })

	return found
}

func (l *leader) written(task Action, hasFailed bool, now time.Duration) {
	for _, name := range task.Nodes {
		p := l.peer(name)
		switch {
		case hasFailed && task.Kind == Add:
			p.isLost = true
		case hasFailed:
		case task.Kind == Add:
			p.isMember = true
			p.agreedAt = now
		default:
			*p = peer{name: name, agreedAt: now}
		}
	}
}

func (m *Machine) lead() {
	if m.leader.term != m.view.Term {
		m.leader = leader{term: m.view.Term, since: m.now, committedAt: m.now, hasBarrier: m.leader.hasBarrier}
		m.leader.formerMembers = lists.Except(m.view.Members, m.view.Self)
		m.follower = follower{}
		m.handover.holdUntil = 0
	}
	m.updatePeers()
	switch s := m.server; {
	case s != nil && s.sample != nil && s.sample.IsPrimary:
		m.replicate()
	case !m.isMember(m.view.Self) && (s == nil || !s.mayBePrimary):
		m.awaitMembership()
	case s == nil && m.data.State == DataPrimary:
		m.startPrimary()
	case s == nil && m.data.State == DataStandby:
		m.start(StartStandby, Settings{})
	case s == nil:
		m.inspectAgain()
	default:
		m.awaitPrimary(s)
	}
}

// awaitMembership replaces a lost set if an operator has chosen these data. The count of accepted losses is lost with the set, so only an
// adoption makes the other nodes keep theirs.
func (m *Machine) awaitMembership() {
	switch mayAdopt := m.view.IsDataChosen && len(m.view.Members) == 0; {
	case mayAdopt && m.server != nil:
		m.stop("its data begin a new in-sync set")
	case mayAdopt && (m.data.State == DataPrimary || m.data.State == DataStandby):
		m.run(Action{Kind: Adopt, Term: m.leader.term, MustBranch: m.data.State == DataPrimary})
	case m.isDue(m.leader.since+viewDelay) && m.call == CallPromote:
		m.answer(m.Problem())
	}
}

// awaitPrimary makes a primary of the running server. A standby may never admit a session, as during many subtransactions.
func (m *Machine) awaitPrimary(s *server) {
	isMute := s.wasStandby && s.admitsNoSession && m.now >= s.busySince+sessionDelay
	switch {
	case s.sample != nil && s.sample.NeedsRestart && !s.mayBePrimary:
		m.stop("the standby needs higher settings")
	case s.wasMisled && !s.mayBePrimary:
		m.stop(misledReason)
	case s.sample != nil && s.sample.IsBlocked && m.leader.isPromoting:
		s.sample.IsBlocked = false
		m.run(Action{Kind: EndReaders})
	case s.sample == nil && !isMute || m.leader.isPromoting:
		m.observe(Observe, true)
	default:
		m.promote()
	}
}

// startPrimary first removes the members that may lack commits of an earlier run, which has waited for no standby.
func (m *Machine) startPrimary() {
	others := m.leader.names(func(p *peer) bool { return p.mayBeMember })
	if m.data.Origin.IsAsynchronous && m.config.Mode != Asynchronous && len(others) > 0 {
		m.remove(others, "the last primary has not waited for standbys")

		return
	}
	m.start(StartPrimary, Settings{})
}

// inspectAgain lets the node notice that an operator has put the data back.
func (m *Machine) inspectAgain() {
	if m.isDue(m.follower.inspectAt) {
		m.follower.inspectAt = m.now + restartDelay
		m.run(Action{Kind: Inspect})
	}
}

// updatePeers takes each new node for a possible member, because the view may be out of date.
func (m *Machine) updatePeers() {
	for _, name := range slices.Concat(m.view.Peers, m.view.Members) {
		if name != m.view.Self && m.leader.peer(name) == nil {
			m.leader.peers = append(m.leader.peers, &peer{name: name, mayBeMember: true, isLost: !m.isMember(name), agreedAt: m.now})
		}
	}
	for _, p := range m.leader.peers {
		switch {
		case m.isMember(p.name) == p.isMember || p.mayBeMember && !p.isMember:
			p.agreedAt = m.now
		case m.now-p.agreedAt >= viewDelay: // the agent or an operator has changed the set
			p.mayBeMember = true
			p.isMember = false
			p.isLost = true
		}
	}
}

// promote begins a new timeline. No other member has it, so they leave the set first.
func (m *Machine) promote() {
	if others := m.leader.names(func(p *peer) bool { return p.mayBeMember }); len(others) > 0 {
		m.remove(others, "this node begins a new timeline")

		return
	}
	m.server.mayBePrimary = true
	m.server.busySince = m.now
	mayLack := m.data.Origin.IsAsynchronous || m.data.Origin.Overrides != m.view.Overrides
	m.run(Action{Kind: Promote, Nodes: m.leader.formerMembers, MayLackCommits: mayLack})
}

func (m *Machine) remove(nodes []string, reason string) {
	for _, name := range nodes {
		p := m.leader.peer(name)
		p.isMember = false
		p.isLost = true
	}
	m.run(Action{Kind: Remove, Term: m.leader.term, Nodes: nodes, Reason: reason})
}

// replicate keeps the set and the standbys that commits wait for in step.
func (m *Machine) replicate() {
	l := &m.leader
	if m.configure(m.primarySettings()) {
		return
	}
	if m.call == CallPromote {
		m.answer("")
	}
	m.beginBarrier()
	lost := l.names(func(p *peer) bool { return p.mayBeMember && p.isLost })
	proven := l.names(m.isProven)
	switch {
	case m.mayRemove(lost):
		m.remove(lost, "no connection, no progress or too much lag")
	case m.call == CallPrepare && m.handover.hasReplayed && !m.handover.hasContacted:
		m.run(Action{Kind: Confirm, Node: m.view.Successor})
	case len(proven) > 0:
		l.peer(proven[0]).mayBeMember = true
		m.run(Action{Kind: Add, Term: l.term, Nodes: proven[:1], Reason: "caught up"})
	case m.server.sample.IsShortOfSpace && m.now >= l.freeAt:
		l.freeAt = m.now + heartbeatInterval
		m.run(Action{Kind: FreeLog})
	case m.now >= l.maintainAt:
		l.maintainAt = m.now + maintainInterval
		m.run(Action{Kind: Maintain, Nodes: m.view.Peers})
	case m.needsHeartbeat():
		m.observe(Heartbeat, false)
	default:
		m.observe(Observe, m.call == CallPrepare)
	}
}

// needsHeartbeat spares a primary whose archive is timed the heartbeats that neither a removal nor a doubt about its disk needs.
// Each would cost a file when it is idle.
func (m *Machine) needsHeartbeat() bool {
	isDue := m.now >= m.leader.heartbeatAt
	isWanted := !m.server.sample.Archive.IsTimed || m.now >= m.leader.committedAt+heartbeatInterval

	return isDue && isWanted || slices.ContainsFunc(m.leader.peers, func(p *peer) bool {
		return (p.mayBeMember || p.isJoining) && (p.doubtedAt != 0 || isDue && (p.isLost || m.hasFallenBehind(p)))
	})
}

// mayRemove reports whether lost standbys may be removed now: the primary has just proven that it can write.
func (m *Machine) mayRemove(lost []string) bool {
	return len(lost) > 0 && m.now < m.leader.heartbeatAt
}

func (m *Machine) isProven(p *peer) bool {
	if p.isMember || p.isLost || !p.isJoining || !p.isConnected {
		return false
	}

	return m.config.Mode == Asynchronous || p.required != 0 && p.Flushed >= p.required
}

func (m *Machine) primarySettings() Settings {
	settings := Settings{
		Term:           m.leader.term,
		Origin:         m.ownOrigin(),
		MayCommitAlone: m.config.Mode != Strict,
		HoldsArchive:   m.server.sample.Archive.IsOn && m.now < m.handover.holdUntil,
	}
	if m.config.Mode != Asynchronous {
		settings.WaitFor = m.leader.names(func(p *peer) bool { return p.mayBeMember || p.isJoining })
	}

	return settings
}

// beginBarrier finds the position up to which commits may have been acknowledged without the joining standbys.
func (m *Machine) beginBarrier() {
	isNeeded := m.call == CallPrepare && m.handover.required == 0
	if m.leader.hasBarrier {
		return
	}
	for _, p := range m.leader.peers {
		p.isInBarrier = p.isJoining && !p.isMember && p.required == 0 && m.config.Mode != Asynchronous
		isNeeded = isNeeded || p.isInBarrier
	}
	if isNeeded && m.isDue(m.handover.barrierAt) {
		m.leader.hasBarrier = true
		m.handover.isInBarrier = m.call == CallPrepare
		m.out = append(m.out, Action{Kind: Barrier, Settings: *m.server.settings})
	}
}

func (m *Machine) barrierPassed(result Finished) {
	m.leader.hasBarrier = false
	if result.Failure != "" {
		m.handover.barrierAt = m.now + retryDelay
		m.lastFailure = result.Failure
		result.Position = 0
	}
	for _, p := range m.leader.peers {
		if p.isInBarrier {
			p.required = result.Position
			p.isInBarrier = false
		}
	}
	if m.handover.isInBarrier {
		m.handover.required = max(result.Position, m.leader.position)
		m.handover.requiredAt = m.now
	}
	m.handover.isInBarrier = false
}

func (m *Machine) sampledPrimary(hasWritten bool) {
	l := &m.leader
	sample := m.server.sample
	if hasWritten {
		l.heartbeatAt = m.now + heartbeatInterval
	}
	// A server that has just become primary has written a checkpoint or a new timeline. A higher position may be older than a stall.
	if l.position == 0 || !sample.AwaitsNobody && (hasWritten || sample.Archive.IsTimed && !sample.IsWaiting) {
		l.committedAt = max(l.committedAt, m.now-sample.UnreadFor)
	}
	for _, p := range l.peers {
		standby, isConnected := sample.Standbys[p.name]
		switch confirmed := sample.confirmed(standby); {
		case isConnected && (confirmed != p.confirmed || confirmed >= sample.Position):
			p.doubtedAt = 0
		case p.doubtedAt == 0:
			p.doubtedAt = m.now
		}
		if isConnected {
			p.update(standby, sample, m.now)
		}
		p.isConnected = isConnected
	}
	for _, p := range l.peers {
		switch {
		case hasWritten && m.hasFallenBehind(p) && !m.isLastStandby(p):
			p.isLost = p.mayBeMember
			p.isJoining = false
			p.isInBarrier = false
			p.required = 0
		case p.isConnected && !p.isLost && l.position != 0 && p.confirmed >= l.position && !m.hasFallenBehind(p):
			p.isJoining = true
		}
	}
	l.position = sample.Position
}

func (m *Machine) hasFallenBehind(p *peer) bool {
	timeout := m.config.StandbyTimeout
	if p.wasConnected && !p.isConnected {
		timeout = disconnectDelay
	}
	if m.config.Mode == Asynchronous && p.wasConnected && m.server.sample.Position > p.Flushed+m.config.MaxLag {
		return true
	}

	return p.doubtedAt != 0 && m.now-p.doubtedAt >= timeout || m.staysBehindAnother(p)
}

// staysBehindAnother reports whether a standby has lacked commits for too long that another member has. They wait for it, or a failover
// to it would lose them. Without another member, its removal would leave the primary alone for a load that may be the cause.
func (m *Machine) staysBehindAnother(p *peer) bool {
	return p.confirmed < p.awaited && m.now-p.awaitedAt >= m.config.StandbyTimeout &&
		slices.ContainsFunc(m.leader.peers, func(other *peer) bool {
			return other.isMember && !other.isLost && other.isJoining && other.isConnected && other.confirmed >= p.awaited
		})
}

// isLastStandby reports whether the strict mode keeps a lost standby in the set. Its removal would let no commit continue.
func (m *Machine) isLastStandby(p *peer) bool {
	return m.config.Mode == Strict && p.mayBeMember &&
		!slices.ContainsFunc(m.leader.peers, func(other *peer) bool { return other != p && other.isJoining && other.isConnected })
}
