package recovery

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// This is the only way from the state to the rules. Its work grows no faster than the units, checks and peers, because the loop that
// renews the lease waits for it. So it asks each question once, and no question about one fault goes through all the others.

// gatherer reads the state at one moment.
type gatherer struct {
	*Supervision
	*Situation

	// past is the memory of the node.
	past *Memory
	// ended is Facts.ended.
	ended []levels.MemberView
	// faults is Facts.faults.
	faults []*Fault
	// idle is Facts.idle.
	idle []*Fault
	// isBlocked means that init, or a promote to master, cannot continue.
	isBlocked bool
}

// Gather returns the facts of this moment.
func Gather(s *Supervision, past *Memory, situation *Situation) *Facts {
	g := newGatherer(s, past, situation)
	ends := s.ends()
	facts := &Facts{
		now: s.Now, state: s.State, vice: s.OtherVice,
		isMaster: s.IsMaster, isMasterKnown: s.IsMasterKnown, isLocked: s.IsLocked, isPaused: s.IsPaused,
		onFailure: s.OnFailure, failback: s.Failback, memory: s.memory(),
		hasRun: g.HasRun, runStarted: g.RunStarted, isIdle: g.IsIdle, hasSync: g.HasSync, isSyncStopping: g.IsStopping,
		faults: g.faults, idle: g.idle, ended: g.ended, interruption: s.interruption,
		hasOtherClients: s.Health.HasClients, asksNeighbors: s.Checks.asksNeighbors, isPeerLost: s.Checks.isPeerLost,
		masterSince: past.MasterSince, electedAt: past.ElectedAt,

		letsGo:           past.LettingGo(&s.Node) != nil,
		mayRetreat:       g.IsStartingAsMaster && (g.IsPromoting || g.isBlocked),
		exemptions:       g.exemptions(),
		servesClients:    g.servesClients(),
		keepsStop:        slices.ContainsFunc(ends, s.keepsStop),
		hasKeptStopped:   s.HasKeptStopped(),
		isKeptInGrace:    slices.ContainsFunc(s.KeptStopped(), func(name string) bool { return s.of(name).isInterrupting }),
		awaitsOwnVerdict: slices.ContainsFunc(s.Checks.all, g.isAwaitedOnMaster),
		hasStuckUnit:     slices.ContainsFunc(ends, func(e *end) bool { return e.unit.isStuck && s.Targets.WantedBy(levels.RoleMaster, e.Unit) }),
		peers:            lists.Map(past.knownPeers(&s.Node), g.describePeer),
		wasForced:        slices.ContainsFunc(past.Peers, func(p PeerState) bool { return p.Standing.Yielded && p.Node == past.FormerMaster }),
		hasFailedMove:    past.recall(askedInVain, levels.Fault{}) != nil,
		backoff:          past.Backoff(&s.Node),
	}
	if request := past.openRequest(s.Now); request != nil {
		facts.requestOpenUntil = request.At
	}
	dampedUntil := past.dampedUntil(&s.Node)
	facts.standing = g.standing(len(dampedUntil) > 0)
	g.describeFaults(slices.Concat(g.faults, g.idle), dampedUntil)

	return facts
}

// describeFaults adds what the records and the memory say about each fault.
func (g *gatherer) describeFaults(faults []*Fault, dampedUntil map[faultKey]levels.Instant) {
	if len(faults) == 0 {
		return
	}
	isSynced := func(e *end) bool { return g.Syncing[e.Unit] }
	synced := lists.Filter(layout.Sorted(g.Units.ended), func(target levels.Target) bool {
		return slices.ContainsFunc(g.Units.ended[target], isSynced)
	})
	mayRepair := map[string]bool{}
	for _, u := range g.Health.Units {
		mayRepair[u.Unit] = u.RestartMayHelp
	}
	movesServices := g.movesServices()
	for _, f := range faults {
		u := g.of(f.Unit)
		isPausing := f.Kind == levels.FaultStopped || f.awaitsVerdict()
		if isPausing && movesServices && layout.IsOfAllRoles(f.Target) {
			f.grace = pauseTime
		}
		f.isRequested = isPausing && u.isInterrupting
		f.portBit = g.Checks.portBits[f.check.Name]
		f.bits = FaultBits(f.Fault)
		f.wasGivenUpFor = g.past.recall(gaveUpWith, f.Fault) != nil
		f.cameWithRole = g.past.recall(cameWithRole, f.Fault) != nil
		f.wasLetGoFor = g.past.recall(letGoFor, f.Fault) != nil
		f.dampedUntil = dampedUntil[keyOf(f.origin())]
		f.course = u.course
		f.runsHereAlone = f.IsOfMaster() && !g.Targets.WantedBy(levels.RoleVice, f.Unit)
		f.isNew = u.novelty.isNew()
		f.isUnstarted = u.isUnstarted()
		f.isOfActiveTarget = g.Targets.Active[f.Target]
		f.isBlocked = g.Blocker(f.Target, f.Unit, &g.Work) != ""
		f.isSyncing = g.Syncing[f.Unit]
		f.followsSync = slices.ContainsFunc(synced, func(below levels.Target) bool { return g.blocks(below, f.Target, f.Unit, &g.Work) })
		f.isBesideStop = g.isBesideStop(f.Unit)
		timeout, _ := g.Members.OwnSettings(f.Unit)
		f.hasOwnTimeout = timeout != 0
		if f.check.IsOccupied {
			f.stopLimit = g.Members.RestartStopLimit(f.Unit)
		}
		f.mayNodeRepair = mayRepair[f.Unit]
	}
}

func (g *gatherer) describePeer(peer PeerState) peerFacts {
	return peerFacts{PeerState: peer, subjects: lists.Set(peer.Faults, subjectOf), retryAt: g.past.retryTime(g.Now, peer.Node)}
}

// subjectOf returns what is broken. A broken resource fails in its monitor where it has run, and otherwise in its own unit.
func subjectOf(f levels.Fault) faultKey {
	return faultKey{f.Kind, cmp.Or(layout.ResourceOf(f.Name), f.Name)}
}

func (g *gatherer) isAwaitedOnMaster(c *check) bool {
	if c.State != levels.CheckUnknown {
		return false
	}
	target, _ := g.checkedTarget(c.Unit)

	return g.isOfMasterAlone(target, c.Unit)
}

// servesClients reports whether a change of master would interrupt anything that works, or that is about to.
func (g *gatherer) servesClients() bool {
	isSilent := lists.Set(lists.Filter(g.faults, (*Fault).isSilent), func(f *Fault) string { return f.Unit })
	hasAddress := g.Targets.HasAddress()
	isReachable := g.Targets.HasOnMaster(g.isUpAddress)
	servesByNode := slices.ContainsFunc(g.Health.Units, func(u levels.NodeUnit) bool {
		return layout.IsService(u.Unit) && u.Outage == "" && !isSilent[u.Unit]
	})
	serves := func(target levels.Target, name string) bool {
		// Without an address, the clients of a service of all nodes do not depend on the master.
		isOfClients := layout.IsService(name) && !layout.ServesAddresses(name) && (hasAddress || !layout.IsOfAllRoles(target))
		if !isOfClients || !g.runs(target, name, &g.Work) || isSilent[name] || g.Useless[name] {
			return false
		}
		// it may still be a replica
		awaitsPromote := g.FailedStep != nil && (g.FailedStep.Unit == name || g.Targets.WantedBy(levels.RoleVice, name))

		return !awaitsPromote && layout.IsService(g.Blocker(target, name, &g.Work)) // without its storage it serves nothing
	}

	return isReachable && servesByNode || (isReachable || !hasAddress) && g.Targets.HasOnMaster(serves)
}

// isUpAddress reports whether the member is an address that runs, or that nothing keeps the run from starting.
func (g *gatherer) isUpAddress(target levels.Target, name string) bool {
	if !layout.IsAddress(name) {
		return false
	}

	return g.runs(target, name, &g.Work) || !g.Targets.Active[target] && g.Held.Kind == "" && g.Blocker(target, name, &g.Work) == ""
}

func (g *gatherer) standing(isDamped bool) levels.Standing {
	standing := levels.Standing{
		GaveUp: g.past.GaveUp(&g.Node) != nil, Unsteady: isDamped, Yielded: g.past.Yielded, Answered: g.Checks.answeredPorts,
		Handicap: handicapOf(g.faults), Unproven: slices.ContainsFunc(g.Checks.all, g.isUnproven),
	}
	doubts := g.doubts()
	standing.Doubts = uint8(min(len(doubts), levels.MaxFaults))
	for _, handicap := range doubts {
		standing.Doubted = standing.Doubted.Plus(handicap)
	}
	for _, f := range g.past.failures {
		standing.Unsteady = standing.Unsteady || f.Kind == failedPromote && f.Role == levels.RoleMaster
		standing.Lacked = standing.Lacked.Plus(f.Lacked)
		if f.Kind == gaveUpWith && f.Count > 0 {
			standing.Failed |= FaultBits(f.Fault)
		}
	}

	return standing
}

// doubts ranks what is no fault but not known to work either, by its subject: a unit of the node that does not run, a check without a
// verdict or with a failed last attempt, and a unit of all roles that systemd restarts.
func (g *gatherer) doubts() map[string]levels.Handicap {
	if len(g.Health.Units)+len(g.Checks.all)+len(g.ended) == 0 {
		return nil
	}
	doubts := map[string]levels.Handicap{}
	for _, u := range g.Health.Units {
		if u.Outage != "" {
			doubts[u.Unit] = g.memberHandicap(levels.ReadyTarget(), u.Unit)
		}
	}
	for _, c := range g.Checks.all {
		if isInDoubt := c.State == levels.CheckUnknown || c.IsNotServing || c.State == levels.CheckPassing && c.Failures > 0; !isInDoubt {
			continue
		}
		if target, counts := g.checkedTarget(c.Unit); counts {
			subject := cmp.Or(c.Unit, " "+c.Name)
			doubts[subject] = max(doubts[subject], g.checkHandicap(c, target))
		}
	}
	for i := range g.ended {
		member := &g.ended[i]
		if member.Outcome != levels.OutcomeFailed && layout.IsOfAllRoles(member.Target) && !member.Optional && !member.IsNew {
			doubts[member.Name()] = g.memberHandicap(levels.ReadyTarget(), member.Name())
		}
	}
	for _, f := range g.faults {
		if f.handicap >= doubts[f.Unit] { // a minor check that fails must not hide a major one without a verdict
			delete(doubts, f.Unit)
		}
	}

	return doubts
}

// isUnproven reports whether a check has yet to show that this node could serve. Unlike a doubt, one failed attempt is not enough.
func (g *gatherer) isUnproven(c *check) bool {
	if c.State != levels.CheckUnknown && !c.IsNotServing || g.Timings[c.Name].PassesOnOne {
		return false
	}
	target, counts := g.checkedTarget(c.Unit)

	return counts && g.checkHandicap(c, target).AffectsClients()
}
