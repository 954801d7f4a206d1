package agent

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// electionPart steps the machine of the election and remembers what it was sent last.
type electionPart struct {
	*common

	// step is stepElection of the loop, which performs the actions.
	step func(election.Event) error

	// now is the newest reading of leaseClock.
	now election.Instant

	machine *election.Machine
	// wake is the time of the machine's next step.
	wake election.Instant
	// The fields sent… hold the newest events of their kind.
	sentReadiness election.ReadinessChanged
	sentLeft      []levels.NodeID
	sentProgress  election.Progress
	// serving reports that units of the mastership may run here, vice that units of the vice may.
	serving, vice bool
}

func (e *electionPart) start(options election.Options) {
	e.sentReadiness.Readiness, e.serving = options.Readiness, options.Serving || options.Lease.Term != 0
	e.machine = election.New(options)
}

// readClock returns the present time of the election.
func (e *electionPart) readClock() election.Instant {
	e.now = e.ports.LeaseClock()

	return e.now
}

// deadline converts the time of the next step to the other clock, which shows now at e.now. The clocks differ in speed, so the
// timer may be a tenth early or late.
func (e *electionPart) deadline(now levels.Instant) levels.Instant {
	return timers.If(e.wake != 0 && e.wake != election.Forever, now.Add(e.wake.Sub(e.now)))
}

// advance steps the machine and records its leases. Only stepElection calls it.
func (e *electionPart) advance(event election.Event) election.Result {
	result := e.machine.Step(e.readClock(), event)
	e.wake = result.Wake
	e.recordLease()
	e.recordViceLease()
	e.recordActiveLease()
	for _, action := range result.Actions {
		if decided, ok := action.(election.RoleDecided); ok && decided.Role == election.RoleMaster {
			e.serving = true
		}
	}

	return result
}

func (e *electionPart) hasLease() bool { return e.machine.Lease().Term != 0 }

func (e *electionPart) master() levels.NodeID { return levels.NodeID(e.machine.View().Master) }

func (e *electionPart) sendReadiness(event election.ReadinessChanged) {
	if event != e.sentReadiness {
		e.sentReadiness = event
		_ = e.step(event)
	}
}

func (e *electionPart) sendLeft(left []levels.NodeID) {
	if !slices.Equal(left, e.sentLeft) {
		e.sentLeft = left
		event := election.NodesLeft{}
		for _, node := range left {
			event.Nodes = append(event.Nodes, election.NodeID(node))
		}
		_ = e.step(event)
	}
}

func (e *electionPart) sendProgress(progress election.Progress) {
	if progress != e.sentProgress {
		e.sentProgress = progress
		_ = e.step(election.ProgressChanged{Progress: progress})
	}
}

// sendVice reports when the units of the vice have stopped.
func (e *electionPart) sendVice(mayRun bool) {
	hasStopped := e.vice && !mayRun
	if e.vice = mayRun; hasStopped {
		_ = e.step(election.ViceStopped{})
	}
}

func (e *electionPart) sendServing(serving bool) {
	e.serving = serving
	_ = e.step(election.ServingChanged{Serving: serving})
}

// previousLease is the lease of an earlier process of the agent in this boot.
func (e *electionPart) previousLease(vote *election.State, isRestored bool) election.Lease {
	c := e.config.Load()
	alone := c.ClusterOfOne() && (vote == nil || len(vote.Record.Voters) < 2) // others may have elected a master since
	switch {
	case alone && isRestored && e.view.Master == c.Levels.Node:
		return election.Lease{Term: election.Term(e.view.Term), Until: election.Forever}
	case alone:
		return election.Lease{}
	}

	return e.savedLease(e.ports.Lease)
}

// savedLease is the lease that a record of this boot contains, or zero.
func (e *electionPart) savedLease(from LeaseRecord) election.Lease {
	if from == nil {
		return election.Lease{}
	}
	record, err := from.Last()
	switch {
	case errors.Is(err, lease.ErrNone):
	case err != nil:
		e.journal.Log(journal.StateDamaged, "file", "the lease record", "error", err.Error())
	case record.Held && record.Boot == lease.BootOf(e.incarnation):
		return election.Lease{Term: election.Term(record.Term), From: election.Instant(record.From), Until: election.Instant(record.Until)}
	}

	return election.Lease{}
}

// recordLease writes the lease for the guard. A lost lease ends at once, and stays in the record until none of its units run.
func (e *electionPart) recordLease() {
	if e.ports.Lease == nil {
		return
	}
	held := e.machine.Lease()
	c := e.config.Load()
	next := lease.Record{Boot: lease.BootOf(e.incarnation), SelfFence: c.Mastership.SelfFence == "reboot", Until: int64(c.Mastership.Lease)}
	switch {
	case held.Term != 0:
		next.Held, next.Term = true, uint64(held.Term)
		next.From, next.Until, next.KillAt = int64(held.From), int64(held.Until), lease.Forever
		if held.Until != election.Forever {
			next.KillAt = int64(held.Until) - int64(e.machine.KillMargin())/2
		}
	case e.serving:
		if last, err := e.ports.Lease.Last(); err == nil && last.Held && last.KillAt > int64(e.now) {
			last.KillAt, last.Until = int64(e.now), int64(e.now)
			e.ports.Lease.Write(last)
		}

		return
	}
	writeIfNew(e.ports.Lease, next)
}

// recordViceLease writes the lease of the vice.
func (e *electionPart) recordViceLease() {
	if e.ports.ViceLease == nil {
		return
	}
	next := lease.Record{Boot: lease.BootOf(e.incarnation)}
	if held := e.machine.ViceLease(); held.Term != 0 {
		next.Held, next.Term = true, uint64(held.Term)
		next.From, next.Until, next.KillAt = int64(held.From), int64(held.Until), int64(held.Until)
	}
	writeIfNew(e.ports.ViceLease, next)
}

func writeIfNew(record LeaseRecord, next lease.Record) {
	last, err := record.Last()
	last.Seq, last.PID = 0, 0
	if err != nil || last != next {
		record.Write(next)
	}
}

// recordActiveLease publishes the lease for CheckLease, before the disk and before any message that returns it.
func (e *electionPart) recordActiveLease() {
	held := e.machine.Lease()
	if last := e.agent.activeLease.Load(); last == nil || *last != held {
		e.agent.activeLease.Store(&held)
	}
}

// requireLease checks the lease against the clock right before an action that only a master may do. The machine receives
// the loss of the lease before the error, see prioritizeDecision.
func (e *electionPart) requireLease(masterOnly bool, what string) error {
	if masterOnly && !e.machine.MayAct(e.ports.LeaseClock()) {
		return fmt.Errorf("%s: the lease has run out", what)
	}

	return nil
}

// hasHeard reports whether a message of the node has arrived within the last lease.
func (e *electionPart) hasHeard(node levels.NodeID) bool {
	return slices.ContainsFunc(e.machine.View().Peers, func(peer election.PeerView) bool {
		return levels.NodeID(peer.Node) == node && peer.LastMessageAt != 0 &&
			time.Duration(e.ports.LeaseClock()-peer.LastMessageAt) < e.config.Load().Mastership.Lease
	})
}

// keepVoters adds the nodes of the active configuration that still vote.
func (e *electionPart) keepVoters(next config.Config) config.Config {
	return withVoters(next, *e.config.Load(), &election.State{Record: e.machine.View().Record})
}

// withVoters keeps unlisted nodes that still vote.
func withVoters(c, before config.Config, vote *election.State) config.Config {
	return c.WithVoters(before, func(node levels.NodeID) bool {
		return vote != nil && slices.ContainsFunc(vote.Record.Voters, func(v election.Voter) bool { return v.Node == election.NodeID(node) })
	})
}
