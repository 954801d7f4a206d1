package install

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/follow"
	"github.com/cssc-ha/cssc/cmd/cssc/setup"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/internal/wire/token"
	"github.com/cssc-ha/cssc/levels"
)

// joinFlags are the flags of cssc join.
type joinFlags struct {
	cli.OperationFlags

	keyring, token, tokenFile string
	hasKeyring, hasToken      bool
}

func (a installer) joinCommand() *cobra.Command {
	var flags joinFlags
	cmd := &cobra.Command{
		Use:   "join ADDRESS",
		Short: "Add this machine to the cluster of the node at ADDRESS",
		Long: "Fetch the configuration from the node at ADDRESS, install it with the key from the token, enable " +
			"and start the agent, and wait until this machine is a member. The cluster must list it: see " +
			"cssc init and cssc node add. cssc token on a member prints the whole command. Without a token, " +
			"the key comes from the keyring file, or from a prompt.",
		Example: "  cssc join 192.0.2.1 --token -\n  cssc join 192.0.2.1\n  ssh n1 cssc token | cssc join 192.0.2.1 --token -",
		Args: func(cmd *cobra.Command, args []string) error {
			if slices.ContainsFunc(append([]string{flags.tokenFile, flags.keyring}, args...), token.IsIn) {
				return cli.Misuse(cmd, "the token must follow --token", "usage: cssc join ADDRESS --token TOKEN")
			}

			return cli.Arguments(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			set := cmd.Flags()
			flags.hasKeyring = set.Changed("keyring")
			flags.hasToken = set.Changed("token") || set.Changed("token-file")
			if flags.hasKeyring && flags.hasToken || set.Changed("token") && set.Changed("token-file") {
				return cli.Usagef("join: give only one of --token, --token-file and --keyring")
			}

			address := strings.TrimSpace(args[0])
			err := a.runJoin(cmd.Context(), address, flags)
			if cli.IsAny(err, levels.ErrUnreachable, setup.ErrNoAnswer) && setup.IsOwnAddress(cmd.Context(), address) {
				code, _ := cli.Classify(err)

				return cli.Fail(code, err, "that is an address of this machine; name a node that is in the cluster already",
					"to get the whole command, run there: cssc token")
			}

			return err
		},
	}
	set := cmd.Flags()
	cli.AddDryRunFlag(cmd, &flags.DryRun)
	cli.AddYesFlag(cmd, &flags.Yes)
	set.BoolVar(&flags.Force, "force", false, "leave another cluster, even as its master; the services of this node stop")
	set.StringVar(&flags.token, "token", "", "the `TOKEN` that cssc init or cssc token has printed; - reads standard input")
	set.StringVar(&flags.tokenFile, "token-file", "", "read the token from this `FILE`")
	set.StringVar(&flags.keyring, "keyring", dbusapi.DefaultKeyring,
		"the `FILE` with the cluster's keys; empty for a cluster without encryption")
	cli.SetCompletion(cmd, "token-file", cli.CompleteFiles)
	cli.SetCompletion(cmd, "keyring", cli.CompleteFiles)

	return cmd
}

// runJoin leaves the join to the agent if that runs and has the keys, which needs no root. Otherwise this program sets up the machine.
func (a installer) runJoin(ctx context.Context, address string, flags joinFlags) error {
	if flags.keyring != "" {
		path, err := filepath.Abs(flags.keyring)
		if err != nil {
			return cli.Usagef("--keyring %s: %v", flags.keyring, err)
		}
		flags.keyring = path
	}
	if flags.hasToken || flags.Force || a.mayAskForToken(flags) && !cli.Exists(flags.keyring) {
		return a.enroll(ctx, address, flags)
	}
	hasAgent := false
	err := a.WithStatus(ctx, cli.OperationTimeout, func(ctx context.Context, agent *cli.Agent, status *levels.Status) error {
		hasAgent = true

		return a.join(ctx, agent, status, levels.JoinRequest{Address: address, Keyring: flags.keyring}, flags.OperationFlags)
	})
	if !hasAgent && errors.Is(err, dbusapi.ErrNoAgent) && a.Address == "" {
		return a.enroll(ctx, address, flags)
	}

	return err
}

func (a installer) enroll(ctx context.Context, address string, flags joinFlags) error {
	ctx, cancel := a.Limited(ctx, cli.OperationTimeout)
	defer cancel()
	document, err := a.newSetup().Join(ctx, address, setup.JoinOptions{
		DryRun: flags.DryRun, Yes: flags.Yes, Force: flags.Force,
		Keyring: flags.keyring, HasToken: flags.hasToken, MayAskForToken: a.mayAskForToken(flags),
		ReadToken: func(ctx context.Context) (token.Token, error) { return a.readToken(ctx, flags) },
	})
	if err != nil {
		return err
	}

	return showJoin(a.App, document, flags.DryRun)
}

func (a installer) mayAskForToken(flags joinFlags) bool {
	return a.TerminalIn && a.machine.IsRoot && !flags.hasToken && !flags.hasKeyring
}

// showJoin prints the result of a join, or with isPlan what it would do.
func showJoin(a *cli.App, document setup.JoinDocument, isPlan bool) error {
	document.Action = "join"
	document.Changed = len(document.Plan) > 0
	node := cli.Printable(document.Node)
	cluster := cli.Printable(cli.OrDash(document.Cluster))
	switch {
	case !document.Changed:
		return a.PrintResult(document, "nothing to change: %s is a member of the cluster %s\n", node, cluster)
	case isPlan:
		return a.PrintResult(document, "%s", a.PlanText("", document.Plan))
	default:
		return a.PrintResult(document, "%s has joined the cluster %s; details: cssc node list\n", node, cluster)
	}
}

func (a installer) join(ctx context.Context, agent *cli.Agent, status *levels.Status,
	wanted levels.JoinRequest, flags cli.OperationFlags,
) error {
	what := "join " + wanted.Address
	dry := wanted
	dry.DryRun = true
	plan, err := agent.Join(ctx, dry)
	if err != nil {
		return cli.Prefixed(what, err)
	}
	if len(plan) == 0 {
		return showJoin(a.App, setup.JoinDocument{Node: status.Node, Cluster: status.Cluster, Generation: status.Generation}, false)
	}
	if flags.DryRun {
		return showJoin(a.App, setup.JoinDocument{Node: status.Node, Plan: plan}, true)
	}
	if err := a.ConfirmPlan(ctx, flags.Yes, what, plan); err != nil {
		return err
	}
	if status, err = agent.Status(ctx); err != nil { // the prompt may have taken long
		return err
	}
	wasAlone := !diagnose.HasSeveralVoters(status)
	if wasAlone && status.State != levels.StateDown {
		if err := follow.Step(ctx, a.App, agent, dbusapi.OperationRequest{
			Kind: levels.OperationShutdown, Mode: levels.ModeNoboot,
			Reason: what,
		}); err != nil {
			return err
		}
	}
	if _, err := agent.Join(ctx, wanted); err != nil {
		if !wasAlone {
			return cli.Prefixed(what, err)
		}

		return cli.Fail(cli.Refused, cli.Prefixed(what, err),
			"this node is not in any cluster now; run cssc join again, or return to its former cluster with: cssc start")
	}
	if status, err = joined(ctx, a.App, status); err != nil {
		return err
	}
	if status.State == levels.StateDown {
		if err := startStep(ctx, a.App, what); err != nil {
			return err
		}
	}
	if status, err = a.newSetup().AwaitVerdict(ctx); err != nil {
		return cli.Prefixed(what, err)
	}

	return showJoin(a.App, setup.JoinDocument{Node: status.Node, Cluster: status.Cluster, Plan: plan, Generation: status.Generation}, false)
}

// startStep starts a node that is down, within a larger command.
func startStep(ctx context.Context, a *cli.App, reason string) error {
	return a.WithAgent(ctx, cli.OperationTimeout, func(ctx context.Context, agent *cli.Agent) error {
		return follow.Step(ctx, a, agent, dbusapi.OperationRequest{Kind: levels.OperationStart, Reason: reason})
	})
}

// joined waits until the agent runs with the configuration of the cluster. A node that had a configuration of several nodes
// before must also have a newer one, or hear another node.
func joined(ctx context.Context, a *cli.App, before *levels.Status) (status *levels.Status, err error) {
	ctx, cancel := context.WithTimeout(ctx, setup.JoinTimeout)
	defer cancel()
	err = cli.PollStatus(ctx, "the agent to restart with the configuration of the cluster", a.Status, func(latest *levels.Status) bool {
		status = latest

		hearsAnother := slices.ContainsFunc(status.Nodes, func(node levels.NodeView) bool { return node.Alive && !node.Self })

		return diagnose.HasSeveralVoters(status) &&
			(!diagnose.HasSeveralVoters(before) || status.Generation > before.Generation || hearsAnother)
	})
	if err != nil && ctx.Err() != nil {
		return nil, cli.Fail(cli.Timeout, errors.New("join: the agent has the new configuration, but has not restarted in time"),
			"details: systemctl status cssc-agent; journalctl -b -u cssc-agent", "then run: cssc start")
	}

	return status, err
}
