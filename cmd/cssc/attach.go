package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/levels"
)

func (a *app) attachCommand() *cobra.Command {
	places := positionFlags{}
	var role string
	var roleLevels []string
	var ready bool
	cmd := &cobra.Command{
		Use:   "attach UNIT",
		Short: "Add a systemd unit to levels on this node",
		Long: "Add a systemd unit to levels on this node, and remove the links and the D-Bus activation\n" +
			"that start it elsewhere; cssc detach restores them. A unit that you write yourself only\n" +
			"needs WantedBy=cssc-init-3.target in its [Install] section, and systemctl enable.\n" +
			"To attach a unit on all nodes, use cssc service add.",
		Example: "  cssc attach postgresql.service --role master --level 3\n" +
			"  cssc attach chrony.service --init 0\n" +
			"  cssc attach backup.timer --ready",
		Args:              arguments(1, "UNIT"),
		ValidArgsFunction: completeFirst(completeListed(a.attachable)),
		RunE: func(cmd *cobra.Command, args []string) error {
			positions, err := places.positions()
			if err != nil {
				return err
			}
			roleTargets, err := roleTargets(role, roleLevels)
			if err != nil {
				return err
			}
			targets := append(cli.Map(positions, levels.SequenceTarget), roleTargets...)
			if ready {
				targets = append(targets, levels.ReadyTarget())
			}
			if len(targets) == 0 {
				return cli.Fail(cli.Usage, fmt.Errorf("attach %s: a level is missing", args[0]),
					"example: cssc attach "+shell.Quote(args[0])+" --init 3")
			}

			return a.attachUnit(cmd.Context(), args[0], targets)
		},
	}
	places.add(cmd, "add it", a.completeLevel)
	cmd.Flags().StringVar(&role, "role", "",
		"run it while the node has this `ROLE`: master, vice, spare or offline; --level requires master or vice")
	cmd.Flags().StringSliceVar(&roleLevels, "level", nil, "the `LEVEL` at which --role starts it")
	cmd.Flags().BoolVar(&ready, "ready", false, "start it when init is complete")
	setCompletion(cmd, "role", completeFixed(attachRoles()...))
	setCompletion(cmd, "level", a.completeLevel(levels.Init, levels.Promote))

	return cmd
}

// attachRoles returns the roles that have targets.
func attachRoles() []string {
	return []string{levels.RoleMaster.String(), levels.RoleVice.String(), levels.RoleSpare.String(), levels.RoleOffline.String()}
}

// roleTargets converts --role and --level to targets.
func roleTargets(word string, at []string) ([]levels.Target, error) {
	if word == "" {
		if len(at) > 0 {
			return nil, cli.Fail(cli.Usage, fmt.Errorf("--level %s: --role is missing", strings.Join(at, ",")),
				"for a role's level: --role master --level 3", "for a sequence's level: --init 3")
		}

		return nil, nil
	}
	role, err := levels.ParseRole(word)
	if err != nil || role == levels.RoleNone {
		return nil, cli.Fail(cli.Usage, fmt.Errorf("--role %s: no such role", word),
			"the roles are: "+strings.Join(attachRoles(), ", "))
	}
	if len(at) == 0 {
		return []levels.Target{levels.PlainTarget(role.String())}, nil
	}
	if !role.Leads() {
		return nil, cli.Fail(cli.Usage, fmt.Errorf("--role %s --level %s: %s has no levels", role, strings.Join(at, ","), role),
			"omit --level")
	}
	targets := make([]levels.Target, 0, len(at))
	for _, text := range at {
		level, err := levels.ParseLevel(strings.TrimSpace(text))
		if err != nil {
			return nil, cli.Usagef("--level %s: no such level; levels are 0, 1, … up to %d, then last", text, levels.MaxLevel)
		}
		targets = append(targets, levels.RoleTarget(role, level))
	}

	return targets, nil
}

func (a *app) attachUnit(ctx context.Context, unit string, targets []levels.Target) error {
	ctx, cancel := a.limited(ctx, reloadTimeout)
	defer cancel()
	wait := cli.BeginWait(ctx, awaitedReload)
	before, _ := a.inspect(ctx, unit) // attach reports the same error
	warnings, err := a.attach(ctx, unit, targets)
	wait.End()
	if err != nil {
		return cli.Prefixed("attach "+unit, err)
	}
	if a.asJSON {
		return a.printJSON(attachDocument{Unit: unit, Targets: targets, Warnings: warnings})
	}
	a.printf("%s is attached to %s\n", printable(unit), strings.Join(cli.Map(targets, levels.Target.String), ", "))
	for _, warning := range warnings {
		a.printWarning(warning)
	}
	status, _ := a.status(ctx)
	a.printf("%s\n", attachOutlook(status, before.IsActive, slices.Concat(targets, before.Attached, before.Listed)))

	return nil
}

// attachOutlook says what happens next to a member of the targets. status is nil if the agent does not answer.
func attachOutlook(status *levels.Status, isActive bool, targets []levels.Target) string {
	lasting := slices.DeleteFunc(slices.Clone(targets), levels.Target.Momentary)
	isWanted := status != nil && slices.ContainsFunc(lasting, func(target levels.Target) bool {
		role, err := levels.ParseRole(target.Group)

		return err != nil || role == status.Role
	})
	switch {
	case status == nil:
		return "cssc-agent does not answer, so nothing starts or stops it now; see: systemctl status cssc-agent"
	case len(lasting) == 0:
		return "it starts each time its level runs"
	case status.State == levels.StateDown:
		return "this node has left the cluster; to rejoin: cssc start"
	case isWanted && isActive:
		return "it already runs, and keeps running"
	case isWanted && status.State == levels.StateUp && status.Run == nil:
		return "its level is reached, so the agent starts it now; see: cssc members"
	case isWanted:
		return "the agent starts it at its level, or right after the sequence if that level has passed"
	case !isActive:
		return "it starts when this node gets the role " + lasting[0].Group
	case slices.ContainsFunc(lasting, func(target levels.Target) bool { role, _ := levels.ParseRole(target.Group); return !role.Leads() }):
		return "it runs without the role " + lasting[0].Group + ", and keeps running until you stop it"
	default:
		return "it runs without the role " + lasting[0].Group + `, so the agent stops it, unless mastership.stray is "report"`
	}
}

func (a *app) detachCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "detach UNIT",
		Short:   "Undo cssc attach; a running unit keeps running",
		Example: "  cssc detach chrony.service",
		Args:    arguments(1, "UNIT"),

		ValidArgsFunction: completeFirst(completeListed(a.attached)),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, cancel := a.limited(cmd.Context(), reloadTimeout)
			defer cancel()
			if err := cli.Await(ctx, awaitedReload, func(ctx context.Context) error { return a.detach(ctx, args[0]) }); err != nil {
				return cli.Prefixed("detach "+args[0], err)
			}
			text := "%s is detached from all levels; it was not stopped\n"
			if after, _ := a.inspect(ctx, args[0]); len(after.Listed) > 0 {
				text = "%s is now attached only by its [[service]]\n"
			}

			return a.printResult(actionDocument{Action: "detach", Unit: args[0]}, text, printable(args[0]))
		},
	}
}
