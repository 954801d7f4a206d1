package config

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/configure"
)

// configEndCompatCommand returns cssc config end-compat, for the configuration in a directory.
func configEndCompatCommand(a *cli.App, dir string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "end-compat",
		Short: "Name the compat files that still have a setting with an effect",
		Long: "Change nothing, and name each file compat*.toml in /etc/cssc that still has a setting with an " +
			"effect. To end such a setting, delete the file on every node, and reload.",
		Example: "  cssc config end-compat",
		RunE: func(*cobra.Command, []string) error {
			loaded, err := config.Load(dir)
			if err != nil {
				a.PrintWarning("the compat files were not checked: " + err.Error())
			}
			say := func(text string) { a.Say("%s", text) }
			if a.AsJSON {
				say = a.PrintWarning
			}
			for _, path := range loaded.CompatSettings {
				say(path + " still has a setting with an effect; to end it, delete the file on every node, and run there: cssc reload")
			}

			return a.PrintResult(configure.Document{Action: "config end-compat"}, "nothing was changed\n")
		},
	}
	cli.AddDryRunFlag(cmd, new(bool))
	cli.AddYesFlag(cmd, new(bool))

	return cmd
}
