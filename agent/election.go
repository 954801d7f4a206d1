package agent

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// startElection creates the machine of the election, with the saved state of this boot, and connects to the other
// nodes.
func (l *loop) startElection(c config.Config, vote *election.State) error {
	l.disk.NoteVote(vote)
	if err := l.gossip.connect(c); err != nil {
		return fmt.Errorf("start the agent: %w", err)
	}
	now := l.ports.LeaseClock()
	own := l.startup.restored && l.view.Role == levels.RoleMaster
	held := l.election.previousLease(vote, l.startup.restored)
	l.leftovers.restore(vote, held, l.startup.restored)
	l.gossip.restore(held.Term == 0 || c.ClusterOfOne()) // a node with leftovers leaves after their end
	options := election.Options{
		Config: c.Election(), State: vote, MinTerm: election.Term(max(l.disk.Durable().Term, l.view.Term)),
		Serving: own || l.leftovers.remain() && (vote != nil || held.Term != 0), Left: l.gossip.left,
		Now: now, FirstRound: election.Round(now), FirstSerial: uint64(max(0, time.Now().UnixNano())),
		ViceLease: l.election.savedLease(l.ports.ViceLease), Readiness: l.currentReadiness(), SavesInBackground: true,
		FenceRight: l.election.savedLease(l.ports.FenceRight),
		NewVoter:   election.VoterID(rand.Uint64() | 1), NewCluster: election.ClusterID(rand.Uint64() | 1), Decode: agreed.DecodeClauses,
		Boot: lease.BootOf(l.incarnation),
	}
	if held.Term != 0 && !l.gossip.left && (l.startup.restored || c.ClusterOfOne()) { // else the services start again, in a term of their own
		options.Lease, options.Vice = held, election.NodeID(l.view.Vice)
		run := l.machine.Save().Run
		options.DemoteStarted = own && run != nil && run.LostLease // a planned demote needs renewals until its end
	}
	l.election.start(options)
	l.role.awaitMaster(c.Mastership.Lease * 3 / 2)
	l.gossip.serve()
	l.election.sendProgress(progressOf(l.view)) // or the first renewal of a restarted master would say that it is not ready
	_ = l.stepElection(election.Ticked{})

	return nil
}

// stepElection steps the election and performs its actions, the lease record and the kill first. The vote is saved in the background;
// the machine keeps back the messages that depend on it.
func (l *loop) stepElection(event election.Event) error {
	if l.merge.ignores(event) {
		return nil
	}
	result := l.election.advance(event)
	l.eventful = l.eventful || result.Err != nil || len(l.agreed.waiting) > 0 || l.inSync.isWaiting()
	for _, action := range result.Actions {
		if kill, ok := action.(election.KillMembers); ok {
			l.roleFiles.revoke(kill.Term)
			l.units.killMembers(kill)
		}
	}
	if result.Persist != nil {
		l.disk.SaveVote(result.Persist, func(err error) {
			if err != nil {
				_ = l.stepElection(election.PersistFailed{})
			} else {
				_ = l.stepElection(election.Persisted{})
			}
		})
	}
	for _, action := range result.Actions {
		l.performElection(action)
	}
	if _, isForget := event.(election.ForgetRequested); isForget && result.Err == nil {
		l.forgetTerms()
	}
	l.eventful = l.health.noteEvent(event) || l.eventful
	l.eventful = l.holder.noteEvent(event, result.Err) || l.eventful

	return result.Err
}

func (l *loop) performElection(action election.Action) {
	switch action := action.(type) {
	case election.Send:
		l.eventful = l.health.noteSent(&action.Message) || l.eventful
		l.gossip.peers.Send(action.Message)

		return
	case election.RoleDecided:
		l.applyRoleDecision(action)
	case election.MasterProgressed:
		l.role.noteProgress(action)
	case election.KillMembers: // stepElection has performed it
	case election.RestartGranted:
		l.restart.grant()
		if l.election.hasLease() { // else there is no role to keep
			until := "no end"
			if action.Until != election.Forever {
				until = strconv.FormatInt(int64(action.Until), 10)
			}
			l.journal.Log(journal.RestartGranted, "until", until)
		}
	case election.FetchValue:
		l.agreed.fetch(levels.NodeID(action.From))
	case election.ValueCommitted:
		l.agreed.commit()
	case election.Log:
		l.journal.Log(journal.Election, "topic", action.Topic, "text", action.Text)
	}
	l.eventful = true
}

// updateElection sends the election what has changed on this node.
func (l *loop) updateElection(levels.Instant) {
	l.updateReadiness()
	l.election.sendLeft(slices.Sorted(maps.Keys(l.gossip.leftAt)))
	view := l.view
	l.election.sendProgress(progressOf(view))
	// An event in the queue can still make this node master, by an older decision.
	becomesMaster := len(l.queue) > 0 || !l.role.followsElection && l.role.decision.Role == levels.RoleMaster
	serving := view.Role == levels.RoleMaster || l.role.decision.Role == levels.RoleMaster || l.leftovers.remain() || l.holder.mayBeMounted()
	if !becomesMaster && (serving != l.election.serving || serving != l.election.machine.Serving()) {
		l.election.sendServing(serving)
	}
	if !serving {
		l.problems.Clear(callKill) // its units have stopped after all
	}
	l.restart.followStopRequest()
	l.election.sendVice(l.machine.MayRunUnitsOf(levels.RoleVice))
	l.gossip.sendRoleHolders(view)
	l.observePeers()
	l.publishState(view)
}

func (l *loop) updateReadiness() {
	l.election.sendReadiness(election.ReadinessChanged{
		Readiness: l.currentReadiness(), Yielding: isGivingUpRole(l.view) || l.leftovers.elsewhere != "",
		Leaving: l.leave.pending != nil && !l.leave.pending.KeepVoting,
	})
}

// progressOf is the progress of init that the election publishes. A node that is elected during init starts again at
// 0, since a master has other levels. During the promote of a master, Reached is the level of that run; the gate of
// the other nodes ignores it after Complete.
func progressOf(view *levels.View) election.Progress {
	isMaster, isUp := view.Role == levels.RoleMaster, view.State == levels.StateUp
	if !isMaster && !isUp {
		return election.Progress{}
	}
	if level, isPromoting := view.PromotedLevel(); isPromoting && isUp {
		return election.Progress{Reached: int16(level), Started: true, Complete: true}
	}

	return election.Progress{Reached: int16(view.Reached), Started: view.ReachedAny, Complete: isUp, Ready: isMaster && view.MasterReady}
}

// currentReadiness reports to the election whether this node can take a role.
func (l *loop) currentReadiness() election.Readiness {
	return election.Readiness{
		Qualified: isElectable(l.view) && l.activation.mayTakeRole() && !l.locks.isForgotten() && l.disk.CanSaveVote(),
		Up:        l.view.State == levels.StateUp || l.view.State == levels.StateShuttingDown, // the vice stays one until it is demoted
		Faults:    uint8(min(len(l.view.Faults), math.MaxUint8)),
	}
}

// publishState publishes the gossip state if it has changed.
func (l *loop) publishState(view *levels.View) {
	c, problem := l.config.Load(), l.localProblem(view)
	state := levels.GossipState{
		Node: view.Node, State: view.State, Role: view.Role, Term: view.Term, Reached: view.Reached, InitStarted: view.ReachedAny,
		Qualified: view.Qualified, ConfigHash: c.Hash, Fingerprint: c.Fingerprint, Version: l.agent.options.Version, Incarnation: l.incarnation,
		RunningLevel: runningLevel(view), Problem: problem.Text, ProblemKind: problem.Kind, InBackoff: view.Barred != nil,
		StillServing: len(l.leftovers.running) > 0, Faults: levels.PackFaults(view.Faults), Standing: view.Recovery.Standing,
		Membership: l.merge.membership(view),
	}
	l.clusterOps.publishedOperation(&state, view)
	l.gossip.publish(state)
}

// releaseRole gives the role back after its last service has stopped.
func (l *loop) releaseRole(to levels.NodeID) {
	if l.units.leftToSystemd && !l.config.Load().ClusterOfOne() && l.election.hasLease() {
		l.leftovers.awaitSystemd()

		return
	}
	if l.leftovers.remain() {
		l.leftovers.deferRelease(to)

		return
	}
	if l.view.Role != levels.RoleMaster {
		l.election.sendServing(false)
	}
	err := l.stepElection(election.ReleaseRequested{To: election.NodeID(to)})
	l.push(levels.RoleReleased{Err: errorText(err)})
}

// continueRelease answers a release that has waited for an attempt to stop the leftovers.
func (l *loop) continueRelease(to levels.NodeID) {
	l.sendRole() // a decision that has waited for the result precedes the response
	if l.leftovers.remain() {
		l.leftovers.refuseRelease(to)
	} else {
		l.releaseRole(to)
	}
}

// isElectable reports whether the cluster may give this node a role: it is qualified, its last promote succeeded, no
// held run delays the next one, and it is not giving up its role.
func isElectable(view *levels.View) bool {
	if view.State.HasLeft() || isGivingUpRole(view) && view.Role != levels.RoleVice {
		return false
	}
	run := view.Run
	delaysPromote := run != nil && run.Phase == levels.PhaseHeld && run.Sequence != levels.Promote && run.Sequence.Outranks(levels.Promote)

	return view.Qualified && view.Barred == nil && !delaysPromote
}

// isGivingUpRole reports whether an operation is about to take the role away. A vice keeps its role until its demote
// has ended, so that there is never a second one.
func isGivingUpRole(view *levels.View) bool {
	return slices.ContainsFunc(view.Operations, func(o levels.OperationView) bool {
		return isRunning(o) && (o.Kind == levels.OperationShutdown || o.Kind == levels.OperationDisqualify)
	})
}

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
	e.recordFenceRight()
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

func (e *electionPart) sendProgress(progress election.Progress) {
	if progress != e.sentProgress {
		e.sentProgress = progress
		_ = e.step(election.ProgressChanged{Progress: progress})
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
