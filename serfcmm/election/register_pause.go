package election

import (
	"cmp"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
)

// A pause is a long promise to one node. It is a clause of the value, so it is saved, ordered and inherited with that:
//
//   - A node that stores a pause supports no other node until its own count of the time has ended, a newer value has replaced the
//     pause, or the master has given it back. No release ends it, and no new term of the same node.
//   - Each promise states how long its voter is still bound. The lease lasts as long as a quorum has stated for the present pause.
//   - The master returns to the short lease before it saves a value that ends or replaces the pause.

const (
	// MaxPause limits Pause.Length.
	MaxPause = 24 * time.Hour
	// pauseSaveInterval is the most time by which a boot prolongs a count, apart from the time without power.
	pauseSaveInterval = time.Minute
)

// PauseTimer is a node's count of the pause in its value.
type PauseTimer struct {
	// ID is that of the pause, or 0.
	ID uint64
	// End is when the count ends on the clock of Boot, or 0 if it has ended. After another boot it begins again at Left.
	End  Instant
	Boot uint64
	Left time.Duration
}

// pausing is the state of a pause, beside State.Pause.
type pausing struct {
	boot uint64
	// masterPauseEnd is the end of the master's count as far as this node knows, or 0.
	masterPauseEnd Instant
}

// IsPaused reports whether this node's newest value has a pause whose time has not passed.
func (m *Machine) IsPaused() bool { return m.state.Pause.End != 0 }

// PauseEnd returns when the pause ends as far as this node knows, or 0. The node itself may be bound for longer.
func (m *Machine) PauseEnd() Instant {
	return min(m.state.Pause.End, cmp.Or(m.pausing.masterPauseEnd, Forever))
}

// PauseLeft returns ValueFetched.PauseLeft for another node.
func (m *Machine) PauseLeft(now Instant) time.Duration { return max(0, m.state.Pause.End.Sub(now)) }

// isPausedAgainst reports whether a pause keeps this node from supporting the given one. Rule 15.
func (m *Machine) isPausedAgainst(node Identity) bool {
	return m.IsPaused() && !m.clauses().Pause.Master.is(node)
}

// restorePause continues the saved count. A pause without one was the last draft of this node. Rule 15.
func (m *Machine) restorePause(boot uint64) {
	m.pausing.boot = boot
	if timer := m.state.Pause; m.IsPaused() && (timer.Boot != boot || boot == 0) {
		m.setPauseEnd(m.now.Add(timer.Left))
	}
	m.startPause(MaxPause)
}

// startPause follows a new value. It counts at most the given time for a pause that is new to this node.
func (m *Machine) startPause(left time.Duration) {
	pause := m.clauses().Pause
	if pause.ID == m.state.Pause.ID {
		return
	}
	if m.IsPaused() && pause.ID == 0 {
		m.endPause("the cluster has resumed")
	}
	m.state.Pause = PauseTimer{ID: pause.ID}
	m.pausing.masterPauseEnd = 0
	m.dirty = true
	if left = min(left, pause.Length, MaxPause); left <= 0 || m.isMasterRetired() {
		return
	}
	m.note(TopicPause, "the cluster is paused for %v, with %s as its master", left.Round(time.Second), pause.Master.Node)
	if !pause.Master.is(m.me()) {
		m.pausing.masterPauseEnd = m.now.Add(left)
		left = m.config.outlast(m.config.outlast(left)) // what remains after both margins of a promise covers the master's count
	}
	m.setPauseEnd(m.now.Add(left))
}

// outlast is the inverse of masterLease.
func (c Config) outlast(d time.Duration) time.Duration {
	return d * permille / time.Duration(permille-c.DriftPermille)
}

func (m *Machine) setPauseEnd(end Instant) {
	m.state.Pause = PauseTimer{ID: m.state.Pause.ID, End: end, Boot: m.pausing.boot, Left: end.Sub(m.now)}
	m.dirty = true
}

// endPause ends this node's count. The clause stays in the value until a master removes it.
func (m *Machine) endPause(why string) {
	if !m.IsPaused() {
		return
	}
	m.state.Pause = PauseTimer{ID: m.state.Pause.ID}
	m.dirty = true
	m.freeSince = m.now
	m.note(TopicPause, "the pause has ended: %s", why)
}

// pauseDue returns when countPause has work to do.
func (m *Machine) pauseDue() Instant {
	timer := &m.state.Pause

	return min(timer.End, timer.End.Add(pauseSaveInterval-timer.Left))
}

// countPause ends the pause in time, and saves the rest until then. Rule 15.
func (m *Machine) countPause() {
	switch {
	case !m.IsPaused() || m.now < m.pauseDue():
	case m.now >= m.state.Pause.End:
		m.endPause("its time has passed")
	default:
		m.setPauseEnd(m.state.Pause.End)
	}
}

// statePause completes a message. A promise states true time, and only for a pause that is on disk. Rule 16.
func (m *Machine) statePause(message *Message) {
	switch {
	case message.Kind == KindRenew:
		message.PauseLeft = m.PauseLeft(m.now)
	case message.Kind != KindPromise:
		message.MasterIsOff = m.isMasterRetired() && m.retirements.retiredTerm == message.Record.Term
	case message.Stamp == m.state.Value.Stamp:
		message.PauseLeft = m.config.masterLease(m.PauseLeft(m.now))
	}
}

// followPause applies a renewal that this node has accepted. Another node can only have been elected after the pause. Rule 22.
func (m *Machine) followPause(renewal Message) {
	if m.isPausedAgainst(renewal.sender()) {
		m.endPause(string(renewal.From) + " has been elected")
	}
	if m.IsPaused() && renewal.PauseLeft > 0 {
		m.pausing.masterPauseEnd = m.now.Add(min(renewal.PauseLeft, MaxPause))
	}
}

// givesPauseBack reports whether the master has the pause in its value, and has returned to the short lease nevertheless. Rule 23.
func (m *Machine) givesPauseBack(renewal Message) bool {
	return m.IsPaused() && renewal.Released == renewal.Term && renewal.Stamp == m.state.Value.Stamp
}

// pausePromise is the lease that a voter's count of a pause supports.
type pausePromise struct {
	id    uint64
	until Instant
}

// notePausePromise applies the answer to the renewal that was sent at the given time. No count is shorter than the pause, so a
// shorter one corrects that of a master that has begun to count again after a boot.
func (m *Machine) notePausePromise(answer Message, sent Instant, before pausePromise) pausePromise {
	if !m.IsPaused() || answer.Stamp != m.state.Value.Stamp {
		return before
	}
	left := min(answer.PauseLeft, 2*MaxPause)
	if end := m.now.Add(m.config.outlast(left) + m.config.Lease); end < m.state.Pause.End {
		m.setPauseEnd(end.Add(-m.config.Lease / 2))
	}
	next := pausePromise{id: m.state.Pause.ID, until: sent.Add(m.config.masterLease(left))}
	if before.id == next.id {
		next.until = max(next.until, before.until)
	}

	return next
}

// pausedLease returns the end of the lease that a quorum has promised for the present pause, or 0. Rule 16.
func (m *Machine) pausedLease() Instant {
	if !m.hasOwnPause() || m.isCaretaker || m.mayLosePause() {
		return 0
	}
	until := m.quorumValue(func(p voterPromise) Instant {
		switch {
		case p.until == Forever:
			return Forever
		case p.pause.id != m.state.Pause.ID:
			return 0
		}

		return p.pause.until
	})

	return min(until, m.state.Pause.End)
}

// hasOwnPause reports whether the voters are bound to this node by a pause.
func (m *Machine) hasOwnPause() bool {
	return m.IsPaused() && !m.isPausedAgainst(m.me())
}

// mayLosePause reports whether this node or its next process may announce other voters, or a value without the present pause.
// Rules 17 and 24.
func (m *Machine) mayLosePause() bool {
	next := m.register.draft
	isInDraft := next.voters != nil || next.value.Serial != 0 && m.changesPause(next.value)
	isInSave := m.writing != nil && (m.changesPause(m.writing.Value) || m.writing.Record.Compare(m.state.Record.RecordNumber) > 0)

	return m.isFailing || isInDraft || isInSave
}

func (m *Machine) changesPause(next Value) bool {
	return m.clausesOf(next).Pause.ID != m.state.Pause.ID
}

// prepareProposal returns to the short lease if the value ends or replaces a pause, because it frees each voter that gets it. Rule 17.
func (m *Machine) prepareProposal(next Value) error {
	switch pause := m.clausesOf(next).Pause; {
	case pause.ID == m.state.Pause.ID:
		return nil
	case pause.ID != 0 && (m.isCaretaker || !pause.Master.is(m.me())):
		return requestError("pause", ErrNotMaster, "the pause is for %s", pause.Master.Node)
	case m.state.Pause.ID == 0:
		return nil
	}

	return m.shortenLease()
}

// shortenLease lets a master return to the lease that it would have without a pause.
func (m *Machine) shortenLease() error {
	if !m.isMaster() {
		return nil
	}
	if !m.IsAnswered() {
		return requestError("end the pause", ErrPending, "no majority of the voters answers")
	}
	m.lease.Until = min(m.lease.Until, m.promisedLease().Until)

	return nil
}

// IsAnswered reports whether this node is master or caretaker, and could stay that without a pause.
func (m *Machine) IsAnswered() bool {
	return m.isMaster() && m.isQuorum(m.sumVotes(m.isAnswering)) && m.now < m.promisedLease().Until.Add(-m.schedule().ceaseMargin)
}

// pausedVice returns the vice of the pause, which stays even if it is silent, or "".
func (m *Machine) pausedVice() NodeID {
	if !m.IsPaused() {
		return ""
	}
	for _, vice := range [...]NodeID{m.vice, m.clauses().Pause.Vice} {
		if node, _ := m.config.node(vice); node.Eligible && vice != m.config.Self {
			return vice
		}
	}

	return ""
}

// waivePause ends the count of this node's own pause. Its next renewals free the voters, or else its resignation does. Rule 23.
func (m *Machine) waivePause() error {
	if !m.hasOwnPause() {
		return requestError("end the pause", ErrNotMaster, "the pause is not for this node")
	}
	if err := m.shortenLease(); err != nil {
		return err
	}
	m.endPause("this node cannot save a resume, and gives its pause up")
	m.renewNow()

	return nil
}

// pauseText explains why a pause keeps this node from electing another master.
func (m *Machine) pauseText() string {
	master := m.clauses().Pause.Master.Node
	until := fmt.Sprintf(" for %v", m.timeLeft(m.state.Pause.End))
	if m.otherVoter().Node != "" && !m.trustsProbe() {
		until = ", even after the pause"
	}
	switch {
	case !m.isPresent(master):
		return fmt.Sprintf("the cluster is paused, and %s does not answer; no other node takes over%s%s", master, until, m.wayOutText())
	case m.IsReplaced(master):
		return fmt.Sprintf("the cluster is paused, and %s has lost its state; no other node takes over%s%s", master, until, m.wayOutText())
	case !m.hasVotes() || m.deafVoters() != nil: // a resume needs an election
		return fmt.Sprintf("the cluster is paused, and too few voters answer to elect %s or to end the pause%s", master, m.wayOutText())
	}

	return fmt.Sprintf(advice.PausedMasterIdle, master)
}
