package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// electionPart steps the machine of the election and remembers what it was sent last.
type electionPart struct {
	*common

	// now is the newest reading of leaseClock.
	now election.Instant

	machine *election.Machine
	// deadline is the time of the machine's next step.
	deadline election.Instant
	// The fields sent… hold the newest events of their kind.
	sentReadiness election.ReadinessChanged
	sentLeft      []levels.NodeID
	sentProgress  election.Progress
	// serving reports that units of the mastership may run here, vice that units of the vice may.
	serving, vice bool
}

// startElection creates the machine of the election, with the saved state of this boot, and connects to the other
// nodes.
func (l *loop) startElection(c config.Config, vote *election.State) error {
	if vote != nil {
		l.disk.durable.Term = max(l.disk.durable.Term, levels.Term(vote.Term))
	}
	l.gossip.peers, l.gossip.leftAt = noPeers{}, map[levels.NodeID]election.Instant{}
	if !c.ClusterOfOne() {
		peers, err := l.ports.NewPeers(c)
		if err != nil {
			return fmt.Errorf("start the agent: %w", err)
		}
		l.gossip.peers = peers
		l.agent.sharedPeers.Store(&l.gossip.peers)
	}
	now := l.ports.LeaseClock()
	own := l.startup.restored && l.view.Role == levels.RoleMaster
	held := l.previousLease(c, vote)
	l.restoreLeftovers(vote, held, own)
	options := election.Options{
		Config: c.Election(), State: vote, MinTerm: election.Term(max(l.disk.durable.Term, l.view.Term)),
		Serving: own || l.leftovers.remain() && (vote != nil || held.Term != 0), Now: now, FirstRound: election.Round(now), FirstSerial: uint64(max(0, time.Now().UnixNano())), Left: l.gossip.left,
		ViceLease: l.savedLease(l.ports.ViceLease),
		Readiness: l.currentReadiness(), NewVoter: election.VoterID(rand.Uint64() | 1), NewCluster: election.ClusterID(rand.Uint64() | 1),
	}
	if held.Term != 0 && !l.gossip.left && (l.startup.restored || c.ClusterOfOne()) { // else the services start again, in a term of their own
		options.Lease, options.Vice = held, election.NodeID(l.view.Vice)
		run := l.machine.Save().Run
		options.DemoteStarted = own && run != nil && run.LostLease // a planned demote needs renewals until its end
	}
	l.election.sentReadiness.Readiness, l.election.serving = options.Readiness, options.Serving || options.Lease.Term != 0
	l.election.machine = election.New(options)
	l.role.noMasterAt = l.ports.Clock().Add(c.Mastership.Lease * 3 / 2)
	l.gossip.serve()
	_ = l.stepElection(election.Ticked{})

	return nil
}

// restoreLeftovers determines what a new agent must ask systemd about. own means that the saved state is that of a master.
func (l *loop) restoreLeftovers(vote *election.State, held election.Lease, own bool) {
	c := l.config.Load()
	mayHaveLed := vote == nil || vote.MayHaveLed(election.NodeID(c.Levels.Node))
	l.leftovers.unknown = !own && !c.ClusterOfOne() && (held.Term != 0 || !l.startup.restored && mayHaveLed)
	l.leftovers.interrupted = own && !l.view.MasterReady
	l.leftovers.firstStart = l.leftovers.unknown && vote == nil && held.Term == 0
	l.gossip.left = l.gossip.left && (held.Term == 0 || c.ClusterOfOne()) // a node with leftovers leaves after their end
}

// withVoters keeps unlisted nodes that still vote.
func withVoters(c, before config.Config, vote *election.State) config.Config {
	return c.WithVoters(before, func(node levels.NodeID) bool {
		return vote != nil && slices.ContainsFunc(vote.Record.Voters, func(v election.Voter) bool { return v.Node == election.NodeID(node) })
	})
}

// previousLease is the lease of an earlier process of the agent in this boot.
func (l *loop) previousLease(c config.Config, vote *election.State) election.Lease {
	alone := c.ClusterOfOne() && (vote == nil || len(vote.Record.Voters) < 2) // others may have elected a master since
	switch {
	case alone && l.startup.restored && l.view.Master == c.Levels.Node:
		return election.Lease{Term: election.Term(l.view.Term), Until: election.Forever}
	case alone, l.ports.Lease == nil:
		return election.Lease{}
	}

	return l.savedLease(l.ports.Lease)
}

// savedLease is the lease that a record of this boot contains, or zero.
func (l *loop) savedLease(from LeaseRecord) election.Lease {
	if from == nil {
		return election.Lease{}
	}
	record, err := from.Last()
	switch {
	case errors.Is(err, lease.ErrNone):
	case err != nil:
		l.journal.Log(journal.StateDamaged, "file", "the lease record", "error", err.Error())
	case record.Held && record.Boot == lease.BootOf(l.incarnation):
		return election.Lease{Term: election.Term(record.Term), From: election.Instant(record.From), Until: election.Instant(record.Until)}
	}

	return election.Lease{}
}

// readClock returns the present time of the election.
func (e *electionPart) readClock() election.Instant {
	e.now = e.ports.LeaseClock()

	return e.now
}

// due converts the election's deadline to the other clock, which shows now at e.now. The clocks differ in speed, so the
// timer may be a tenth early or late.
func (e *electionPart) due(now levels.Instant) levels.Instant { return now.Add(e.deadline.Sub(e.now)) }

// stepElection steps the election and performs its actions: first the lease record and the kill, which must not wait for
// the disk, then the disk, then the messages, so that every message is true when it is read.
func (l *loop) stepElection(event election.Event) error {
	result := l.election.machine.Step(l.election.readClock(), event)
	l.election.deadline = result.Wake
	l.eventful = l.eventful || result.Err != nil || result.Persist != nil
	l.election.recordLease()
	l.election.recordViceLease()
	l.election.recordLeaseInForce()
	for _, action := range result.Actions {
		if kill, ok := action.(election.KillMembers); ok {
			l.roleFiles.revoke(kill.Term)
			l.units.killMembers(kill)
		}
	}
	saved := l.disk.saveVote(result.Persist)
	for _, action := range result.Actions {
		l.performElection(action, saved)
	}
	if !saved {
		return errors.Join(result.Err, l.stepElection(election.PersistFailed{})) // which never persists
	}

	return result.Err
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

// recordLeaseInForce publishes the lease for CheckLease, before the disk and before any message that returns it.
func (e *electionPart) recordLeaseInForce() {
	held := e.machine.Lease()
	if last := e.agent.leaseInForce.Load(); last == nil || *last != held {
		e.agent.leaseInForce.Store(&held)
	}
}

// performElection performs one action of the election.
func (l *loop) performElection(action election.Action, saved bool) {
	switch action := action.(type) {
	case election.Send:
		if saved {
			l.gossip.peers.Send(action.Message)
		}

		return
	case election.RoleDecided:
		l.applyRoleDecision(action)
	case election.MasterProgressed:
		l.role.masterProgress = levels.MasterProgress{
			Master: levels.NodeID(action.Master), Term: levels.Term(action.Term), Started: action.Progress.Started,
			Reached: levels.Level(action.Progress.Reached), Complete: action.Progress.Complete,
			Ready: action.Progress.Ready,
		}
		if l.role.followsElection {
			l.push(l.role.masterProgress)
		}
	case election.KillMembers: // stepElection has performed it
	case election.RestartGranted:
		l.restart.granted = true
		if l.election.machine.Lease().Term != 0 { // else there is no role to keep
			l.journal.Log(journal.RestartGranted, "until", untilText(action.Until))
		}
	case election.Log:
		l.journal.Log(journal.Election, "topic", action.Topic, "text", action.Text)
	}
	l.eventful = true
}

// updateElection sends the election what has changed on this node.
func (l *loop) updateElection() {
	l.updateReadiness()
	if left := slices.Sorted(maps.Keys(l.gossip.leftAt)); !slices.Equal(left, l.election.sentLeft) {
		l.election.sentLeft = left
		event := election.NodesLeft{}
		for _, node := range left {
			event.Nodes = append(event.Nodes, election.NodeID(node))
		}
		_ = l.stepElection(event)
	}
	view := l.view
	if progress := progressOf(view); progress != l.election.sentProgress {
		l.election.sentProgress = progress
		_ = l.stepElection(election.ProgressChanged{Progress: progress})
	}
	// An event in the queue can still make this node master, by an older decision.
	becomesMaster := len(l.queue) > 0 || !l.role.followsElection && l.role.decision.Role == levels.RoleMaster
	serving := view.Role == levels.RoleMaster || l.role.decision.Role == levels.RoleMaster || l.leftovers.remain()
	if !becomesMaster && (serving != l.election.serving || serving != l.election.machine.Serving()) {
		l.updateServing(serving)
	}
	if !serving {
		l.problems.Clear(callKill) // its units have stopped after all
	}
	l.followStopRequest()
	if vice := l.machine.MayRunUnitsOf(levels.RoleVice); vice != l.election.vice {
		l.election.vice = vice
		if !vice {
			_ = l.stepElection(election.ViceStopped{})
		}
	}
	l.gossip.sendRoleHolders(view)
	l.publishState(view)
}

func (l *loop) updateReadiness() {
	event := election.ReadinessChanged{
		Readiness: l.currentReadiness(), Yielding: isGivingUpRole(l.view) || l.leftovers.elsewhere != "",
		Leaving: l.leave.pending != nil && !l.leave.pending.KeepVoting,
	}
	if event != l.election.sentReadiness {
		l.election.sentReadiness = event
		_ = l.stepElection(event)
	}
}

// progressOf is the progress of init that the election publishes. A node that is elected during init starts again at
// 0, since a master has other levels.
func progressOf(view *levels.View) election.Progress {
	switch {
	case view.Role == levels.RoleMaster:
		return election.Progress{
			Reached: int16(view.Reached), Started: view.ReachedAny, Complete: view.State == levels.StateUp, Ready: view.MasterReady,
		}
	case view.State == levels.StateUp:
		return election.Progress{Reached: int16(view.Reached), Started: view.ReachedAny, Complete: true}
	default:
		return election.Progress{}
	}
}

func (l *loop) updateServing(serving bool) {
	l.election.serving = serving
	_ = l.stepElection(election.ServingChanged{Serving: serving})
}

// currentReadiness reports to the election whether this node can take a role.
func (l *loop) currentReadiness() election.Readiness {
	return election.Readiness{
		Qualified: isElectable(l.view) && l.mayTakeRole(),
		Up:        l.view.State == levels.StateUp || l.view.State == levels.StateShuttingDown, // the vice stays one until it is demoted
	}
}

// publishState publishes the gossip state if it has changed.
func (l *loop) publishState(view *levels.View) {
	c, problem := l.config.Load(), l.localProblem(view)
	state := levels.GossipState{
		Node: view.Node, State: view.State, Role: view.Role, Term: view.Term, Reached: view.Reached, InitStarted: view.ReachedAny,
		Qualified: view.Qualified, ConfigHash: c.Hash, Fingerprint: c.Fingerprint, Version: l.agent.options.Version, Incarnation: l.incarnation,
		RunningLevel: runningLevel(view), Problem: problem.Text, ProblemKind: problem.Kind, InBackoff: view.Barred != nil,
		StillServing: len(l.leftovers.running) > 0,
	}
	l.clusterOps.publishedOperation(&state, view)
	if state != l.gossip.published {
		l.gossip.published = state
		l.gossip.peers.PublishState(state)
	}
}

// releaseRole gives the role back after its last service has stopped.
func (l *loop) releaseRole(to levels.NodeID) {
	if l.units.leftToSystemd && !l.config.Load().ClusterOfOne() && l.election.machine.Lease().Term != 0 {
		l.awaitSystemd()

		return
	}
	if l.leftovers.remain() {
		l.leftovers.release = &to // handleLeftovers continues

		return
	}
	if l.view.Role != levels.RoleMaster {
		l.updateServing(false)
	}
	err := l.stepElection(election.ReleaseRequested{To: election.NodeID(to)})
	l.push(levels.RoleReleased{Err: errorText(err)})
}

// untilText is an instant of the lease clock as text.
func untilText(until election.Instant) string {
	if until == election.Forever {
		return "no end"
	}

	return strconv.FormatInt(int64(until), 10)
}

// noPeers implements Peers in a cluster of one.
type noPeers struct{}

func (noPeers) Run(ctx context.Context) error {
	<-ctx.Done()

	return nil
}
func (noPeers) Send(election.Message)              {}
func (noPeers) Received() <-chan election.Message  { return nil }
func (noPeers) PublishState(levels.GossipState)    {}
func (noPeers) GossipStates() []levels.GossipState { return nil }
func (noPeers) Changed() <-chan struct{}           { return nil }
func (noPeers) Problems() []string                 { return nil }
func (noPeers) Call(context.Context, levels.NodeID, []byte) ([]byte, error) {
	return nil, levels.ErrNoSuchNode
}

func (noPeers) Requests(ctx context.Context) (PeerRequest, error) {
	<-ctx.Done()

	return PeerRequest{}, context.Cause(ctx)
}

func (noPeers) Keys(context.Context, levels.KeyRequest) ([]levels.KeyView, error) {
	return nil, errNoCluster()
}
func (noPeers) Reconfigure(config.Config) error { return nil }
func (noPeers) Leave(context.Context) error     { return nil }
func (noPeers) Join(context.Context) error      { return nil }
