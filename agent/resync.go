package agent

import (
	"context"
	"slices"
	"sync"

	"github.com/cssc-ha/cssc/agent/internal/features/groups"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// startResync reads the state of systemd in a task, one at a time, together with what the features want to know. Signals are only hints:
// a lost one can delay the agent, but not mislead it.
func (l *loop) startResync(levels.Instant) {
	if !l.Resync.Begin() {
		return
	}
	c := l.Config()
	known := l.Units.Members
	query := &resync.Query{IsFirst: !l.Startup.AcceptsRequests, Tasks: l.Units.Begun, Marker: activeconfig.Marker(c)}
	query.Expected, query.Observed = l.expected()
	query.Skipped = l.Levels.SkippedUnits()
	query.Started = l.Levels.StartedInRun()
	if changes := l.Levels.PrimaryChanges(); changes != l.primaryChanges { // a client may exit whenever it loses its server
		l.primaryChanges = changes
		l.Units.Port.ForgetExits(l.Levels.MembersWithoutPrimaries())
	}
	query.Clients.Units = l.Resync.Clients()
	var shares []host.Resync
	if query.IsFirst {
		shares = append(shares, l.findClients())
	}
	for i := range l.Hooks {
		if join := l.Hooks[i].Resync; join != nil {
			shares = append(shares, join(query))
		}
	}
	found := resyncResult{Query: query, shares: shares, emptyTarget: l.Units.LastEmptyTarget, wasSyncing: l.View.Syncing}
	if found.wasSyncing {
		found.synced = l.Levels.SyncedUnits()
	}
	limit := query.Limit(c, known)
	l.Tasks.Run(limit, func(ctx context.Context) tasks.Result {
		var beside sync.WaitGroup
		for _, share := range shares {
			if share.Beside != nil {
				beside.Go(func() { share.Beside(ctx) })
			}
		}
		tasks.WaitFor(ctx, found.emptyTarget)
		query.Run(ctx, l.ports.Units, c, limit)
		if query.Err == nil && !resync.SameMembers(query.Members, known) {
			found.mustReload, found.recordErr = l.ports.RoleFiles.RecordGenerated()
		}
		query.AskGuard(l.ports.RoleFiles)
		for _, share := range shares {
			if share.After != nil {
				share.After(ctx)
			}
		}
		beside.Wait()

		return func() { l.applyResync(found) }
	})
}

// expected returns the targets and the units that should be active now.
func (l *loop) expected() ([]levels.Target, []string) {
	switch {
	case l.View.Run != nil: // it may be stalled
		return nil, l.Levels.ObservedUnits()
	case l.View.State == levels.StateUp:
		return l.Levels.StartedTargets(), l.Levels.ObservedUnits()
	default:
		return nil, nil
	}
}

// clientUnits returns the units with callbacks whose state the levels need, and may believe now.
func (l *loop) clientUnits() []string {
	if l.Role.MayBeEndingUnits() {
		return nil
	}

	return l.Levels.ClientUnits()
}

type resyncResult struct {
	*resync.Query

	shares []host.Resync
	// emptyTarget is the newest task on an empty target that had begun before the query. The query waits for it.
	emptyTarget chan struct{}
	// wasSyncing reports that the query began during a sync, which may have started a lost target since, or one of synced.
	wasSyncing bool
	synced     []string
	// mustReload and recordErr are the results of RoleFiles.RecordGenerated.
	mustReload bool
	recordErr  error
}

// findClients removes the registrations of clients that have vanished while no agent ran. Then the loop accepts requests.
func (l *loop) findClients() host.Resync {
	var alive map[levels.ClientID]bool
	var err error
	clients := lists.Filter(l.Levels.Clients(), func(client levels.ClientID) bool { return client != groups.Client })

	return host.Resync{Beside: func(ctx context.Context) {
		if len(clients) > 0 {
			alive, err = l.ports.Bus.Alive(ctx, clients)
		}
	}, Apply: func() {
		l.Startup.AcceptsRequests = true
		if err != nil {
			l.Push(machine.BusLost{})

			return
		}
		for _, client := range clients {
			if !alive[client] {
				l.Push(machine.ClientVanished{Client: client, WasUnwatched: true})
			}
		}
	}}
}

// applyResync compares the result with the known state. Without the members nothing may begin.
func (l *loop) applyResync(found resyncResult) {
	pause := resync.IdleInterval
	unobserved := len(found.Observed) == 0 && l.View.State == levels.StateUp && len(l.Levels.ObservedUnits()) > 0 // a run has ended since
	if l.View.Run != nil || l.View.Syncing || unobserved || found.Err != nil {
		pause = resync.BusyInterval
	}
	l.Resync.Reset(pause)
	l.Problems.Check("units", levels.ProblemSystemdFailed, problems.Wrap(found.Err, "systemd cannot be asked"))
	if found.Err == nil {
		l.applyMembers(found)
	}
	for _, share := range found.shares {
		if share.Apply != nil {
			share.Apply()
		}
	}
	if found.Err != nil {
		return
	}
	l.applyEnded(found)
	l.applyClients(found)
	l.Problems.Check("generated members", levels.ProblemStateUnwritable, found.recordErr)
	l.Role.CheckFiles(found.mustReload)
	if l.Startup.MustResume() {
		l.Startup.IsResumed = true
		l.Push(machine.Resumed{})
	}
}

func (l *loop) applyMembers(found resyncResult) {
	if known := l.Units.Members; known == nil || !resync.SameMembers(found.Members, known) || !slices.Equal(found.Missing, l.Units.Missing) {
		found.HasChangedMembers = known != nil
		l.Push(machine.MembersObserved{Members: found.Members, Missing: found.Missing})
		l.Units.SetMembers(found.Members, found.Missing)
	}
	for _, target := range found.Lost {
		isOutdated := l.Startup.MustResume() || found.emptyTarget != l.Units.LastEmptyTarget // Resumed starts them
		if isOutdated && l.Units.IsEmptyPlainTarget(target) || found.wasSyncing || found.Tasks != l.Units.Begun {
			l.Resync.Within(resync.BusyInterval)
		} else if !slices.Contains(l.View.LostTargets, target) {
			l.Push(machine.TargetLost{Target: target})
		}
	}
}

// applyEnded passes on which members have ended, if that has changed. It queries again if a task on units has begun
// since, because the result may be outdated.
func (l *loop) applyEnded(found resyncResult) {
	found.Ended = l.Units.WithoutScripts(found.Ended)
	l.stops.Recall(found.Ended)
	switch {
	case len(found.Observed) == 0:
		l.stops = l.stops.Note(found.EndedInRun)
	case l.View.Role == levels.RoleMaster && l.Role.Decision().Lost: // the guard may have killed them
	case found.Tasks != l.Units.Begun:
		l.Resync.Request()
	default:
		l.stops = nil
		if !sameEnded(found.Ended, l.View.EndedMembers, found.synced) || len(found.Running) > 0 {
			l.Push(machine.MembersEnded{Members: found.Ended, DuringSync: found.wasSyncing, Synced: found.synced, Running: found.Running})
		}
	}
}

func (l *loop) applyClients(found resyncResult) {
	switch {
	case len(found.Clients.Units) == 0, l.Role.MayBeEndingUnits():
	case found.Tasks != l.Units.Begun:
		l.Resync.Request()
	default:
		found.Clients.WasGuardFirst = l.Role.WasGuardFirst()
		l.Push(found.Clients)
	}
	if l.Levels.HasClosedClients() {
		l.Resync.Within(resync.BusyInterval)
	}
}

// sameEnded compares the ended units with those of the view, which lists a unit once for each target. The ignored ones do not count.
func sameEnded(ended []levels.Member, shown []levels.MemberView, ignored []string) bool {
	ended = lists.Filter(ended, func(member levels.Member) bool { return !slices.Contains(ignored, member.Unit) })
	var known []levels.Member
	for _, member := range shown {
		now := levels.Member{Unit: member.Unit, Outcome: member.Outcome, Reason: member.Reason}
		if member.Component == "" && !slices.Contains(ignored, member.Unit) {
			known = lists.AppendNew(known, now)
		}
	}

	return len(known) == len(ended) && !slices.ContainsFunc(ended, func(member levels.Member) bool {
		member.StartedAt = 0
		member.HasExitedAtOnce = false
		member.IsUnmet = false

		return !slices.Contains(known, member)
	})
}
