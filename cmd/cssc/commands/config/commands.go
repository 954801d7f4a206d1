// Package config has cssc apply, config and reload, which deal with the whole configuration.
package config

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{applyCommand(a), configCommand(a), reloadCommand(a)}
}
