package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/edit"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/internal/tomltext"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// maxEditAttempts bounds how often an edit is planned. Each attempt that is overtaken has let another operator's change through.
	maxEditAttempts = 20
	// editRetryDelay is the delay after the agent has asked to try again.
	editRetryDelay = 250 * time.Millisecond
)

// editFlags are the flags that all edits have.
type editFlags struct {
	operationFlags

	// base is nil without --base.
	base *uint64
}

// addEditFlags adds the flags. forced begins the list of what --force overrides.
func (a *app) addEditFlags(cmd *cobra.Command, flags *editFlags, forced string) {
	flags.add(cmd, false)
	a.addBaseFlag(cmd, &flags.base)
	addYesFlag(cmd, &flags.yes)
	cmd.Flags().BoolVar(&flags.force, "force", false, "proceed even if "+forced+"a node's cssc.toml was edited by hand")
}

// runEdit applies an edit to the agreed text. If another change comes first, it edits the new text, so that both take effect.
func (a *app) runEdit(ctx context.Context, e edit.Edit, flags editFlags) error {
	flags.reason = cmp.Or(flags.reason, e.Action+" "+e.Subject)

	return a.withAgent(ctx, operationTimeout, func(ctx context.Context, agent *connection) error {
		retrying := cli.BeginWait(ctx, "")
		defer retrying.End()
		for attempt := 1; ; attempt++ {
			if mayRetry, err := a.attemptEdit(ctx, agent, e, flags, retrying); !mayRetry || attempt == maxEditAttempts {
				return err
			}
		}
	})
}

// attemptEdit plans and makes the edit once. mayRetry means that nothing has changed, and that another attempt may succeed.
func (a *app) attemptEdit(ctx context.Context, agent *connection, e edit.Edit, flags editFlags, retrying *cli.Wait,
) (mayRetry bool, _ error) {
	base, err := agreedEntry(ctx, agent)
	if err != nil {
		return false, beforeChange(e.Wrap(err))
	}
	if flags.base != nil && *flags.base > base.Generation {
		return false, cli.Fail(cli.Refused, e.Wrap(fmt.Errorf("--base %d: the newest known generation is %d", *flags.base, base.Generation)),
			"list the generations: cssc config history")
	}
	planned, err := a.planEdit(ctx, agent, e, base, flags)
	if cli.IsAny(err, levels.ErrTryAgain, levels.ErrBusy) {
		retrying.Set("the cluster to accept the change: " + err.Error())

		return cli.Sleep(ctx, editRetryDelay), err
	}
	retrying.Set("")
	isRefused := errors.Is(err, errEditedByHand) // a node may have installed a newer text during the check
	if err == nil {
		for _, note := range e.Notes(base.Text) {
			a.printErrorf("note: %s\n", note)
		}
		flags.yes = flags.yes || !needsConfirmation(planned)
		err = a.carryOut(ctx, agent, planned, flags.operationFlags)
	} else {
		err = beforeChange(err)
	}
	if mayRetry = (isRefused || errors.Is(err, levels.ErrRefused)) && flags.base == nil && isOvertaken(ctx, agent, base); mayRetry {
		a.printErrorf("the configuration has changed meanwhile; planning again\n")
	}

	return mayRetry, err
}

// agreedEntry returns the agreed text. Before there is one, the agent returns the text that it has loaded, which may be empty.
func agreedEntry(ctx context.Context, agent *connection) (levels.ConfigEntry, error) {
	history, err := agent.ConfigHistory(ctx)
	if err != nil || len(history.Entries) == 0 {
		return levels.ConfigEntry{}, err
	}

	return history.Entries[0], nil
}

func isOvertaken(ctx context.Context, agent *connection, base levels.ConfigEntry) bool {
	now, err := agreedEntry(ctx, agent)

	return err == nil && now.Generation != base.Generation
}

// planEdit edits a text and asks for the plan. It also asks if the text stays the same, because that confirms the generation.
func (a *app) planEdit(ctx context.Context, agent *connection, e edit.Edit, base levels.ConfigEntry, flags editFlags,
) (*plannedChange, error) {
	status, err := agent.Status(ctx)
	if err != nil {
		return nil, e.Wrap(err)
	}
	if split, exists := diagnose.SplitOf(status); exists { // only one of the clusters would get the edit
		return nil, cli.Fail(cli.Refused, e.Wrap(errors.New(split.Text)), split.Advice)
	}
	text, err := e.Apply(base.Text, edit.ReadDropIns(names.ConfigDir))
	var warnings []string
	if err == nil && text.String() != base.Text {
		warnings, err = e.Review(status, text)
	}
	if err != nil {
		return nil, e.Wrap(err)
	}
	change := configChange{action: e.Action, source: e.Subject, text: []byte(text.String()), base: &base.Generation, isEdit: true}
	change.isQuiet = e.IsQuiet && !a.isVerbose
	if flags.base != nil && *flags.base < base.Generation {
		change.base = flags.base // the agent refuses it, unless the same text has got its first number since
	}
	p, err := a.planChange(ctx, agent, change, flags.operationFlags, status)
	if errors.Is(err, levels.ErrInvalid) {
		return nil, cli.Fail(cli.Refused, err, e.InvalidHints...)
	} else if err != nil {
		return nil, err
	}
	if err := checkHandEdits(p.plan); err != nil && !flags.force {
		return nil, e.Wrap(err)
	}
	for _, warning := range warnings {
		p.plan.Steps = append(p.plan.Steps, levels.ConfigStep{Text: levels.PlanWarning + warning})
	}
	if text.String() == base.Text && !e.IsUnfinished(status) {
		p.plan.Steps = nil // a node may still be loading the agreed text
	}
	if e.Starts && !flags.force {
		p.follower.subjects = append([]string{e.Subject}, e.Subjects...)
	}
	p.follower.partialOutcome = e.PartialOutcome
	if p.follower.outcome = e.Outcome(text); e.Invites { // also if the node was listed before, so that a repeated playbook gets it
		p.follower.joinCommand = a.joinCommandLine
	} else if e.InvitesWitness {
		p.follower.joinCommand, p.follower.isForWitness = func() string { return a.witnessCommandLine(edit.WitnessOf(text)) }, true
	}

	return p, nil
}

var errEditedByHand = errors.New("the cluster has not agreed on that text")

// checkHandEdits refuses a plan that replaces an edited file. Unlike the user of cssc apply, this one has not chosen a whole text.
func checkHandEdits(plan levels.ConfigPlan) error {
	nodes := plan.Nodes(levels.ConfigStepReplaceEdit)
	if len(nodes) == 0 {
		return nil
	}

	return cli.Fail(cli.Refused,
		fmt.Errorf("cssc.toml was edited on %s, and %w", diagnose.JoinNodes(nodes, ", "), errEditedByHand),
		"to keep the edit, run on "+string(nodes[0])+": cssc apply "+names.ConfigFile, "to discard it: cssc config show | cssc apply -")
}

// needsConfirmation reports whether a plan stops a node or warns of anything but the trial of a check.
func needsConfirmation(p *plannedChange) bool {
	return len(p.leaving) > 0 || slices.ContainsFunc(p.plan.Steps, func(step levels.ConfigStep) bool {
		return step.IsWarning() && step.Kind != levels.ConfigStepTrial
	})
}

// ifGiven returns the value of a flag, or nil if the command line lacks it.
func ifGiven[T any](cmd *cobra.Command, flag string, value T) *T {
	if !cmd.Flags().Changed(flag) {
		return nil
	}

	return &value
}

// completeServices offers the units of the agreed text.
func (a *app) completeServices() cobra.CompletionFunc {
	unitOf := func(entry tomltext.Entry) []string { return []string{edit.TextOf(entry, "unit")} }

	return completeFirst(a.completeNames(edit.ServiceArray, unitOf))
}

func (a *app) completeNames(array string, namesOf func(tomltext.Entry) []string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
		var list []completion
		if entries := askBriefly(cmd.Context(), a.configHistory).Entries; len(entries) > 0 {
			if text, err := tomltext.Parse(entries[0].Text); err == nil {
				for _, entry := range text.Entries(array) {
					for _, name := range namesOf(entry) {
						list = append(list, completion{name, edit.RoleOf(entry)})
					}
				}
			}
		}

		return completeFrom(slices.CompactFunc(list, func(a, b completion) bool { return a.text == b.text }), begun)
	}
}
