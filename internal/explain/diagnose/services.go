package diagnose

import (
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// IsHealthy reports whether the services of the master can be used and nothing needs an operator.
func IsHealthy(status *levels.Status) bool {
	return status.IsServing() && !slices.ContainsFunc(Attention(status), func(p levels.Problem) bool { return failsCheck(status.Master, p) })
}

// failsCheck reports whether a problem counts for "cssc status --check". An outdated program and data that an earlier release has set
// aside do not, because scripts wait for a healthy node between the steps of an upgrade. A time with two masters is reported only when it
// is over, and no command clears it. A failed hook counts only on the master, where it may leave clients without their way to the service.
func failsCheck(master levels.NodeID, problem levels.Problem) bool {
	if problem.Kind == levels.ProblemHookFailed {
		return problem.Node == master
	}

	onlyShown := []levels.ProblemKind{levels.ProblemProgramOutdated, levels.ProblemSetAsideOld, levels.ProblemTwoMasters}

	return !slices.Contains(onlyShown, problem.Kind)
}

// outageProblems reports that the services of the master cannot be used. The problem names no node, because it outlasts a
// change of the master.
func outageProblems(status *levels.Status) []levels.Problem {
	if status.Outage == "" {
		return nil
	}
	if command, step := outageFix(status); command != "" {
		return []levels.Problem{levels.NewProblem(levels.ProblemServiceDown, OutageText(status)+"; "+step, command)}
	}

	return []levels.Problem{advise(advice.ServiceDown, OutageText(status)+checkOutput(status))}
}

// OutageText describes Status.Outage. A ready master keeps what works, so the outage may concern only one of several services.
func OutageText(status *levels.Status) string {
	if status.MayBeServing() {
		return "clients may not reach the service: " + status.Outage
	}
	count := 0
	hasClone := false
	for _, service := range status.Services {
		hasClone = hasClone || service.Kind == levels.ServiceResource && service.Target.Group == levels.Init.String()
		if service.Kind == levels.ServiceUnit && strings.HasSuffix(service.Unit, ".service") {
			count++
		}
	}
	if (count > 1 || hasClone) && status.Master != "" && status.MasterReady {
		return "a service is down: " + status.Outage
	}

	return "the service is down: " + status.Outage
}

// OutageForOthers returns the outage that a master reports. It adds the answer to a check without a verdict: that is no fault yet, so
// the other nodes would not learn it otherwise.
func OutageForOthers(status *levels.Status) levels.Outage {
	outage := status.OutageCause
	if outage.Kind == levels.OutageDoubt {
		outage.Text += checkOutput(status)
	}

	return outage
}

// checkOutput returns the answer to the check that causes the outage. Only the master has it, and the master sends the alert.
func checkOutput(status *levels.Status) string {
	cause := status.OutageCause
	isOfCheck := cause.Kind == levels.OutageCheck || cause.Kind == levels.OutagePing || cause.Kind == levels.OutageDoubt
	for _, check := range status.Checks {
		if check.Output != "" && isOfCheck && cause.Node == status.Node && cause.Name == check.Name {
			return " (" + check.Output + ")"
		}
	}

	return ""
}

// fitnessProblems names the faults of the other eligible nodes, and the failing checks of this one. Its other faults have
// their own problems.
func fitnessProblems(status *levels.Status) []levels.Problem {
	var list []levels.Problem
	for _, node := range status.Nodes {
		faults := lists.Filter(takeover.Unexpected(node.Faults), func(fault levels.Fault) bool {
			return !node.Self || fault.Kind == levels.FaultCheck || fault.Kind == levels.FaultStart || isAbsentComponent(status, fault)
		})
		if len(faults) > 0 && node.Alive && (node.Eligible || node.Self) {
			problem := advise(advice.NodeUnfit, node.Node, levels.DescribeFaults(faults))
			if slices.ContainsFunc(faults, func(fault levels.Fault) bool { return fault.Kind == levels.FaultStart }) {
				problem.Commands = append(problem.Commands, advice.Retry+" promote")
			}
			list = append(list, problem.WithNode(node.Node))
		}
	}

	return list
}

// isAbsentComponent reports whether a fault of this node is a component that neither the failed members nor a held run show.
func isAbsentComponent(status *levels.Status, fault levels.Fault) bool {
	isUnhealthy := slices.ContainsFunc(status.EndedMembers, func(member levels.MemberView) bool { return member.Component == fault.Name })

	return fault.Kind == levels.FaultComponent && !isUnhealthy && !IsHeld(status)
}

// stoppedProblems reports the units of this node that should run and were stopped by another program.
func stoppedProblems(status *levels.Status) (list []levels.Problem) {
	const named = 3
	var units []string
	doubts := map[string]string{}
	for _, service := range status.Services {
		if service.Wanted && !service.Optional && service.State == levels.ServiceStopped {
			units = append(units, service.Unit)
			doubts[service.Unit] = advice.DoubtIf(service.EndUnseen)
		}
	}
	if len(units) > named {
		problem := advise(advice.UnitsStopped, strings.Join(units[:named], ", "), len(units)-named, startAdvice(status, units[0], "them"))

		return append(list, problem.WithNode(status.Node))
	}
	for _, unit := range units {
		problem := advise(advice.UnitStopped, unit, doubts[unit]+startAdvice(status, unit, "it"), serviceunit.StartCommand(unit))
		if status.Role == levels.RoleMaster && takeover.MaySwitchOver(status) && !plansStart(status, unit) {
			problem.Text += advice.OrMoveRole
		}
		list = append(list, problem.WithNode(status.Node).WithUnit(unit))
	}

	return list
}

// startAdvice says whether the node plans to start a stopped unit, and introduces the command that starts it.
func startAdvice(status *levels.Status, unit, pronoun string) string {
	isInUpgrade := func(item levels.RecoveryItem) bool { return item.Unit == unit && item.InUpgrade }
	isUnconfigured := func(item levels.RecoveryItem) bool { return item.Unit == unit && item.Unconfigured }
	switch {
	case !plansStart(status, unit):
		return "; start " + pronoun + " again with: "
	case slices.ContainsFunc(status.RecoveryPlan, isUnconfigured):
		return ", which starts " + pronoun + advice.WhenConfigured
	case slices.ContainsFunc(status.RecoveryPlan, isInUpgrade):
		return ", which starts " + pronoun + " when the package manager has finished; to do that now: "
	default:
		return ", which starts " + pronoun + " again shortly; to do that now: "
	}
}

func plansStart(status *levels.Status, unit string) bool {
	isStart := func(item levels.RecoveryItem) bool { return item.Action == levels.RecoveryRestart && item.Unit == unit }

	return slices.ContainsFunc(status.RecoveryPlan, isStart)
}

// outageFix returns the command that ends an outage from which no recovery follows, and its description. A master that waits for a slow
// unit refuses the command while it restarts units or steps down.
func outageFix(status *levels.Status) (command, step string) {
	isWait := func(p levels.Problem) bool { return p.Kind == levels.ProblemUnitSlow && p.Node == status.Master }
	switch command = serviceunit.StartCommand(status.OutageCause.Name); {
	case status.OutageCause.Kind != levels.OutageStopped || status.OutageCause.Node != status.Master,
		slices.ContainsFunc(status.Diagnosis, isWait):
		return "", ""
	case command == advice.Sync:
		return command, "to start it, run on " + string(status.Master) + ": " + command
	case takeover.MaySwitchOver(status):
		return command, "to start it: " + command + advice.OrMoveRole
	default:
		return command, "to start it: " + command
	}
}
