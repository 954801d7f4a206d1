package agent

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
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
		ViceLease: l.election.savedLease(l.ports.ViceLease), Readiness: l.currentReadiness(),
		NewVoter: election.VoterID(rand.Uint64() | 1), NewCluster: election.ClusterID(rand.Uint64() | 1),
	}
	if held.Term != 0 && !l.gossip.left && (l.startup.restored || c.ClusterOfOne()) { // else the services start again, in a term of their own
		options.Lease, options.Vice = held, election.NodeID(l.view.Vice)
		run := l.machine.Save().Run
		options.DemoteStarted = own && run != nil && run.LostLease // a planned demote needs renewals until its end
	}
	l.election.start(options)
	l.role.awaitMaster(c.Mastership.Lease * 3 / 2)
	l.gossip.serve()
	_ = l.stepElection(election.Ticked{})

	return nil
}

// stepElection steps the election and performs its actions: first the lease record and the kill, which must not wait for
// the disk, then the disk, then the messages, so that every message is true when it is read.
func (l *loop) stepElection(event election.Event) error {
	result := l.election.advance(event)
	l.eventful = l.eventful || result.Err != nil || result.Persist != nil
	for _, action := range result.Actions {
		if kill, ok := action.(election.KillMembers); ok {
			l.roleFiles.revoke(kill.Term)
			l.units.killMembers(kill)
		}
	}
	saved := l.disk.SaveVote(result.Persist, l.config.Load().ClusterOfOne())
	for _, action := range result.Actions {
		l.performElection(action, saved)
	}
	if !saved {
		return errors.Join(result.Err, l.stepElection(election.PersistFailed{})) // which never persists
	}

	return result.Err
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
		l.role.noteProgress(action)
	case election.KillMembers: // stepElection has performed it
	case election.RestartGranted:
		l.restart.grant()
		if l.election.hasLease() { // else there is no role to keep
			l.journal.Log(journal.RestartGranted, "until", untilText(action.Until))
		}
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
	serving := view.Role == levels.RoleMaster || l.role.decision.Role == levels.RoleMaster || l.leftovers.remain()
	if !becomesMaster && (serving != l.election.serving || serving != l.election.machine.Serving()) {
		l.election.sendServing(serving)
	}
	if !serving {
		l.problems.Clear(callKill) // its units have stopped after all
	}
	l.restart.followStopRequest()
	l.election.sendVice(l.machine.MayRunUnitsOf(levels.RoleVice))
	l.gossip.sendRoleHolders(view)
	l.publishState(view)
}

func (l *loop) updateReadiness() {
	l.election.sendReadiness(election.ReadinessChanged{
		Readiness: l.currentReadiness(), Yielding: isGivingUpRole(l.view) || l.leftovers.elsewhere != "",
		Leaving: l.leave.pending != nil && !l.leave.pending.KeepVoting,
	})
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

// currentReadiness reports to the election whether this node can take a role.
func (l *loop) currentReadiness() election.Readiness {
	return election.Readiness{
		Qualified: isElectable(l.view) && l.activation.mayTakeRole(),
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

// untilText is an instant of the lease clock as text.
func untilText(until election.Instant) string {
	if until == election.Forever {
		return "no end"
	}

	return strconv.FormatInt(int64(until), 10)
}

// isElectable reports whether the cluster may give this node a role: it is qualified, its last promote succeeded, no
// held run delays the next one, and it is not giving up its role.
func isElectable(view *levels.View) bool {
	if view.State.HasLeft() || isGivingUpRole(view) && view.Role != levels.RoleVice {
		return false
	}

	return view.Qualified && view.Barred == nil && !hasHeldRun(view)
}

// hasHeldRun reports whether a held run delays a promote.
func hasHeldRun(view *levels.View) bool {
	run := view.Run

	return run != nil && run.Phase == levels.PhaseHeld && run.Sequence != levels.Promote && run.Sequence.Outranks(levels.Promote)
}

// isGivingUpRole reports whether an operation is about to take the role away. A vice keeps its role until its demote
// has ended, so that there is never a second one.
func isGivingUpRole(view *levels.View) bool {
	for _, operation := range view.Operations {
		if operation.Result == levels.ResultRunning &&
			(operation.Kind == levels.OperationShutdown || operation.Kind == levels.OperationDisqualify) {
			return true
		}
	}

	return false
}
