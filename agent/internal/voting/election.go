// Package voting runs the machine of the election: it steps it, remembers what it was told last, and records its leases for the guard,
// cssc-address and the next agent.
package voting

import (
	"slices"
	"sync/atomic"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Election belongs to the event loop.
type Election struct {
	*core.Core

	// Machine may be asked, but only Step changes it.
	Machine *election.Machine
	// Step steps the machine and performs its actions. The loop provides it.
	Step func(election.Event) error
	// Now is the newest reading of the lease clock.
	Now election.Instant
	// Target is the only cluster that this node may follow while it has none, or 0. Otherwise it follows the first master that it hears.
	Target election.ClusterID

	records Records
	// active is the lease for CheckLease.
	active atomic.Pointer[election.Lease]
	// wake is the time of the machine's next step. acquaintedAt is when each node that runs has answered its first queries.
	wake, acquaintedAt election.Instant
	// The fields sent… hold the newest events of their kind.
	sentReadiness election.ReadinessChanged
	sentLeft      []levels.NodeID
	sentProgress  election.Progress
	// serving reports that units of the mastership may run here, vice that units of the vice may.
	serving, vice bool
	// isSaving reports that the vote is on its way to the disk, isUnsaved that the last save has failed. The channels of afterSave
	// learn whether the next one has succeeded.
	isSaving, isUnsaved bool
	afterSave           []chan<- bool
}

// New returns an election without a machine, see Start.
func New(c *core.Core, records Records, step func(election.Event) error) *Election {
	return &Election{Core: c, records: records, Step: step}
}

// Start creates the machine, with the leases of the vice and the successor that an earlier agent has left.
func (e *Election) Start(options election.Options) {
	options.ViceLease = e.savedLease(e.records.Vice)
	options.FenceRight = e.savedLease(e.records.FenceRight)
	e.sentReadiness.Readiness = options.Readiness
	e.serving = options.Serving || options.Lease.Term != 0
	e.Machine = election.New(options)
	e.acquaintedAt = options.Now.Add(2 * options.Config.Lease)
}

// Ignores reports whether the event is a message of another cluster than Target.
func (e *Election) Ignores(event election.Event) bool {
	if e.Target == 0 {
		return false
	}
	received, isMessage := event.(election.Received)

	return isMessage && received.Message.Cluster != e.Target && e.Machine.State().Cluster == 0
}

// ReadClock sets Now and returns it.
func (e *Election) ReadClock() election.Instant {
	e.Now = e.LeaseClock()

	return e.Now
}

// Deadline converts the time of the next step to the other clock, which shows now at e.Now. The clocks differ in speed, so the
// timer may be a tenth early or late.
func (e *Election) Deadline(now levels.Instant) levels.Instant {
	return timers.If(e.wake != 0 && e.wake != election.Forever, now.Add(e.wake.Sub(e.Now)))
}

// Advance steps the machine and records its leases. Only Step calls it.
func (e *Election) Advance(event election.Event) election.Result {
	result := e.Machine.Step(e.ReadClock(), event)
	e.wake = result.Wake
	e.recordLease()
	vice := e.Machine.ViceLease()
	e.recordOtherLease(e.records.Vice, vice, vice.Until)
	e.recordOtherLease(e.records.FenceRight, e.Machine.FenceRight(), 0) // its end must be there before a vote or a promise reports it
	e.recordActiveLease()
	e.followSave(event, result.Persist != nil)
	for _, action := range result.Actions {
		if decided, ok := action.(election.RoleDecided); ok && decided.Role == election.RoleMaster {
			e.serving = true
		}
	}

	return result
}

// followSave answers those who wait for the vote when its last save has ended.
func (e *Election) followSave(event election.Event, savesAgain bool) {
	_, isSaved := event.(election.Persisted)
	_, hasFailed := event.(election.PersistFailed)
	if hasFailed || isSaved && !savesAgain {
		for _, waiter := range e.afterSave {
			waiter <- isSaved
		}
		e.isSaving = false
		e.isUnsaved = hasFailed
		e.afterSave = nil
	}
	e.isSaving = e.isSaving || savesAgain
}

// HasLease reports whether this node has the lease of a master.
func (e *Election) HasLease() bool { return e.Machine != nil && e.Machine.Lease().Term != 0 }

// Master returns the master that this node knows, or "".
func (e *Election) Master() levels.NodeID { return levels.NodeID(e.Machine.Master()) }

// SendReadiness passes on what has changed. So do the other methods Send….
func (e *Election) SendReadiness(event election.ReadinessChanged) {
	if event != e.sentReadiness {
		e.sentReadiness = event
		_ = e.Step(event)
	}
}

// SendProgress reports the progress of init.
func (e *Election) SendProgress(progress election.Progress) {
	if progress != e.sentProgress {
		e.sentProgress = progress
		_ = e.Step(election.ProgressChanged{Progress: progress})
	}
}

// SendLeft reports the nodes that have left the cluster.
func (e *Election) SendLeft(left []levels.NodeID) {
	if !slices.Equal(left, e.sentLeft) {
		e.sentLeft = left
		_ = e.Step(election.NodesLeft{Nodes: lists.Convert[election.NodeID](left)})
	}
}

// SendVice reports when the units of the vice have stopped.
func (e *Election) SendVice(mayRun bool) {
	hasStopped := e.vice && !mayRun
	e.vice = mayRun
	if hasStopped {
		_ = e.Step(election.ViceStopped{})
	}
}

// UpdateServing calls SendServing unless the machine knows.
func (e *Election) UpdateServing(serving bool) {
	if serving != e.serving || serving != e.Machine.Serving() {
		e.SendServing(serving)
	}
}

// SendServing reports whether units of the mastership may run here.
func (e *Election) SendServing(serving bool) {
	e.serving = serving
	_ = e.Step(election.ServingChanged{Serving: serving})
}

// EndedPause returns the ID of the pause that is in this node's state although it has ended, or 0.
func (e *Election) EndedPause() uint64 {
	if e.Machine.IsPaused() {
		return 0
	}

	return e.Machine.State().Pause.ID
}
