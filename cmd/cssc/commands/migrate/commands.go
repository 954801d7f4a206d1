// Package migrate has cssc import and migrate, which move a cluster from keepalived or Pacemaker.
package migrate

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{importCommand(a), migrateCommand(a)}
}
