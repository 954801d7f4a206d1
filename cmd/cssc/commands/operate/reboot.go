package operate

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

func rebootCommand(a *cli.App) *cobra.Command {
	var flags cli.OperationFlags
	var rolling, soft bool
	var run []string
	wanted := dbusapi.OperationRequest{Kind: levels.OperationRollingReboot}
	cmd := &cobra.Command{
		Use:   "reboot --rolling",
		Short: "Reboot every node of the cluster, one at a time",
		Long: "Reboot every node of the cluster, one at a time. The checks of each node must pass again, and its copies " +
			"be in sync, before the next one reboots. The master goes last, after a switchover. " +
			"The operation stops at the first node that does not return. With --run, each node first hands over " +
			"its roles and runs a unit, such as an upgrade of its packages. To reboot one node: cssc shutdown NODE --reboot",
		Example: "  cssc reboot --rolling --dry-run\n  cssc reboot --rolling --reason 'kernel update'\n" +
			"  cssc reboot --rolling --run apt-upgrade.service\n  cssc reboot --rolling --cancel",

		ValidArgsFunction: cli.CompleteMissingFlag("rolling"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			hasUnit := len(run) > 0
			switch {
			case !rolling:
				return cli.Misuse(cmd, "--rolling is missing", "to reboot one node: cssc shutdown NODE --reboot")
			case wanted.Cancels && (hasUnit || soft):
				return cli.Usagef("reboot: --cancel excludes --run and --soft-reboot")
			case len(run) > 1 || hasUnit && strings.Contains(run[0], "/"):
				return cli.Usagef("reboot: --run takes the name of one installed unit, such as apt-upgrade.service")
			case soft:
				wanted.Mode = levels.ModeSoftReboot
			}
			if hasUnit {
				var err error
				if wanted.Unit, err = units.UnitName(run[0]); err != nil {
					return cli.Usagef("reboot: --run: %v", err)
				}
			}

			return operate(cmd.Context(), a, flags, wanted)
		},
	}
	addFlags(cmd, &flags, "no other node can run the master's services;\nwait for no check")
	cmd.Flags().StringArrayVar(&run, "run", nil, "run this oneshot `UNIT` on each node before its reboot, and stop if it fails")
	cli.SetCompletion(cmd, "run", cli.CompleteListed(a.Units.Attachable))
	cmd.Flags().BoolVar(&wanted.Cancels, "cancel", false, "end the rolling reboot in progress before its next node;\nwith --force, end it now")
	cmd.Flags().BoolVar(&rolling, "rolling", false, "reboot every node, one at a time")
	cmd.Flags().BoolVar(&soft, "soft-reboot", false, "restart userspace without rebooting the kernel; needs systemd 254 on every node")

	return cmd
}
