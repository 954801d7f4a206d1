package store

import (
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/clusterops"
	"github.com/cssc-ha/cssc/levels/machine"
)

// LoggedEvent is one event of the boot log.
type LoggedEvent struct {
	// Serial numbers the events of a boot from 1, without gaps.
	Serial uint64
	// Now is the time at which the machine received the event.
	Now   levels.Instant
	Event machine.Event
}

// BootState is the state in /run: the machine after the event Serial, and the later events.
type BootState struct {
	// Incarnation identifies the boot. The state of another boot is not used.
	Incarnation string
	Serial      uint64
	// Machine is nil if there is no snapshot.
	Machine *machine.Snapshot
	Events  []LoggedEvent
	// Torn means that the last record was incomplete, and is not among the events.
	Torn bool
}

// DurableState is the state in /var/lib that survives a boot.
type DurableState struct {
	// Term is the highest term that this node has published.
	Term levels.Term `json:"term"`
	// Qualified is false while the node is locked.
	Qualified bool `json:"qualified"`
	// LockVersion is the version of this node's lock in the cluster state that Qualified accounts for.
	LockVersion uint64 `json:"lock_version,omitempty"`
	// TakenOverBy is a removed node that has continued the cluster without this one, in TakeoverTerm.
	TakenOverBy  levels.NodeID `json:"taken_over_by,omitempty"`
	TakeoverTerm levels.Term   `json:"takeover_term,omitempty"`
	// FailedStarts is levels.Machine.FailedStarts, joined by spaces, so that the state stays comparable.
	FailedStarts string `json:"failed_starts,omitempty"`
	// Run is the number of the newest run.
	Run levels.RunNumber `json:"run"`
	// Boots counts the boots in which the agent ran.
	Boots uint64 `json:"boots"`
	// Plan is the cluster-wide operation that this node coordinates, or nil.
	Plan *clusterops.Plan `json:"plan,omitempty"`
	// LockedFor is the unit for which a rolling reboot has locked this node, or "".
	LockedFor string `json:"locked_for,omitempty"`
}

// HistoryEntry is a finished run with calendar times, which are comparable between boots.
type HistoryEntry struct {
	levels.RunRecord

	Incarnation string    `json:"incarnation"`
	StartedAt   time.Time `json:"started_at"`
	EndedAt     time.Time `json:"ended_at"`
	// Shortened means that the history has no room for the levels of the run.
	Shortened bool `json:"shortened,omitempty"`
}

// DamagedError means that a state file was damaged and is renamed. The loader returns it with an empty state.
type DamagedError struct {
	File string
	// Aside is the new name of the file. It is empty if the file could not be renamed.
	Aside string
	Cause string
}

// Error returns the file, its new name and the damage.
func (e *DamagedError) Error() string {
	if e.Aside == "" {
		return fmt.Sprintf("read %s: %s; it is not used", e.File, e.Cause)
	}

	return fmt.Sprintf("read %s: %s; it is kept as %s and not used", e.File, e.Cause, e.Aside)
}

// NewerError means that a newer program has written a state file. The file is unchanged, and the agent must not start.
type NewerError struct {
	File          string
	Format, Known int
}

// Error returns the file and what to do.
func (e *NewerError) Error() string {
	return fmt.Sprintf("read %s: format %d was written by a newer cssc-agent, this one supports up to %d; "+
		"install the newer version again, or remove the file to start without it", e.File, e.Format, e.Known)
}
