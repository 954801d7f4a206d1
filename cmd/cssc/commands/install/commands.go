// Package install has cssc init, join and token, which make this machine a member.
package install

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/setup"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	here := installer{a, setup.ThisMachine(), readSecret}

	return []*cobra.Command{here.initCommand(), here.joinCommand(), here.tokenCommand()}
}
