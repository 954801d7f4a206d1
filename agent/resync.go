package agent

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/activeconfig"
	"github.com/cssc-ha/cssc/levels"
)

// resyncResult is what one resync has found.
type resyncResult struct {
	first    bool
	alive    map[levels.ClientID]bool
	aliveErr error
	clients  []levels.ClientID
	// announced reports that the shutdown was announced before the query.
	announced   bool
	preparing   bool
	stopping    bool
	stoppingErr error
	logindErr   error
	window      time.Duration
	inhibit     error
	members     map[levels.Target][]string
	lost        []levels.Target
	// emptyTarget is the newest task on an empty target that had begun before the query.
	emptyTarget chan struct{}
	// strays are the candidates for stray units before the query, and active the active ones of them, see [Units].
	strays []string
	active map[string]bool
	// marker is the unit that stands for the active configuration. hasMarker reports that systemd has it.
	marker    string
	hasMarker bool
	// mustReload reports that systemd lacks the order of units that another generator has made.
	mustReload bool
	// unstartable are the members without a usable unit file, with the reason.
	unstartable []levels.Problem
	// missing are those of them that a [[service]] lists.
	missing []levels.Member
	// observed are the units that should be active, and ended those of them that are not. tasks is the number of tasks
	// on units that had begun before the query.
	observed []string
	ended    []levels.Member
	tasks    int
	unitsErr error
	// addresses are the units of the addresses and resource monitors, which report problems, and reported their texts.
	addresses []string
	reported  map[string]string
	// recordErr is the error of RoleFiles.RecordGenerated.
	recordErr error
	digest    string
	// keptEdits are the copies of edited configuration files.
	keptEdits []string
	guardRuns bool
	guardErr  error
}

// startResync reads the state of systemd, logind and the bus in a task, one at a time. The first resync also checks
// which clients still exist.
func (l *loop) startResync(levels.Instant) {
	if !l.resync.Begin() {
		return
	}
	found := resyncResult{first: !l.startup.acceptsRequests, tasks: l.units.begun, announced: l.shutdown.announced}
	if found.first {
		found.clients = l.machine.Clients()
	}
	var expected []levels.Target
	if l.view.Run == nil && l.view.State == levels.StateUp {
		expected = l.machine.StartedTargets()
		found.observed = l.machine.ObservedUnits()
	}
	ports, c := l.ports, l.config.Load()
	found.marker = activeconfig.Marker(c)
	if c.Levels.Eligible {
		for _, address := range c.Addresses {
			found.addresses = append(found.addresses, address.Unit())
		}
		for _, resource := range c.Resources {
			found.addresses = append(found.addresses, resource.Monitor())
		}
	}
	found.strays = l.strays.candidates()
	inhibit := !l.shutdown.released && !l.shutdown.announced
	// The task waits for the start of an empty target, which is not lost.
	found.emptyTarget = l.units.lastEmptyTarget
	known := l.units.members
	// Each call to systemd has its own limit, so one that hangs is still noticed early.
	extra := time.Duration(len(memberUnits(known))+len(c.Services)+len(found.addresses)) * resyncTimePerUnit
	l.tasks.Run(resyncTimeout+extra, func(ctx context.Context) tasks.Result {
		var logind sync.WaitGroup
		logind.Go(func() { found.queryLogind(ctx, ports.System, inhibit) })
		if found.first && len(found.clients) > 0 {
			found.alive, found.aliveErr = ports.Bus.Alive(ctx, found.clients)
		}
		waitFor(ctx, found.emptyTarget)
		found.queryUnits(ctx, ports.Units, expected, resyncTimeout-queryTimeout+extra)
		found.queryMissing(ctx, ports.Units, c)
		if found.unitsErr == nil && !sameMembers(found.members, known) {
			found.mustReload, found.recordErr = ports.RoleFiles.RecordGenerated()
		}
		found.digest, found.keptEdits = l.agent.options.Digest(), l.agent.editableFiles().KeptEdits()
		if activeconfig.NeedsGuard(c) {
			found.queryGuard(ctx, ports.System)
		}
		logind.Wait()

		return func() { l.applyResync(found) }
	})
}

// queryLogind fills in what logind knows, and stops at the first query that fails.
func (r *resyncResult) queryLogind(ctx context.Context, system System, inhibit bool) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	r.stopping, r.stoppingErr = system.Stopping(ctx)
	if r.preparing, r.logindErr = system.PreparingForShutdown(ctx); r.logindErr != nil {
		return
	}
	if inhibit {
		r.inhibit = system.Inhibit(ctx)
	}
	r.window, r.logindErr = system.InhibitDelay(ctx)
}

func (r *resyncResult) queryGuard(ctx context.Context, system System) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	r.guardRuns, r.guardErr = system.Running(ctx, guardService)
}

func (r *resyncResult) queryUnits(ctx context.Context, units Units, expected []levels.Target, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit) // a slow PID 1 needs seconds to list all targets
	defer cancel()
	missing, err := units.Unstartable(ctx, []string{r.marker}) // first, so that the members are not older than the marker
	if r.hasMarker, r.unitsErr = len(missing) == 0, err; err != nil {
		return
	}
	if r.members, r.unitsErr = units.Members(ctx); r.unitsErr == nil && len(expected) > 0 {
		r.lost, r.unitsErr = units.Lost(ctx, expected)
	}
	if r.unitsErr == nil {
		r.unstartable, r.unitsErr = unstartableUnits(ctx, units, memberUnits(r.members))
	}
	if r.unitsErr == nil && len(r.strays) > 0 {
		r.active, _ = units.Active(ctx, r.strays) // the next resync tries again
	}
	if r.unitsErr == nil && len(r.observed) > 0 {
		r.ended, r.unitsErr = units.Ended(ctx, r.observed)
	}
	if r.unitsErr == nil && len(r.addresses) > 0 {
		r.reported, _ = units.StatusTexts(ctx, r.addresses) // the next resync tries again
	}
}

// memberUnits returns the units of all targets, sorted.
func memberUnits(members map[levels.Target][]string) []string {
	return sortedUnion(slices.Collect(maps.Values(members))...)
}

// applyResync compares the result with the known state.
func (l *loop) applyResync(found resyncResult) {
	pause := resync.IdleInterval
	unobserved := len(found.observed) == 0 && l.view.State == levels.StateUp && len(l.machine.ObservedUnits()) > 0 // a run has ended since
	if l.view.Run != nil || unobserved || found.unitsErr != nil || found.logindErr != nil || l.shutdown.announced {
		pause = resync.BusyInterval
	}
	l.resync.Reset(pause)
	l.shutdown.applyLogind(found)
	l.cancelShutdown(found)
	l.problems.ApplyDigest(found.digest, l.config.Load())
	l.problems.ApplyKeptEdits(found.keptEdits)
	if found.first {
		l.startup.acceptRequests(found)
	}
	l.problems.Check("units", levels.ProblemSystemdFailed, problems.Wrap(found.unitsErr, "systemd cannot be asked"))
	if found.unitsErr != nil { // without members nothing may begin
		return
	}
	l.activation.applyPrerequisites(&found)
	l.problems.ApplyUnstartable(found.unstartable)
	l.problems.ApplyReported(withoutHealthyMonitors(found.reported))
	l.applyMembers(found)
	l.files.noteUnits(found.marker)
	l.strays.apply(found, len(l.queue) > 0 || l.activation.stopsServices)
	l.probes.schedule()
	l.applyEnded(found)
	l.problems.Check("generated members", levels.ProblemStateUnwritable, found.recordErr)
	l.roleFiles.check(found.mustReload)
	l.startup.resume()
	l.sendFirstRole(found)
}

func (l *loop) applyMembers(found resyncResult) {
	if l.units.members == nil || !sameMembers(found.members, l.units.members) || !slices.Equal(found.missing, l.units.missing) {
		l.push(levels.MembersObserved{Members: found.members, Missing: found.missing})
		l.memberSync.noteMembers(l.units.members == nil)
		l.units.setMembers(found.members, found.missing)
	}
	for _, target := range found.lost {
		isOutdated := l.startup.mustResume() || found.emptyTarget != l.units.lastEmptyTarget // Resumed starts them
		if isOutdated && l.units.isEmptyPlainTarget(target) {
			l.resync.Within(resync.BusyInterval)
		} else if !slices.Contains(l.view.LostTargets, target) {
			l.push(levels.TargetLost{Target: target})
		}
	}
}

// applyEnded passes on which members have ended, if that has changed. It queries again if a task on units has begun
// since, because the result may be outdated.
func (l *loop) applyEnded(found resyncResult) {
	found.ended = l.units.withoutScripts(found.ended)
	switch {
	case len(found.observed) == 0:
	case l.view.Role == levels.RoleMaster && l.role.decision.Lost: // the guard may have killed them
	case found.tasks != l.units.begun:
		l.resync.Request()
	case !sameEnded(found.ended, l.view.EndedMembers):
		l.push(levels.MembersEnded{Members: found.ended})
	}
}

// sameEnded compares the ended units with those of the view, which lists a unit once for each target.
func sameEnded(ended []levels.Member, shown []levels.MemberView) bool {
	var known []levels.Member
	for _, member := range shown {
		now := levels.Member{Unit: member.Unit, Outcome: member.Outcome, Reason: member.Reason}
		if member.Component == "" && !slices.Contains(known, now) {
			known = append(known, now)
		}
	}

	return len(known) == len(ended) && !slices.ContainsFunc(ended, func(member levels.Member) bool { return !slices.Contains(known, member) })
}

// sameMembers compares without regard to the order of the units.
func sameMembers(a, b map[levels.Target][]string) bool {
	return maps.EqualFunc(a, b, func(x, y []string) bool {
		return slices.Equal(slices.Sorted(slices.Values(x)), slices.Sorted(slices.Values(y)))
	})
}

// sendFirstRole allows the first role, unless the operating system is shutting down: a node that is about to stop
// must not start services.
func (l *loop) sendFirstRole(found resyncResult) {
	switch {
	case l.role.allowed:
	case found.logindErr != nil && !l.startup.restored && found.first:
		// Perhaps there is no logind at all: the next resync decides.
	case found.stopping && l.startup.restored:
		l.role.allow()
		l.shutdown.leaveUnitsToSystemd()
	case found.stopping, found.preparing && !l.startup.restored:
		l.problems.Set("preparing", levels.ProblemSystemStopping, "the operating system is shutting down, init does not begin")
	case found.preparing:
		l.role.allow()
		l.shutdown.handleAnnounced(levels.ModeReboot)
	case !l.activation.units.isMet && !l.startup.restored:
		// Init would miss levels and members.
	default:
		l.role.allow()
		l.problems.Clear("preparing")
	}
}
