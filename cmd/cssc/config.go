package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/levels"
)

// configTimeout limits a read of the agreed configuration, which waits for a quorum and then asks every node.
const configTimeout = 40 * time.Second

const (
	noAgreedText       = "the cluster has not agreed on a configuration yet"
	unconfirmedWarning = "the cluster has not confirmed this node's copy of the configuration, so it may be outdated; see: cssc status"
)

func (a *app) configCommand() *cobra.Command {
	return groupCommand("config", "Show the agreed configuration and its history, or return to an earlier one",
		a.configShowCommand(), a.configHistoryCommand(), a.configRollbackCommand(), a.configEndCompatCommand())
}

func (a *app) configShowCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "show [GENERATION]",
		Short: "Print the agreed cssc.toml, or an earlier one",
		Long: "Print the text that the cluster has agreed on, without the [local] table and the files in conf.d.\n" +
			"The output is valid input for cssc apply.",
		Example: "  cssc config show >cluster.toml\n  cssc config show 3 | diff - cluster.toml",
		Args:    arguments(0, "GENERATION"),

		ValidArgsFunction: completeFirst(a.completeGeneration),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withConfigEntry(cmd, args, 0, configTimeout, a.showConfig)
		},
	}
}

func (a *app) configHistoryCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "history",
		Short:   "List who has changed the configuration, when, why, and what changed",
		Example: "  cssc config history",
		Args:    arguments(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			history, err := a.configHistory(cmd.Context())
			if err != nil {
				return cli.Prefixed("config history", err)
			}
			if !history.Confirmed {
				a.printWarning(unconfirmedWarning)
			}

			return a.printConfigHistory(history)
		},
	}
}

func (a *app) configRollbackCommand() *cobra.Command {
	var flags operationFlags
	cmd := &cobra.Command{
		Use:   "rollback [GENERATION]",
		Short: "Apply an earlier configuration again; by default the previous one",
		Long: "Apply the text of GENERATION as cssc apply does. It becomes a new generation, so a second\n" +
			"rollback undoes the first.",
		Example: "  cssc config rollback --dry-run\n  cssc config rollback 3 --reason 'the new lease is too short'",
		Args:    arguments(0, "GENERATION"),

		ValidArgsFunction: completeFirst(a.completeGeneration),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withConfigEntry(cmd, args, 1, operationTimeout,
				func(ctx context.Context, agent *connection, history levels.ConfigHistory, entry levels.ConfigEntry) error {
					source := "generation " + decimal(entry.Generation)
					flags.reason = "rollback to " + source + optional(": ", flags.reason)
					change := configChange{action: "rollback", source: source, text: []byte(entry.Text), base: &history.Entries[0].Generation}

					return a.apply(ctx, agent, change, flags)
				})
		},
	}
	flags.add(cmd, false)
	addYesFlag(cmd, &flags.yes)
	addForceCheckFlag(cmd, &flags.force)

	return cmd
}

func (a *app) configHistory(ctx context.Context) (levels.ConfigHistory, error) {
	return ask(ctx, a, configTimeout, func(ctx context.Context, agent *connection) (levels.ConfigHistory, error) {
		return agent.ConfigHistory(ctx)
	})
}

// withConfigEntry calls work with the generation in args, or without one with the entry at defaultIndex.
func (a *app) withConfigEntry(cmd *cobra.Command, args []string, defaultIndex int, limit time.Duration,
	work func(context.Context, *connection, levels.ConfigHistory, levels.ConfigEntry) error,
) error {
	name := "config " + cmd.Name()
	var generation uint64
	if len(args) > 0 {
		var err error
		if generation, err = strconv.ParseUint(args[0], 10, 64); err != nil || generation == 0 {
			return cli.Fail(cli.Usage, fmt.Errorf("%s: %q is not the number of a generation", name, args[0]), "list them: cssc config history")
		}
	}

	return a.withAgent(cmd.Context(), limit, func(ctx context.Context, agent *connection) error {
		history, err := agent.ConfigHistory(ctx)
		if err != nil {
			return cli.Prefixed(name, err)
		}
		entry, err := findGeneration(history, generation, defaultIndex)
		if err != nil {
			return cli.Prefixed(name, err)
		}

		return work(ctx, agent, history, entry)
	})
}

// findGeneration returns the entry of a generation, or for 0 the one at defaultIndex.
func findGeneration(history levels.ConfigHistory, generation uint64, defaultIndex int) (levels.ConfigEntry, error) {
	index, entries := defaultIndex, history.Entries
	if generation != 0 {
		index = slices.IndexFunc(entries, func(entry levels.ConfigEntry) bool { return entry.Generation == generation })
	}
	var cause string
	hint := "list the generations: cssc config history"
	switch {
	case index >= 0 && index < len(entries):
		return entries[index], nil
	case len(entries) == 0:
		cause, hint = noAgreedText, "the file of this node is "+names.ConfigDir+"/cssc.toml; see also: cssc status"
	case generation == 0:
		cause = fmt.Sprintf("the cluster keeps no generation before %d", entries[0].Generation)
	default:
		oldest := entries[len(entries)-1].Generation
		cause = fmt.Sprintf("the cluster keeps no generation %d; it has %d to %d", generation, oldest, entries[0].Generation)
	}
	if !history.Confirmed {
		return levels.ConfigEntry{}, cli.Fail(cli.Refused, errors.New(cause), hint, unconfirmedWarning)
	}

	return levels.ConfigEntry{}, cli.Fail(cli.Refused, errors.New(cause), hint)
}

func (a *app) showConfig(ctx context.Context, agent *connection, history levels.ConfigHistory, entry levels.ConfigEntry) error {
	document := configDocument{ConfigEntry: entry, Confirmed: history.Confirmed}
	if !history.Confirmed {
		document.Warnings = append(document.Warnings, unconfirmedWarning)
	}
	if entry.Generation == history.Entries[0].Generation {
		if warning := notLoadedWarning(ctx, agent, entry.Generation); warning != "" {
			document.Warnings = append(document.Warnings, warning)
		}
	}
	for _, warning := range document.Warnings {
		a.printWarning(warning)
	}
	switch {
	case a.asJSON:
		return a.printJSON(document)
	case a.terminalOut:
		return a.write(strings.Join(cli.Map(strings.Split(entry.Text, "\n"), printable), "\n"))
	default:
		return a.write(entry.Text)
	}
}

// notLoadedWarning returns "" if the generation is known to be active on this node. An active node has a detail only if
// it has loaded an edited file since.
func notLoadedWarning(ctx context.Context, agent *connection, generation uint64) string {
	status, err := agent.Status(ctx)
	var nodes []levels.NodeRollout
	if err == nil {
		nodes, err = agent.Rollout(ctx, generation)
	}
	if err != nil {
		return "it is not known whether this node has loaded this text: " + err.Error()
	}
	own := levels.NodeRollout{Detail: "the text does not list it"}
	if index := slices.IndexFunc(nodes, func(node levels.NodeRollout) bool { return node.Node == status.Node }); index >= 0 {
		own = nodes[index]
	}
	if own.State == levels.RolloutActive && own.Detail == "" {
		return ""
	}

	return "this text is not active on this node: " + cmp.Or(own.Detail, string(own.State))
}

// printConfigHistory prints a row for each generation. A terminal would cut such a row, so there each change has its own line.
func (a *app) printConfigHistory(history levels.ConfigHistory) error {
	table := &grid{header: []string{"GENERATION", "TIME", "BY", "REASON", "CHANGES"}}
	var blocks strings.Builder
	for _, entry := range history.Entries {
		at, by, reason := "", printable(entry.By), printable(entry.Reason)
		if !entry.At.IsZero() {
			at = entry.At.Local().Format(time.DateTime)
		}
		table.add(decimal(entry.Generation), at, by, reason, printable(strings.Join(entry.Changes, "; ")))
		blocks.WriteString(a.paint().strong("generation "+decimal(entry.Generation)) + optional(", ", at) + optional(", by ", by) +
			optional(": ", reason) + "\n" + a.planText("  ", entry.Changes))
	}
	if a.terminalOut && !a.asJSON && len(history.Entries) > 0 {
		return a.write(blocks.String())
	}

	return a.printList(history, table, noAgreedText)
}

func (a *app) completeGeneration(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
	return completeFrom(cli.Map(askBriefly(cmd.Context(), a.configHistory).Entries, func(entry levels.ConfigEntry) completion {
		return completion{decimal(entry.Generation), cmp.Or(entry.Reason, strings.Join(entry.Changes, "; "), entry.By)}
	}), begun)
}
