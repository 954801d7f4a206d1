package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// completeRun offers the runs of this node or of the node in --node.
func (a *app) completeRun(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
	return completeFrom(a.runsOf(cmd.Context(), cmd.Flag("node").Value.String()), begun)
}

// completeNodeOrRun completes [NODE] [RUN].
func (a *app) completeNodeOrRun(cmd *cobra.Command, given []string, begun string) ([]string, cobra.ShellCompDirective) {
	switch {
	case len(given) == 0:
		nodes, _ := a.nodesThat(anyNode)(cmd, nil, begun)
		runs, directive := completeFrom(a.runsOf(cmd.Context(), ""), begun)

		return append(nodes, runs...), directive
	case len(given) == 1 && isNodeName(given[0]):
		return completeFrom(a.runsOf(cmd.Context(), given[0]), begun)
	default:
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
}

func (a *app) runsOf(ctx context.Context, node string) []completion {
	records := askBriefly(ctx, func(ctx context.Context) ([]record, error) { return a.history(ctx, node, recentRuns) })

	return cli.Map(records, func(r record) completion {
		return completion{decimal(r.Run), fmt.Sprintf("%s %s %s", r.Sequence, r.Outcome, clockText(r.StartedAt))}
	})
}

// completeKey offers the removable keys: those that do not encrypt.
func (a *app) completeKey(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
	keys := askBriefly(cmd.Context(), a.listKeys)
	var list []completion
	for _, key := range keys {
		if !key.Primary {
			list = append(list, completion{key.Key, "accepted by " + joinNodes(key.Nodes)})
		}
	}

	return completeFrom(list, begun)
}

// completeHeld offers the held sequence, or all sequences if none is held or the agent does not
// answer.
func (a *app) completeHeld(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
	status := askBriefly(cmd.Context(), a.status)
	if status != nil && diagnose.IsHeld(status) {
		return completeFrom([]completion{{status.Run.Sequence.String(), fmt.Sprintf("held at level %s", status.Run.Level)}}, begun)
	}

	return completeFixed(sequenceNames()...)(cmd, nil, begun)
}

func componentOffers(status *levels.Status) []completion {
	var list []completion
	for _, known := range status.Registrations {
		if !slices.ContainsFunc(list, func(one completion) bool { return one.text == known.Component }) {
			list = append(list, completion{known.Component, known.Unit})
		}
	}

	return list
}

func memberOffers(status *levels.Status) []completion {
	return cli.Map(status.Members, func(member levels.MemberView) completion {
		return completion{member.Unit, member.Target.String() + " " + member.Outcome.String()}
	})
}

func operationOffers(status *levels.Status) []completion {
	return cli.Map(status.Operations, func(operation levels.OperationView) completion {
		return completion{decimal(operation.ID), fmt.Sprintf("%s of %s, %s", operation.Kind, operation.Node, operation.Result)}
	})
}

// completeComponent offers the configured components, then the registered ones.
func (a *app) completeComponent(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
	configured := a.levels().Components
	names := slices.Sorted(maps.Keys(configured))
	list := cli.Map(names, func(name string) completion {
		return completion{name, fmt.Sprintf("configured, required at %d levels", len(configured[name].Required))}
	})
	if status := askBriefly(cmd.Context(), a.status); status != nil {
		list = append(list, withoutGiven(componentOffers(status), names)...)
	}

	return completeFrom(list, begun)
}

// completeLevel offers the levels of the longest of these sequences. After a comma it omits the
// levels that are already given.
func (a *app) completeLevel(sequences ...levels.Sequence) cobra.CompletionFunc {
	return func(_ *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
		before := begun[:strings.LastIndexByte(begun, ',')+1]
		configured, top := a.levels().Sequences, levels.Level(0)
		for _, sequence := range sequences {
			top = max(top, configured[sequence].LevelRange.Top)
		}
		var list []completion
		for level := levels.Level(0); level <= top; level++ {
			list = append(list, completion{text: before + level.String()})
		}
		list = append(list, completion{text: before + levels.Last.String()})
		for named := range strings.SplitSeq(before, ",") {
			list = withoutGiven(list, []string{before + named})
		}

		return completeFrom(list, begun)
	}
}
