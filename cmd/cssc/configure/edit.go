package configure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/edit"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// maxEditAttempts bounds how often an edit is planned. Each attempt that is overtaken has let another operator's change through.
const maxEditAttempts = 30

// EditFlags are the flags that all edits have.
type EditFlags struct {
	cli.OperationFlags

	// base is nil without --base.
	base *uint64
}

// AddEditFlags adds the flags. forced begins the list of what --force overrides.
func AddEditFlags(a *cli.App, cmd *cobra.Command, flags *EditFlags, forced string) {
	flags.Add(cmd, forced+"a node's cssc.toml was edited by hand")
	AddBaseFlag(a, cmd, &flags.base)
}

// EditCommand completes a command that only makes an edit of its arguments. forced is as for AddEditFlags.
func EditCommand(a *cli.App, forced string, cmd *cobra.Command, parse func(args []string) (edit.Edit, error)) *cobra.Command {
	var flags EditFlags
	AddEditFlags(a, cmd, &flags, forced)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		e, err := parse(args)
		if err != nil {
			return err
		}

		return Edit(cmd.Context(), a, e, flags)
	}

	return cmd
}

// Edit applies an edit to the agreed text. If another change comes first, it edits the new text, so that both take effect.
func Edit(ctx context.Context, a *cli.App, e edit.Edit, flags EditFlags) error {
	flags.Reason = cmp.Or(flags.Reason, e.Action+" "+e.Subject)
	group := a.Group
	a = a.InGroup("") // the text is the cluster's

	return a.WithAgent(ctx, cli.OperationTimeout, func(ctx context.Context, agent *cli.Agent) error {
		attempt := 0

		return cli.Poll(ctx, "", 0, func(retrying *cli.Wait) (bool, error) {
			attempt++
			mayRetry, err := editor{changer{a, agent, flags.OperationFlags}, e, flags.base, group}.attempt(ctx, retrying)

			return !mayRetry || attempt == maxEditAttempts, err
		})
	})
}

// editor makes one edit. base is nil without --base.
type editor struct {
	changer

	edit  edit.Edit
	base  *uint64
	group string
}

// attempt plans and makes the edit once. mayRetry means that nothing has changed, and that another attempt may succeed.
func (c editor) attempt(ctx context.Context, retrying *cli.Wait) (mayRetry bool, _ error) {
	base, err := cli.AgreedEntry(ctx, c.agent)
	if err != nil {
		return false, BeforeChange(c.edit.Wrap(err))
	}
	if c.base != nil && *c.base > base.Generation {
		return false, cli.Fail(cli.Refused, c.edit.Wrap(fmt.Errorf("--base %d: the newest known generation is %d", *c.base, base.Generation)),
			"list the generations: cssc config history")
	}
	if err := c.edit.CheckGroup(base.Text, c.group); err != nil && c.IsGroupNamed {
		return false, c.edit.Wrap(err)
	}
	planned, err := c.plan(ctx, base)
	if cli.IsAny(err, levels.ErrTryAgain, levels.ErrBusy) {
		retrying.Set("the cluster to accept the change: " + err.Error())

		return true, err
	}
	retrying.Set("")
	isRefused := errors.Is(err, errEditedByHand) // a node may have installed a newer text during the check
	if err == nil {
		for _, note := range append(c.edit.Notes(base.Text), c.addressNotes(ctx, planned)...) {
			c.PrintErrorf("note: %s\n", note)
		}
		c.flags.Yes = c.flags.Yes || !needsConfirmation(planned)
		err = c.carryOut(ctx, planned)
	} else {
		err = BeforeChange(err)
	}
	if mayRetry = (isRefused || errors.Is(err, levels.ErrRefused)) && c.base == nil && isOvertaken(ctx, c.agent, base); mayRetry {
		c.PrintErrorf("the configuration has changed meanwhile; planning again\n")
	}

	return mayRetry, err
}

func isOvertaken(ctx context.Context, agent *cli.Agent, base levels.ConfigEntry) bool {
	now, err := cli.AgreedEntry(ctx, agent)

	return err == nil && now.Generation != base.Generation
}

// plan edits a text and asks for the plan. It also asks if the text stays the same, because that confirms the generation.
func (c editor) plan(ctx context.Context, base levels.ConfigEntry) (*plannedChange, error) {
	status, err := c.agent.Status(ctx)
	if err != nil {
		return nil, c.edit.Wrap(err)
	}
	if split, exists := diagnose.SplitOf(status); exists { // only one of the clusters would get the edit
		return nil, cli.Fail(cli.Refused, c.edit.Wrap(errors.New(split.Text)), split.Advice)
	}
	text, err := c.edit.Apply(base.Text, edit.ReadDropIns(names.ConfigDir))
	var warnings []string
	if err == nil && text.String() != base.Text {
		warnings, err = c.edit.Review(status, text)
	}
	if err != nil {
		return nil, c.edit.Wrap(err)
	}
	change := Change{Action: c.edit.Action, Source: c.edit.Subject, Text: []byte(text.String()), Base: &base.Generation, isEdit: true}
	change.KeepsKeys = c.edit.KeepsKeys
	change.isQuiet = c.edit.IsQuiet && !c.IsVerbose
	if c.base != nil && *c.base < base.Generation {
		change.Base = c.base // the agent refuses it, unless the same text has got its first number since
	}
	p, err := c.planChange(ctx, change, status)
	if errors.Is(err, levels.ErrInvalid) {
		return nil, cli.Fail(cli.Refused, err, c.edit.InvalidHints...)
	} else if err != nil {
		return nil, err
	}
	if err := CheckHandEdits(p.plan); err != nil && !c.flags.Force {
		return nil, c.edit.Wrap(err)
	}
	for _, warning := range warnings {
		p.plan.Steps = append(p.plan.Steps, levels.ConfigStep{Text: levels.PlanWarning + warning})
	}
	if text.String() == base.Text && !c.edit.IsUnfinished(status) {
		p.plan.Steps = nil // a node may still be loading the agreed text
	}
	if c.edit.Starts && !c.flags.Force {
		p.follower.subjects = append([]string{c.edit.Subject}, c.edit.Subjects...)
	}
	p.follower.partialOutcome = c.edit.PartialOutcome
	p.follower.outcome = c.edit.Outcome(text)
	if c.edit.Invite != nil { // also if the text is unchanged, so that a repeated playbook gets it
		p.follower.invite = func() (string, string) { return c.edit.Invite(text) }
	}

	return p, nil
}

var errEditedByHand = errors.New("the cluster has not agreed on that text")

// CheckHandEdits refuses a plan that replaces an edited file. Unlike the user of cssc apply, this one has not chosen a whole text.
func CheckHandEdits(plan levels.ConfigPlan) error {
	nodes := plan.Nodes(levels.ConfigStepReplaceEdit)
	if len(nodes) == 0 {
		return nil
	}

	return cli.Refusef("cssc.toml was edited on %s, and %w", diagnose.JoinNodes(nodes, ", "), errEditedByHand).WithHints(
		"to keep the edit, run on "+string(nodes[0])+": cssc apply "+names.ConfigFile,
		"to discard it: cssc config show | cssc apply -")
}

// needsConfirmation reports whether a plan stops or removes a node, or warns of anything but the trial of a check.
func needsConfirmation(p *plannedChange) bool {
	if p.Action == "node remove" {
		return true
	}

	return len(p.plan.Nodes(levels.ConfigStepStop)) > 0 || slices.ContainsFunc(p.plan.Steps, func(step levels.ConfigStep) bool {
		return step.IsWarning() && !step.IsTrial()
	})
}
