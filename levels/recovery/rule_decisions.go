package recovery

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// The status shows each step that the rules plan or withhold, with the rule that has decided.

// Faults returns why the node is not fit for service.
func (n *Facts) Faults() (faults []levels.Fault) {
	for _, f := range n.faults {
		faults = append(faults, f.Fault)
	}

	return faults
}

// Ended returns the ended members, and then the components that are unhealthy or not ready.
func (n *Facts) Ended() []levels.MemberView { return slices.Concat(n.ended) }

// View describes the recovery for the status and for gossip.
func (n *Facts) View() levels.RecoveryView {
	view := levels.RecoveryView{Standing: n.standing, LetsGo: n.letsGo}
	if !n.isMaster {
		return view
	}
	for _, f := range n.faults {
		if !f.handicap.AffectsClients() || n.rowOf(f).rule != ruleShared {
			continue
		}
		if node := n.followsFrom(f); node != "" {
			view.SharedFault = f.Fault
			view.SharedWith = node
		}
		if f.isAtWork() && f.check.Failure != levels.CheckBusy && f.isRestartable() { // it answers with errors, which a restart by hand may end
			view.SparedUnit = f.Unit
		}
	}
	if next := n.planMove(n.faults); next.rule == ruleFlapLimit && !n.isPaused {
		view.DampedUntil = next.at
		view.DampedTarget = next.To
	}

	return view
}

// Planned lists what the recovery will do unless something changes.
func (n *Facts) Planned() (plan []levels.RecoveryItem) {
	decisions := n.backoffDecisions()
	if n.state == levels.StateUp && !n.isLocked && !n.isPaused {
		decisions = slices.Concat(decisions, n.moveDecisions(n.faults), n.restartDecisions())
	}
	isListed := map[levels.RecoveryItem]bool{}
	for _, d := range decisions {
		key := levels.RecoveryItem{Action: d.Action, Unit: d.Unit}
		if (!d.IsWithheld || d.InUpgrade) && !isListed[key] { // the end of an upgrade needs no operator
			isListed[key] = true
			plan = append(plan, d.RecoveryItem)
		}
	}

	return plan
}

// Decisions explains Plan.
func (n *Facts) Decisions() []levels.Decision {
	decisions := n.backoffDecisions()
	if n.state == levels.StateShuttingDown || n.state.HasLeft() {
		return decisions
	}
	faults := n.faultsToHandle()
	switch rule := n.suspension(); {
	case rule == "" && n.isIdle:
		return slices.Concat(decisions, n.moveDecisions(faults), n.shownRestarts(), n.exemptions)
	case rule == "" && len(faults) > 0:
		return append(decisions, n.moveDecisions(faults)...)
	case len(n.faults) > 0:
		return append(decisions, decide(n.now, levels.RecoveryWait, &Fault{}, due{never, cmp.Or(rule, ruleOperation)}, ""))
	default:
		return decisions
	}
}

func (n *Facts) backoffDecisions() []levels.Decision {
	if n.backoff == nil || !n.backoff.Active {
		return nil
	}
	d := decide(n.now, levels.RecoveryPromote, &Fault{}, due{n.backoff.Until, ruleBackoff}, "")
	d.Attempt = n.backoff.Failures + 1

	return []levels.Decision{d}
}

// moveDecisions returns the move that a master plans, or else for each fault why the role stays.
func (n *Facts) moveDecisions(faults []*Fault) (decisions []levels.Decision) {
	if !n.isMaster {
		return nil
	}
	if next := n.planMove(faults); next.Cause != nil {
		return []levels.Decision{decide(n.now, levels.RecoveryMove, next.Cause, next.due, next.To)}
	}
	if failback := n.planFailback(); failback.To != "" {
		decisions = append(decisions, decide(n.now, levels.RecoveryFailback, &Fault{}, n.mastersVeto().after(failback.due), failback.To))
	}
	for i, stay := range n.vetoesOfPeers(faults) {
		stay = n.whyRoleStays(faults[i], stay)
		decisions = append(decisions, decide(n.now, levels.RecoveryMove, faults[i], stay.due, stay.To))
	}

	return decisions
}

// vetoesOfPeers returns for each fault why no peer gets the role. It prefers the reason of a node that could take over.
func (n *Facts) vetoesOfPeers(faults []*Fault) []Move {
	vetoes := slices.Repeat([]Move{{due: due{never, ruleNoSuccessor}}}, len(faults))
	for p := range n.peers {
		for i, move := range n.movesTo(&n.peers[p], faults) {
			if vetoes[i].rule == ruleNoSuccessor {
				vetoes[i] = move
			}
		}
	}

	return vetoes
}

// whyRoleStays puts a row of the table before the veto of the peers. It then names the node from which the fault has followed, or else one
// to which an operator could switch over.
func (n *Facts) whyRoleStays(f *Fault, ofPeers Move) Move {
	stay := Move{due: n.moveAllowed(f).after(n.mastersVeto())}
	switch fit := n.findPeer(func(peer *peerFacts) bool { return peer.CanTakeOver && len(peer.Faults) == 0 }); {
	case stay.rule == ruleShared:
		stay.To = n.followsFrom(f)
	case stay.at != never:
		return ofPeers
	case fit != nil:
		stay.To = fit.Node
	}

	return stay
}

func (n *Facts) restartDecisions() (decisions []levels.Decision) {
	for _, f := range slices.Concat(n.faults, n.idle) {
		when := n.restartDue(f)
		attempt := f.course.attempts
		if when.at != never {
			attempt = f.course.attemptsInARow(f.Kind, n.now) + 1
		} else if f.isSyncing {
			when = due{rule: levels.RuleRestarting}
		}
		d := decide(n.now, levels.RecoveryRestart, f, when, "")
		d.Attempt = attempt
		d.InUpgrade = f.Kind == levels.FaultStopped && f.course.upgrade != noUpgrade
		d.Unconfigured = d.InUpgrade && f.course.upgrade == upgradeBroken
		decisions = append(decisions, d)
	}

	return decisions
}

// shownRestarts withholds the restarts whose time will not come: the role moves before, or each step prolongs the wait. It omits those of
// which there is nothing to say, because the fault has no unit here, and the decision about the role or another group explains it.
func (n *Facts) shownRestarts() (shown []levels.Decision) {
	next := n.planMove(n.faults)
	awaitsMove := n.requestOpenUntil != 0 || n.isImminent(&next) || next.at <= n.now
	isStopLasting := n.interruption.until == n.now.Add(interruptionGrace)
	for _, d := range n.restartDecisions() {
		isExplained := n.isMaster || d.Unit != "" || d.Fault.Kind == levels.FaultPromote || d.Fault.Kind == levels.FaultStart
		switch {
		case d.Rule == ruleNoUnit && isExplained:
			continue
		case d.IsWithheld || d.IsInProgress():
		case d.At == 0 && awaitsMove, next.Cause != nil && next.Cause.key() == keyOf(d.Fault) && next.at <= d.At:
			d.Rule = ruleMoveFirst
			d.IsWithheld = true
			d.At = 0
		case d.Rule == ruleStillAnswers && isStopLasting:
			d.IsWithheld = true
			d.At = 0
		}
		shown = append(shown, d)
	}

	return shown
}
