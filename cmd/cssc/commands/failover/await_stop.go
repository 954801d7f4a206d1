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
	all, master := cli.JoinNodes(names), s.status.Master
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
		"%s no longer waits for %s; its services: cssc status\n", cli.Printable(string(master)), cli.Printable(all))
}
