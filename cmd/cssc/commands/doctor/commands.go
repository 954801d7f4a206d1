// Package doctor has cssc doctor and verify, which examine the node and change nothing.
package doctor

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{doctorCommand(a), verifier{a, readLimits, checkGraph}.verifyCommand()}
}
