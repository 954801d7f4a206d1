package operate

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

func startCommand(a *cli.App) *cobra.Command {
	var flags cli.OperationFlags
	var all bool
	cmd := &cobra.Command{
		Use:     "start",
		Short:   "Bring this node back into the cluster after cssc shutdown --noboot",
		Example: "  cssc start\n  cssc start --all",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return cli.Misuse(cmd, fmt.Sprintf("unexpected argument %q", args[0]),
					"start a service: cssc service start UNIT; bring this node back into the cluster: cssc start")
			}

			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			return operate(cmd.Context(), a, flags, dbusapi.OperationRequest{Kind: levels.OperationStart, IsOfAll: all})
		},
	}
	addFlags(cmd, &flags, "")
	cmd.Flags().BoolVar(&all, "all", false, "also start the other nodes, after cssc shutdown --all --noboot")

	return cmd
}
