package agent

import (
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/levels"
)

// memberSyncPart starts the members that were added to levels that have been reached.
type memberSyncPart struct {
	*common
	startup    *startupPart
	activation *activationPart

	// isWanted reports that members were added, which a sync starts, not before at.
	isWanted bool
	at       levels.Instant
	// isCaughtUp reports that the agent has made up for a sync that its previous process may have missed.
	isCaughtUp bool
}

// noteMembers records a change of the members. The first list of an agent process is not an addition.
func (m *memberSyncPart) noteMembers(isFirst bool) { m.isWanted = !isFirst }

func (m *memberSyncPart) deadline() levels.Instant {
	if m.activation.isStaged || m.activation.previous != nil { // a resource must stop before the one that replaces it starts
		return timers.Never
	}

	return timers.If(m.isWanted && m.startup.acceptsRequests && m.view.Run == nil && m.view.State == levels.StateUp, m.at)
}

// request requests a sync if one is due and the machine has received all events.
func (m *memberSyncPart) request(now levels.Instant, hasQueuedEvents bool) {
	if hasQueuedEvents {
		return
	}
	if m.startup.resumed && !m.isCaughtUp && m.view.Run == nil && !m.view.Syncing {
		m.isCaughtUp, m.isWanted = true, m.isWanted || m.machine.HasNewMembers()
	}
	if now >= m.deadline() {
		m.isWanted = false
		m.pushThen(levels.SyncRequested{NewOnly: true}, func(err error) {
			m.isWanted, m.at = err != nil, m.ports.Clock().Add(resync.BusyInterval)
		})
	}
}
