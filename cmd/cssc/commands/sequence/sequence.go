// Package sequence has cssc sequence, sync, members and registrations, which show and steer the levels of this node.
package sequence

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{sequenceCommand(a), syncCommand(a), membersCommand(a), registrationsCommand(a)}
}

func sequenceCommand(a *cli.App) *cobra.Command {
	return cli.GroupCommand("sequence", "Show the run in progress; retry, skip or abort a held run",
		sequenceShowCommand(a),
		resolveCommand(a, "retry", "Retry the failed participants of a held run",
			"retries the failed participants", (*cli.Agent).Retry),
		resolveCommand(a, "skip", "Continue a held run without the failed participants",
			"continues without the failed participants", (*cli.Agent).Skip),
		resolveCommand(a, "abort", "End a held run as failed",
			"ends as failed", (*cli.Agent).Abort),
	)
}

func sequenceShowCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:     "show",
		Short:   "Show the run in progress with its participants",
		Example: "  cssc sequence show",
		RunE: a.OnStatus(cli.CallTimeout, func(_ context.Context, _ *cli.Agent, status *levels.Status, _ []string) error {
			switch {
			case a.AsJSON:
				return a.PrintJSON(status.Run)
			case status.Run == nil:
				a.Printf("no sequence is running; earlier runs: cssc history\n")
			case a.TerminalOut:
				a.Printf("%s", render.RunScreen(a, status))
			default:
				a.Printf("%s", render.RunLines(status.Run))
			}

			return nil
		}),
	}
}

func resolveCommand(
	a *cli.App, verb, short, effect string, act func(*cli.Agent, context.Context, levels.Sequence) error,
) *cobra.Command {
	return &cobra.Command{
		Use:   verb + " [SEQUENCE]",
		Short: short,
		Long: short + ".\n\nSEQUENCE is " + cli.OneOf(sequenceNames()) +
			". The default is the held one.",
		Example:           "  cssc sequence " + verb + " init",
		ValidArgsFunction: cli.CompleteFirst(completeHeld(a)),
		RunE: func(cmd *cobra.Command, args []string) error {
			sequence, err := levels.ParseSequence(cli.FirstArgument(args))
			if err != nil && len(args) > 0 {
				return cli.Usagef("sequence %q: no such sequence", args[0]).WithHints("the sequences are: " + cli.OneOf(sequenceNames()))
			}

			return a.WithAgent(cmd.Context(), cli.CallTimeout, func(ctx context.Context, agent *cli.Agent) error {
				if len(args) == 0 {
					if sequence, err = heldSequence(ctx, agent); err != nil {
						return err
					}
				}
				if err := act(agent, ctx, sequence); err != nil {
					return cli.Prefixed(verb+" "+sequence.String(), attempt{verb, sequence}.withMarkedGroups(ctx, a, agent, err))
				}

				return a.PrintResult(cli.ActionDocument{Action: verb, Sequence: sequence.String()}, "%s %s; progress: cssc status\n", sequence, effect)
			})
		},
	}
}

// attempt is what the operator has typed.
type attempt struct {
	verb     string
	sequence levels.Sequence
}

// withMarkedGroups adds to a refusal the command for each other group in which the sequence is held, or has failed.
func (t attempt) withMarkedGroups(ctx context.Context, a *cli.App, agent *cli.Agent, refusal error) error {
	if !errors.Is(refusal, levels.ErrNotHeld) {
		return refusal
	}
	status, err := agent.Status(ctx)
	if err != nil {
		return refusal
	}
	var hints []string
	for _, group := range cli.GroupStatuses(ctx, a, a.OtherGroups(status)) {
		if group.Err == nil && t.isMarked(group.Value) {
			hints = append(hints, fmt.Sprintf("it has failed in the group %s: cssc sequence %s %v --group %[1]s", group.Group, t.verb, t.sequence))
		}
	}
	if len(hints) == 0 {
		return refusal
	}

	return cli.Fail(cli.Refused, refusal, hints...)
}

func (t attempt) isMarked(status *levels.Status) bool {
	isOfPromote := func(f levels.Fault) bool { return f.Kind == levels.FaultStart || f.Kind == levels.FaultPromote }
	hasFailed := status.Barred != nil || status.Recovery.Standing.Lacked != 0 || slices.ContainsFunc(status.Faults, isOfPromote)

	return diagnose.IsHeld(status) && status.Run.Sequence == t.sequence || t.verb == "retry" && t.sequence == levels.Promote && hasFailed
}

// heldSequence returns the sequence that is held now.
func heldSequence(ctx context.Context, agent *cli.Agent) (levels.Sequence, error) {
	status, err := agent.Status(ctx)
	if err != nil {
		return 0, err
	}
	if !diagnose.IsHeld(status) {
		return 0, fmt.Errorf("no run is held: %w", levels.ErrNotHeld)
	}

	return status.Run.Sequence, nil
}

func sequenceNames() []string { return lists.Map(levels.Sequences(), levels.Sequence.String) }

// completeHeld offers the held sequence, or all sequences if none is held or the agent does not
// answer.
func completeHeld(a *cli.App) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
		status := cli.AskBriefly(cmd.Context(), a.Status)
		if status != nil && diagnose.IsHeld(status) {
			return cli.CompleteFrom([]cli.Completion{{
				Word:  status.Run.Sequence.String(),
				About: fmt.Sprintf("held at level %s", status.Run.Level),
			}}, begun)
		}

		return cli.CompleteFixed(sequenceNames()...)(cmd, nil, begun)
	}
}
