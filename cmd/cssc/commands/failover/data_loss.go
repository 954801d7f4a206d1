package failover

import (
	"context"
	"fmt"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/levels"
)

// dataLossPlan describes what an operator accepts with --accept-data-loss.
func dataLossPlan(status *levels.Status) []string {
	var plan []string
	for _, view := range status.Replication {
		if view.HasSet {
			plan = append(plan, fmt.Sprintf("acknowledged writes of %s that %s lacks are lost; last known to be in sync: %s",
				view.Component, status.Node, cli.OrDash(cli.JoinNodes(view.Members()))))
		}
	}
	if len(plan) == 0 {
		plan = []string{fmt.Sprintf("%s knows of no in-sync set; if there is one, the acknowledged writes that it lacks are lost", status.Node)}
	}

	return append(plan, fmt.Sprintf("%s becomes the only node in sync; the others must take its data, also if theirs is newer", status.Node))
}

// acceptDataLoss promotes this node although it is not in sync, and waits until it is elected.
func (s statement) acceptDataLoss(ctx context.Context) error {
	const what = "failover with a loss of data"
	plan := append([]string{string(s.status.Node) + " becomes master, if no node that is in sync can"}, dataLossPlan(s.status)...)
	if err := s.send(ctx, what, plan); err != nil {
		return err
	}
	waiting, cancel := s.Limited(ctx, cli.CallTimeout)
	defer cancel()
	var master levels.NodeID
	err := cli.PollStatus(waiting, "the election of this node", s.agent.Status, func(now *levels.Status) bool {
		master = now.Master

		return master != ""
	})
	switch {
	case err != nil:
		return cli.Fail(cli.Failed, fmt.Errorf("%s: %s has not become master: %w", what, s.status.Node, err), "to find the cause: cssc explain")
	case master != s.status.Node:
		return cli.Fail(cli.Failed, fmt.Errorf("%s: %s has become master instead", what, master), "details: cssc status")
	}

	return s.PrintResult(cli.ActionDocument{Action: "failover"}, "%s is master; details: cssc status\n", cli.Printable(string(master)))
}
