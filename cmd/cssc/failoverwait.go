package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/levels"
)

// mayAwaitStop reports whether a master is elected, and may be waiting until an earlier one has stopped.
func mayAwaitStop(status *levels.Status, fenced levels.NodeID) bool {
	isMasterNamed := slices.Contains(strings.Split(strings.ReplaceAll(string(fenced), " ", ""), ","), string(status.Master))

	return status.Holder != nil && (len(status.Holder.WaitsFor) > 0 || status.Master != "" && !status.MasterReady && !isMasterNamed)
}

// endWaitForStop is "cssc failover" under such a master. The holder may have left the configuration, or its name may belong to
// another machine by now.
func (a *app) endWaitForStop(
	ctx context.Context, agent *connection, status *levels.Status, request levels.FailoverRequest, yes bool,
) error {
	var names []levels.NodeID
	for name := range strings.SplitSeq(string(request.Fenced), ",") {
		name = strings.TrimSpace(name)
		if _, err := findNode(status, name); err != nil && (name == "" || levels.NodeID(name) != status.Holder.Node) {
			return err
		}
		names = append(names, levels.NodeID(name))
	}
	all, master := joinNodes(names), status.Master
	if len(status.Holder.WaitsFor) > 0 {
		master = status.Node
	}
	plan := []string{
		fmt.Sprintf("you confirm that nothing of the master's role runs on %s: the power is off, or was off since the role was lost", all),
		fmt.Sprintf("%s stops waiting, and starts the master's services", master),
		fmt.Sprintf("if a file system on a shared disk is still mounted on %s, that destroys it: cut the power first", all),
	}
	if err := a.confirmPlan(ctx, yes, "failover from "+string(request.Fenced), plan); err != nil {
		return err
	}
	if err := agent.Failover(ctx, request); err != nil {
		return cli.Prefixed("failover from "+string(request.Fenced), err)
	}

	return a.printResult(actionDocument{Action: "failover", Node: string(request.Fenced)},
		"%s no longer waits for %s; its services: cssc status\n", printable(string(master)), printable(all))
}
