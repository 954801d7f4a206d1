package failover

import (
	"context"
	"fmt"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// lastResort shows the costs even if it does not ask, because the command line names none of them.
func (s statement) lastResort(ctx context.Context) error {
	const what = "the last resort"
	self := s.status.Node
	plan := append([]string{
		offStatement(s.status),
		"if one of them runs, there may be two masters, which destroys a shared disk: cut the power first",
		"changes of the configuration, locks and checkpoints that this node cannot fetch are lost",
	}, lastResortPlan(s.status)...)
	for _, group := range cli.GroupStatuses(ctx, s.App, s.status.Groups) {
		if group.Err != nil {
			plan = append(plan, levels.PlanWarning+group.Err.Error())

			continue
		}
		for _, line := range lastResortPlan(group.Value) {
			plan = append(plan, "group "+group.Group+": "+line)
		}
	}
	if err := s.ConfirmPlan(ctx, s.yes, what, plan); err != nil {
		return err
	}
	if err := s.agent.Failover(ctx, s.request); err != nil {
		return cli.Prefixed(what, err)
	}
	s.PrintUnasked(s.yes, plan)
	scope := map[bool]string{true: " of each group that had none"}[len(s.status.Groups) > 0]

	return s.PrintResult(cli.ActionDocument{Action: "failover"}, "%s is master%s; details: cssc status\n", cli.Printable(self), scope)
}

// offStatement names every node that the agent may count as off. The status shows a silence up to two leases later than the agent finds it.
func offStatement(status *levels.Status) string {
	silent := diagnose.NodeNames(status.Nodes, func(n levels.NodeView) bool { return silentVoter(status, n) })
	heard := diagnose.NodeNames(status.Nodes, func(n levels.NodeView) bool { return (n.Vote || n.Eligible) && !n.Self && n.Alive })

	return fmt.Sprintf("you confirm that every node which does not answer %s is off and stays off%s%s", status.Node,
		cli.Optional(": ", cli.JoinNodes(silent)), cli.Optional("; that includes these if they have just fallen silent: ", cli.JoinNodes(heard)))
}

// lastResortPlan describes what the last resort does in one group.
func lastResortPlan(status *levels.Status) []string {
	if diagnose.FindNode(status.Nodes, status.Master).Alive {
		plan := []string{string(status.Master) + " stays master"}
		for _, view := range status.Replication {
			if !view.HasSet && status.Master == status.Node {
				plan = append(plan, fmt.Sprintf("%s has no in-sync set; acknowledged writes that %s lacks are lost", view.Component, status.Node))
			}
		}

		return plan
	}
	plan := []string{string(status.Node) + " becomes master as the only voter; the other nodes get their votes back when they answer"}
	if status.Pause != nil {
		plan = append(plan, "the pause ends")
	}
	if !status.Qualified || status.State == levels.StateDown {
		plan = append(plan, "the lock or shutdown of "+string(status.Node)+" ends")
	}

	return append(plan, dataLossPlan(status)...)
}
