package main

import (
	"bufio"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

// action describes a command without arguments that sends one request to the agent.
type action struct {
	// name is the command line without "cssc".
	name, short, long string
	// plan, if set, is shown on a terminal, and the user must confirm it.
	plan  []string
	send  func(*connection, context.Context) error
	limit time.Duration
	// done is the message after a success.
	done string
}

func (a *app) actionCommand(act action) *cobra.Command {
	yes := act.plan == nil
	cmd := &cobra.Command{
		Use:     act.name[strings.LastIndex(act.name, " ")+1:],
		Short:   act.short,
		Long:    act.long,
		Example: "  cssc " + act.name,
		Args:    arguments(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withAgent(cmd.Context(), act.limit, func(ctx context.Context, agent *connection) error {
				if err := a.confirmPlan(ctx, yes, act.name, act.plan); err != nil {
					return err
				}
				if err := act.send(agent, ctx); err != nil {
					return cli.Prefixed(act.name, err)
				}

				return a.printResult(actionDocument{Action: act.name}, "%s\n", act.done)
			})
		},
	}
	if act.plan != nil {
		addYesFlag(cmd, &yes)
	}

	return cmd
}

func addYesFlag(cmd *cobra.Command, yes *bool) {
	cmd.Flags().BoolVarP(yes, "yes", "y", false, "do not ask for confirmation")
}

func addReasonFlag(cmd *cobra.Command, reason *string) {
	cmd.Flags().StringVar(reason, "reason", "", "record these `WORDS` as the reason in the log")
	noCompletion(cmd, "reason")
}

// asksFirst reports whether the user must confirm a plan. yes is the value of --yes.
func (a *app) asksFirst(yes bool) bool { return !yes && a.terminalIn && a.terminalOut && !a.asJSON }

// confirmPlan prints a plan on a terminal and asks for confirmation. Only "y" and "yes" confirm.
func (a *app) confirmPlan(ctx context.Context, yes bool, what string, plan []string) error {
	if !a.asksFirst(yes) {
		return nil
	}
	a.printf("%s will do this:\n%sContinue? [y/N] ", a.paint().strong(printable(what)), a.planText("  ", plan))
	line, err := untilDone(ctx, func() (string, error) { return bufio.NewReader(a.in).ReadString('\n') })
	switch answer := strings.ToLower(strings.TrimSpace(line)); {
	case answer == "y", answer == "yes":
		return nil
	case err != nil && ctx.Err() != nil:
		a.printf("\n")

		return cli.Fail(cli.Failed, errors.New("nothing was done: no answer"))
	default:
		return cli.Fail(cli.Failed, errors.New("nothing was done"))
	}
}

// planText formats the steps of a plan, one per line.
func (a *app) planText(indent string, plan []string) string {
	return strings.Join(cli.Map(plan, func(step string) string {
		return indent + wrapped(printable(step), len(indent)+2, a.width()) + "\n"
	}), "")
}
