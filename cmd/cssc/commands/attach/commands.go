// Package attach has cssc attach and detach, which change the units of this node without the agent.
package attach

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{attachCommand(a), detachCommand(a)}
}
