package configuring

import (
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// memberSyncPart starts the members that were added to levels that have been reached.
type memberSyncPart struct {
	*Feature

	// isWanted reports that members were added, which a sync starts, not before at.
	isWanted bool
	at       levels.Instant
	// isCaughtUp reports that no member is left from a sync that a run has cut short, or that the previous process has missed.
	isCaughtUp bool
	// isAsking reports that the sync waits for the answers of the other nodes, see handover.go.
	isAsking    bool
	awaitedStop awaitedStop
}

func (m *memberSyncPart) noteMembers(found *resync.Query) {
	m.isWanted = m.isWanted || found.HasChangedMembers
}

func (m *memberSyncPart) deadline() levels.Instant {
	if m.activation.isStaged || m.activation.previous != nil { // a resource must stop before the one that replaces it starts
		return timers.Never
	}
	if m.files.awaitsUnits { // the members are still those of the last configuration
		return timers.Never
	}
	isAtRest := m.View.Run == nil && m.View.State == levels.StateUp || m.View.Run != nil && m.View.Run.Phase == levels.PhaseHeld

	return timers.If(m.isWanted && !m.isAsking && m.Startup.AcceptsRequests && isAtRest, m.at)
}

// follow requests a sync if one is due and the machine has received all events.
func (m *memberSyncPart) follow(now levels.Instant) {
	if len(m.Queue) > 0 {
		return
	}
	m.isCaughtUp = m.isCaughtUp && !m.Levels.AwaitsMaster() // that shutdown may fail, and its stopped units are then new
	if !m.Startup.MustResume() && !m.isCaughtUp && m.View.Run == nil && !m.View.Syncing {
		m.isCaughtUp = true
		m.isWanted = m.isWanted || m.Levels.HasNewMembers()
	}
	if now >= m.deadline() && !m.askOthers() {
		m.requestSync()
	}
}

func (m *memberSyncPart) requestSync() {
	m.isWanted = false
	m.awaitedStop = awaitedStop{}
	m.PushThen(machine.SyncRequested{NewOnly: true}, func(err error) {
		m.isWanted = err != nil
		m.isCaughtUp = false
		m.at = m.Clock().Add(resync.BusyInterval)
	})
}
