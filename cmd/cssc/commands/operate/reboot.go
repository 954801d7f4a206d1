package operate

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

func rebootCommand(a *cli.App) *cobra.Command {
	var flags cli.OperationFlags
	var rolling, soft bool
	cmd := &cobra.Command{
		Use:   "reboot --rolling",
		Short: "Reboot every node of the cluster, one at a time",
		Long: "Reboot every node of the cluster, one at a time. Each node must be up again before the " +
			"next one reboots. The vice goes second to last, and the master last, after a switchover. " +
			"The operation stops at the first node that does not return. To reboot one node: " +
			"cssc shutdown NODE --reboot",
		Example: "  cssc reboot --rolling --dry-run\n  cssc reboot --rolling --reason 'kernel update'",

		ValidArgsFunction: cli.CompleteMissingFlag("rolling"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !rolling {
				return cli.Misuse(cmd, "--rolling is missing", "to reboot one node: cssc shutdown NODE --reboot")
			}

			mode := levels.ModeNone
			if soft {
				mode = levels.ModeSoftReboot
			}

			return operate(cmd.Context(), a, flags, dbusapi.OperationRequest{Kind: levels.OperationRollingReboot, Mode: mode})
		},
	}
	flags.Add(cmd, "no other node can run the master's services")
	cmd.Flags().BoolVar(&rolling, "rolling", false, "reboot every node, one at a time")
	cmd.Flags().BoolVar(&soft, "soft-reboot", false, "restart userspace without rebooting the kernel; needs systemd 254 on every node")

	return cmd
}
