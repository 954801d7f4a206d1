package diagnose

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// IsHealthy reports whether the services of the master can be used and nothing needs an operator.
func IsHealthy(status *levels.Status) bool { return status.IsServing() && len(Attention(status)) == 0 }

// outageProblems reports that the services of the master cannot be used. The problem names no node, because it outlasts a
// change of the master.
func outageProblems(status *levels.Status) []levels.Problem {
	if status.Outage == "" {
		return nil
	}
	const explain = "cssc explain"
	text := OutageText(status) + checkOutput(status) + "; details: " + explain

	return []levels.Problem{levels.NewProblem(levels.ProblemServiceDown, text, explain)}
}

// OutageText describes Status.Outage. A ready master keeps what works, so the outage may concern only one of several services.
func OutageText(status *levels.Status) string {
	count := 0
	for _, service := range status.Services {
		if service.Kind == levels.ServiceUnit && strings.HasSuffix(service.Unit, ".service") {
			count++
		}
	}
	if count > 1 && status.Master != "" && status.MasterReady {
		return "a service is down: " + status.Outage
	}

	return "the service is down: " + status.Outage
}

// checkOutput returns the answer to the check that causes the outage. Only the master has it, and the master sends the alert.
func checkOutput(status *levels.Status) string {
	for _, check := range status.Checks {
		alone := levels.View{Checks: []levels.CheckView{check}}
		if check.Output != "" && status.Outage == string(status.Node)+": "+alone.Impairment() {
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
		var faults []levels.Fault
		for _, fault := range node.Faults {
			if !node.Self || fault.Kind == levels.FaultCheck {
				faults = append(faults, fault)
			}
		}
		if len(faults) > 0 && node.Alive && (node.Eligible || node.Self) {
			explain := "cssc explain " + string(node.Node)
			text := fmt.Sprintf("%s is unfit: %s; details: %s", node.Node, levels.DescribeFaults(faults), explain)
			list = append(list, levels.NewProblem(levels.ProblemNodeUnfit, text, explain).WithNode(node.Node))
		}
	}

	return list
}

// stoppedProblems reports the units of this node that should run and were stopped by another program.
func stoppedProblems(status *levels.Status) []levels.Problem {
	const named = 3
	var units []string
	for _, service := range status.Services {
		if service.Wanted && !service.Optional && service.State == levels.ServiceStopped {
			units = append(units, service.Unit)
		}
	}
	if len(units) == 0 {
		return nil
	}
	problem := levels.NewProblem(levels.ProblemUnitStopped, "", "cssc sync").WithNode(status.Node)
	if len(units) == 1 {
		problem.Unit, problem.Text = units[0], units[0]+" was stopped, but not by the agent; start it again with: cssc sync"

		return []levels.Problem{problem}
	}
	names := strings.Join(units[:min(len(units), named)], ", ")
	if more := len(units) - named; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	problem.Text = names + " were stopped, but not by the agent; start them again with: cssc sync"

	return []levels.Problem{problem}
}
