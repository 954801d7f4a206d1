// Package config has cssc apply, config and reload, which deal with the whole configuration.
package config

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/configure"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/secretarg"
	"github.com/cssc-ha/cssc/levels"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{applyCommand(a), configCommand(a), reloadCommand(a)}
}

const (
	noAgreedText       = "the cluster has not agreed on a configuration yet"
	unconfirmedWarning = "the cluster has not confirmed this node's copy of the configuration, so it may be outdated; see: cssc status"
)

func configCommand(a *cli.App) *cobra.Command {
	return cli.GroupCommand("config", "Show the agreed configuration and its history, or return to an earlier one",
		configShowCommand(a), configHistoryCommand(a), configRollbackCommand(a), configEndCompatCommand(a, names.ConfigDir))
}

func configShowCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "show [GENERATION]",
		Short: "Print the agreed cssc.toml, or an earlier one",
		Long: "Print the text that the cluster has agreed on, without the [local] table and the files in conf.d. " +
			"The output is valid input for cssc apply.",
		Example: "  cssc config show >cluster.toml\n  cssc config show 3 | diff - cluster.toml",

		ValidArgsFunction: cli.CompleteFirst(configure.CompleteGeneration(a)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return withConfigEntry(a, cmd, args, 0, showConfig)
		},
	}
}

func configHistoryCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:     "history",
		Short:   "List who has changed the configuration, when, why, and what changed",
		Example: "  cssc config history",
		RunE: func(cmd *cobra.Command, _ []string) error {
			history, err := configure.ConfigHistory(cmd.Context(), a)
			if err != nil {
				return cli.Prefixed("config history", err)
			}
			if !history.Confirmed {
				a.PrintWarning(unconfirmedWarning)
			}

			return printConfigHistory(a, history)
		},
	}
}

func configRollbackCommand(a *cli.App) *cobra.Command {
	var flags cli.OperationFlags
	var keepsKeys bool
	cmd := &cobra.Command{
		Use:   "rollback [GENERATION]",
		Short: "Apply an earlier configuration again; by default the previous one",
		Long: "Apply the text of GENERATION as cssc apply does. It becomes a new generation, so a second " +
			"rollback undoes the first.",
		Example: "  cssc config rollback --dry-run\n  cssc config rollback 3 --reason 'the new lease is too short'",

		ValidArgsFunction: cli.CompleteFirst(configure.CompleteGeneration(a)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return withConfigEntry(a, cmd, args, 1,
				func(ctx context.Context, a *cli.App, agent *cli.Agent, history levels.ConfigHistory, entry levels.ConfigEntry) error {
					source := "generation " + cli.Decimal(entry.Generation)
					flags.Reason = "rollback to " + source + cli.Optional(": ", flags.Reason)
					change := configure.Change{Action: "rollback", Source: source, Text: []byte(entry.Text), Base: &history.Entries[0].Generation}
					change.KeepsKeys = keepsKeys

					return configure.Apply(ctx, a, agent, change, flags)
				})
		},
	}
	flags.Add(cmd, forcedChecks)
	configure.AddKeepKeysFlag(cmd, &keepsKeys)

	return cmd
}

// withConfigEntry calls work with the generation in args, or without one with the entry at defaultIndex.
func withConfigEntry(a *cli.App, cmd *cobra.Command, args []string, defaultIndex int,
	work func(context.Context, *cli.App, *cli.Agent, levels.ConfigHistory, levels.ConfigEntry) error,
) error {
	name := "config " + cmd.Name()
	limit := configure.ConfigTimeout
	if cmd.Name() == "rollback" {
		limit = cli.OperationTimeout
	}
	var generation uint64
	if len(args) > 0 {
		var err error
		if generation, err = strconv.ParseUint(args[0], 10, 64); err != nil || generation == 0 {
			return cli.Usagef("%s: %q is not the number of a generation", name, args[0]).WithHints("list them: cssc config history")
		}
	}

	return a.WithAgent(cmd.Context(), limit, func(ctx context.Context, agent *cli.Agent) error {
		history, err := agent.ConfigHistory(ctx)
		if err != nil {
			return cli.Prefixed(name, err)
		}
		entry, err := findGeneration(history, generation, defaultIndex)
		if err != nil {
			return cli.Prefixed(name, err)
		}

		return work(ctx, a, agent, history, entry)
	})
}

// findGeneration returns the entry of a generation, or for 0 the one at defaultIndex.
func findGeneration(history levels.ConfigHistory, generation uint64, defaultIndex int) (levels.ConfigEntry, error) {
	index := defaultIndex
	entries := history.Entries
	if generation != 0 {
		index = slices.IndexFunc(entries, func(entry levels.ConfigEntry) bool { return entry.Generation == generation })
	}
	var cause string
	hint := "list the generations: cssc config history"
	switch {
	case index >= 0 && index < len(entries):
		return entries[index], nil
	case len(entries) == 0:
		cause = noAgreedText
		hint = "the file of this node is " + names.ConfigDir + "/cssc.toml; see also: cssc status"
	case generation == 0:
		cause = fmt.Sprintf("the cluster keeps no generation before %d", entries[0].Generation)
	default:
		oldest := entries[len(entries)-1].Generation
		cause = fmt.Sprintf("the cluster keeps no generation %d; it has %d to %d", generation, oldest, entries[0].Generation)
	}
	if !history.Confirmed {
		return levels.ConfigEntry{}, cli.Refusef("%s", cause).WithHints(hint, unconfirmedWarning)
	}

	return levels.ConfigEntry{}, cli.Refusef("%s", cause).WithHints(hint)
}

func showConfig(ctx context.Context, a *cli.App, agent *cli.Agent, history levels.ConfigHistory, entry levels.ConfigEntry) error {
	document := Document{ConfigEntry: entry, Confirmed: history.Confirmed}
	if !history.Confirmed {
		document.Warnings = append(document.Warnings, unconfirmedWarning)
	}
	if entry.Generation == history.Entries[0].Generation {
		if warning := notLoadedWarning(ctx, agent, entry.Generation); warning != "" {
			document.Warnings = append(document.Warnings, warning)
		}
	}
	for _, warning := range document.Warnings {
		a.PrintWarning(warning)
	}
	secretarg.ProtectOutput(a.Out)
	switch {
	case a.AsJSON:
		return a.PrintJSON(document)
	case a.TerminalOut:
		return a.Write(strings.Join(lists.Map(strings.Split(entry.Text, "\n"), cli.Printable), "\n"))
	default:
		return a.Write(entry.Text)
	}
}

// notLoadedWarning returns "" if the generation is known to be active on this node. An active node has a detail only if
// it has loaded an edited file since.
func notLoadedWarning(ctx context.Context, agent *cli.Agent, generation uint64) string {
	status, err := agent.Status(ctx)
	var nodes []levels.NodeRollout
	if err == nil {
		nodes, err = agent.Rollout(ctx, generation)
	}
	if err != nil {
		return "it is not known whether this node has loaded this text: " + err.Error()
	}
	own, isListed := lists.Find(nodes, func(node levels.NodeRollout) bool { return node.Node == status.Node })
	if !isListed {
		own.Detail = "the text does not list it"
	}
	if own.State == levels.RolloutActive && own.Detail == "" {
		return ""
	}

	return "this text is not active on this node: " + cmp.Or(own.Detail, string(own.State))
}

// printConfigHistory prints a row for each generation. A terminal would cut such a row, so there each change has its own line.
func printConfigHistory(a *cli.App, history levels.ConfigHistory) error {
	table := cli.NewGrid("GENERATION", "TIME", "BY", "REASON", "CHANGES")
	var blocks strings.Builder
	for _, entry := range history.Entries {
		at := ""
		by := cli.Printable(entry.By)
		reason := cli.Printable(entry.Reason)
		if !entry.At.IsZero() {
			at = entry.At.Local().Format(time.DateTime)
		}
		table.Add(cli.Decimal(entry.Generation), at, by, reason, cli.Printable(strings.Join(entry.Changes, "; ")))
		blocks.WriteString(a.Paint().Strong("generation "+cli.Decimal(entry.Generation)) + cli.Optional(", ", at) + cli.Optional(", by ", by) +
			cli.Optional(": ", reason) + "\n" + a.PlanText("  ", entry.Changes))
	}
	if a.TerminalOut && !a.AsJSON && len(history.Entries) > 0 {
		return a.Write(blocks.String())
	}

	return a.PrintList(history, table, noAgreedText)
}

// Document is the output of cssc config show.
type Document struct {
	levels.ConfigEntry

	Confirmed bool     `json:"confirmed"`
	Warnings  []string `json:"warnings"`
}
