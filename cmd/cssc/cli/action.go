package cli

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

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
