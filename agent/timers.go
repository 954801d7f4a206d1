package agent

import (
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// timerTable lists all that the loop does at a time or after each batch, in the order in which it does so. The wake-ups follow
// from the same rows. Before a batch, a row runs only when its deadline has passed.
func (l *loop) timerTable() []timers.Timer {
	type instant = levels.Instant
	table := []timers.Timer{
		{Kind: timers.NoBatch, Deadline: l.Systemd.PingDeadline, Wake: l.Systemd.PingWake, Run: l.pingWatchdog},
		{Deadline: l.Resync.Deadline, Wake: l.Resync.Wake, Run: l.startResync},
		{Deadline: l.Disk.Deadline, Run: l.Disk.Retry},
		{Deadline: l.Disk.ProbeDeadline, Run: l.Disk.Probe},
		{
			Kind: timers.NoBatch, Deadline: l.Disk.MeasureDeadline, Wake: l.Disk.MeasureWake,
			Run: func(now instant) { l.eventful = l.Disk.Measure(now) || l.eventful },
		},
		{Deadline: l.Systemd.LineDeadline, Run: l.Systemd.SendLine},
		{
			Kind: timers.NoBatch, Deadline: func() instant { return l.Election.Deadline(l.now) },
			Run: func(instant) { _ = l.stepElection(election.Ticked{}) },
		},
		{
			Deadline: func() instant { return timers.If(!l.Role.IsDecided(), l.Role.NoMasterAt()) },
			Run:      func(instant) { l.Role.DecideNoMaster(levels.Term(l.Election.Machine.Summary().Term)) },
		},
		{Deadline: func() instant { return timers.IfSet(l.wake) }, Run: func(instant) { l.Push(machine.Ticked{}) }},
		// A renewal makes the status stale without a batch, so each pass must read this deadline. The batch then publishes.
		{Kind: timers.NoBatch, Deadline: l.Publisher.Deadline, Wake: l.Publisher.Wake, Run: func(instant) { l.eventful = true }},

		{Kind: timers.AfterBatch, Run: l.reportReady},
		{Kind: timers.AfterBatch, Run: func(now instant) { l.Disk.Compact(now, l.View.Run == nil && len(l.Queue) == 0) }},
		{Kind: timers.AfterBatch, Deadline: l.Role.Deadline, Run: l.beforeFeatures},
	}
	for _, hooks := range l.Hooks {
		if hooks.Follow != nil {
			table = append(table, timers.Timer{Kind: timers.AfterBatch, Deadline: hooks.Deadline, Run: hooks.Follow})
		}
	}

	return append(table,
		timers.Timer{Kind: timers.AfterBatch, Run: l.afterFeatures},
		timers.Timer{Kind: timers.AfterBatch, Deadline: l.Register.Deadline, Run: l.Register.Follow},
		timers.Timer{Kind: timers.AfterBatch, Deadline: l.Restart.Deadline, Run: l.Restart.Follow},
	)
}

// beforeFeatures brings the election up to date, so that the features see what the batch has caused there.
func (l *loop) beforeFeatures(levels.Instant) {
	l.Role.StopLeftovers()
	l.Role.TellElection()
	l.sendRoleHolders()
}

// afterFeatures acts on the holds that the features have now.
func (l *loop) afterFeatures(levels.Instant) {
	l.Role.Yield()
	l.Role.SendReadiness()
	l.Role.Send()
	l.publishState()
	l.restartIfOutOfFiles()
}

// restartIfOutOfFiles replaces a process that could neither start a unit nor hand over. Any group may notice that, but only the end of the
// default group ends the process.
func (l *loop) restartIfOutOfFiles() {
	if l.Disk.IsOutOfFiles() && !l.Family.IsOutOfFiles.Swap(true) {
		l.Family.Cluster.Wake()
	}
	if l.Group == "" && l.Family.IsOutOfFiles.Load() && !l.Restart.IsPlanned() {
		l.Restart.Plan("because it can open no more files")
	}
}

// pingWatchdog tells systemd that the agent works, if the machine keeps its invariants.
func (l *loop) pingWatchdog(now levels.Instant) {
	if err := l.Levels.Check(); err != nil {
		panic(err)
	}
	l.Systemd.Ping(now)
}
