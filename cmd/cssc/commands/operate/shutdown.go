package operate

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

func shutdownCommand(a *cli.App) *cobra.Command {
	var flags cli.OperationFlags
	var all bool
	endings := make([]bool, levels.ModeSoftReboot+1)
	cmd := &cobra.Command{
		Use:   "shutdown [NODE | --all]",
		Short: "Stop a node's cluster services in order, then reboot, power off or stay up",
		Long: "Stop the cluster services of a node in reverse order, leave the cluster, and then " +
			"reboot (the default), power off, halt, stay up without the cluster, or reboot for one boot " +
			"without it. NODE defaults to this node. With --all, every node is shut down: " +
			"first nodes without a role and spares, all at once, then the vice, then the master.",
		Example: "  cssc shutdown --dry-run\n" +
			"  cssc shutdown --reboot --reason 'kernel update'\n" +
			"  cssc shutdown --noboot && … && cssc start\n" +
			"  cssc shutdown --all --poweroff",
		ValidArgsFunction: cli.CompleteFirst(cli.CompleteNodes(a, cli.AnyNode)),
		RunE: func(cmd *cobra.Command, args []string) error {
			mode, err := chosenMode(endings)
			if err != nil {
				return err
			}

			kind := levels.OperationShutdown
			if all {
				kind = levels.OperationClusterShutdown
			}
			if all && len(args) > 0 {
				return cli.Usagef("shutdown: --all and NODE are mutually exclusive")
			}

			return operate(cmd.Context(), a, flags, dbusapi.OperationRequest{Kind: kind, Node: levels.NodeID(cli.FirstArgument(args)), Mode: mode})
		},
	}
	addFlags(cmd, &flags, noSuccessor+";\nwith --all, even without a master or in another operation")
	set := cmd.Flags()
	set.BoolVar(&all, "all", false, "shut down every node in order, the master last")
	set.BoolVar(&endings[levels.ModeReboot], "reboot", false, "then reboot (the default)")
	set.BoolVar(&endings[levels.ModePoweroff], "poweroff", false, "then power off")
	set.BoolVar(&endings[levels.ModeHalt], "halt", false, "then halt and leave the power on")
	set.BoolVar(&endings[levels.ModeNoboot], "noboot", false, "then stay up without the cluster; rejoin with cssc start")
	set.BoolVar(&endings[levels.ModeStandalone], "standalone", false, "then reboot for one boot without the cluster")
	set.BoolVar(&endings[levels.ModeSoftReboot], "soft-reboot", false,
		"then restart userspace without rebooting the kernel; needs systemd 254")

	return cmd
}

// chosenMode returns the selected ending; the default is reboot.
func chosenMode(endings []bool) (levels.Mode, error) {
	mode := levels.ModeNone
	for candidate, chosen := range endings {
		if !chosen {
			continue
		}
		if mode != levels.ModeNone {
			return 0, cli.Usagef("shutdown: --%s and --%s are mutually exclusive", mode, levels.Mode(candidate))
		}
		mode = levels.Mode(candidate)
	}

	return cmp.Or(mode, levels.ModeReboot), nil
}
