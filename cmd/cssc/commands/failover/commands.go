// Package failover has cssc failover, voter and merge, with which an operator overrules the election.
package failover

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{failoverCommand(a), voterCommand(a), mergeCommand(a)}
}
