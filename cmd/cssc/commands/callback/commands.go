// Package callback has cssc run-callback and run-hooks, which run a service's programs when the agent says so.
package callback

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{runCallbackCommand(a), runHooksCommand(a)}
}
