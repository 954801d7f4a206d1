package machine

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Each step of the recovery has a time, which rules can only delay. The rule with the latest time decides, and this file reports it.
// Each rule is declared in the file that applies it, and worded in internal/explain/diagnose/rules.go.

// due is the earliest time of a step, with the rule that has set it. Of two rules with the same time, the first one stays.
type due struct {
	at   levels.Instant
	rule levels.Rule
}

func (d due) notBefore(at levels.Instant, rule levels.Rule) due {
	if at > d.at {
		return due{at, rule}
	}

	return d
}

func (d due) after(other due) due { return d.notBefore(other.at, other.rule) }

func (d due) unless(isForbidden bool, rule levels.Rule) due {
	if isForbidden {
		return d.notBefore(never, rule)
	}

	return d
}

// Decisions returns why the recovery has last moved the role and last restarted a unit, and then what it decides now.
func (m *Machine) Decisions() []levels.Decision {
	return slices.Concat(m.lastSteps, m.currentDecisions())
}

// RecoveryPlan lists what the recovery will do unless something changes.
func (m *Machine) RecoveryPlan() (plan []levels.RecoveryItem) {
	decisions := m.backoffDecisions()
	if m.state.State == levels.StateUp && m.state.Qualified && !m.state.IsPaused {
		faults := m.localFaults()
		decisions = slices.Concat(decisions, m.moveDecisions(faults), m.restartDecisions(faults))
	}
	for _, d := range decisions {
		isListed := slices.ContainsFunc(plan, func(other levels.RecoveryItem) bool { return other.Action == d.Action && other.Unit == d.Unit })
		if (!d.IsWithheld || d.InUpgrade) && !isListed {
			plan = append(plan, d.RecoveryItem)
		}
	}

	return plan
}

// currentDecisions follows planRecovery.
func (m *Machine) currentDecisions() []levels.Decision {
	decisions := m.backoffDecisions()
	if m.state.State == levels.StateShuttingDown || m.state.State.HasLeft() {
		return decisions
	}
	faults, isIdle := m.faultsToHandle()
	switch rule := m.suspension(); {
	case rule == "" && isIdle:
		return slices.Concat(decisions, m.moveDecisions(faults), m.shownRestarts(faults), m.exemptions())
	case rule == "" && len(faults) > 0:
		return append(decisions, m.moveDecisions(faults)...)
	case len(m.localFaults()) > 0:
		return append(decisions, m.decision(levels.RecoveryWait, &localFault{}, due{never, cmp.Or(rule, ruleOperation)}, ""))
	default:
		return decisions
	}
}

func (m *Machine) decision(action levels.RecoveryAction, fault *localFault, when due, node levels.NodeID) levels.Decision {
	d := levels.Decision{RecoveryItem: levels.RecoveryItem{Action: action, Unit: fault.unit, To: node}, Rule: when.rule, IsWithheld: when.at == never}
	d.Fault, d.Damped = levels.Fault{Kind: fault.Kind, Name: fault.Name}, action == levels.RecoveryMove && when.rule == ruleFlapLimit
	if when.at > m.now && !d.IsWithheld {
		d.At = when.at
	}

	return d
}

func (m *Machine) backoffDecisions() []levels.Decision {
	backoff := m.backoff()
	if backoff == nil || !backoff.Active {
		return nil
	}
	d := m.decision(levels.RecoveryPromote, &localFault{}, due{backoff.Until, ruleBackoff}, "")
	d.Attempt = backoff.Failures + 1

	return []levels.Decision{d}
}

// moveDecisions returns the move that a master plans, or else for each fault why the role stays.
func (m *Machine) moveDecisions(faults []localFault) (decisions []levels.Decision) {
	if !m.isMaster() {
		return nil
	}
	if next := m.planMove(faults); next.cause != nil {
		return []levels.Decision{m.decision(levels.RecoveryMove, next.cause, next.due, next.to)}
	}
	if failback := m.planFailback(); failback.to != "" {
		decisions = append(decisions, m.decision(levels.RecoveryFailback, &localFault{}, m.mastersVeto().after(failback.due), failback.to))
	}
	for i := range faults {
		stay := m.whyRoleStays(faults, i)
		decisions = append(decisions, m.decision(levels.RecoveryMove, &faults[i], stay.due, stay.to))
	}

	return decisions
}

// whyRoleStays returns the veto for one of the faults. Of those of several peers, it prefers that of a node which could take over. For a
// row of the table, it names the node from which the fault has followed, or else one to which an operator could switch over.
func (m *Machine) whyRoleStays(faults []localFault, i int) plannedMove {
	if d := m.moveAllowed(&faults[i]).after(m.mastersVeto()); d.rule == ruleShared {
		return plannedMove{due: d, to: m.followsFrom(&faults[i])}
	} else if d.at == never {
		fit, _ := lists.Find(m.peers(), func(peer PeerState) bool { return peer.CanTakeOver && len(peer.Faults) == 0 })

		return plannedMove{due: d, to: fit.Node}
	}
	stay := plannedMove{due: due{never, ruleNoSuccessor}}
	for _, peer := range m.peers() {
		if stay.rule == ruleNoSuccessor {
			stay = m.movesTo(&peer, faults)[i]
		}
	}

	return stay
}

func (m *Machine) restartDecisions(faults []localFault) (decisions []levels.Decision) {
	_, idle := m.memberFaults()
	for _, fault := range slices.Concat(faults, idle) {
		restart, when := m.restartOf(fault.unit), m.restartDue(&fault)
		if when.at != never {
			restart.Attempts = m.attemptsInARow(&fault) + 1
		} else if m.isSyncing(fault.unit) {
			when = due{rule: levels.RuleRestarting}
		}
		d := m.decision(levels.RecoveryRestart, &fault, when, "")
		d.Attempt, d.InUpgrade = restart.Attempts, fault.Kind == levels.FaultStopped && restart.IsInUpgrade
		d.Unconfigured = d.InUpgrade && restart.IsUnconfigured
		decisions = append(decisions, d)
	}

	return decisions
}

// shownRestarts withholds the restarts whose time will not come: the role moves before, or each step prolongs the wait. It omits those of
// which there is nothing to say, because the fault has no unit here, and the decision about the role or another group explains it.
func (m *Machine) shownRestarts(faults []localFault) (shown []levels.Decision) {
	next := m.planMove(faults)
	awaitsMove := m.openRequest() != nil || m.isImminent(&next) || next.at <= m.now
	isStopLasting := m.state.Recovery.Interruption.Until == m.now.Add(interruptionGrace)
	for _, d := range m.restartDecisions(faults) {
		isExplained := m.isMaster() || d.Unit != "" || d.Fault.Kind == levels.FaultPromote || d.Fault.Kind == levels.FaultStart
		switch {
		case d.Rule == ruleNoUnit && isExplained:
			continue
		case d.IsWithheld || d.IsInProgress():
		case d.At == 0 && awaitsMove, next.cause != nil && isSameFault(next.cause.Fault, d.Fault) && next.at <= d.At:
			d.Rule, d.IsWithheld, d.At = ruleMoveFirst, true, 0
		case d.Rule == ruleOtherStop && isStopLasting:
			d.IsWithheld, d.At = true, 0
		}
		shown = append(shown, d)
	}

	return shown
}

// exemptions returns the decisions about the units and checks that do not work, and are no faults.
func (m *Machine) exemptions() (decisions []levels.Decision) {
	for _, member := range m.endedMembers() {
		isCatchingUp := member.Component != "" && member.Outcome == levels.OutcomeWaiting
		if fault, _, rule := m.memberFault(&member); rule != "" && !isCatchingUp {
			decisions = append(decisions, m.decision(levels.RecoveryRestart, &fault, due{never, rule}, ""))
		} else if member.IsNew && member.Outcome == levels.OutcomeFailed && m.isMaster() {
			decisions = append(decisions, m.decision(levels.RecoveryMove, &fault, due{never, ruleNewService}, ""))
		}
	}
	for _, check := range m.state.Checks {
		if _, counts := m.checkedTarget(check.Unit); counts && check.IsInDoubt() && !check.IsOfNode {
			cause := localFault{Fault: levels.Fault{Kind: levels.FaultCheck, Name: check.Name}, unit: check.Unit}
			decisions = append(decisions, m.decision(levels.RecoveryWait, &cause, due{never, ruleNoVerdict}, ""))
		}
	}

	return decisions
}

// noteStep keeps the decisions behind a step, because its fault is often gone before anybody asks. A restart on a master keeps the reason
// why the role has stayed too.
func (m *Machine) noteStep(decisions ...levels.Decision) {
	decisions = slices.DeleteFunc(decisions, func(d levels.Decision) bool {
		isDue := !d.IsWithheld && d.At == 0

		return d.IsInProgress() || !isDue && d.Action != levels.RecoveryMove
	})
	for i := range decisions {
		decisions[i].TakenAt = m.now
	}
	isReplaced := func(old levels.Decision) bool {
		return slices.ContainsFunc(decisions, func(d levels.Decision) bool {
			return (d.Action == levels.RecoveryRestart) == (old.Action == levels.RecoveryRestart)
		})
	}
	m.lastSteps = append(slices.DeleteFunc(m.lastSteps, isReplaced), decisions...)
}

func (m *Machine) recoveryView() levels.RecoveryView {
	faults := m.localFaults()
	view := levels.RecoveryView{Standing: m.standing(faults), LetsGo: m.lettingGo() != nil}
	if !m.isMaster() {
		return view
	}
	for _, fault := range faults {
		if !fault.handicap.AffectsClients() || m.situationOf(&fault).rule != ruleShared {
			continue
		}
		if node := m.followsFrom(&fault); node != "" {
			view.SharedFault, view.SharedWith = fault.Fault, node
		}
		if fault.isAtWork() && fault.check.Failure != levels.CheckBusy && m.isRestartable(&fault) {
			view.SparedUnit = fault.unit
		}
	}
	if next := m.planMove(faults); next.rule == ruleFlapLimit && !m.state.IsPaused {
		view.DampedUntil, view.DampedTarget = next.at, next.to
	}

	return view
}
