package operate

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

func unlockCommand(a *cli.App) *cobra.Command {
	cmd := roleCommand(a, "unlock", "Allow a node to hold a role again", levels.OperationQualify, "")
	cmd.ValidArgsFunction = cli.CompleteFirst(cli.CompleteNodes(a, func(_ *levels.Status, node levels.NodeView) bool {
		return node.Eligible && !node.Qualified || diagnose.InBackoff(node) // an unlock also ends the back-off after a failed promote
	}))

	return cmd
}
