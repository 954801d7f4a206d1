package mirror

import "time"

const (
	// PeerWait is the time that a master waits for the other member after a boot, because DRBD may find that copy newer.
	PeerWait = 15 * time.Second
	// PromoteLimit is the time after which a promotion that still waits counts as failed.
	PromoteLimit = 30 * time.Second
	// StallLimit is the time after which a disk that completes no request is reported.
	StallLimit = 30 * time.Second

	retryPause     = 200 * time.Millisecond
	repeatPause    = time.Second // also the time that a view gets to show a change of the set
	refusedPause   = 10 * time.Second
	maxAttachPause = time.Minute
	maxRefusals    = 3
)

// Machine is the memory of one process. The zero value knows nothing, which is always safe.
type Machine struct {
	now   time.Duration
	facts Facts
	// isAlone means that the peer's removal is confirmed in this term, and that no addition has begun since.
	isAlone   bool
	changedAt time.Duration
	// set is the answer to the last Read, or nil.
	set *Set
	// chosenIn is the last term with View.IsDataChosen, which ends when the master learns of its restore.
	chosenIn uint64

	isPromoting    bool
	promotingSince time.Duration
	// workedAt is the last time at which the disk was idle or had completed a request.
	workedAt time.Duration

	notBefore   [actionCount]time.Duration
	attachPause time.Duration
	// connects counts the attempts since the link was up. The kernel ends an attempt only if a side refuses the other.
	connects int
}

// Next returns the action that the facts call for.
func (m *Machine) Next(now time.Duration, facts Facts) Action {
	if facts.Term != m.facts.Term {
		m.isAlone = false
		m.set = nil
		m.isPromoting = false
	}
	if !facts.IsDiskBusy || facts.DiskProgress != m.facts.DiskProgress {
		m.workedAt = now
	}
	if facts.IsDataChosen {
		m.chosenIn = facts.Term
	}
	m.now = now
	m.facts = facts
	if facts.Link == LinkUp {
		m.connects = 0
	}
	wasPromoting := m.isPromoting
	m.isPromoting = facts.Term != 0 && !facts.IsPrimary && (facts.CalledTerm == facts.Term || facts.IsMasterReady)
	if m.isPromoting && !wasPromoting {
		m.promotingSince = now
	}
	if note := m.sharing(&facts); note != Idle && now >= m.notBefore[note] {
		return note
	}
	action := m.decide(&facts)
	if now < m.notBefore[action] {
		return Wait
	}

	return action
}

// sharing keeps Facts.IsUnshared true. It precedes the first write alone, and the peer's addition. A failure delays neither, because a
// full root disk must not stop the service.
func (m *Machine) sharing(f *Facts) Action {
	switch {
	case f.hasCompletePeer() && (f.IsUnshared || f.IsPeerKept):
		return MarkShared
	case !f.hasCompletePeer() && m.isAlone && !f.IsUnshared:
		return MarkUnshared
	default:
		return Idle
	}
}

func (m *Machine) decide(f *Facts) Action {
	switch {
	case f.Disk == Diskless && f.Link != LinkOff && !f.IsMarked:
		return Mark // DRBD acknowledges a write that has reached only one disk
	case f.IsMarked && f.Disk == UpToDate && f.Link == LinkUp && f.PeerDisk != Diskless:
		return Unmark
	case f.IsUnflushed && f.Disk == UpToDate:
		return MarkFlushed
	case f.IsPrimary && (f.Disk != UpToDate && !f.hasCompletePeer() || f.Term == 0 && (f.IsFrozen || m.IsStalled())):
		return disconnectedFor(f, abandonment(f))
	case f.IsPrimary && f.MustRelease && !f.IsReleasing:
		return Release
	case f.IsPrimary && f.Term != 0:
		return m.lead(f)
	case f.IsPrimary, f.IsReleasing:
		return Idle
	case f.Disk == Diskless:
		return disconnectedFor(f, Attach)
	case m.isPromoting:
		return m.promote(f)
	case f.Term == 0 && f.HasMaster && f.Link == LinkOff:
		return m.follow(f)
	case f.IsRestored && f.IsPeerPrimary && f.hasCompletePeer():
		return Disconnect // the link was up before the agent knew
	default:
		return Idle
	}
}

// abandonment returns Abandon, unless only its release is left.
func abandonment(f *Facts) Action {
	if f.IsReleasing && f.Disk == Diskless && !f.IsFrozen {
		return Idle
	}

	return Abandon
}

// disconnectedFor delays an action until no handshake can race with it.
func disconnectedFor(f *Facts, action Action) Action {
	if f.Link != LinkOff {
		return Disconnect
	}

	return action
}

// lead keeps the in-sync set true. Only Resume lets a write pass that a reachable disk of the peer lacks.
func (m *Machine) lead(f *Facts) Action {
	isPeerInSync := f.hasCompletePeer() && !f.IsUnsafe && !f.IsRestored
	isViewSettled := m.now >= m.changedAt+repeatPause
	switch {
	case isPeerInSync && f.IsPeerSetUp && (m.isAlone || !f.Set.HasPeer && isViewSettled):
		return Add
	case isPeerInSync, f.Disk != UpToDate:
		return Idle
	case f.IsFrozen && f.Link == LinkWaiting:
		return Disconnect // this also writes the metadata, which shows that the disk still works
	case !m.isAlone, f.Set.HasPeer && isViewSettled && !f.IsFrozen:
		return Remove
	case f.IsRestored && !f.IsFrozen:
		return disconnectedFor(f, m.afterRestore(f))
	case f.Link != LinkOff:
		return Idle
	case f.IsFrozen:
		return Resume
	case f.IsPeerKept:
		return Idle
	default:
		return Connect
	}
}

// afterRestore protects the peer's newer copy, unless an operator has chosen this one.
func (m *Machine) afterRestore(f *Facts) Action {
	if f.IsRestoredMaster && m.chosenIn != f.Term && !f.IsPeerKept {
		return KeepPeer
	}

	return InvalidatePeer
}

// promote makes the master primary, if its copy has every acknowledged write.
func (m *Machine) promote(f *Facts) Action {
	if f.Disk != UpToDate || f.IsMarked || !f.Set.HasSelf {
		switch {
		case m.set == nil:
			return Read
		case m.mayCreateSet():
			return Remove // this creates the set, with the master in it
		case m.set.HasSelf && m.isComplete(f):
		case m.set.HasSelf && f.Link == LinkOff && f.isPeerSecondary() && m.needsPeer(f):
			return Connect
		case *m.set != f.Set:
			return Read // an operator may have changed it
		default:
			return Wait
		}
	}
	switch {
	case f.IsPeerPrimary && f.IsPeerAlive && f.IsHandover:
		return Wait // it may still write its cache back
	case f.IsPeerPrimary, f.Link == LinkWaiting:
		return Disconnect
	case !f.hasCompletePeer() && !m.isAlone:
		return Remove
	case f.Link == LinkUp:
		return Promote
	case f.Disk == Outdated:
		return PromoteOutdated
	default:
		return PromoteAlone
	}
}

// mayCreateSet reports whether the set is lost, and an operator has said which copy counts. A set with only a copy that cannot be
// promoted would bar the sound one.
func (m *Machine) mayCreateSet() bool {
	return m.facts.IsDataChosen && *m.set == Set{} && m.isComplete(&m.facts)
}

// isComplete reports whether the copy of a member can be promoted without the peer.
func (m *Machine) isComplete(f *Facts) bool {
	switch {
	case f.IsMarked:
		return false
	case f.Disk == Consistent:
		return !m.set.HasPeer || m.now >= m.promotingSince+PeerWait && (!f.IsUnflushed || f.IsPeerDamaged)
	case f.Disk == Outdated:
		return !m.set.HasPeer && f.Link != LinkUp
	default:
		return f.Disk == UpToDate
	}
}

// needsPeer reports whether a member that cannot be promoted should compare its copy with the peer's.
func (m *Machine) needsPeer(f *Facts) bool {
	if m.set.HasPeer {
		return f.mayMeetMember()
	}

	// The peer may have completed its resync, and taken writes that this disk has failed. Half a copy is of no use without the peer's.
	return f.IsMarked || f.Disk == Inconsistent
}

// follow connects a secondary, once the master has confirmed the set of the view.
func (m *Machine) follow(f *Facts) Action {
	set := m.set
	m.set = nil
	switch {
	case connection(f, f.Set) == Idle:
		return Idle
	case set == nil && m.now < m.notBefore[Connect]:
		return Wait
	case set == nil:
		return Read
	default:
		return connection(f, *set)
	}
}

// connection returns how a secondary may connect, or Idle. A member waits for its removal, unless the master may be waiting for its copy.
// A stale copy waits for a primary, which DRBD never overwrites. A restored one gives itself up first, and only for a sound primary.
func connection(f *Facts, set Set) Action {
	switch {
	case !set.HasSelf && f.IsUnshared:
		return Idle
	case f.IsRestored && set.HasPeer && !set.HasSelf && f.IsPeerServing && !f.IsPeerDamaged:
		return Invalidate
	case f.IsRestored:
		return Idle
	case set.HasPeer && !set.HasSelf && (f.IsPeerServing || f.IsPeerDamaged):
		return ConnectAndYield
	case set.HasPeer && set.HasSelf && f.mayMeetMember() && f.isPeerSecondary():
		return Connect
	default:
		return Idle
	}
}

// Done takes the result of the action that Next has returned last.
func (m *Machine) Done(now time.Duration, action Action, result Result) {
	if result.HasFailed {
		m.notBefore[action] = now + retryPause
	}
	switch action { //nolint:exhaustive // the others show in the facts
	case Read:
		m.notBefore[Read] = now + retryPause
		if !result.HasFailed {
			m.set = &result.Set
		}
	case Add:
		m.isAlone = false
		m.set = nil
		m.changedAt = now
	case Remove:
		m.isAlone = !result.HasFailed
		m.changedAt = now
		if m.isAlone {
			m.set = &Set{HasSelf: true}
		}
	case Connect, ConnectAndYield:
		m.connects++
		if m.connects > maxRefusals {
			now += refusedPause
		}
		m.notBefore[Connect] = now + repeatPause
	case Invalidate, InvalidatePeer:
		m.notBefore[action] = now + refusedPause // each attempt holds the I/O while it writes the whole bitmap
	case MarkUnshared, MarkShared:
		if result.HasFailed {
			m.notBefore[action] = now + refusedPause
		}
	case PromoteAlone:
		m.notBefore[Connect] = now + repeatPause // clients wait for the mount and the services
	case Attach:
		if !result.HasFailed && !m.facts.IsMarked {
			m.attachPause = 0
		}
		m.attachPause = min(max(2*m.attachPause, repeatPause), maxAttachPause)
		m.notBefore[Attach] = now + m.attachPause
	}
}

// IsRefused reports whether the two sides reach each other, and keep rejecting the connection.
func (m *Machine) IsRefused() bool { return m.connects > maxRefusals }

// IsKept reports whether this copy stays away from the master's until an operator gives it up.
func (m *Machine) IsKept() bool {
	f := &m.facts

	return f.Term == 0 && f.Set == Set{HasPeer: true} && f.Link == LinkOff && f.IsUnshared
}

// IsPeerKept reports whether this master stays away from the peer's copy until an operator gives that up.
func (m *Machine) IsPeerKept() bool { return m.facts.IsPeerKept && m.facts.Link == LinkOff }

// IsStalled reports whether the disk hangs.
func (m *Machine) IsStalled() bool { return m.now >= m.workedAt+StallLimit }

// CannotPromote reports whether the master should give up its promotion. The machine keeps trying as long as the node is master.
func (m *Machine) CannotPromote() bool {
	f := &m.facts
	switch {
	case !m.isPromoting:
		return false
	case m.now >= m.promotingSince+PromoteLimit:
		return true
	case m.set != nil && !m.set.HasSelf:
		return !m.mayCreateSet()
	default:
		return f.IsDamaged() && f.Set.HasPeer && !f.IsPeerDamaged && f.Link != LinkUp
	}
}
