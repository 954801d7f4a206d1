package election

import (
	"errors"
	"time"
)

// Of two voters, the master has two votes and a lease without an end. The other one, the successor, can only take over after it has
// powered the master off (fence_poweroff.go). Its right to do so is a lease from the master, with the arithmetic of master_lease.go:
//
//	successor  answers a renewal ─────────── W(1−ρ) ──────────┤ may no longer take over
//	master           receives that, says so in a renewal ─── W(1+ρ) since the receipt ───┤ the right has ended
//
// The right also ends when the successor answers a renewal without a window. The master follows three rules:
//
//   - It extends a right only while the value on its disk names the successor, and replaces that name only after the right has ended.
//     So after a boot its own disk says whether a takeover may have happened.
//   - While the value names a successor, no voter is added or removed, and no election succeeds without the successor's vote.
//   - While the right may last, a value is committed only when the successor has saved it. So a takeover loses no committed value.

// Successor names the voter that may get the right to power off the master. The zero value means none.
type Successor struct {
	Identity

	// Window is the length W of the right.
	Window time.Duration
}

// rightGrant is what a master knows of the successor's right.
type rightGrant struct {
	// until is the latest time at which the successor may still have permission to fence this master.
	until Instant
	// keptRound is the newest renewal that has kept the permission. An answer to a later renewal proves that the permission has ended.
	keptRound Round
	// isReplacing reports that a value with another successor may be on disk. No permission is granted meanwhile, because after a boot this
	// node would not know who may have taken over.
	isReplacing bool
	// unconfirmedSince is when the value became newer than the committed one, or 0.
	unconfirmedSince Instant
	// reported is Message.Right of the successor's last promise.
	reported RightState
	// wanted is the successor that the value should name.
	wanted Successor
	// isKept means that the renewals leave the permission in force, and isExtended that they also prolong it.
	isKept, isExtended bool
	// isChangeLogged reports that the owner was told to write wanted.
	isChangeLogged bool
}

// successor returns the successor that the value names, if it is one of two voters.
func (m *Machine) successor() Successor {
	if len(m.state.Record.Voters) != 2 {
		return Successor{}
	}
	if s := m.clauses().Successor; s.Node != "" && m.state.Record.find(s.Identity) >= 0 {
		return s
	}

	return Successor{}
}

// hasOtherSuccessor reports whether the value names another node as successor.
func (m *Machine) hasOtherSuccessor() bool {
	s := m.successor()

	return s.Node != "" && !s.is(m.me())
}

// otherVoter returns the second voter if this node is one of two, or else the zero value.
func (m *Machine) otherVoter() Identity {
	voters := m.state.Record.Voters
	if len(voters) != 2 {
		return Identity{}
	}
	if i := m.state.Record.find(m.me()); i >= 0 && m.peers[voters[1-i].Node] != nil {
		return Identity{Node: voters[1-i].Node, Voter: voters[1-i].ID}
	}

	return Identity{}
}

// includesSuccessor reports whether the nodes that pass include the successor. The successor may have fenced this node and taken over, so
// an election without its vote could make a second master. Rule 7.
func (m *Machine) includesSuccessor(passes func(NodeID) bool) bool {
	id := m.successor().Node
	if id == "" || id == m.config.Self {
		return true
	}

	return m.peers[id] != nil && m.peers[id].hasRecord && passes(id)
}

// mayHaveRight reports whether the right that this master has granted may still last.
func (m *Machine) mayHaveRight() bool { return m.now < m.rightGrant.until }

// resumeRight assumes that the last agent process has just extended the permission to fence. Otherwise this process could commit a value
// that a takeover would lose. Rule 6.
func (m *Machine) resumeRight() {
	if m.hasOtherSuccessor() {
		m.rightGrant.until = m.now.Add(m.config.promiseLength(m.successor().Window))
	}
}

// SuccessorChange returns the successor that the owner must write into the value now, if there is a change.
func (m *Machine) SuccessorChange() (_ Successor, isDue bool) {
	g := &m.rightGrant

	return g.wanted, g.isChangeLogged && g.wanted != m.clauses().Successor
}

// maintainRight decides whom the value should name, and what the next renewal does with the right.
func (m *Machine) maintainRight() {
	named := m.clauses().Successor
	g := &m.rightGrant
	if m.config.FenceWindow == 0 && named == (Successor{}) {
		*g = rightGrant{}

		return
	}
	isSaving := m.hasDraft() || m.dirty || m.writing != nil // a restart may still find the value with the other successor
	g.isReplacing = g.isReplacing && isSaving
	if m.state.Value.Stamp == m.register.confirmed {
		g.unconfirmedSince = 0
	} else if g.unconfirmedSince == 0 {
		g.unconfirmedSince = m.now
	}
	allowed := m.allowedSuccessor()
	// A successor that answers but does not save the value would block every write, so it loses its permission to fence. An unreachable
	// successor keeps the permission, because only its answer could confirm the end.
	isLate := g.unconfirmedSince != 0 && m.answers[named.Node].from.Sub(g.unconfirmedSince) > m.config.Lease
	isNamed := allowed.Node != "" && allowed == named
	// A value that withdraws the permission counts only once it is committed. A master that receives nothing commits nothing, and must not
	// disarm the only node that can replace it.
	awaitsValue := g.isKept && g.unconfirmedSince != 0 && m.mayHaveRight()
	isKept := (isNamed || awaitsValue) && !g.isReplacing && !isLate
	isExtended := isKept && isNamed && m.mayExtendRight(named)
	hasChanged := isKept != g.isKept && m.mayHaveRight()
	hasBegun := isExtended && !g.isExtended
	if hasChanged || hasBegun {
		m.renewNow()
	}
	g.isKept = isKept
	g.isExtended = isExtended
	m.selectSuccessor(allowed, named)
}

// selectSuccessor sets the wanted successor, and tells the owner when it may be written.
func (m *Machine) selectSuccessor(allowed, named Successor) {
	g := &m.rightGrant
	patience := minViceLeases * m.config.Lease
	wanted := Successor{}
	survivesSuccessor := m.isOwnQuorum() || m.hasFallback()
	switch {
	case allowed.Node != "" && m.isReadySuccessor(allowed.Node) && survivesSuccessor:
		wanted = allowed
	case allowed == named && (m.alive(named.Node, patience) || m.now < m.since.Add(patience)):
		wanted = named
	case named.is(m.me()) && m.config.FenceWindow != 0 && !m.changesVoters(): // its right covers a handover until it has two votes
		wanted = named
	}
	isDue := wanted != named && !m.mayHaveRight() && m.state.Value.Serial != 0
	switch {
	case !isDue || g.isChangeLogged && wanted == g.wanted:
	case wanted.Node == "":
		m.note(TopicFencing, "%s is no longer the successor", named.Node)
	default:
		m.note(TopicFencing, "%s becomes the successor: it may power off this node and take over", wanted.Node)
	}
	g.wanted = wanted
	g.isChangeLogged = isDue
}

// allowedSuccessor returns the other voter, unless something forbids it to fence. An unreachable voter stays allowed. Otherwise the first
// renewal after a short cut would withdraw the permission while a power-off is under way, and no node could take over. Rule 2.
func (m *Machine) allowedSuccessor() Successor {
	other := m.otherVoter()
	if other.Node == "" || m.successionObstacle(m.config.Self, other.Node) != obstacleNone || m.changesVoters() {
		return Successor{}
	}

	return Successor{Identity: other, Window: m.config.FenceWindow}
}

// changesVoters reports whether the next change of the record adds or removes a voter.
func (m *Machine) changesVoters() bool {
	voters := m.state.Record.Voters

	return len(nextVoters(voters, m.state.Voter, m.wishes())) != len(voters)
}

func (m *Machine) isReadySuccessor(id NodeID) bool {
	return m.isAnswering(id) && m.peers[id].readiness.keepsRight()
}

// keepsRight reports whether a node is up, and may take over now or after a back-off.
func (r Readiness) keepsRight() bool { return r.Up && (r.Qualified || r.InBackoff) }

// mayExtendRight reports whether the successor has every committed value. Rule 6.
func (m *Machine) mayExtendRight(s Successor) bool {
	isReady := m.isReadySuccessor(s.Node) && m.peers[s.Node].voter == s.Voter
	hasCommits := m.register.confirmed.Term == m.lease.Term && m.answers[s.Node].stamp.Compare(m.register.confirmed) >= 0

	return isReady && hasCommits && m.isRecordSaved() // else this node could be fenced, boot without a successor, and elect itself
}

// grantRight completes a renewal.
func (m *Machine) grantRight(renewal *Message) {
	g := &m.rightGrant
	renewal.Window = 0
	renewal.Extends = 0
	if !g.isKept || g.isReplacing {
		return
	}
	s := m.successor()
	renewal.Window = s.Window
	g.keptRound = renewal.Round
	if renewal.To == s.Node && m.mayExtendRight(s) && m.allowedSuccessor() == s {
		p := m.peers[s.Node]
		renewal.Extends = p.serial
		g.until = max(g.until, p.newestAt.Add(m.config.promiseLength(s.Window)))
	}
}

// noteRight applies a promise. The successor answers a renewal without a window only after it has given up its right.
func (m *Machine) noteRight(promise Message) {
	g := &m.rightGrant
	if promise.From != m.successor().Node {
		return
	}
	if promise.Right != g.reported && promise.Serial == m.peers[promise.From].serial {
		g.reported = promise.Right
		m.note(TopicFencing, "%s %v", promise.From, promise.Right)
	}
	if promise.Round > g.keptRound {
		g.until = 0
	}
}

// successorHasValue reports whether a takeover would keep the master's value. Rule 6.
func (m *Machine) successorHasValue() bool {
	return !m.mayHaveRight() || m.hasValue(m.successor().Node)
}

// successorHasPromised reports whether the successor will not begin a takeover before the instant.
func (m *Machine) successorHasPromised(until Instant) bool {
	return !m.rightGrant.isKept || m.answers[m.successor().Node].until >= until
}

// awaitSuccessor returns why a value could not be committed now, or nil.
func (m *Machine) awaitSuccessor(operation string) error {
	switch id := m.successor().Node; {
	case !m.mayHaveRight() || m.isAnswering(id):
		return nil
	case m.now.Sub(max(m.since, m.answers[id].from)) < m.config.Lease:
		return requestError(operation, ErrPending, "%s has not answered", id)
	default:
		return &SuccessorError{Node: id, Left: m.timeLeft(m.rightGrant.until)}
	}
}

// SilentSuccessor returns the error with which a proposal would be rejected because of a silent successor, or nil.
func (m *Machine) SilentSuccessor() *SuccessorError {
	err, _ := errors.AsType[*SuccessorError](m.awaitSuccessor(""))

	return err
}

// checkSuccessorOf rejects a value that would not be committed soon, or that replaces the successor too early. Rule 6.
func (m *Machine) checkSuccessorOf(operation string, next Value) error {
	if err := m.awaitSuccessor(operation); err != nil || m.clausesOf(next).Successor == m.clauses().Successor {
		return err
	}
	if m.mayHaveRight() {
		return requestError(operation, ErrPending, "%s still has the permission to fence", m.successor().Node)
	}
	m.rightGrant.isReplacing = true

	return nil
}
