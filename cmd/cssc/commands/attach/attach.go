// Package attach has cssc attach and detach, which change the units of this node without the agent.
package attach

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{attachCommand(a), detachCommand(a)}
}

func attachCommand(a *cli.App) *cobra.Command {
	places := cli.PositionFlags{}
	var role string
	var roleLevels []string
	var ready bool
	cmd := &cobra.Command{
		Use:   "attach UNIT",
		Short: "Add a systemd unit to levels on this node",
		Long: "Add a systemd unit to levels on this node, and remove the links and the D-Bus activation " +
			"that start it elsewhere; cssc detach restores them. A unit that you write yourself only " +
			"needs WantedBy=cssc-init-3.target in its [Install] section, and systemctl enable. " +
			"To attach a unit on all nodes, use cssc service add.",
		Example: "  cssc attach postgresql.service --role master --level 3\n" +
			"  cssc attach chrony.service --init 0\n" +
			"  cssc attach backup.timer --ready",
		ValidArgsFunction: cli.CompleteFirst(cli.CompleteListed(a.Units.Attachable)),
		RunE: func(cmd *cobra.Command, args []string) error {
			positions, err := places.Positions()
			if err != nil {
				return err
			}
			roleTargets, err := roleTargets(role, roleLevels)
			if err != nil {
				return err
			}
			targets := append(lists.Map(positions, levels.SequenceTarget), roleTargets...)
			if ready {
				targets = append(targets, levels.ReadyTarget())
			}
			if len(targets) == 0 {
				return cli.Usagef("attach %s: a level is missing", args[0]).WithHints("example: cssc attach " + shell.Quote(args[0]) + " --init 3")
			}

			return attachUnit(cmd.Context(), a, args[0], targets)
		},
	}
	places.Add(cmd, "add it", a)
	cmd.Flags().StringVar(&role, "role", "",
		"run it while the node has this `ROLE`: master, vice, spare or offline; --level requires master or vice")
	cmd.Flags().StringSliceVar(&roleLevels, "level", nil, "the `LEVEL` at which --role starts it")
	cmd.Flags().BoolVar(&ready, "ready", false, "start it when init is complete")
	cli.SetCompletion(cmd, "role", cli.CompleteFixed(attachRoles()...))
	cli.SetCompletion(cmd, "level", cli.CompleteLevel(a, levels.Init, levels.Promote))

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
			return nil, cli.Usagef("--level %s: --role is missing", strings.Join(at, ",")).WithHints(
				"for a role's level: --role master --level 3",
				"for a sequence's level: --init 3")
		}

		return nil, nil
	}
	role, err := levels.ParseRole(word)
	if err != nil || role == levels.RoleNone {
		return nil, cli.Usagef("--role %s: no such role", word).WithHints("the roles are: " + strings.Join(attachRoles(), ", "))
	}
	if len(at) == 0 {
		return []levels.Target{levels.PlainTarget(role.String())}, nil
	}
	if !role.Leads() {
		return nil, cli.Usagef("--role %s --level %s: %s has no levels", role, strings.Join(at, ","), role).WithHints("omit --level")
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

func attachUnit(ctx context.Context, a *cli.App, unit string, targets []levels.Target) error {
	ctx, cancel := a.Limited(ctx, cli.ReloadTimeout)
	defer cancel()
	_ = a.SelectOwner(ctx, unit) // Attach needs no agent, and refuses the unit of another group by its files
	wait := cli.BeginWait(ctx, awaitedReload)
	before, _ := a.Units.Inspect(ctx, unit) // attach reports the same error
	warnings, err := a.Units.Attach(ctx, unit, targets)
	wait.End()
	if err != nil {
		return cli.Prefixed("attach "+unit, err)
	}
	if a.AsJSON {
		return a.PrintJSON(Document{Unit: unit, Targets: targets, Warnings: warnings})
	}
	a.Printf("%s is attached to %s%s\n", cli.Printable(unit), strings.Join(lists.Map(targets, levels.Target.String), ", "),
		cli.Optional(" of group ", a.Group))
	for _, warning := range warnings {
		a.PrintWarning(warning)
	}
	status, _ := a.Status(ctx)
	a.Printf("%s\n", attachOutlook(status, before.IsActive, slices.Concat(targets, before.Attached, before.Listed)))

	return nil
}

// attachOutlook says what happens next to a member of the targets. status is nil if the agent does not answer.
func attachOutlook(status *levels.Status, isActive bool, targets []levels.Target) string {
	lasting := lists.Without(targets, levels.Target.Momentary)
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

// Document is the output of cssc attach.
type Document struct {
	Unit     string          `json:"unit"`
	Targets  []levels.Target `json:"targets"`
	Warnings []string        `json:"warnings"`
}

const awaitedReload = "systemd to reload its units"
