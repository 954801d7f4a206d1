// Package operate has the commands that request an operation and follow it, and cssc operations, which lists them.
package operate

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{
		shutdownCommand(a), rebootCommand(a), startCommand(a), switchoverCommand(a), lockCommand(a), unlockCommand(a),
		operationsCommand(a),
	}
}
