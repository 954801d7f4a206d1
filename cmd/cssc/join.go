package main

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// joinTimeout limits the restart of the agent on the joining node.
const joinTimeout = time.Minute + levels.ReloadTimeout

func (a *app) joinCommand() *cobra.Command {
	var flags operationFlags
	keyring := dbusapi.DefaultKeyring
	cmd := &cobra.Command{
		Use:   "join ADDRESS",
		Short: "Add this machine to the cluster of the node at ADDRESS",
		Long: "Fetch the cluster's configuration from the node at ADDRESS, and join the cluster. First add\n" +
			"this machine to the configuration with cssc apply on a member, and copy the keyring file from\n" +
			"there. Services that this machine runs as a cluster of one are stopped before it joins.\n" +
			"It also brings back a member that was off while all ports or addresses changed.",
		Example: "  cssc join 192.0.2.1",
		Args:    arguments(1, "ADDRESS"),

		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			if keyring != "" {
				path, err := filepath.Abs(keyring)
				if err != nil {
					return usageError("--keyring %s: %v", keyring, err)
				}
				keyring = path
			}

			return a.withAgent(cmd.Context(), operationTimeout, func(ctx context.Context, agent *connection) error {
				return a.join(ctx, agent, levels.JoinRequest{Address: args[0], Keyring: keyring}, flags)
			})
		},
	}
	set := cmd.Flags()
	set.BoolVar(&flags.dryRun, "dry-run", false, "print the plan and do nothing")
	addYesFlag(cmd, &flags.yes)
	set.StringVar(&keyring, "keyring", keyring, "the `FILE` with the cluster's keys; empty for a cluster without encryption")
	setCompletion(cmd, "keyring", files)

	return cmd
}

func (a *app) join(ctx context.Context, agent *connection, wanted levels.JoinRequest, flags operationFlags) error {
	what := "join " + wanted.Address
	dry := wanted
	dry.DryRun = true
	plan, err := agent.Join(ctx, dry)
	if err != nil {
		return prefixed(what, err)
	}
	if flags.dryRun {
		return a.showApplied(applyDocument{Action: "join", Plan: plan})
	}
	if err := a.confirmPlan(ctx, flags.yes, what, plan); err != nil {
		return err
	}
	status, err := agent.Status(ctx)
	if err != nil {
		return err
	}
	wasAlone := !diagnose.HasSeveralVoters(status)
	if wasAlone && status.State != levels.StateDown {
		if err := a.follow(ctx, agent, request{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, Reason: what}); err != nil {
			return err
		}
	}
	if _, err := agent.Join(ctx, wanted); err != nil {
		if !wasAlone {
			return prefixed(what, err)
		}

		return newFailure(exitRefused, prefixed(what, err),
			"this node is not in any cluster now; run cssc join again, or return to its former cluster with: cssc start")
	}
	if status, err = a.joined(ctx, status); err != nil {
		return err
	}
	if status.State == levels.StateDown {
		err := a.withAgent(ctx, operationTimeout, func(ctx context.Context, agent *connection) error {
			return a.follow(ctx, agent, request{Kind: levels.OperationStart, Reason: what})
		})
		if err != nil {
			return err
		}
	}

	return a.printResult(applyDocument{Action: "join", Plan: plan, Generation: status.Generation},
		"%s has joined the cluster %s; details: cssc nodes\n", printable(string(status.Node)), printable(orDash(status.Cluster)))
}

// joined waits until the agent runs with the configuration of the cluster. A node that had a configuration of several nodes
// before must also have a newer one, or hear another node.
func (a *app) joined(ctx context.Context, before *levels.Status) (status *levels.Status, err error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	err = pollStatus(ctx, a.status, func(latest *levels.Status) bool {
		status = latest

		hearsAnother := slices.ContainsFunc(status.Nodes, func(node levels.NodeView) bool { return node.Alive && !node.Self })

		return diagnose.HasSeveralVoters(status) &&
			(!diagnose.HasSeveralVoters(before) || status.Generation > before.Generation || hearsAnother)
	})
	if err != nil && ctx.Err() != nil {
		return nil, newFailure(exitTimeout, errors.New("join: the agent has the new configuration, but has not restarted in time"),
			"details: systemctl status cssc-agent; journalctl -b -u cssc-agent", "then run: cssc start")
	}

	return status, err
}
