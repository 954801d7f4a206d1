package clitest

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// checkOutput is the output of a failing check, with an escape sequence, a new line, markup and shell syntax.
const checkOutput = "\x1b[2J<b>503</b>\n$(id) state=passing"

// ScenarioServing is the cluster with an address, a web server with a check, and a proxy on every eligible node.
func ScenarioServing() *levels.Status {
	status := ScenarioCluster()
	status.Nodes[2].State = levels.StateUp
	status.Nodes[2].Reached = levels.Last
	status.Services = []levels.ServiceView{{}}
	DescribeServices(status)

	return status
}

// ScenarioFailing is the same cluster after the check of the master has failed.
func ScenarioFailing() *levels.Status {
	status := ScenarioServing()
	status.Outage = "n1: check web fails"
	status.OutageCause = levels.Outage{Kind: levels.OutageCheck, Node: "n1", Name: "web"}
	status.Nodes[0].Faults = []levels.Fault{{Kind: levels.FaultCheck, Name: "web", Text: checkOutput}}

	return status
}

// ScenarioForced is the failing cluster with a master that an operator has forced.
func ScenarioForced() *levels.Status {
	status := ScenarioFailing()
	status.Nodes[0].Faults[0].Text = forcedOutput

	return status
}

const forcedOutput = "it was forced"

// ScenarioUnseen is the same cluster while the master does not answer requests, and n3 was never seen.
func ScenarioUnseen() *levels.Status {
	status := ScenarioServing()
	status.Nodes[0].Version = UnreachableVersion
	status.Nodes[2] = levels.NodeView{
		Node: "n3", Eligible: true, Vote: true, InStep: true, Why: "not seen since the agent started",
		Problem: levels.NewProblem(levels.ProblemNodeUnseen, "not seen since the agent started"),
	}

	return status
}

// UnreachableVersion marks a node that is alive, but answers no request.
const UnreachableVersion = "unreachable"

// DescribeServices sets the services, checks and faults that the node of a scenario with services has.
func DescribeServices(status *levels.Status) {
	if len(status.Services) == 0 {
		return
	}
	self := status.Nodes[slices.IndexFunc(status.Nodes, func(node levels.NodeView) bool { return node.Self })]
	service := func(name string, kind levels.ServiceKind, target levels.Target, wanted bool) levels.ServiceView {
		view := levels.ServiceView{Name: name, Kind: kind, Unit: name, Node: self.Node, Target: target, State: levels.ServiceStopped}
		if wanted {
			view.State = levels.ServiceRunning
			view.Wanted = true
		}

		return view
	}
	isMaster := self.Role == levels.RoleMaster
	status.Services = []levels.ServiceView{
		service("web.service", levels.ServiceUnit, levels.RoleTarget(levels.RoleMaster, 3), isMaster),
		service("192.0.2.100/24", levels.ServiceAddress, levels.RoleTarget(levels.RoleMaster, levels.Last), isMaster),
	}
	if self.Eligible {
		status.Services = append(status.Services, service("proxy.service", levels.ServiceUnit, levels.ReadyTarget(), true))
	}
	check := levels.CheckView{Name: "web", Kind: "http", Target: "http://127.0.0.1/", Unit: "web.service", State: levels.CheckIdle}
	status.Faults = self.Faults
	switch {
	case len(self.Faults) > 0 && self.Faults[0].Text == forcedOutput:
		status.Decisions = diagnose.WordDecisions(self.Node, "", []levels.Decision{{
			Action: levels.RecoveryMove, To: "n2", Fault: levels.Fault{Kind: levels.FaultCheck, Name: "web"},
			IsWithheld: true, Rule: "forced",
		}})
	case len(self.Faults) > 0:
		check.State = levels.CheckFailing
		check.Output = checkOutput
		status.Services[0].State = levels.ServiceFailed
		status.Services[0].Reason = "check web fails"
		status.Clock = &levels.ClockView{Boot: levels.Instant(time.Hour)}
		status.RecoveryPlan = []levels.RecoveryItem{
			{Action: levels.RecoveryMove, To: "n2", At: status.Clock.Boot.Add(5 * time.Minute), Damped: true},
			{Action: levels.RecoveryRestart, Unit: "web.service", At: status.Clock.Boot.Add(4 * time.Second), Attempt: 3},
		}
		for _, item := range status.RecoveryPlan {
			status.Decisions = append(status.Decisions, levels.Decision{RecoveryItem: item})
		}
	case isMaster:
		check.State = levels.CheckPassing
	}
	status.Checks = []levels.CheckView{check}
}
