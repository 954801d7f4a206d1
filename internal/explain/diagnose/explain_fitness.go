package diagnose

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/levels"
)

// fitnessReasons names each fault of a node. Only the node itself knows what its recovery does.
func (e Explainer) fitnessReasons(status *levels.Status, node levels.NodeView) []Reason {
	if !node.Alive {
		return nil
	}
	var list []Reason
	for _, fault := range slices.Compact(slices.Clone(node.Faults)) {
		if fault.IsExpected {
			list = append(list, good("fitness", fmt.Sprintf("check %s fails on %s, which is normal with one_node", fault.Name, node.Node)))

			continue
		}
		text := fmt.Sprintf("%s is unhealthy: %s", node.Node, fault)
		list = append(list, bad("fitness", levels.ProblemNodeUnfit, text, investigateFault(fault)))
	}
	if node.Self {
		for _, text := range e.Recovery(status) {
			list = append(list, good("recovery", text))
		}
	}

	return list
}

func investigateFault(fault levels.Fault) string {
	if fault.Kind == levels.FaultUnit || fault.Kind == levels.FaultStart {
		return "find the cause: journalctl -b -u " + shell.Quote(fault.Name)
	}

	return ""
}

// Recovery describes what the node of the status does about its faults, and when.
func (e Explainer) Recovery(status *levels.Status) []string {
	e = e.on(status)
	var texts []string
	for _, item := range status.RecoveryPlan {
		when := "now"
		if item.At > e.Now {
			when = "in " + e.Duration(item.At.Sub(e.Now))
		}
		texts = append(texts, string(status.Node)+" "+recoveryText(item, when, FindNode(status.Nodes, item.To).Alive))
	}
	if len(texts) > 0 || len(takeover.Unexpected(status.Faults)) == 0 || status.Run != nil {
		return texts
	}
	if status.Pause != nil {
		return []string{string(status.Node) + " does nothing about its faults until the pause ends"}
	}
	if status.Role == levels.RoleMaster && len(status.Nodes) > 1 {
		return []string{string(status.Node) + " stays master and waits for the end of the fault: it has no healthier node to fail over to " +
			"and no unit to restart, or on_member_failure forbids both"}
	}

	return []string{string(status.Node) + " waits for the end of the fault: it has no unit to restart, or on_member_failure forbids that"}
}

func recoveryText(item levels.RecoveryItem, when string, isTargetAlive bool) string {
	switch {
	case item.Action == levels.RecoveryRestart:
		return fmt.Sprintf("restarts %s %s (attempt %d)", item.Unit, when, item.Attempt)
	case item.Action == levels.RecoveryPromote:
		return fmt.Sprintf("takes a role again %s (attempt %d)", when, item.Attempt)
	case item.Action == levels.RecoveryFailback:
		return fmt.Sprintf("hands the master role back to the preferred node %s %s", item.To, when)
	case item.Action != levels.RecoveryMove:
		return fmt.Sprintf("plans %s %s", item.Action, when)
	case !isTargetAlive:
		return fmt.Sprintf("steps down %s, in case the unreachable node %s can serve", when, item.To)
	case item.Damped:
		return fmt.Sprintf("has reached mastership.flap_limit: it hands the master role over to the healthier node %s %s", item.To, when)
	default:
		return fmt.Sprintf("hands the master role over to the healthier node %s %s", item.To, when)
	}
}

// serviceReasons reports to this node its stopped units, the other unfit nodes, and a cluster that would not survive the loss
// of its master.
func serviceReasons(status *levels.Status, node levels.NodeView) []Reason {
	if !node.Self || status.Election == ElectionAway {
		return nil
	}
	var list []Reason
	for _, problem := range stoppedProblems(status) {
		list = append(list, bad("services", problem.Kind, problem.Text))
	}
	for _, problem := range fitnessProblems(status) {
		if problem.Node != node.Node {
			list = append(list, bad("fitness", problem.Kind, problem.Text))
		}
	}
	for _, problem := range failoverProblems(status) {
		list = append(list, bad("failover", problem.Kind, problem.Text))
	}

	return list
}
