package agent

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/activeconfig"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// resyncPart plans when the state of systemd, logind and the clients is read again.
type resyncPart struct {
	running, now bool
	at           levels.Instant
	count        int
	// wantSync reports that members were added, which a sync starts, not before syncAt.
	wantSync bool
	syncAt   levels.Instant
	// mayOweSync reports that the previous agent process may have ended between a change of the members and its sync.
	mayOweSync bool
}

// resyncResult is what one resync has found.
type resyncResult struct {
	first    bool
	alive    map[levels.ClientID]bool
	aliveErr error
	clients  []levels.ClientID
	// announced: the shutdown was announced before the query.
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
	// active are the active ones of the stray candidates, see [Units].
	active map[string]bool
	// marker is the unit that stands for the active configuration. hasMarker reports that systemd has it.
	marker    string
	hasMarker bool
	// mustReload reports that systemd lacks the order of units that another generator has made.
	mustReload bool
	// unstartable are the members without a usable unit file, with the reason.
	unstartable []levels.Problem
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
	guardRuns bool
	guardErr  error
}

// request makes the next resync begin at once. During a run each started unit is a change, so they share one resync.
func (r *resyncPart) request(isRunning bool, now levels.Instant) {
	if isRunning {
		r.at = min(r.at, now.Add(resyncBusy))
	} else {
		r.now = true
	}
}

// resyncDue returns when the next resync begins. Its calls take PID 1 some milliseconds, so it waits for a run, but not
// for a long one.
func (l *loop) resyncDue() levels.Instant {
	if l.view.Run != nil {
		return l.resync.at.Add(resyncBusy)
	}

	return l.resync.at
}

// startResync reads the state of systemd, logind and the bus in a task, one at a time. The first resync also checks
// which clients still exist.
func (l *loop) startResync() {
	l.resync.running, l.resync.now = true, false
	found := resyncResult{first: !l.startup.acceptsRequests, tasks: l.units.begun, announced: l.shutdown.announced}
	l.resync.count++
	if found.first {
		found.clients = l.machine.Clients()
	}
	var expected []levels.Target
	if l.view.Run == nil && l.view.State == levels.StateUp {
		expected = l.machine.StartedTargets()
		found.observed = l.machine.ObservedUnits()
	}
	ports, digest := l.ports, l.agent.options.Digest
	c := l.config.Load()
	found.marker = activeconfig.Marker(c)
	if c.Levels.Eligible {
		for _, address := range c.Addresses {
			found.addresses = append(found.addresses, address.Unit())
		}
		for _, resource := range c.Resources {
			found.addresses = append(found.addresses, resource.Monitor())
		}
	}
	strays := l.strayCandidates()
	inhibit := !l.shutdown.released && !l.shutdown.announced
	// The task waits for the start of an empty target, which is not lost.
	found.emptyTarget = l.units.lastEmptyTarget
	known := l.units.members
	l.tasks.Run(resyncTimeout, func(ctx context.Context) tasks.Result {
		var logind sync.WaitGroup
		logind.Go(func() { found.queryLogind(ctx, ports.System, inhibit) })
		if found.first && len(found.clients) > 0 {
			found.alive, found.aliveErr = ports.Bus.Alive(ctx, found.clients)
		}
		waitClosed(ctx, found.emptyTarget)
		found.queryUnits(ctx, ports.Units, expected, strays)
		if found.unitsErr == nil && !sameMembers(found.members, known) {
			found.mustReload, found.recordErr = ports.RoleFiles.RecordGenerated()
		}
		found.digest = digest()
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

func (r *resyncResult) queryUnits(ctx context.Context, units Units, expected []levels.Target, strays []string) {
	ctx, cancel := context.WithTimeout(ctx, resyncTimeout-queryTimeout) // a slow PID 1 needs seconds to list all targets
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
	if r.unitsErr == nil && len(strays) > 0 {
		r.active, _ = units.Active(ctx, strays) // the next resync tries again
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
	var units []string
	for _, of := range members {
		units = append(units, of...)
	}
	slices.Sort(units)

	return slices.Compact(units)
}

// applyResync compares the result with the known state.
func (l *loop) applyResync(found resyncResult) {
	l.resync.running = false
	pause := resyncIdle
	unobserved := len(found.observed) == 0 && l.view.State == levels.StateUp && len(l.machine.ObservedUnits()) > 0 // a run has ended since
	if l.view.Run != nil || unobserved || found.unitsErr != nil || found.logindErr != nil || l.shutdown.announced {
		pause = resyncBusy
	}
	l.resync.at = l.ports.Clock().Add(pause)
	l.shutdown.applyLogind(found)
	l.cancelShutdown(found)
	l.problems.ApplyDigest(found.digest, l.config.Load())
	if found.first {
		l.applyClients(found)
		l.startup.acceptsRequests = true
		l.files.askSoon(l.ports.Clock())
	}
	l.problems.Check("units", levels.ProblemSystemdFailed, problems.Wrap(found.unitsErr, "systemd cannot be asked"))
	if found.unitsErr != nil { // without members nothing may begin
		return
	}
	l.applyPrerequisites(&found)
	l.problems.ApplyUnstartable(found.unstartable)
	l.problems.ApplyReported(withoutHealthyMonitors(found.reported))
	l.applyMembers(found)
	l.applyStrays(found)
	l.scheduleProbes()
	l.applyEnded(found)
	l.problems.Check("generated members", levels.ProblemStateUnwritable, found.recordErr)
	l.roleFiles.mustReload = l.roleFiles.mustReload || found.mustReload
	l.checkRoleFiles()
	if l.startup.restored && !l.startup.resumed {
		l.startup.resumed, l.resync.mayOweSync = true, true
		l.push(levels.Resumed{})
	}
	l.sendFirstRole(found)
}

// applyClients removes the registrations of clients that vanished while the agent did not run.
func (l *loop) applyClients(found resyncResult) {
	if found.aliveErr != nil {
		l.push(levels.BusLost{})

		return
	}
	for _, client := range found.clients {
		if !found.alive[client] {
			l.push(levels.ClientVanished{Client: client})
		}
	}
}

func (l *loop) applyMembers(found resyncResult) {
	if l.units.members == nil || !sameMembers(found.members, l.units.members) {
		l.push(levels.MembersObserved{Members: found.members})
		l.resync.wantSync = l.units.members != nil
		l.units.members = found.members
	}
	for _, target := range found.lost {
		isOutdated := l.startup.restored && !l.startup.resumed || found.emptyTarget != l.units.lastEmptyTarget // Resumed starts them
		if isOutdated && l.units.isEmptyPlainTarget(target) {
			l.resync.at = min(l.resync.at, l.ports.Clock().Add(resyncBusy))
		} else if !slices.Contains(l.view.LostTargets, target) {
			l.push(levels.TargetLost{Target: target})
		}
	}
}

// applyEnded passes on which members have ended, if that has changed. It queries again if a task on units has begun
// since, because the result may be outdated.
func (l *loop) applyEnded(found resyncResult) {
	found.ended = l.withoutScripts(found.ended)
	switch {
	case len(found.observed) == 0:
	case l.view.Role == levels.RoleMaster && l.role.decision.Lost: // the guard may have killed them
	case found.tasks != l.units.begun:
		l.resync.now = true
	case !sameEnded(found.ended, l.view.EndedMembers):
		l.push(levels.MembersEnded{Members: found.ended})
	}
}

// sameEnded compares the ended units with those of the view, which lists a unit once for each target.
func sameEnded(ended []levels.Member, shown []levels.MemberView) bool {
	var known []levels.Member
	for _, member := range shown {
		if now := (levels.Member{Unit: member.Unit, Outcome: member.Outcome, Reason: member.Reason}); member.Component == "" && !slices.Contains(known, now) {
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
	case found.logindErr != nil && !l.startup.restored && l.resync.count == 1:
		// Perhaps there is no logind at all: the next look decides.
	case found.stopping && l.startup.restored:
		l.role.allowed = true
		l.leaveUnitsToSystemd()
	case found.stopping, found.preparing && !l.startup.restored:
		l.problems.Set("preparing", levels.ProblemSystemStopping, "the operating system is shutting down, init does not begin")
	case found.preparing:
		l.role.allowed = true
		l.shutdown.handleAnnounced(levels.ModeReboot)
	case !l.activation.units.isMet && !l.startup.restored:
		// Init would miss levels and members.
	default:
		l.role.allowed = true
		l.problems.Clear("preparing")
	}
}

// syncNewMembers starts the members that were added to levels that have been reached.
func (l *loop) syncNewMembers(now levels.Instant) {
	r := &l.resync
	if len(l.queue) > 0 {
		return
	}
	if r.mayOweSync && l.view.Run == nil && !l.view.Syncing {
		r.mayOweSync, r.wantSync = false, r.wantSync || l.machine.HasNewMembers()
	}
	if l.syncDue() && now >= r.syncAt {
		r.wantSync = false
		l.pushThen(levels.SyncRequested{NewOnly: true}, func(err error) {
			r.wantSync, r.syncAt = err != nil, l.ports.Clock().Add(resyncBusy)
		})
	}
}

// syncDue reports whether new members wait for a sync and nothing delays it.
func (l *loop) syncDue() bool {
	if l.activation.isStaged || l.activation.previous != nil { // a resource must stop before the one that replaces it starts
		return false
	}

	return l.resync.wantSync && l.startup.acceptsRequests && l.view.Run == nil && l.view.State == levels.StateUp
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

// rejoinGossip returns to the gossip after a shutdown that left the node running. A leave in progress must end
// first.
func (l *loop) rejoinGossip() {
	if !l.gossip.left || l.view.State != levels.StateJoining || l.tasks.IsRunning(callJoin) || l.tasks.IsRunning(callLeave) {
		return
	}
	_ = l.stepElection(election.JoinRequested{})
	l.tasks.Call(tasks.Call{Name: callJoin, Timeout: resyncTimeout, Then: func(err error) {
		l.gossip.left = err != nil
		l.files.askSoon(l.ports.Clock())
	}}, func(ctx context.Context) error { return problems.Wrap(l.gossip.peers.Join(ctx), "join the cluster") })
}
