package configure

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/edit"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/levels"
)

// ConfigTimeout limits a read of the agreed configuration, which waits for a quorum and then asks every node.
const ConfigTimeout = 40 * time.Second

// ConfigHistory reads the agreed texts, the newest first.
func ConfigHistory(ctx context.Context, a *cli.App) (levels.ConfigHistory, error) {
	return cli.Ask(ctx, a, ConfigTimeout, func(ctx context.Context, agent *cli.Agent) (levels.ConfigHistory, error) {
		return agent.ConfigHistory(ctx)
	})
}

// CompleteGeneration offers the generations that the cluster keeps.
func CompleteGeneration(a *cli.App) cobra.CompletionFunc {
	return cli.CompleteWith(func(cmd *cobra.Command) []cli.Completion {
		return lists.Map(knownGenerations(cmd.Context(), a), func(entry levels.ConfigEntry) cli.Completion {
			return cli.Completion{Word: cli.Decimal(entry.Generation), About: cmp.Or(entry.Reason, strings.Join(entry.Changes, "; "), entry.By)}
		})
	})
}

// CompleteNames offers the names in an array of tables of the agreed text.
func CompleteNames(a *cli.App, array string, namesOf func(tomltext.Entry) []string) cobra.CompletionFunc {
	return cli.CompleteWith(func(cmd *cobra.Command) []cli.Completion {
		var list []cli.Completion
		if generations := knownGenerations(cmd.Context(), a); len(generations) > 0 {
			for _, entry := range edit.EntriesOf(generations[0].Text, array) {
				for _, name := range namesOf(entry) {
					list = append(list, cli.Completion{Word: name, About: edit.RoleOf(entry)})
				}
			}
		}

		return slices.CompactFunc(list, func(a, b cli.Completion) bool { return a.Word == b.Word })
	})
}

func knownGenerations(ctx context.Context, a *cli.App) []levels.ConfigEntry {
	return cli.AskBriefly(ctx, func(ctx context.Context) (levels.ConfigHistory, error) { return ConfigHistory(ctx, a) }).Entries
}
