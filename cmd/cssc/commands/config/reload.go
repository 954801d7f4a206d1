package config

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

func reloadCommand(a *cli.App) *cobra.Command {
	return cli.ActionCommand(a, cli.Action{
		Name: "reload", Short: "Make the agent reload its configuration",
		Send: (*cli.Agent).Reload, Limit: cli.ReloadTimeout,
		Done: "the configuration is loaded",
	})
}
