package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/levels"
)

// request describes an operation that the agent should start.
type request = dbusapi.OperationRequest

// operationFlags holds the common flags of the commands that request an operation.
type operationFlags struct {
	dryRun, noWait, yes, force bool
	reason                     string
}

func (o *operationFlags) add(cmd *cobra.Command, dangerous bool) {
	flags := cmd.Flags()
	flags.BoolVar(&o.dryRun, "dry-run", false, "print the plan and do nothing")
	flags.BoolVar(&o.noWait, "no-wait", false, "do not wait for the operation to finish")
	addReasonFlag(cmd, &o.reason)
	if dangerous {
		addYesFlag(cmd, &o.yes)
		help := "proceed even if no other node can take over"
		if strings.Contains(cmd.Use, "--all") {
			help += "; with --all, skip nodes that fail"
		}
		flags.BoolVar(&o.force, "force", false, help)
	}
}

func (a *app) shutdownCommand() *cobra.Command {
	var flags operationFlags
	var all bool
	endings := make([]bool, levels.ModeSoftReboot+1)
	cmd := &cobra.Command{
		Use:   "shutdown [NODE | --all]",
		Short: "Stop a node's cluster services in order, then reboot, power off or stay up",
		Long: "Stop the cluster services of a node in reverse order, leave the cluster, and then\n" +
			"reboot (the default), power off, halt, stay up without the cluster, or reboot for one boot\n" +
			"without it. NODE defaults to this node. With --all, every node is shut down:\n" +
			"first nodes without a role and spares, all at once, then the vice, then the master.",
		Example: "  cssc shutdown --dry-run\n" +
			"  cssc shutdown --reboot --reason 'kernel update'\n" +
			"  cssc shutdown --noboot && … && cssc start\n" +
			"  cssc shutdown --all --poweroff",
		Args:              arguments(0, "NODE"),
		ValidArgsFunction: completeFirst(a.nodesThat(anyNode)),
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
				return cli.Usagef("cssc shutdown: --all and NODE are mutually exclusive")
			}

			return a.operate(cmd.Context(), flags, request{Kind: kind, Node: levels.NodeID(first(args)), Mode: mode})
		},
	}
	flags.add(cmd, true)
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

func (a *app) rebootCommand() *cobra.Command {
	var flags operationFlags
	var rolling, soft bool
	cmd := &cobra.Command{
		Use:   "reboot --rolling",
		Short: "Reboot every node of the cluster, one at a time",
		Long: "Reboot every node of the cluster, one at a time. Each node must be up again before the\n" +
			"next one reboots. The vice goes second to last, and the master last, after a switchover.\n" +
			"The operation stops at the first node that does not return. To reboot one node:\n" +
			"cssc shutdown NODE --reboot",
		Example: "  cssc reboot --rolling --dry-run\n  cssc reboot --rolling --reason 'kernel update'",
		Args:    arguments(0),

		ValidArgsFunction: completeMissingFlag("rolling"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !rolling {
				return cli.Fail(cli.Usage, errors.New("cssc reboot: --rolling is missing"), "to reboot one node: cssc shutdown NODE --reboot")
			}

			mode := levels.ModeNone
			if soft {
				mode = levels.ModeSoftReboot
			}

			return a.operate(cmd.Context(), flags, request{Kind: levels.OperationRollingReboot, Mode: mode})
		},
	}
	flags.add(cmd, false)
	cmd.Flags().BoolVar(&rolling, "rolling", false, "reboot every node, one at a time")
	cmd.Flags().BoolVar(&soft, "soft-reboot", false, "restart userspace without rebooting the kernel; needs systemd 254 on every node")
	addYesFlag(cmd, &flags.yes)
	cmd.Flags().BoolVar(&flags.force, "force", false, "proceed even if no other node can run the master's services")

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
			return 0, cli.Usagef("cssc shutdown: --%s and --%s are mutually exclusive", mode, levels.Mode(candidate))
		}
		mode = levels.Mode(candidate)
	}

	return cmp.Or(mode, levels.ModeReboot), nil
}

func (a *app) startCommand() *cobra.Command {
	flags := operationFlags{yes: true}
	cmd := &cobra.Command{
		Use:     "start",
		Short:   "Bring this node back into the cluster after cssc shutdown --noboot",
		Example: "  cssc start",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return cli.Fail(cli.Usage, fmt.Errorf("%s: unexpected argument %q", cmd.CommandPath(), args[0]),
					"start a service: cssc service start UNIT; bring this node back into the cluster: cssc start")
			}

			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.operate(cmd.Context(), flags, request{Kind: levels.OperationStart})
		},
	}
	flags.add(cmd, false)

	return cmd
}

func (a *app) switchoverCommand() *cobra.Command {
	var flags operationFlags
	var to string
	cmd := &cobra.Command{
		Use:   "switchover",
		Short: "Hand over the master role to the vice or to another node",
		Long: "Hand over the master role: demote the master level by level, then promote the vice or the\n" +
			"named node. The command can be run on any node, and does not wait for a lease to expire.",
		Example: "  cssc switchover\n  cssc switchover --to n3 --reason 'new memory for n1'",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return arguments(0)(cmd, args)
			}

			return cli.Fail(cli.Usage, fmt.Errorf("%s: unexpected argument %q", cmd.CommandPath(), args[0]),
				"did you mean: cssc switchover --to "+shell.Quote(args[0]))
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.operate(cmd.Context(), flags, request{Kind: levels.OperationSwitchover, To: levels.NodeID(to)})
		},
	}
	flags.add(cmd, true)
	cmd.Flags().StringVar(&to, "to", "", "the `NODE` that takes over; default: the vice")
	setCompletion(cmd, "to", a.nodesThat(successor))

	return cmd
}

// roleCommand returns cssc lock or cssc unlock.
func (a *app) roleCommand(name, short string, kind levels.OperationKind) *cobra.Command {
	dangerous, fit := kind == levels.OperationDisqualify, lockable
	flags := operationFlags{yes: !dangerous}
	if !dangerous {
		fit = isLockedOrInBackoff
	}
	cmd := &cobra.Command{
		Use:     name + " [NODE]",
		Short:   short,
		Long:    short + ". NODE defaults to this node.",
		Example: "  cssc " + name + " n2\n  cssc " + name + " --dry-run",
		Args:    arguments(0, "NODE"),

		ValidArgsFunction: completeFirst(a.nodesThat(fit)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.operate(cmd.Context(), flags, request{Kind: kind, Node: levels.NodeID(first(args))})
		},
	}
	flags.add(cmd, dangerous)

	return cmd
}

// operate requests an operation and tracks it. On a terminal it first shows the plan and asks for
// confirmation.
func (a *app) operate(ctx context.Context, flags operationFlags, wanted request) error {
	wanted.Force, wanted.Reason = flags.force, flags.reason
	limit := operationTimeout
	if wanted.Kind.OfCluster() {
		limit = clusterTimeout
	}

	return a.withAgent(ctx, limit, func(ctx context.Context, agent *connection) error {
		if flags.dryRun || a.asksFirst(flags.yes) {
			plan, err := agent.PlanOperation(ctx, wanted)
			if err != nil {
				return cli.Prefixed(requestText(wanted), err)
			}
			if flags.dryRun {
				return a.printResult(planDocument{wanted.Kind, string(wanted.Node), wanted.Mode, plan}, "%s", a.planText("", plan))
			}
			if err := a.confirmOperation(ctx, flags.yes, wanted, plan); err != nil {
				return err
			}
		}
		if !flags.noWait {
			return a.follow(ctx, agent, wanted)
		}
		id, err := agent.RequestOperation(ctx, wanted)
		if err != nil {
			return cli.Prefixed(requestText(wanted), err)
		}
		if a.asJSON {
			return a.printJSONLine(resultDocument{Operation: id, Kind: wanted.Kind, Node: string(wanted.Node), Mode: wanted.Mode})
		}
		a.printf("operation %d has started; progress: cssc operations\n", id)

		return nil
	})
}

// confirmOperation is confirmPlan with the name of the command.
func (a *app) confirmOperation(ctx context.Context, yes bool, wanted request, plan []string) error {
	if wanted.Kind != levels.OperationDisqualify {
		return a.confirmPlan(ctx, yes, requestText(wanted), plan)
	}
	if !a.isVerbose {
		plan = lockPlan(plan)
	}

	return a.confirmPlan(ctx, yes, "lock"+optional(" ", string(wanted.Node)), plan)
}

// lockPlan says the plan of a lock without its sequences and levels.
func lockPlan(plan []string) (brief []string) {
	for _, step := range plan {
		switch {
		case strings.HasPrefix(step, " "): // the levels of a sequence are indented
		case strings.HasPrefix(step, levels.Demote.String()):
			brief = append(brief, "stop the services of its role")
		case strings.HasPrefix(step, levels.Disqualify.String()):
			brief = append(brief, "take no role until cssc unlock")
		default:
			brief = append(brief, step)
		}
	}

	return brief
}

// requestText describes a request, such as "shutdown n1 (reboot)".
func requestText(r request) string {
	words := r.Kind.String() + optional(" ", string(r.Node))
	if r.Mode != levels.ModeNone {
		words += " (" + r.Mode.String() + ")"
	}

	return printable(words)
}

func first(args []string) string {
	if len(args) == 0 {
		return ""
	}

	return args[0]
}
