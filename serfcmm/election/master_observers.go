package election

import (
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

const (
	// observerRounds is how many renewals an observer receives within a lease, so that two may be lost.
	observerRounds = 3
	// maxObserversPerRenewal limits the observers that receive a renewal in the same step.
	maxObserversPerRenewal = 32
	// observerInterval, for each observer, is the minimum time between two messages to all observers. It is
	// about four times what a message and its reply cost the master.
	observerInterval = 100 * time.Microsecond
)

// observers is the master's schedule for nodes that have no vote and are not eligible. They receive a part
// of the renewals, and every change at once.
type observers struct {
	// renewedObservers counts the observers that have received a renewal in the cycle that ends at cycleEnd.
	cycleEnd         Instant
	renewedObservers int
	// updatePending reports a change that not all observers have been sent. updateAt is when it may be sent.
	updatePending bool
	updateAt      Instant
	// updateSentAt is when all observers were sent a change, or 0 once it is no longer repeated.
	updateSentAt Instant
}

// sendUpdate sends the next renewal with this step to all nodes, because something has changed.
func (m *Machine) sendUpdate() {
	m.updatePending = true
	m.renewNow()
}

func (m *Machine) isObserver(node Node) bool {
	return !m.votesOrEligible(node) && node.ID != m.config.Self
}

func (m *Machine) countObservers() (count int) {
	for _, node := range m.config.Nodes {
		if m.isObserver(node) {
			count++
		}
	}

	return count
}

// selectObservers selects the observers for this renewal. A change goes to all of them, and again to those that have not
// answered it: until the cycle ends, and for about a lease if they are few. Otherwise the observers take turns, because
// hundreds of replies at once would delay those of the voters. Changes in quick succession are combined.
func (m *Machine) selectObservers() func(Node) bool {
	all := m.countObservers()
	if all == 0 {
		m.updatePending = false

		return noNode
	}
	cycle := m.config.Lease / observerRounds
	tells := m.updatePending && m.now >= m.updateAt
	if tells || m.now >= m.cycleEnd {
		m.cycleEnd = m.now.Add(cycle)
		m.renewedObservers = 0
		missed := lists.Count(m.config.Nodes, m.missedUpdate) // many of them mean an overload, which repeats would make worse
		if missed == 0 || missed > maxObserversPerRenewal || m.now >= m.updateSentAt.Add(m.config.Lease) {
			m.updateSentAt = 0
		}
	}
	passed := min(m.now.Sub(m.cycleEnd-Instant(cycle))+m.config.AnsweredEvery, cycle)
	upTo := min(all, max(m.renewedObservers+maxObserversPerRenewal, int(int64(all)*int64(passed)/int64(cycle))))
	if tells {
		upTo = all
		m.updatePending = false
		m.updateSentAt = m.now
		m.updateAt = m.now.Add(min(time.Duration(all)*observerInterval, m.config.RenewEvery))
	}
	from := m.renewedObservers
	at := -1
	m.renewedObservers = upTo

	return func(node Node) bool {
		if !m.isObserver(node) {
			return false
		}
		at++

		return at >= from && at < upTo || m.missedUpdate(node)
	}
}

// missedUpdate reports whether an alive observer has not answered the last message to all. The answer to an earlier
// renewal does not count, although it may arrive later.
func (m *Machine) missedUpdate(node Node) bool {
	isAnswerDue := m.updateSentAt != 0 && m.now > m.updateSentAt

	return isAnswerDue && m.isObserver(node) && m.answers[node.ID].from < m.updateSentAt && m.alive(node.ID, 3*m.config.Lease)
}
