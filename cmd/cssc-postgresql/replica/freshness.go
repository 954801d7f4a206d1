package replica

import (
	"slices"
	"time"
)

// peeksPerLag is how often within MaxReadLag a standby asks for the primary's position.
const peeksPerLag = 5

// freshness is what one run of a standby knows of the age of its data. It needs no common clock: the primary's position in an answer
// is beyond every commit that was acknowledged before the question.
type freshness struct {
	// marks are the answers in term that the standby has yet to replay, the oldest first.
	marks []mark
	// term is the one in which the standby has been seen on the primary's timeline. Only then do their positions compare.
	term               uint64
	askedAt, vouchedAt time.Duration
	// until is the time at which the data become too old.
	until time.Duration
	// lag is how far the last sample was behind the last answer.
	lag LSN
}

type mark struct {
	askedAt time.Duration
	at      LSN
}

// CurrentUntil returns the time until which readers get data that are at most MaxReadLag old, unless a reader holds up the replay.
// It may have passed.
func (m *Machine) CurrentUntil() time.Duration {
	if s := m.server; s != nil && s.sample != nil && !s.isStopping && !s.mayBePrimary {
		return s.until
	}

	return 0
}

// peek asks for the primary's position when that is due.
func (m *Machine) peek() {
	s := m.server
	interval := m.config.MaxReadLag / peeksPerLag
	if m.now >= s.until {
		interval = min(interval, time.Second)
	}
	if m.follower.plan.Node != m.view.Master || s.askedAt != 0 && !m.isDue(s.askedAt+interval) {
		return
	}
	if s.term != m.view.Term {
		m.probe()

		return
	}
	s.askedAt = m.now
	m.run(Action{Kind: Peek, Node: m.view.Master, Term: m.view.Term})
}

// vouch keeps a member current while no primary answers, as during work on that. It reports whether it has begun a task.
func (m *Machine) vouch() bool {
	s := m.server
	if s.sample == nil || s.sample.IsStreaming || m.data == nil || s.term != m.view.Term || m.view.Master == "" || !m.isMember(m.view.Self) ||
		m.data.Origin.IsAsynchronous || !m.isDue(s.vouchedAt+min(m.config.MaxReadLag/peeksPerLag, time.Second)) {
		return false
	}
	s.vouchedAt = m.now
	m.run(Action{Kind: Vouch, Node: m.view.Master, Term: m.view.Term})

	return true
}

func (m *Machine) vouched(task Action, received LSN) {
	if s := m.server; s != nil && received != 0 && s.term == task.Term {
		s.marks = append(s.marks, mark{s.vouchedAt, received})
		m.judgeFreshness()
	}
}

// notePosition applies the answer to a Probe or a Peek.
func (m *Machine) notePosition(task Action, source *Source) {
	s := m.server
	if s == nil || source.Term != task.Term || source.Origin != m.follower.plan.Settings.Origin || m.follower.plan.Kind != StartStandby {
		return
	}
	if s.term != task.Term && source.Local.Timeline == source.Position.Timeline {
		s.term = task.Term
		s.marks = nil
	}
	if s.term == task.Term {
		s.marks = append(s.marks, mark{s.askedAt, source.Position.LSN})
		m.judgeFreshness()
	}
}

// judgeFreshness lets a stale standby return only at half the limit, so that one near it does not come and go. A current one
// stays so while its replay only waits for a reader, who would otherwise lose the address in the middle of a report.
func (m *Machine) judgeFreshness() {
	s := m.server
	limit := m.config.MaxReadLag
	if s.sample == nil || len(s.marks) == 0 {
		return
	}
	s.lag = s.marks[len(s.marks)-1].at - min(s.marks[len(s.marks)-1].at, s.sample.Visible)
	s.marks = slices.DeleteFunc(s.marks, func(k mark) bool {
		awaitsReader := s.sample.IsBlocked && s.sample.Received >= k.at && m.now < s.until
		isReplayed := s.term == m.view.Term && (s.sample.Visible >= k.at || awaitsReader)
		if isReplayed && (m.now < s.until || m.now < k.askedAt+limit/2) {
			s.until = k.askedAt + limit
		}

		return isReplayed || m.now >= k.askedAt+limit
	})
}
