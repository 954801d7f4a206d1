// Package sequence has cssc sequence, sync, members and registrations, which show and steer the levels of this node.
package sequence

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{sequenceCommand(a), syncCommand(a), membersCommand(a), registrationsCommand(a)}
}
