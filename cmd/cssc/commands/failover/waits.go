package failover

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
func (s statement) endWaitForStop(ctx context.Context) error {
	var names []levels.NodeID
	for name := range strings.SplitSeq(string(s.request.Fenced), ",") {
		name = strings.TrimSpace(name)
		if _, err := cli.FindNode(s.status, name); err != nil && (name == "" || levels.NodeID(name) != s.status.Holder.Node) {
			return err
		}
		names = append(names, levels.NodeID(name))
	}
	all := cli.JoinNodes(names)
	master := s.status.Master
	if len(s.status.Holder.WaitsFor) > 0 {
		master = s.status.Node
	}
	plan := []string{
		fmt.Sprintf("you confirm that nothing of the master's role runs on %s: the power is off, or was off since the role was lost", all),
		fmt.Sprintf("%s stops waiting, and starts the master's services", master),
		fmt.Sprintf("if a file system on a shared disk is still mounted on %s, that destroys it: cut the power first", all),
	}
	if err := s.send(ctx, "failover from "+string(s.request.Fenced), plan); err != nil {
		return err
	}

	return s.PrintResult(cli.ActionDocument{Action: "failover", Node: string(s.request.Fenced)},
		"%s no longer waits for %s; its services: cssc status\n", cli.Printable(master), cli.Printable(all))
}

// namesOwnSuccessor reports whether this node is the master of two voters, and the other one is said to be off.
func namesOwnSuccessor(status *levels.Status, fenced levels.NodeID) bool {
	return status.Succession != nil && status.Master == status.Node && status.Succession.Successor == fenced
}

// endWaitForSuccessor is "cssc failover" on that master.
func (s statement) endWaitForSuccessor(ctx context.Context) error {
	name := cli.Printable(s.request.Fenced)
	master := cli.Printable(s.status.Node)
	plan := []string{
		fmt.Sprintf("you confirm that %s is off, or has booted since its last message", name),
		fmt.Sprintf("%s stays master, and changes no longer wait until %s has lost its permission to fence", master, name),
		fmt.Sprintf("%s loses its vote until it returns", name),
		fmt.Sprintf("if %s is only cut off, it may take over without those changes, and there can be two masters", name),
	}
	result := fmt.Sprintf("%s no longer waits for %s", master, name)
	if s.status.Succession.ByProbe {
		result = fmt.Sprintf("%s accepts changes alone until it can reach %s or its agent restarts", master, name)
		plan = []string{
			fmt.Sprintf("you confirm that %s is off, and stays off until it can reach %s", name, master),
			result,
			fmt.Sprintf("%s loses its vote until it returns", name),
			fmt.Sprintf("if %s runs while %s is off or cut off, it may serve without those changes", name, master),
		}
	}
	if err := s.send(ctx, "failover from "+name, plan); err != nil {
		return err
	}

	return s.PrintResult(cli.ActionDocument{Action: "failover", Node: string(s.request.Fenced)}, "%s\n", result)
}

// endWaitForRemovedNode is "cssc failover" on a node that has learned of the takeover by one that it does not list.
func (s statement) endWaitForRemovedNode(ctx context.Context) error {
	node := string(s.request.Fenced)
	plan := []string{
		fmt.Sprintf("%s takes a role again, without what has changed since the removed node %s took over", s.status.Node, node),
		fmt.Sprintf("if the agent of %s ever runs again with its present state, there will be two masters", node),
	}
	if err := s.send(ctx, "failover from "+node, plan); err != nil {
		return err
	}

	return s.PrintResult(cli.ActionDocument{Action: "failover", Node: node}, "%s counts as off for good; new master: cssc status\n", node)
}
