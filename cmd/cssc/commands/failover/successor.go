package failover

import (
	"context"
	"fmt"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/levels"
)

// namesOwnSuccessor reports whether this node is the master of two voters, and the other one is said to be off.
func namesOwnSuccessor(status *levels.Status, fenced levels.NodeID) bool {
	return status.Succession != nil && status.Master == status.Node && status.Succession.Successor == fenced
}

// endWaitForSuccessor is "cssc failover" on that master.
func (s statement) endWaitForSuccessor(ctx context.Context) error {
	name, master := cli.Printable(string(s.request.Fenced)), cli.Printable(string(s.status.Node))
	plan := []string{
		fmt.Sprintf("you confirm that %s is off, or has booted since its last message", name),
		fmt.Sprintf("%s stays master, and changes no longer wait until the right of %s to take over has ended", master, name),
		fmt.Sprintf("%s loses its vote until it returns", name),
		fmt.Sprintf("if %s is only cut off, it may take over without those changes, and there can be two masters", name),
	}
	result := fmt.Sprintf("%s no longer waits for %s", master, name)
	if s.status.Succession.ByProbe {
		result = fmt.Sprintf("%s accepts changes alone until it hears %s or its agent restarts", master, name)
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
