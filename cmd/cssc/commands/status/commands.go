// Package status has cssc status, watch and explain, which show the present.
package status

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{statusCommand(a), watchCommand(a), explainCommand(a)}
}
