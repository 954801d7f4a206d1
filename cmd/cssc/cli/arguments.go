package cli

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/cssc-ha/cssc/internal/plaintext"
)

// GroupCommand returns a command that only has subcommands.
func GroupCommand(name, short string, commands ...*cobra.Command) *cobra.Command {
	group := &cobra.Command{
		Use:   name,
		Short: short,
		Args:  Subcommands(func(string) string { return "" }),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return Fail(Usage, fmt.Errorf("%s: a subcommand is missing", cmd.CommandPath()),
				"one of: "+strings.Join(Map(commands, (*cobra.Command).Name), ", "))
		},
	}
	group.AddCommand(commands...)

	return group
}

// Subcommands checks the arguments of a command that only has subcommands. expected returns the hint for a word that users expect
// to be one, or "".
func Subcommands(expected func(word string) string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		cmd.SuggestionsMinimumDistance = 2
		hint := "the commands: " + cmd.CommandPath() + " --help"
		if near := cmd.SuggestionsFor(args[0]); len(near) > 0 {
			hint = "did you mean: " + cmd.CommandPath() + " " + strings.Join(near, ", ")
		}

		return Fail(Usage, fmt.Errorf("unknown command %q", args[0]), cmp.Or(expected(args[0]), hint))
	}
}

// Arguments accepts least to len(names) arguments.
func Arguments(least int, names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) < least:
			return Fail(Usage, fmt.Errorf("%s: %s is missing", cmd.CommandPath(), names[len(args)]),
				"usage: "+cmd.UseLine())
		case len(args) > len(names):
			return Fail(Usage, fmt.Errorf("%s: unexpected argument %q", cmd.CommandPath(), args[len(names)]),
				"usage: "+cmd.UseLine())
		default:
			return nil
		}
	}
}

// flagError adds a hint to a flag error: the most similar flag, if there is one.
func flagError(cmd *cobra.Command, err error) error {
	hints := []string{"all flags: " + cmd.CommandPath() + " --help"}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		if near := nearestFlag(cmd, unknown.GetSpecifiedName()); near != "" {
			hints = []string{"did you mean: --" + near}
		}
	}

	return Fail(Usage, fmt.Errorf("%s: %w", cmd.CommandPath(), err), hints...)
}

func nearestFlag(cmd *cobra.Command, name string) string {
	best, bestDistance := "", 3
	consider := func(flag *pflag.Flag) {
		if flag.Hidden {
			return
		}
		distance := plaintext.Distance(name, flag.Name)
		if strings.HasPrefix(flag.Name, name) && len(name) > 1 {
			distance = 1
		}
		if distance < bestDistance {
			best, bestDistance = flag.Name, distance
		}
	}
	cmd.Flags().VisitAll(consider)
	cmd.InheritedFlags().VisitAll(consider)

	return best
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
