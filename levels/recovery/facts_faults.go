package recovery

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// The rules by which a member that has ended, or a check that does not pass, is no fault.
const (
	ruleOptional   levels.Rule = "optional"
	ruleTransition levels.Rule = "transition"
	ruleNoVerdict  levels.Rule = "no verdict"
	ruleNewService levels.Rule = "new service"
)

// newGatherer decides whether this node is fit. A unit counts once, with its worst fault.
func newGatherer(s *Supervision, past *Memory, situation *Situation) *gatherer {
	g := &gatherer{Supervision: s, Situation: situation, past: past, ended: append(s.endedMembers(), situation.Components...)}
	var members []*Fault
	for i := range g.ended {
		switch fault, isIdle, exemption := g.memberFault(&g.ended[i]); {
		case exemption != "":
		case isIdle:
			g.idle = append(g.idle, fault)
		default:
			members = append(members, fault)
		}
	}
	blocking := g.blockingFaults()
	g.isBlocked = len(blocking) > 0
	indexOf := map[string]int{}
	for _, fault := range slices.Concat(g.missingFaults(), members, g.nodeFaults(), blocking, g.checkFaults(), g.promoteFaults()) {
		fault.since = g.Now
		if entry := past.recall(hasFault, fault.Fault); entry != nil {
			fault.since = entry.At
			fault.isRelapse = entry.Count > 1
		}
		switch i, isListed := indexOf[fault.Unit]; {
		case !isListed || fault.Unit == "":
			indexOf[fault.Unit] = len(g.faults)
			g.faults = append(g.faults, fault)
		case fault.handicap > g.faults[i].handicap:
			g.faults[i] = fault
		}
	}
	g.faults = append(g.faults, g.startFaults(indexOf)...)

	return g
}

// handicapOf adds up the faults.
func handicapOf(faults []*Fault) (sum levels.Handicap) {
	for _, f := range faults {
		sum = sum.Plus(f.handicap)
	}

	return sum
}

// memberFault classifies an ended member. An idle one is only started like a fault. exemption is the rule by which the recovery ignores
// it, if there is one.
func (g *gatherer) memberFault(member *levels.MemberView) (fault *Fault, isIdle bool, exemption levels.Rule) {
	fault = &Fault{
		Kind: levels.FaultUnit, Name: member.Name(), Text: member.Reason,
		Unit: member.Unit, Target: member.Target, handicap: g.memberHandicap(member.Target, member.Unit),
	}
	isIdle = !member.Ended
	if member.Component != "" { // its unit runs, and only the program knows what would help
		fault.Kind = levels.FaultComponent
		fault.Unit = ""
		fault.handicap = levels.HandicapService
	} else if member.Outcome == levels.OutcomeDone { // a stop is a fault only if another node runs the unit too
		fault.Kind = levels.FaultStopped
		isIdle = !layout.IsOfAllRoles(member.Target) && !g.Targets.IsOfBothRoles(member.Unit)
	}
	switch {
	case isIdle && member.Unstarted: // it only waits for a lower level
		return fault, true, ""
	case member.IsNew && member.Outcome == levels.OutcomeFailed: // it would fail on any node
		return fault, true, ""
	case member.Optional && g.hasCrashed(member) && g.MayRestartUnits():
		fault.isOptional = true

		return fault, true, ""
	case member.Optional:
		return fault, isIdle, ruleOptional
	case !isIdle && member.Outcome == levels.OutcomeWaiting && !g.of(member.Unit).start.hasFailed(): // Restart= hides no failed start
		return fault, isIdle, ruleTransition
	default:
		return fault, isIdle, ""
	}
}

// hasCrashed reports whether a service has failed after a successful start. One that has never started may be a script with side effects.
func (g *gatherer) hasCrashed(member *levels.MemberView) bool {
	u := g.of(member.Unit)

	return member.Component == "" && member.Ended && member.Outcome == levels.OutcomeFailed && (u.hasStarted(member.Target) || u.attempts > 0)
}

// missingFaults returns one fault for each missing service that is not optional.
func (g *gatherer) missingFaults() (faults []*Fault) {
	for _, u := range g.missing {
		target := g.missingTarget(u.name)
		if target == (levels.Target{}) {
			continue
		}
		fault := &Fault{Kind: levels.FaultMissing, Name: u.name, Text: u.missing.Reason, Unit: u.name, Target: target}
		fault.handicap = g.memberHandicap(target, u.name)
		if g.Role == levels.RoleMaster && g.runs(target, u.name, &g.Work) { // it serves until its next stop
			fault.handicap = levels.HandicapMinor
		}
		faults = append(faults, fault)
	}

	return faults
}

// nodeFaults returns the faults of the units that the default group runs for the whole node. They have no target here, so this group
// never restarts them.
func (g *gatherer) nodeFaults() (faults []*Fault) {
	for _, u := range g.Health.Units {
		if u.Fault.Kind != "" {
			faults = append(faults, &Fault{Fault: u.Fault, Unit: u.Unit, handicap: g.memberHandicap(levels.ReadyTarget(), u.Unit)})
		}
	}

	return faults
}

// blockingFaults returns the absent components, and what holds the run or has aborted init. on_failure says whether a run continues, and
// not which node is master. So a node that cannot continue has a fault, for which it gives the role to a node that does not share it.
func (g *gatherer) blockingFaults() (faults []*Fault) {
	if g.State == levels.StateShuttingDown || g.State.HasLeft() { // it takes no role anyway
		return nil
	}
	for _, f := range g.past.failures {
		if f.Kind == lacksComponent && f.RecentUntil == 0 {
			faults = append(faults, &Fault{Fault: f.Fault, handicap: levels.HandicapAllServices, isBlocking: true, grace: riseTime})
		}
	}
	if g.Held.Kind == "" || slices.ContainsFunc(faults, func(absent *Fault) bool { return absent.Name == g.Held.Name }) {
		return faults
	}
	held := &Fault{
		Fault: g.Held, handicap: levels.HandicapAllServices, isBlocking: true, grace: BlockedDelay, awaitsOperator: g.AwaitsOperator,
	}
	if held.Kind == levels.FaultUnit {
		held.Unit = held.Name
	}
	if g.Role == levels.RoleMaster { // a standby does not show whether it would pass as master
		held.Target = levels.RoleTarget(levels.RoleMaster, levels.Last)
	}

	return append(faults, held)
}

func (g *gatherer) checkFaults() (faults []*Fault) {
	isOutdone := g.Checks.hasNotServing && g.isOutdone()
	for _, c := range g.Checks.all {
		if c.State != levels.CheckFailing && (!isOutdone || !c.IsNotServing || c.isWeak()) {
			continue
		}
		target, counts := g.checkedTarget(c.Unit)
		if !counts {
			continue
		}
		fault := &Fault{
			Kind: levels.FaultCheck, Name: c.Name, Text: c.Output,
			Unit: c.Unit, Target: target, handicap: g.checkHandicap(c, target), check: *c, timing: g.Timings[c.Name],
		}
		if c.IsNotServing {
			fault.Text = cmp.Or(fault.Text, c.Unit+" is being restarted")
		}
		if c.NeverPassed {
			fault.Text += " (it has never passed, so it moves nothing)"
		}
		faults = append(faults, fault)
	}

	return faults
}

// isOutdone reports whether a service of all nodes that does not serve on this master is a fault without a verdict, because it serves on a
// standby.
func (g *gatherer) isOutdone() bool {
	serves := func(peer PeerState) bool {
		return peer.CanTakeOver && !peer.Standing.Handicap.AffectsClients() && !peer.Standing.Doubted.AffectsClients()
	}

	return g.IsMaster && g.Targets.HasAddress() && slices.ContainsFunc(g.past.knownPeers(&g.Node), serves)
}

// movesServices reports whether a failover would stop a service or a primary that has clients.
func (g *gatherer) movesServices() bool {
	return g.HasPrimaries || g.Targets.HasOnMaster(func(target levels.Target, name string) bool {
		isOfAddress := layout.IsAddress(name) || layout.ServesAddresses(name)

		return !isOfAddress && !g.Targets.RunsOnAllNodes(name) && g.hasClients(target, name)
	})
}

// promoteFaults returns the fault of a promote that is stalled, or of one that has failed recently.
func (g *gatherer) promoteFaults() []*Fault {
	if step := g.FailedStep; step != nil {
		fault := levels.Fault{Kind: levels.FaultPromote, Name: levels.RoleMaster.String(), Text: step.Text}

		return []*Fault{{Fault: fault, Target: levels.RoleTarget(levels.RoleMaster, step.Position.Level), handicap: levels.HandicapAllServices}}
	}
	isRetrying := g.Role == levels.RoleMaster && !g.MustReleaseRole // this attempt will show more than the last one
	backoff := g.past.Backoff(&g.Node)
	if backoff == nil || !backoff.Active && (!backoff.IsRecent || isRetrying) {
		return nil
	}
	fault := &Fault{
		Kind: levels.FaultPromote, Name: backoff.Role.String(), Text: backoff.Reason, handicap: levels.HandicapService,
	}
	if backoff.LastUntil != 0 { // resets weigh less than any service that does not work
		fault.handicap = levels.HandicapHalfService - levels.HandicapMinor
	}

	return []*Fault{fault}
}

// startFaults returns the marks of a standby, except for the units that have another fault. They rank it behind a sound node, but add
// nothing to the handicap of its other faults, so that it still gets its try when no other node can serve.
func (g *gatherer) startFaults(shown map[string]int) (faults []*Fault) {
	hasFailedPromote := slices.ContainsFunc(g.faults, func(f *Fault) bool { return f.Kind == levels.FaultPromote })
	if g.Role == levels.RoleMaster || hasFailedPromote { // either shows the same failure
		return nil
	}
	for _, name := range g.FailedStarts() {
		if _, isShown := shown[name]; !isShown && g.isRequired(name) {
			faults = append(faults, &Fault{Kind: levels.FaultStart, Name: name, Text: "its last start has failed"})
		}
	}
	if len(faults) > 0 && len(g.faults) == 0 {
		faults[0].handicap = levels.HandicapMinor
	}

	return faults
}

// exemptions returns the decisions about the units and checks that do not work, and are no faults.
func (g *gatherer) exemptions() (decisions []levels.Decision) {
	for i := range g.ended {
		member := &g.ended[i]
		if member.Ended && member.Outcome == levels.OutcomeFailed && !member.Optional && !member.IsNew { // as most are, it is a plain fault
			continue
		}
		isCatchingUp := member.Component != "" && member.Outcome == levels.OutcomeWaiting
		if fault, _, rule := g.memberFault(member); rule != "" && !isCatchingUp {
			decisions = append(decisions, decide(g.Now, levels.RecoveryRestart, fault, due{never, rule}, ""))
		} else if member.IsNew && member.Outcome == levels.OutcomeFailed && g.IsMaster {
			decisions = append(decisions, decide(g.Now, levels.RecoveryMove, fault, due{never, ruleNewService}, ""))
		}
	}
	for _, c := range g.Checks.all {
		if !c.IsInDoubt() || c.IsOfNode { // the default group explains a check of the node
			continue
		}
		if _, counts := g.checkedTarget(c.Unit); counts {
			cause := &Fault{Kind: levels.FaultCheck, Name: c.Name, Unit: c.Unit}
			decisions = append(decisions, decide(g.Now, levels.RecoveryWait, cause, due{never, ruleNoVerdict}, ""))
		}
	}

	return decisions
}
