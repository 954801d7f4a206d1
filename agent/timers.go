package agent

import (
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/clusterops"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// timerTable lists all that the loop does at a time or after each batch, in the order in which it does so. The wake-ups follow
// from the same rows. Before a batch, a row runs only when its deadline has passed.
func (l *loop) timerTable() []timers.Timer {
	type instant = levels.Instant

	return []timers.Timer{
		{Kind: timers.NoBatch, Deadline: l.systemd.PingDeadline, Wake: l.systemd.PingWake, Run: l.pingWatchdog},
		{Deadline: l.resync.Deadline, Wake: l.resync.Wake, Run: l.startResync},
		{Deadline: l.disk.Deadline, Run: l.disk.Retry},
		{Deadline: l.disk.ProbeDeadline, Run: l.disk.Probe},
		{Deadline: l.shutdown.deadline, Run: l.shutdown.releaseInhibitorInTime},
		{Deadline: l.systemd.LineDeadline, Run: l.systemd.SendLine},
		{
			Kind: timers.NoBatch, Deadline: func() instant { return l.election.deadline(l.now) },
			Run: func(instant) { _ = l.stepElection(election.Ticked{}) },
		},
		{Deadline: l.role.deadline, Run: l.role.decideNoMaster},
		{Deadline: l.clusterOps.deadline, Run: func(now instant) { l.stepClusterOps(now, clusterops.Ticked{}) }},
		{Deadline: l.restart.deadline, Run: func(instant) { l.restart.grant() }},
		{Deadline: func() instant { return timers.If(l.wake != 0, l.wake) }, Run: func(instant) { l.push(levels.Ticked{}) }},
		// A renewal makes the status stale without a batch, so each pass must read this deadline. The batch then publishes.
		{Kind: timers.NoBatch, Deadline: l.publisher.Deadline, Wake: l.publisher.Wake, Run: func(instant) { l.eventful = true }},

		{Kind: timers.AfterBatch, Deadline: l.clusterOps.refreshDeadline, Run: l.refreshClusterState},
		{Kind: timers.AfterBatch, Run: l.startup.resumeClients},
		{Kind: timers.AfterBatch, Run: func(now instant) { l.disk.Compact(now, l.view.Run == nil && len(l.queue) == 0) }},
		{Kind: timers.AfterBatch, Deadline: l.leftovers.deadline, Run: l.leftovers.stop},
		{Kind: timers.AfterBatch, Deadline: l.files.deadline, Run: l.followFiles},
		{Kind: timers.AfterBatch, Run: l.yieldAtGate},
		{Kind: timers.AfterBatch, Deadline: l.pause.deadline, Run: l.pause.follow},
		{Kind: timers.AfterBatch, Run: l.updateElection},
		{Kind: timers.AfterBatch, Run: l.inSync.serve},
		{Kind: timers.AfterBatch, Deadline: l.holder.deadline, Run: l.holder.follow},
		{Kind: timers.AfterBatch, Run: func(instant) { l.sendRole() }}, // which a single node gives itself just then
		{Kind: timers.AfterBatch, Run: l.agreed.serve},
		{Kind: timers.AfterBatch, Deadline: l.agreed.firstWriteDeadline, Run: l.agreed.writeFirst},
		{Kind: timers.AfterBatch, Deadline: l.keys.deadline, Run: l.keys.follow},
		{Kind: timers.AfterBatch, Deadline: l.locks.deadline, Run: l.reconcileLock},
		{Kind: timers.AfterBatch, Deadline: l.presence.deadline, Run: l.recordPresence},
		{Kind: timers.AfterBatch, Deadline: l.replicas.deadline, Run: l.replicas.follow},
		{Kind: timers.AfterBatch, Run: l.gossip.rejoin},
		{Kind: timers.AfterBatch, Deadline: l.leave.deadline, Run: func(instant) { l.leave.endWhenFree() }},
		{Kind: timers.AfterBatch, Run: func(instant) { l.dropUnlisted() }},
		{Kind: timers.AfterBatch, Deadline: l.adoption.deadline, Run: l.adoption.follow},
		{Kind: timers.AfterBatch, Deadline: l.catchUp.deadline, Run: l.catchUp.follow},
		{Kind: timers.AfterBatch, Deadline: l.admission.deadline, Run: l.admission.follow},
		{Kind: timers.AfterBatch, Deadline: l.restart.plannedDeadline, Run: l.restart.beginPlanned},
		{Kind: timers.AfterBatch, Run: l.rollout.noteFailures},
		{Kind: timers.AfterBatch, Run: l.shutdown.follow},
		{Kind: timers.AfterBatch, Run: l.checks.follow},
		{Kind: timers.AfterBatch, Deadline: l.watchdog.deadline, Run: l.watchdog.follow},
		{Kind: timers.AfterBatch, Deadline: l.memberSync.deadline, Run: func(now instant) { l.memberSync.request(now, len(l.queue) > 0) }},
		{Kind: timers.AfterBatch, Deadline: l.fence.deadline, Run: l.fence.follow},
		{Kind: timers.AfterBatch, Deadline: l.successor.deadline, Run: l.successor.follow},
		{Kind: timers.AfterBatch, Deadline: l.alerts.deadline, Run: l.alerts.follow},
		{Kind: timers.AfterBatch, Run: l.nodeWatch.follow},
	}
}

// pingWatchdog tells systemd that the agent works, if the machine keeps its invariants.
func (l *loop) pingWatchdog(now levels.Instant) {
	if err := l.machine.Check(); err != nil {
		panic(err)
	}
	l.systemd.Ping(now)
}
