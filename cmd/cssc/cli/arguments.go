package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/internal/lists"
)

// GroupCommand returns a command that only has subcommands.
func GroupCommand(name, short string, commands ...*cobra.Command) *cobra.Command {
	group := &cobra.Command{
		Use:   name,
		Short: short,
		Args:  subcommands,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return Misuse(cmd, "a subcommand is missing", "one of: "+strings.Join(lists.Map(commands, (*cobra.Command).Name), ", "))
		},
	}
	group.AddCommand(commands...)

	return group
}

// Arguments accepts least to len(names) arguments.
func Arguments(least int, names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) < least:
			return Misuse(cmd, names[len(args)]+" is missing", "usage: "+cmd.UseLine())
		case len(args) > len(names):
			return Misuse(cmd, fmt.Sprintf("unexpected argument %q", args[len(names)]), "usage: "+cmd.UseLine())
		default:
			return nil
		}
	}
}

// IfGiven returns the value of a flag, or nil if the command line lacks it.
func IfGiven[T any](cmd *cobra.Command, flag string, value T) *T {
	if !cmd.Flags().Changed(flag) {
		return nil
	}

	return &value
}

// FirstArgument returns "" if there is none.
func FirstArgument(args []string) string {
	if len(args) == 0 {
		return ""
	}

	return args[0]
}
