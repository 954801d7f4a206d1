package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/setup"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/internal/plaintext"
	"github.com/cssc-ha/cssc/levels"
)

// app is one invocation of cssc. It is not safe for concurrent use.
type app struct {
	system

	asJSON    bool
	isVerbose bool
	address   string
	timeout   time.Duration
}

// Default time limits, which --timeout replaces.
const (
	callTimeout      = 15 * time.Second
	reloadTimeout    = callTimeout + levels.ReloadTimeout // systemd reads its unit files again
	keysTimeout      = 40 * time.Second                   // several requests to every node
	operationTimeout = 30 * time.Minute
	// clusterTimeout limits an operation on all nodes, which run one after another.
	clusterTimeout = 24 * time.Hour
)

func (a *app) rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:               "cssc",
		Short:             "Show and control the services of a cluster",
		Args:              groupArgs,
		RunE:              func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
		SilenceErrors:     true,
		SilenceUsage:      true,
		DisableAutoGenTag: true,
		Version:           version,
	}
	root.SetVersionTemplate("cssc {{.Version}}\n")
	root.Flags().Bool("version", false, "print the version of cssc")
	root.PersistentFlags().BoolVar(&a.asJSON, "json", false, "print JSON, as described in cssc-json(5)")
	root.PersistentFlags().BoolVarP(&a.isVerbose, "verbose", "v", false, "on a terminal, also print each step of a change")
	root.PersistentFlags().StringVar(&a.address, "bus", "", "connect to this D-Bus `ADDRESS` instead of the system bus")
	root.PersistentFlags().DurationVar(&a.timeout, "timeout", 0, "give up after this time, such as 90s or 10m")
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	noCompletion(root, "bus", "timeout")
	root.SetFlagErrorFunc(flagError)
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		cmd.SetContext(a.withNotices(cmd))
		if a.timeout < 0 {
			return cli.Usagef("--timeout %s: must not be negative", a.timeout)
		}

		return nil
	}
	root.AddCommand(
		a.statusCommand(), a.nodesCommand(), a.registrationsCommand(), a.membersCommand(),
		a.operationsCommand(), a.historyCommand(), a.plotCommand(), a.blameCommand(),
		a.logCommand(), a.eventsCommand(), a.watchCommand(), a.explainCommand(), a.sequenceCommand(),
		a.shutdownCommand(), a.rebootCommand(), a.startCommand(), a.switchoverCommand(),
		a.roleCommand("lock", "Prevent a node from holding a role until it is unlocked", levels.OperationDisqualify),
		a.roleCommand("unlock", "Allow a node to hold a role again", levels.OperationQualify),
		a.serviceCommand(), a.addressCommand(), a.nodeCommand(), a.witnessCommand(), a.checkCommand(),
		a.attachCommand(), a.detachCommand(), a.syncCommand(),
		a.initCommand(), a.tokenCommand(), a.migrateCommand(), a.importCommand(),
		a.applyCommand(), a.configCommand(), a.joinCommand(), a.keysCommand(), a.voterCommand(), a.failoverCommand(), a.alertCommand(),
		a.mergeCommand(), a.fenceCommand(), a.inSyncCommand(), a.checkpointCommand(), a.pauseCommand(), a.resumeCommand(),
		a.runCallbackCommand(), a.runHooksCommand(),
		a.verifyCommand(), a.doctorCommand(), a.reportCommand(), a.reloadCommand(), a.versionCommand(),
	)
	addHelp(root)

	return root
}

// limited returns ctx with the time limit of --timeout, or with the default of the command, where 0 is none.
func (a *app) limited(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	if a.timeout > 0 {
		limit = a.timeout
	}
	if limit == 0 {
		return context.WithCancel(ctx)
	}

	return context.WithTimeout(ctx, limit)
}

// withAgent connects to the agent, calls work within the time limit, and closes the connection.
func (a *app) withAgent(ctx context.Context, limit time.Duration, work func(context.Context, *connection) error) error {
	ctx, cancel := a.limited(ctx, limit)
	defer cancel()
	agent, err := a.dial(ctx, a.address)
	if err != nil {
		return err
	}
	defer func() { _ = agent.Close() }()

	return work(ctx, agent)
}

// ask is withAgent for work that returns a value.
func ask[T any](ctx context.Context, a *app, limit time.Duration, work func(context.Context, *connection) (T, error)) (T, error) {
	var result T
	err := a.withAgent(ctx, limit, func(ctx context.Context, agent *connection) (err error) {
		result, err = work(ctx, agent)

		return err
	})

	return result, err
}

func (a *app) status(ctx context.Context) (*levels.Status, error) {
	return ask(ctx, a, callTimeout, func(ctx context.Context, agent *connection) (*levels.Status, error) { return agent.Status(ctx) })
}

// groupCommand returns a command that only has subcommands.
func groupCommand(name, short string, commands ...*cobra.Command) *cobra.Command {
	group := &cobra.Command{
		Use:   name,
		Short: short,
		Args:  groupArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return cli.Fail(cli.Usage, fmt.Errorf("%s: a subcommand is missing", cmd.CommandPath()),
				"one of: "+strings.Join(cli.Map(commands, (*cobra.Command).Name), ", "))
		},
	}
	group.AddCommand(commands...)

	return group
}

// groupArgs checks the arguments of commands that only have subcommands.
func groupArgs(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	cmd.SuggestionsMinimumDistance = 2
	hints := []string{"the commands: " + cmd.CommandPath() + " --help"}
	if expected := expectedCommand(args[0]); expected != "" && (!cmd.HasParent() || cmd.Name()+" "+args[0] == "node replace") {
		hints = []string{expected}
	} else if near := cmd.SuggestionsFor(args[0]); len(near) > 0 {
		hints = []string{"did you mean: " + cmd.CommandPath() + " " + strings.Join(near, ", ")}
	}

	return cli.Fail(cli.Usage, fmt.Errorf("unknown command %q", args[0]), hints...)
}

// expectedCommand returns the hint for a command that users of similar programs expect, or "". A hint names the
// least disruptive command.
func expectedCommand(name string) string {
	switch name {
	case "stop":
		return "stop one service: cssc service stop UNIT; all services of this node: cssc shutdown --noboot"
	case "leave", "down":
		return "stop the services of this node until cssc start: cssc shutdown --noboot"
	case "setup", "create", "bootstrap":
		return "found a cluster on this machine: " + setup.InitUsage
	case "restart":
		return "restart a service: cssc service restart UNIT"
	case "poweroff", "halt":
		return "stop the services of this node in order first: cssc shutdown --" + name
	case "logs", "journal", "why", "last":
		return "what has happened in the cluster: cssc log"
	case "replace":
		return "replace a dead node, on any other: " + diagnose.ReplaceSteps("NODE")
	case "promote", "demote", "handover", "move":
		return "hand over the master role: cssc switchover --to NODE"
	case "maintenance", "freeze", "unmanage":
		return "take a node out for maintenance: cssc lock NODE; keep all roles and services as they are: cssc pause"
	case "standby", "drain", "disqualify":
		return "prevent a node from holding a role: cssc lock NODE"
	case "qualify":
		return "allow a node to hold a role again: cssc unlock NODE"
	case "enable", "add":
		return "add to the cluster: cssc service add, cssc address add, cssc node add"
	case "disable", "remove":
		return "remove from the cluster: cssc service remove, cssc address remove, cssc node remove"
	case "list", "ls", "ps", "units":
		return "list one kind: cssc service list, cssc address list, cssc node list, cssc check list"
	case "services", "addresses", "checks":
		return "did you mean: cssc " + map[string]string{"services": "service", "addresses": "address", "checks": "check"}[name] + " list"
	default:
		return ""
	}
}

// arguments accepts least to len(names) arguments.
func arguments(least int, names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) < least:
			return cli.Fail(cli.Usage, fmt.Errorf("%s: %s is missing", cmd.CommandPath(), names[len(args)]),
				"usage: "+cmd.UseLine())
		case len(args) > len(names):
			return cli.Fail(cli.Usage, fmt.Errorf("%s: unexpected argument %q", cmd.CommandPath(), args[len(names)]),
				"usage: "+cmd.UseLine())
		default:
			return nil
		}
	}
}

// flagError adds a hint to a flag error: the most similar flag, if there is one.
func flagError(cmd *cobra.Command, err error) error {
	hints := []string{"all flags: " + cmd.CommandPath() + " --help"}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		if near := nearestFlag(cmd, unknown.GetSpecifiedName()); near != "" {
			hints = []string{"did you mean: --" + near}
		}
	}

	return cli.Fail(cli.Usage, fmt.Errorf("%s: %w", cmd.CommandPath(), err), hints...)
}

func nearestFlag(cmd *cobra.Command, name string) string {
	best, bestDistance := "", 3
	consider := func(flag *pflag.Flag) {
		if flag.Hidden {
			return
		}
		distance := plaintext.Distance(name, flag.Name)
		if strings.HasPrefix(flag.Name, name) && len(name) > 1 {
			distance = 1
		}
		if distance < bestDistance {
			best, bestDistance = flag.Name, distance
		}
	}
	cmd.Flags().VisitAll(consider)
	cmd.InheritedFlags().VisitAll(consider)

	return best
}

// oneOf joins words for a message: "a, b or c".
func oneOf(words []string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}

	return strings.Join(words[:len(words)-1], ", ") + " or " + words[len(words)-1]
}
