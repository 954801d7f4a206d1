package cli

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/internal/base/lists"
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

// usageWord matches a word of a usage line, or a part in brackets.
var usageWord = regexp.MustCompile(`\[[^]]*\]|\S+`)

// Arguments checks the arguments against the usage line, up to its first flag: NAME is required, [NAME] is optional, and dots allow any
// number. NewRoot gives it to each command that has no check of its own.
func Arguments(cmd *cobra.Command, args []string) error {
	most := 0
	for i, word := range usageWord.FindAllString(cmd.Use, -1)[1:] {
		if word[0] == '-' {
			break
		}
		if name, _, _ := strings.Cut(word, "["); name != "" && i >= len(args) {
			return Misuse(cmd, strings.TrimRight(name, ".")+" is missing", "usage: "+cmd.UseLine())
		}
		most++
		if strings.ContainsAny(word, ".…") {
			return nil
		}
	}
	if len(args) > most {
		return Misuse(cmd, fmt.Sprintf("unexpected argument %q", args[most]), "usage: "+cmd.UseLine())
	}

	return nil
}

func checkArguments(commands []*cobra.Command) {
	for _, cmd := range commands {
		if cmd.Args == nil {
			cmd.Args = Arguments
		}
		checkArguments(cmd.Commands())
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

// Action describes a command without arguments that sends one request to the agent.
type Action struct {
	// Name is the command line without "cssc".
	Name, Short, Long string
	// Plan, if set, is shown on a terminal, and the user must confirm it.
	Plan  []string
	Send  func(*Agent, context.Context) error
	Limit time.Duration
	// Done is the message after a success.
	Done string
}

// ActionCommand returns the command for an Action.
func ActionCommand(a *App, act Action) *cobra.Command {
	yes := act.Plan == nil
	cmd := &cobra.Command{
		Use:     act.Name[strings.LastIndex(act.Name, " ")+1:],
		Short:   act.Short,
		Long:    act.Long,
		Example: "  cssc " + act.Name,
		RunE: a.OnAgent(act.Limit, func(ctx context.Context, agent *Agent, _ []string) error {
			if err := a.ConfirmPlan(ctx, yes, act.Name, act.Plan); err != nil {
				return err
			}
			if err := act.Send(agent, ctx); err != nil {
				return Prefixed(act.Name, err)
			}

			return a.PrintResult(ActionDocument{Action: act.Name}, "%s\n", act.Done)
		}),
	}
	if act.Plan != nil {
		AddYesFlag(cmd, &yes)
	}

	return cmd
}

// ActionDocument confirms a request that has no other result.
type ActionDocument struct {
	Action   string `json:"action"`
	Sequence string `json:"sequence,omitempty"`
	Unit     string `json:"unit,omitempty"`
	Node     string `json:"node,omitempty"`
}
