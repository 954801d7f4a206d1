// Package history has cssc log, history, events, plot and blame, which show the past.
package history

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{logCommand(a), historyCommand(a), eventsCommand(a), plotCommand(a), blameCommand(a)}
}
